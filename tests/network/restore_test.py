"""The coordinator's state directory is lost, and an old backup of it restored."""

import re
import unittest

from restores import back_up, restore
from testbed.network.machines import Machines, NetworkCase, cluster
from testbed.wire import until


class Restoring(NetworkCase):
    def test_ended_access_stays_ended_whether_the_workers_run_or_start_later(self):
        with cluster("web1", "web2", spare=("laptop", "other")) as net:
            first, second, laptop, other = (net[name] for name in ("web1", "web2", "laptop", "other"))
            laptop.run(*first.run("user", "add", "eve", "--role", "admin").split()[1:])
            log_in = first.run("user", "add", "ann").split()[1:]
            revoked = first.run("token", "join", "--uses", "40", "-q").strip()
            back_up(first)
            other.run(*log_in)
            other.run("logout")
            first.run("token", "revoke", revoked)
            first.run("user", "rm", "eve", "--yes")

            restore(first)
            self.assertEqual(first.run("user", "ls", "-o", "name"), "ann\n", "from the first request on")
            self.assertIn("already used", other.ran(*log_in).stderr)
            self.assertIn("join token: unknown", other.ran("worker", "--coord", first.at, "--join-token", revoked).stderr)
            laptop.run("nodes", code=4)

            second.stop()
            restore(first)
            self.assertIn("no other machine has responded", first.run("status"))
            for number in range(6):  # its version passes that of the worker
                first.ran("user", "add", f"new{number}")
            second.start("worker")
            until(lambda: "the user eve stays removed" in first.run("status"), lambda: first.run("status") + first.text(), 60)
            self.assertNotIn("no other machine has responded", first.run("status"))
            for machine in (first, second):
                until(lambda m=machine: "new5" in m.run("user", "ls", "-o", "name"), machine.text, 30)
                self.assertNotIn("eve", machine.run("user", "ls", "-o", "name"))
            laptop.run("nodes", code=4)

    def test_the_first_claim_token_stays_used_although_the_backup_knows_no_worker(self):
        with Machines("web1", "web2", "laptop") as net:
            first, second, laptop = (net[name] for name in ("web1", "web2", "laptop"))
            first.start("coordinator", "--listen", "0.0.0.0", "--node-id", "web1")
            claim = re.search(r"p2pc1\S+", (first.state / "first-start.txt").read_text())[0]
            back_up(first)
            second.joins(first)
            first.wait_nodes("web1", "web2")
            laptop.run("login", first.at, "--claim", claim, "--name", "alice")
            laptop.run("logout")
            restore(first)
            self.assertIn("already used", laptop.ran("login", first.at, "--claim", claim, "--name", "intruder").stderr)

    def test_what_has_happened_since_the_backup_comes_back_from_the_workers(self):
        with cluster("web1", "web2", "web3") as net:
            first, second, third = (net[name] for name in ("web1", "web2", "web3"))
            first.stop()
            back_up(first)
            first.start("coordinator")
            first.wait_nodes("web1", "web2", "web3")
            first.run("user", "add", "eve")
            first.run("forget", "web3", "--remove")  # changes the keys of gossip
            first.run("keys", "rotate", "jwt")
            restore(first)
            until(lambda: "eve" in first.run("user", "ls", "-o", "name"), first.text, 60)
            second.stop()
            third.stop()
            second.start("worker")
            until(lambda: {"web1", "web2"} <= set(second.nodes()), lambda: second.text() + first.text(), 60)
            self.assertIn("pong", first.run("call", "system.ping", "--target", "web2"))
            token = first.run("token", "issue", "-q").strip()
            until(lambda: second.run("nodes", "--token", token), "the signing key is accepted by all", 20)
            third.start("worker")
            until(lambda: "was removed from the cluster" in third.text(), third.text, 30)
            until(lambda: "web3" not in first.run("nodes"), "the restored inventory drops the removed machine", 30)


if __name__ == "__main__":
    unittest.main(verbosity=2)

"""Several machines form one cluster with one command each."""

import re
import unittest

from testbed.network.machines import Machines, NetworkCase


class Joining(NetworkCase):
    def test_three_machines_form_a_cluster(self):
        with Machines("web1", "web2", "web3") as net:
            first, second, third = (net[name] for name in ("web1", "web2", "web3"))
            first.start("coordinator", "--listen", "0.0.0.0", "--node-id", "web1")
            told = (first.state / "first-start.txt").read_text()
            line = re.search(r"p2p_admin (worker --coord \S+ --join-token \S+)", told)[1].split()
            self.assertEqual(line[2], first.at)
            second.start(*line)
            token = first.run("token", "join", "-q").strip()
            third.start("worker", "--coord", first.at, "--node-id", "db", env={"P2P_JOIN_TOKEN": token})
            names = ["db", "web1", "web2"]
            first.wait_nodes(*names)
            rows = first.json("broadcast", "system.get_system_info", "--include-self")["results"]
            self.assertEqual(sorted(row["node_id"] for row in rows if row["success"]), names)
            self.assertIn('"web3"', first.run("call", "system.get_system_info", "--target", "db"), "its host name")


if __name__ == "__main__":
    unittest.main(verbosity=2)

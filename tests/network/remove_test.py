"""A machine that is removed from the cluster: it has no access from then on, and returns only with a new join token."""

import unittest

from testbed.network.machines import NetworkCase, cluster
from testbed.wire import until


class Removing(NetworkCase):
    def test_a_removed_machine_has_no_access_until_it_joins_again(self):
        with cluster("web1", "web2", "web3") as net:
            first, second, third = (net[name] for name in ("web1", "web2", "web3"))
            self.assertIn("pong", third.run("call", "system.ping", "--target", "web2"))
            self.assertRegex(first.run("forget", "web-3", "--remove", "--yes", code=1),
                             "no machine named web-3.*--accept removal:web-3")
            removed = first.json("forget", "web3", "--remove")
            self.assertEqual((removed["removed"], removed["confirmed"], removed["unreachable"]), (True, 1, []))
            for target in ("web1", "web2"):
                self.assertNotEqual(third.ran("call", "system.ping", "--target", target).returncode, 0, "at once")
            first.wait_nodes("web1", "web2")
            self.assertIn("pong", first.run("call", "system.ping", "--target", "web2"), "the others work on")
            third.stop()
            third.start("worker")
            until(lambda: "was removed from the cluster" in third.text(), third.text, 30)
            third.stop()
            third.start("worker", "--join-token", first.run("token", "join", "-q").strip())
            for machine in (first, second, third):
                machine.wait_nodes("web1", "web2", "web3")
            self.assertIn("pong", third.run("call", "system.ping", "--target", "web2"))

    def test_who_is_off_while_keys_are_replaced_gets_them_on_its_return(self):
        with cluster("web1", "web2", "web3") as net:
            first, second, third = (net[name] for name in ("web1", "web2", "web3"))
            third.stop()
            for words in (("forget", "web2", "--remove"), ("keys", "rotate", "jwt")):
                ran = first.ran(*words)
                self.assertEqual((ran.returncode, "unreachable: web3 " in ran.stdout), (7, True), ran)
            second.stop()
            third.start("worker")
            for machine in (first, third):
                until(lambda m=machine: {"web1", "web3"} <= set(m.nodes()), machine.text, 60)
            self.assertIn("pong", third.run("call", "system.ping", "--target", "web1"))


if __name__ == "__main__":
    unittest.main(verbosity=2)

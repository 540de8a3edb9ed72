"""Nodes of several machines stop, are killed and return: they need no option again, and nothing is lost."""

import signal
import unittest

from testbed.network.machines import NetworkCase, cluster
from testbed.wire import until


class Restarting(NetworkCase):
    def test_the_second_start_needs_no_options(self):
        with cluster("web1", "web2") as net:
            first, second = net["web1"], net["web2"]
            for machine, role in ((second, "worker"), (first, "coordinator")):
                self.assertEqual(machine.stop(), 0)
                machine.start(role)
            for machine in (first, second):
                machine.wait_nodes("web1", "web2")
                machine.node.send_signal(signal.SIGHUP)
                until(lambda m=machine: "reload: no changes" in m.text(), machine.text, 20)
            self.assertIn("web2", first.run("call", "system.get_system_info", "--target", "web2"))

    def test_a_worker_says_that_it_does_not_use_a_secret_of_its_own(self):
        with cluster("web1", "web2") as net:
            second = net["web2"]
            second.stop()
            second.start("worker", env={"JWT_SECRET_KEY": "tX3-vQ2mZ9tLw4RbN8sYc3HdJ6gFp1Ua5eTo0iBqVnM"})
            self.assertIn("JWT_SECRET_KEY has no effect on this worker", second.text())
            second.wait_nodes("web1", "web2")
            self.assertNotIn("has a different JWT_SECRET_KEY", second.text())

    def test_workers_go_on_without_the_coordinator_and_find_it_again(self):
        with cluster("web1", "web2", "web3", spare=["web4"]) as net:
            first, second, third = (net[name] for name in ("web1", "web2", "web3"))
            token = first.run("token", "join", "-q").strip()
            first.stop(signal.SIGKILL)
            until(lambda: second.nodes() == ["web2", "web3"], lambda: second.run("nodes"), 60)
            self.assertIn("web3", second.run("call", "system.get_system_info", "--target", "web3"))
            first.start("coordinator")
            for machine in (first, second, third):
                machine.wait_nodes("web1", "web2", "web3")
            net["web4"].start("worker", "--coord", first.at, "--join-token", token)

    def test_a_machine_may_have_several_workers(self):
        with cluster("web1", "web2") as net:
            first, second = net["web1"], net["web2"]
            token = first.run("token", "join", "-q").strip()
            second.beside("worker", "--join-token", token, "--node-id", "web2-b")
            first.wait_nodes("web1", "web2", "web2-b")
            second.stop()
            second.stop_others()
            second.beside("worker")
            until(lambda: len(first.nodes()) == 2, first.text, 60)
            second.beside("worker")
            first.wait_nodes("web1", "web2", "web2-b")


if __name__ == "__main__":
    unittest.main(verbosity=2)

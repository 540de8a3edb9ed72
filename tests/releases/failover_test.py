"""Exclusive services in a cluster that still has nodes of release 1.3.0. Run it like mixed_test.py."""

import unittest

from mixed_cluster import OLD, check_programs
from testbed.local.exclusive_kit import Solo
from testbed.network.failover_kit import FailoverCase
from testbed.network.machines import PROGRAM as NEW
from testbed.network.machines import Machines
from testbed.wire import until


def setUpModule():
    check_programs()


class Failover(FailoverCase):
    def start(self, coordinator_program):
        self.net = self.enterContext(Machines("hub", "new", "old"))
        self.hub, self.new, self.old = self.net.all.values()
        self.hub.program, self.old.program = coordinator_program, OLD
        self.hub.start("coordinator", "--listen", "0.0.0.0", "--node-id", "hub")
        for machine in (self.new, self.old):
            machine.joins(self.hub)
        self.hub.wait_nodes(*self.net.all)
        self.solo = Solo(self.net.folder, self.logs)
        self.deploy("--node", "new,old")
        self.assertEqual(self.solo.next_run().node, "new")

    def drain(self, holder, successor, caller):
        with self.calling(caller) as outcomes:
            self.hub.run("drain", holder)
        self.assertEqual(self.solo.next_run().node, successor)
        self.assertEqual([each for each in outcomes if each[1] != str(each[0])], [])
        self.hub.run("resume", holder)

    def test_calls_are_held_for_an_old_holder_which_gets_no_short_lease(self):
        self.start(NEW)
        self.drain("new", "old", self.over_http(self.hub))
        self.assertIn("older p2p_admin", self.deploy("--node", "old", "--failover", "10s", "--accept", "removal", status=1))
        self.drain("old", "new", self.over_http(self.hub))
        self.deploy("--failover", "10s")
        until(lambda: self.over_http(self.old)(1) == "1", self.logs)
        self.hub.run("drain", "new", "--accept", "outage", code=7)
        self.solo.keeps_running(0)

    def test_an_old_writer_grants_the_default_and_refuses_the_option(self):
        self.start(OLD)
        self.drain("new", "old", self.from_service(self.new))
        self.hub.program = NEW
        self.assertIn("--failover", self.deploy("--failover", "10s", status=1))


if __name__ == "__main__":
    unittest.main()

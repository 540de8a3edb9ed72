"""Follows docs/emergencies/lost-majority.md while a database is under writes, and counts its rows."""

import unittest

from emergency_case import NIGHTLY, Emergency
from testbed.systemd.machines import wait_for


class LostMajority(Emergency):
    page = "lost-majority.md"

    def recover(self, lost, last_line=None):
        self.web, db = self.set_up_cluster("web-1", "db-1", coordinators=[*lost, "ctl-3"])
        self.start_writes("db-1", client="web-1")
        self.laptop.run(NIGHTLY)
        wait_for("the survivor's copy", lambda: "nightly" in self.hosts["ctl-3"].run("p2p_admin runbook ls").out)
        for name in lost:
            self.hosts[name].power_off()

        self.open("Procedure")
        self.enter(codes=(7,), instead=last_line)
        self.enter(codes=(0, 7))
        self.continue_to("runbook resume")
        self.assertIn("paused", self.laptop.run("p2p_admin runbook ls").out)
        for name in "ctl-1", "ctl-2":
            self.replace(name)
        self.continue_to()
        self.follow("Check that it worked")
        self.ledger.count(f"the loss of {len(lost)} of {len(lost) + 1} coordinators", db)

    def test_the_survivor_of_three_continues_and_the_new_coordinators_can_replace_it(self):
        self.recover(["ctl-1", "ctl-2"])
        self.hosts["ctl-3"].power_off()
        wait_for("a change without the survivor", lambda: self.laptop.succeeds("p2p_admin user add ann"))
        self.assertNotIn("paused", self.laptop.run("p2p_admin runbook ls").out)
        self.laptop.run("p2p_admin run --runbook nightly")
        self.web.run("test -e /root/ran")

    def test_the_standby_replaces_the_writer_of_two(self):
        self.recover(["ctl-1"], "...1 of 2 running; changes are refused...")


if __name__ == "__main__":
    unittest.main()

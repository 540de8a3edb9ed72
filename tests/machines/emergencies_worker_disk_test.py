"""Follows docs/emergencies/lost-worker-disk.md while a database is under writes, and counts its rows."""

import re
import unittest

from emergency_case import DATA, IDLE, Emergency
from testbed.systemd.machines import wait_for


class LostWorkerDisk(Emergency):
    page = "lost-worker-disk.md"
    other_sections = ("If you have no new machine",)

    def test_the_data_returns_on_a_new_disk_on_a_new_machine_and_on_another_worker(self):
        self.db, self.web = self.set_up_cluster("db-1", "web-1")
        self.laptop.run("p2p_admin label db-1 team=shop --yes")
        self.deploy("thumbnails", IDLE, "--node db-1")
        self.db.put(DATA.format("thumbnails") + "/cat.png", "")
        self.start_writes("db-1", client="web-1", selectors="--label team=shop")
        for name in "db", "thumbnails":
            listing = f"p2p_admin deploy ls {name}"
            wait_for("the data to be known", lambda: re.search("data_nodes +db-1", self.laptop.run(listing).out))
        for step in self.new_disk, self.new_machine, self.another_worker:
            step(self.back_up_the_database())

    def replace_the_data_disk(self):
        kill = "systemctl kill 'p2p-admin-service-db@*' --signal"
        self.db.run(f"{kill} STOP")
        self.db.small_disk(DATA.format("db"), 256)
        self.db.run(f"{kill} KILL")

    def new_disk(self, backup):
        loss = self.ledger.interrupt(self.replace_the_data_disk)
        self.open("Procedure")
        while "setup worker" not in self.waiting.pop(0)[1]:   # the page says to continue at step 4
            pass
        self.continue_to("accept-loss")
        self.waiting.clear()   # the other service has lost nothing
        self.follow("Check that it worked")
        self.ledger.count("the loss of the data disk", self.db, lost=range(backup, loss), may_fail=True)

    def new_machine(self, backup):
        loss = self.ledger.interrupt(self.db.power_off)
        self.db = self.replace("db-1")
        self.open("Procedure")
        self.continue_to("service restore")
        self.assertFalse(self.db.succeeds("pgrep -x postgres"))
        wait_for("the report", lambda: "data_lost" in self.laptop.run("p2p_admin status").out)
        self.continue_to()
        self.follow("Check that it worked")
        self.ledger.count("the restore on a new machine", self.db, lost=range(backup, loss), may_fail=True)
        self.assertIn("team=shop", self.laptop.run("p2p_admin nodes").out)
        self.assertNotIn("data_lost", self.laptop.run("p2p_admin status").out)

    def another_worker(self, backup):
        loss = self.ledger.interrupt(self.db.power_off)
        self.open("Procedure")
        self.continue_to("p2p_admin nodes")
        self.waiting.clear()
        self.follow("If you have no new machine")
        self.ledger.count("the restore on another worker", self.web, lost=range(backup, loss), may_fail=True)
        self.assertEqual(self.listed("nodes"), ["ctl-1", "web-1"])


if __name__ == "__main__":
    unittest.main()

"""Follows docs/emergencies/full-disk.md while a database is under writes, and counts its rows."""

import unittest

from emergency_case import IDLE, Emergency
from testbed.systemd.machines import wait_for


class FullDisk(Emergency):
    page = "full-disk.md"

    def shrink_the_disk(self, machine, role):
        """/var/log becomes a small disk, which also has the node's state and the data of its services."""
        machine.run(f"systemctl stop p2p-admin@{role} && rm /etc/systemd/system/p2p-admin@.service.d/disk.conf")
        machine.small_disk("/var/log", 192)
        machine.run("for each in /var/lib/p2p_admin /var/lib/p2p_admin-services; do mkdir -p $each && "
                    "cp -a --parents $each /var/log && mount --bind /var/log$each $each || exit; done")
        machine.run(f"systemctl daemon-reload && systemctl start p2p-admin@{role}")
        wait_for("the reserve", lambda: machine.succeeds("test $(stat -c %b /var/lib/p2p_admin/nodes/*/jobs/.spare-*-95) -gt 0"))

    def fill(self, machine):
        fill = "cat /dev/zero >>/var/log/importer.log 2>/dev/null"
        machine.run(f"{fill}; systemd-run -u importer sh -c 'while sleep 0.2; do {fill}; done'")

    def free(self, machine):
        self.open("Procedure")
        self.continue_to("du -xah")
        self.assertIn("/var/log/importer.log", self.enter())
        self.continue_to()
        self.follow("Check that it worked")
        machine.run("test ! -s /var/log/importer.log && grep -q truncate /var/lib/p2p_admin/nodes/*/audit*.jsonl")

    def test_a_program_keeps_the_disk_of_the_database_full_and_then_that_of_the_coordinator(self):
        [web] = self.set_up_cluster("web-1")
        self.shrink_the_disk(web, "worker")
        self.shrink_the_disk(self.ctl, "coordinator")
        wait_for("both nodes", lambda: self.laptop.succeeds("p2p_admin run --yes -- true"))
        self.start_writes("web-1", client="ctl-1")

        self.ledger.interrupt(lambda: self.fill(web))
        self.assertIn("could not be started again", self.laptop.run("! p2p_admin service backup db /root/db.tar").err)
        self.free(web)
        self.ledger.count("the database's full disk", web, may_fail=True)

        self.fill(self.ctl)
        self.assertIn("disk full", self.laptop.run("! p2p_admin label web-1 team=shop --yes").err)
        self.values["web-1"] = "ctl-1"
        self.free(self.ctl)
        self.deploy("thumbnails", IDLE, "--node web-1")
        web.run("pgrep -fx 'sleep infinity'")
        self.ledger.count("the coordinator's full disk", web)


if __name__ == "__main__":
    unittest.main()

"""A packaged coordinator whose state directory has no free space."""

import unittest

from machines import MachinesTest, wait_for

STATE = "/var/lib/p2p_admin"


class FullDisk(MachinesTest):
    def test_the_coordinator_restarts_and_accepts_changes_once_there_is_space(self):
        ctl, _ = self.cluster(workers=1)
        ctl.run("p2p_admin label web-1 team=shop")
        ctl.run(f"systemctl stop p2p-admin@coordinator && cp -a {STATE} /tmp/state")
        ctl.small_disk(STATE, 16)
        ctl.run(f"cp -a /tmp/state/. {STATE} && install -o p2p_admin -m 600 /dev/null {STATE}/filler")
        self.assertIn("No space left", ctl.run(f"head -c 17M /dev/zero >>{STATE}/filler", code=1).err)

        ctl.run("systemctl start p2p-admin@coordinator")
        wait_for("the worker", lambda: ctl.succeeds("p2p_admin call system.ping --node web-1"))
        self.assertIn("disk full", ctl.run("p2p_admin label web-1 team-", code=3).err)
        self.assertIn("team=shop", ctl.run("p2p_admin nodes").out)

        ctl.run(f"rm {STATE}/filler")
        wait_for("the change", lambda: ctl.succeeds("p2p_admin label web-1 team-"))
        self.assertNotIn("team=shop", ctl.run("p2p_admin nodes").out)


if __name__ == "__main__":
    unittest.main()

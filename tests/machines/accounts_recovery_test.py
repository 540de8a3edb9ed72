"""A rollback says what it could not do for a service whose data has moved to its account."""

import unittest

from testbed.systemd.accounts import SHARED, AccountCase
from testbed.systemd.machines import wait_for


class Recovery(AccountCase):
    @classmethod
    def setUpClass(cls):
        cls.ctl, = cls.shared().add("ctl")
        cls.ctl.run("p2p_admin setup coordinator")

    def test_a_rollback_to_the_nodes_account_brings_back_what_was_written_meanwhile(self):
        self.deploy("notes", SHARED)
        self.call("notes.append", text="one")
        self.write("notes", version=2)
        self.ctl.run("p2p_admin deploy /root/notes --yes --healthy-for 5m --detach")
        wait_for("the new version", lambda: self.call("notes.about")["version"] == 2)
        self.assertEqual(self.call("notes.append", text="two"), 2)
        self.ctl.run("p2p_admin deploy rollback notes --yes")
        self.assertEqual(self.call("notes.append", text="three"), 1)
        self.assertEqual(self.deploy("notes", version=3)["version"], 3)
        self.assertEqual(self.shell("notes", "cat $DATA/lines"), "one\ntwo\nthree\n")


if __name__ == "__main__":
    unittest.main()

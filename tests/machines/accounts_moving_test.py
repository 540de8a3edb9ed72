"""What an existing service meets under its own account: its old data, the folders that it writes to, and drop-ins."""

import re
import unittest

from testbed.systemd.accounts import SHARED, AccountCase
from testbed.systemd.machines import wait_for


class Moving(AccountCase):
    @classmethod
    def setUpClass(cls):
        cls.ctl, = cls.shared().cluster(workers=0, allow_root=False)

    def drop_in(self, name, lines):
        self.ctl.put(f"/etc/systemd/system/p2p-admin-service-{name}@.service.d/test.conf", f"[Service]\n{lines}\n")
        self.ctl.run("systemctl daemon-reload")

    def test_absolute_links_follow_the_data(self):
        old = self.deploy("links", SHARED)["data"]
        self.shell("links", "cd $DATA && echo one >file && ln -s $DATA/file last && ln -s $DATA top && ln -s ${DATA}2 other")
        self.deploy("links")
        self.assertEqual(self.shell("links", "cd $DATA && cat last top/file && readlink other").split(),
                         ["one", "one", old + "2"])

    def test_a_setgid_folder_is_copied(self):
        old = self.deploy("modes", SHARED)["data"]
        self.shell("modes", "cd $DATA && mkdir team && echo one >team/file")
        self.ctl.run(f"chmod 2750 {old}/team")
        self.deploy("modes")
        self.assertEqual(self.shell("modes", "cd $DATA && cat team/file && stat -c %a team").split(), ["one", "750"])

    def test_only_data_home_and_granted_folders_outlast_a_restart(self):
        self.ctl.run("groupadd reports && install -d -m 770 -g reports /srv/reports")
        self.drop_in("writer", "ReadWritePaths=/srv/reports\nSupplementaryGroups=reports")
        about = self.deploy("writer")
        kept = [about["data"], about["env"]["HOME"], "/srv/reports"]
        each = f"for folder in . /tmp /var/tmp {' '.join(kept)}; do"
        self.shell("writer", f"{each} touch $folder/mark || exit; done")
        self.ctl.run("p2p_admin service restart writer")
        self.assertEqual(self.shell("writer", f"{each} test ! -e $folder/mark || echo $folder; done").split(), kept)

    def test_the_error_of_a_wrong_drop_in_leads_to_its_cause(self):
        self.deploy("typo")
        self.drop_in("typo", "ReadWritePaths=/srv/missing")
        ran = self.ctl.run("p2p_admin service restart typo", code=None)
        self.assertNotEqual(ran.code, 0)
        advice = re.search(r"journalctl -u \S+\.service", ran.err)
        self.assertTrue(advice, ran.err)
        wait_for("the cause in the journal", lambda: "/srv/missing" in self.ctl.run(advice[0]).out)


if __name__ == "__main__":
    unittest.main()

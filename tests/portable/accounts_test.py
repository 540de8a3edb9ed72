"""Services with accounts of their own, from the archive and the rpm, on the oldest and the newest systemd."""

import unittest

from systems_kit import PORTABLE, TOOLS, base_rpm
from testbed.systemd import images
from testbed.systemd.accounts import SHARED, AccountCase, ExecutableFiles
from testbed.systemd.machines import wait_for


class Installed(ExecutableFiles):
    @classmethod
    def setUpClass(cls):
        cls.ctl, = cls.shared().add("ctl", install=False, system=images.debian(cls.suite, TOOLS))
        cls.ctl.run(f"systemctl --version | grep '^systemd {cls.systemd} '")
        package = next(PORTABLE.glob(f"packages/*.{cls.kind}")).read_bytes()
        if cls.kind == "rpm":
            cls.ctl.put("/root/base.rpm", base_rpm())
            cls.ctl.put("/root/p2p-admin.rpm", package)
            cls.ctl.run("rpm --install /root/*.rpm && p2p_admin setup coordinator")
        else:
            cls.ctl.run("cd /root && umask 077 && tar xz && p2p-admin-*/bin/p2p_admin setup coordinator", package)

    def test_an_account_keeps_the_data_loses_the_keys_and_leaves_no_process(self):
        keys = self.lines("grep -rl 'PRIVATE KEY' /var/lib/p2p_admin")
        self.deploy("notes", SHARED)
        self.call("notes.append", text="kept")
        self.assertEqual(set(self.call("notes.open", paths=keys).values()), {"ok"})
        about = self.deploy("notes")
        self.ctl.reboot()
        self.answering("notes")
        self.assertEqual(set(self.call("notes.open", paths=keys).values()), {"EACCES"})
        self.assertEqual(self.shell("notes", "cat $DATA/lines"), "kept\n")
        self.assertIn(self.detach("notes"), self.processes(about))
        self.ctl.run("p2p_admin deploy rm notes --yes")
        wait_for("its processes to end", lambda: not self.processes(about), 20)


class ArchiveOnDebian11(Installed, AccountCase):
    kind, suite, systemd = "tar.gz", "bullseye", 247


class ArchiveOnDebian13(Installed, AccountCase):
    kind, suite, systemd = "tar.gz", "trixie", 257


class RpmOnDebian13(Installed, AccountCase):
    kind, suite, systemd = "rpm", "trixie", 257


if __name__ == "__main__":
    unittest.main()

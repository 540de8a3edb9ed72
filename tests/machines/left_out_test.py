"""The warning about security updates that `patch` cannot install, with real apt and dnf."""

import re
import unittest

from testbed.systemd.machines import MachinesTest, wait_for
from testbed.systemd.repositories import Package, publish_debs, publish_rpms, use_dnf


class LeftOut(MachinesTest):
    def setUp(self):
        self.ctl, = self.cluster(workers=0)

    def warned(self):
        return re.findall(r"(?m)^warning:.*leave out security updates: (.*?);", self.ctl.run("p2p_admin status").out)

    def expect(self, *names):
        wait_for(f"a warning of {names}", lambda: self.warned() == list(names))

    def test_with_apt_it_survives_a_reboot_and_ends_with_the_installation(self):
        publish_debs(self.ctl, "stable", *(Package(name, "1") for name in ("shop", "legacy", "plain", "kept")),
                     Package("plain", "2", "Conflicts: legacy"))
        self.ctl.run("apt-get update && apt-get install -y {shop,legacy,plain,kept}=1 && apt-mark hold kept")
        publish_debs(self.ctl, "stable-security", Package("shop", "2", "Conflicts: legacy"), Package("kept", "2"))
        self.ctl.run("p2p_admin patch --dry-run && test ! -e /var/lib/p2p_admin-patch")
        self.ctl.run("touch /var/lib/p2p_admin-patch")   # the record cannot be written
        self.assertIn("status cannot report", self.ctl.run("p2p_admin patch --yes 2>&1").out)
        self.ctl.run("rm /var/lib/p2p_admin-patch && p2p_admin patch --yes")
        self.expect("shop")
        self.ctl.reboot()
        self.expect("shop")
        self.ctl.run("apt-get install -y shop")
        self.expect()

    def test_with_dnf_it_ends_when_a_later_patch_can_install_the_update(self):
        use_dnf(self.ctl)
        self.ctl.put("/etc/rpm/macros", "%_dbpath /var/lib/rpm\n")   # Debian's rpm has a database for each user
        self.ctl.run("rm /var/lib/dpkg/status")
        publish_rpms(self.ctl, "base", Package("shop", "1"))
        self.ctl.run("rpm -i /srv/dnf/base/noarch/*")
        publish_rpms(self.ctl, "fixes", Package("shop", "2", "Requires: library"), security=True)
        self.ctl.run("p2p_admin patch --security --yes")
        self.expect("shop")
        publish_rpms(self.ctl, "more", Package("library", "1"))
        self.ctl.run("p2p_admin patch --security --yes && rpm -q shop-2")
        self.expect()


if __name__ == "__main__":
    unittest.main(verbosity=2)

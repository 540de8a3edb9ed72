"""`patch` beside automatic updates: their lists of packages, and the lock of dnf 5. With real apt and dnf 4."""

import unittest

from testbed.systemd.machines import MachinesTest
from testbed.systemd.repositories import Package, publish_debs, publish_rpms, use_dnf

LOCK = "/var/lib/dnf/system-repo.lock"
# As dnf 5.4 does, it waits without a limit. On request, another process takes the lock just before.
DNF_5 = f"""#!/usr/bin/python3
import fcntl, os, subprocess, sys
step = {{"makecache", "upgrade", "--assumeyes", "--downloadonly"}} & set(sys.argv)
if os.path.exists("/run/race") and set(open("/run/race").read().split()) == step:
    os.remove("/run/race")
    subprocess.run(["/root/hold"], check=True)
fcntl.lockf(os.open("{LOCK}", os.O_RDWR), fcntl.LOCK_EX)
os.execv("/usr/bin/dnf", sys.argv)
"""
HOLD = f"""#!/bin/sh
exec systemd-run --quiet --collect --unit holder -p Type=notify -p NotifyAccess=all python3 -c "import fcntl, os
f = open('{LOCK}', 'w'); fcntl.lockf(f, fcntl.LOCK_EX); os.system('systemd-notify --ready; sleep 600')"
"""


class PatchLists(MachinesTest):
    @classmethod
    def setUpClass(cls):
        cls.web, = cls.shared().add("web")

    def setUp(self):
        self.web.run("rm -f /etc/apt/sources.list.d/* /etc/yum.repos.d/*; ln -sf ../usr/lib/os-release /etc/os-release")

    def patch(self, options="", code=0):
        return self.web.run(f"p2p_admin __patch {options}", code=code).out.splitlines()

    def noted(self, lines):
        return {line.split()[1] for line in lines if "(excluded only from " in line}

    def test_the_lists_of_unattended_upgrades_are_named_and_a_hold_applies(self):
        names = "db", "db-tools", "my-db", "lib"
        publish_debs(self.web, "stable", *(Package(name, version) for name in names for version in "12"),
                     Package("shop", "1"), Package("shop", "2", "Depends: lib (>= 2)"))
        self.web.run("apt-get update && apt-get install -y {db,db-tools,my-db,lib,shop}=1")
        for settings, excluded in (('Package-Blacklist { "db$"; "(open"; };', {"db"}),
                                   ('Package-Whitelist { "shop"; "db"; };', {"my-db"}),
                                   ('Package-Whitelist { "shop"; "db"; }; Package-Whitelist-Strict "yes";', {"my-db", "lib"}),
                                   ('package-blacklist { "db"; };', {"db", "db-tools"})):
            self.web.put("/etc/apt/apt.conf.d/50unattended-upgrades", f"Unattended-Upgrade {{ {settings} }};\n")
            lines = self.patch("--preview")
            self.assertEqual(self.noted(lines), excluded, settings)
            self.assertEqual(any("cannot tell" in line for line in lines), "(open" in settings)
        self.web.run("apt-mark hold db")
        self.assertEqual(self.patch()[-1], "4 upgraded, 1 held back; unattended-upgrades excludes db-tools, but patch does not; "
                                           "to leave it out, run apt-mark hold db-tools")
        self.assertEqual(self.web.run("dpkg-query -W db db-tools").out.split(), ["db", "1", "db-tools", "2"])

    def test_the_lists_of_dnf_automatic_are_named_and_the_wait_for_dnf_5_has_a_limit(self):
        use_dnf(self.web)
        publish_rpms(self.web, "base", Package("db", "1"), Package("db-tools", "1"))
        self.web.run("rpm -i /srv/dnf/base/noarch/*")
        publish_rpms(self.web, "fixes", Package("db", "2"), Package("db-tools", "2"))
        self.web.put("/etc/dnf/automatic.conf", "[base]\nexcludepkgs = kernel*, db\n")
        self.web.put("/usr/sbin/dnf", DNF_5, 0o755)
        self.web.put("/root/hold", HOLD, 0o755)
        self.web.run(f"mkdir -p /var/lib/dnf; touch {LOCK}")
        for trap in "/root/hold", "echo makecache --assumeyes >/run/race", "echo upgrade --assumeyes >/run/race":
            self.web.run(trap)
            self.assertRegex(self.patch("--lock-timeout 1", 1)[-1], f"^gave up after 1 s .* holds {LOCK}; nothing was installed")
            self.web.run("systemctl stop holder && test ! -e /run/race && rpm -q db-1")
        self.assertEqual(self.noted(self.patch()), {"db"})
        self.web.run("rpm -q db-2")


if __name__ == "__main__":
    unittest.main(verbosity=2)

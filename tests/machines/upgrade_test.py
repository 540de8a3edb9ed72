"""`p2p_admin upgrade` with real packages: the one of the build tree under other version numbers, and broken ones."""

import re
import unittest

from testbed.systemd.machines import wait_for
from testbed.systemd.upgrades import QUICK, SERVICE, UpgradeCase, package, version_of

DROP_IN = "lib/systemd/system/p2p-admin@.service.d/broken.conf"


class Rollout(UpgradeCase):
    def test_a_fleet_is_upgraded_under_load_and_rolled_back(self):
        self.ctl, *workers = self.cluster(workers=3)
        ctl, late, first = self.ctl, workers[2], version_of(self.ctl)
        settings = workers[0].read("/etc/p2p_admin/config.toml")
        ctl.put("/root/greeter/main.py", SERVICE)
        ctl.run("p2p_admin deploy /root/greeter --role worker --batch 100% --healthy-for 1s")
        ctl.put("/root/new.deb", package("9.1"))
        late.run("systemctl stop p2p-admin@worker")
        late.power_off()
        self.assertRegex(self.upgrade("/root/new.deb --dry-run"), "alone +web-1\nalone +coordinator-8001\nbatch 1 +web-2\n")

        load = ctl.start("T=$(p2p_admin token issue -q); until [ -e /run/stop ]; do "
                         "curl -sk -m 20 -H \"Authorization: Bearer $T\" "
                         "--json {} https://127.0.0.1:8001/rpc/greeter/get; echo; sleep 0.02; done >/root/calls")
        text = self.upgrade(f"/root/new.deb --role worker {QUICK}", code=7)
        self.assertIn("2 of 3 ok", text)
        ctl.run("touch /run/stop")
        load.wait(30)
        calls = ctl.read("/root/calls").splitlines()
        print(len(calls), "calls meanwhile")
        self.assertEqual([line for line in calls if "hello" not in line], [])
        self.assertGreater(len(calls), 20)

        self.assertIn("3 of 3 ok", self.upgrade(f"/root/new.deb --node '!web-3' {QUICK}"))
        self.assertIn("the jobs stored on web-3", self.upgrade("watch"))
        late.boot()
        attach = f"p2p_admin {re.search('jobs attach [a-z0-9-]+', text)[0]} 2>&1"
        wait_for("the job to end", lambda: "the job continues" not in ctl.run(attach, code=None, seconds=120).out, 120)
        self.assertIn("3 of 3 ok", ctl.run(attach).out)
        for machine in (ctl, *workers):
            self.assert_works(machine, "9.1")
        self.assertIn("web-2 | 9.1 is already installed", self.upgrade("watch"))

        self.assertIn("4 of 4 ok", self.upgrade(f"rollback --batch 100% {QUICK}"))
        for machine in (ctl, *workers):
            self.assert_works(machine, first)
        self.upgrade(f"/root/new.deb --node web-1 {QUICK}")
        self.assertEqual(workers[0].read("/etc/p2p_admin/config.toml"), settings)
        workers[0].run("rm /var/lib/p2p_admin/format-4.allowed")
        self.assertIn(f"web-1 | deleted {first}", self.upgrade("finish --node web-1 --yes"))
        workers[0].run("cd /var/lib/p2p_admin && test $(stat -c %u:%a format-4.allowed) = $(stat -c %u:600 .)")
        self.assertIn("deleted by `upgrade finish`", self.upgrade(f"rollback --node web-1 {QUICK}", code=7))


class Faults(UpgradeCase):
    @classmethod
    def setUpClass(cls):
        cls.ctl, cls.web, cls.other = cls.shared().cluster(workers=2)
        cls.first = version_of(cls.ctl)

    def tearDown(self):
        for machine in (self.ctl, self.web, self.other):
            self.assert_works(machine, self.first)

    def test_a_broken_version_is_rolled_back_on_the_first_machine(self):
        for files, cause in (({"usr/bin/p2p_admin": "#!/bin/sh\nexit 78\n"}, "did not start"),
                             ({DROP_IN: "[Service]\nRuntimeMaxSec=6\n"}, "has crashed or was restarted"),
                             ({DROP_IN: "[Service]\nPrivateNetwork=yes\n"}, "has not rejoined the cluster"),
                             ({"usr/lib/p2p_admin/upgrade/debs.py": "broken"}, "could not be upgraded or rolled back later")):
            with self.subTest(cause=cause):
                self.ctl.put("/root/broken.deb", package("9.2", files))
                text = self.upgrade("/root/broken.deb --yes --healthy-for 20s --timeout 10s", code=7)
                self.assertIn(cause, text)
                self.assertIn(f"web-1 | rolled back to {self.first}, because", text)
                self.assertIn("0 of 3 ok, 1 failed, 2 not started", text)

    def test_a_power_cut_during_dpkg_is_repaired_at_the_boot(self):
        self.ctl.put("/root/slow.deb", package("9.3", {"DEBIAN/postinst": "#!/bin/sh\ntouch /run/busy; sleep 100\n",
                                                       "usr/bin/p2p_admin": "#!/bin/sh\nexit 78\n"}))
        self.upgrade(f"/root/slow.deb --detach {QUICK}")
        wait_for("dpkg", lambda: self.web.succeeds("test -e /run/busy"))
        self.web.power_off()
        self.web.boot()
        self.assertIn("1 unknown, 2 not started", self.upgrade("watch", code=7))
        wait_for("the repair", lambda: self.web.succeeds("test ! -e /etc/systemd/system/p2p-admin-upgrade.service"))
        self.assertIn("because the upgrade was interrupted", self.web.read("/var/lib/p2p_admin-upgrade/attempt/log"))

    def test_a_node_that_is_reloading_counts_as_running(self):
        slow = "/run/systemd/system/p2p-admin@.service.d/slow.conf"
        self.ctl.put("/root/refusing.deb", package("9.4", {"DEBIAN/preinst": "#!/bin/sh\nexit 1\n"}))
        self.web.put(slow, "[Service]\nExecReload=sleep 15\n")
        self.addCleanup(self.web.run, f"rm {slow} && systemctl daemon-reload")
        self.web.run("systemctl daemon-reload && systemctl reload --no-block p2p-admin@worker")
        self.assertIn("nothing was changed", self.upgrade(f"/root/refusing.deb --node web-1 {QUICK}", code=7))

    def test_what_cannot_work_is_refused_before_any_machine_changes(self):
        packages = {"new": package("9.4"), "old": package("0.9"), "arm": package("9.4", architecture="s390x")}
        for name, content in packages.items():
            self.ctl.put(f"/root/{name}.deb", content)
        self.assertIn("not a Debian package", self.upgrade(f"/etc/passwd {QUICK}", code=2))
        self.assertIn("--sha256 does not name", self.upgrade(f"/root/new.deb --sha256 {'0' * 64} {QUICK}", code=2))
        self.assertIn("got p2p-admin for s390x", self.upgrade(f"/root/arm.deb {QUICK}", code=1))
        self.assertIn("is newer than 0.9", self.upgrade(f"/root/old.deb {QUICK}", code=1))
        self.assertIn("nothing was rolled back", self.upgrade(f"rollback /root/old.deb {QUICK}", code=1))
        pid = self.web.run("systemctl show --property MainPID p2p-admin@worker").out
        self.ctl.put("/root/refusing.deb", package("9.4", {"DEBIAN/preinst": "#!/bin/sh\nexit 1\n"}))
        self.assertIn("nothing was changed", self.upgrade(f"/root/refusing.deb {QUICK}", code=7))
        self.assertEqual(self.web.run("systemctl show --property MainPID p2p-admin@worker").out, pid)
        # Room for both files and for the reserve of 32 MiB, but not for unpacking. The size of a package depends on the build.
        self.other.small_disk("/var/lib/p2p_admin-upgrade", len(packages["arm"] + packages["new"]) // 2**20 + 34)
        self.addCleanup(self.other.run, "umount /var/lib/p2p_admin-upgrade")
        self.assertRegex(self.upgrade(f"/root/arm.deb /root/new.deb {QUICK}", code=1), "web-2.* MiB free, and the upgrade needs")


if __name__ == "__main__":
    unittest.main()

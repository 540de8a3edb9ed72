"""The archive and the rpm on machines with a real systemd and none of the libraries that the Debian package needs."""

import os
import pathlib
import subprocess
import tempfile
import unittest

from systems_kit import PORTABLE, TOOLS, base_rpm
from testbed.systemd import images
from testbed.systemd.own_account import DATA, check_notes, write_notes
from testbed.systemd.upgrades import QUICK, SERVICE, UpgradeCase, package

OLD_KERNEL = "[Service]\nSystemCallFilter=~close_range openat2\nSystemCallErrorNumber=ENOSYS\n"


def build(version, program=None):
    """The archive and the rpm with that version. `program` replaces p2p_admin."""
    with tempfile.TemporaryDirectory() as folder:
        tree = pathlib.Path(folder)
        (tree / "p2p_admin").symlink_to(PORTABLE / (program or "p2p_admin"))
        for name in "p2p_as_root", "p2p_launch", "p2p_runner", "sdk", "toolchain":
            (tree / name).symlink_to(PORTABLE / name)
        subprocess.run([images.ROOT / "packaging/portable/build", images.TREE, tree, "amd64"], check=True,
                       env=os.environ | {"P2P_PACKAGE_VERSION": version}, stdout=subprocess.DEVNULL)
        return {kind: next(tree.glob(f"packages/*.{kind}")).read_bytes() for kind in ("tar.gz", "rpm")}


class MixedFleet(UpgradeCase):
    """ctl has the Debian package, deb11, deb12 and deb13 the archive, and rpm13 the rpm."""

    @classmethod
    def setUpClass(cls):
        site, cls.first = cls.shared(), build("8.0")
        cls.ctl, = site.cluster(workers=0)
        cls.archives = [site.add(f"deb{number}", install=False, system=images.debian(suite, TOOLS))[0]
                        for number, suite in ((11, "bullseye"), (12, "bookworm"), (13, "trixie"))]
        cls.rpm, = site.add("rpm13", install=False, system=images.debian("trixie", TOOLS))
        cls.archives[1].put("/etc/systemd/system/p2p-admin@.service.d/kernel.conf", OLD_KERNEL)
        token = cls.ctl.run("p2p_admin token join -q --uses 10").out
        setup = f"setup worker --coord {cls.ctl.address}:8001 --join-token-file - --allow-root"
        for machine in cls.archives:
            machine.run("cd /root && umask 077 && tar xz", cls.first["tar.gz"])
            print(machine.run(f"/root/p2p-admin-*/bin/p2p_admin {setup} 2>&1 && rm -r /root/p2p-admin-*", token).out)
        cls.rpm.put("/etc/rpm/macros", "%_dbpath /var/lib/rpm\n")
        cls.rpm.put("/root/base.rpm", base_rpm())
        cls.rpm.put("/root/first.rpm", cls.first["rpm"])
        cls.rpm.run(f"rpm --install /root/*.rpm && p2p_admin {setup}", token)
        cls.ctl.put("/root/greeter/main.py", SERVICE)
        write_notes(cls.ctl)
        for service in "greeter", "notes":
            cls.ctl.run(f"p2p_admin deploy /root/{service} --role worker --batch 100% --healthy-for 1s")

    def offer(self, name, files):
        for kind, content in files.items():
            self.ctl.put(f"/root/{name}.{kind}", content)

    def assert_versions(self, version):
        self.assertEqual(self.rpm.run("rpm --query --queryformat %{VERSION} p2p-admin").out, version)
        for machine in self.archives:
            self.assertEqual(machine.read("/opt/p2p_admin/lib/p2p_admin/VERSION"), f"{version} x86_64\n")
        for machine in (*self.archives, self.rpm):
            self.assertIn("hello", self.ctl.run(f"p2p_admin call greeter.get --target {machine.name}").out)
            check_notes(self.ctl, machine)

    def test_a_service_runs_under_its_own_account(self):
        for machine in (*self.archives, self.rpm):
            with self.subTest(machine.name):
                check_notes(self.ctl, machine)

    def test_commands_and_copies_work_after_a_reboot(self):
        self.ctl.put("/root/file", "text")
        for machine in (*self.archives, self.rpm):
            with self.subTest(machine.name):
                machine.reboot()
                pid = machine.run("systemctl show --value --property MainPID p2p-admin@worker").out
                self.assertNotIn("installed", machine.run("p2p_admin setup worker 2>&1").out)
                self.assertEqual(machine.run("systemctl show --value --property MainPID p2p-admin@worker").out, pid)
                self.ctl.run(f"p2p_admin cp --as root /root/file {machine.name}:/root/copy")
                self.ctl.run(f"p2p_admin run --node {machine.name} -- "
                             "'test ! -e /proc/$$/fd/5 && cd /etc && p2p_as_root cp hostname /root'")
                self.assertEqual(machine.run("cat /root/copy /root/hostname").out, f"text{machine.name}\n")
                machine.run("systemctl reload p2p-admin@worker && p2p_admin doctor")

    def test_each_machine_takes_its_format_and_can_go_back(self):
        self.offer("first", self.first)
        self.offer("new", build("9.1") | {"deb": package("9.1")})
        self.offer("broken", build("9.2", program="p2p_as_root"))
        self.assertIn("needs the archive p2p-admin for x86_64, and got only other",
                      self.upgrade(f"/root/new.deb {QUICK}", code=1))
        self.assertIn("add --previous p2p-admin-8.0-1.x86_64.rpm", self.upgrade(f"/root/new.* {QUICK}", code=1))
        self.assertIn("5 of 5 ok", self.upgrade(f"/root/new.* --previous /root/first.rpm --batch 100% {QUICK}"))
        self.assert_versions("9.1")
        older = self.archives[0].run("cd /root && tar xz && p2p-admin-*/bin/p2p_admin setup worker",
                                     self.first["tar.gz"], code=None)
        self.assertIn("the newer version 9.1 is installed", older.err)
        for name in ("deb11", "rpm13"):
            self.assertIn("rolled back to 9.1", self.upgrade(f"/root/broken.* --node {name} {QUICK}", code=7))
        self.assert_versions("9.1")
        self.assertIn("5 of 5 ok", self.upgrade(f"rollback /root/new.* --batch 100% {QUICK}"))
        self.assert_versions("8.0")

    def test_removal_keeps_the_data(self):
        archive = self.archives[2]
        for machine, command in ((archive, "/opt/p2p_admin/lib/p2p_admin/install --remove"), (self.rpm, "rpm --erase p2p-admin")):
            machine.run("systemctl start p2p-admin-nginx.path")
            self.assertIn("/var/lib/p2p_admin/cluster.key", machine.run(command).out)
            self.assertFalse(machine.succeeds("systemctl is-active p2p-admin@worker"))
            self.assertEqual(machine.run("find /opt /usr /etc/systemd/system -name 'p2p*' ! -type d").out, "")
            units = "'p2p-admin-service-*' 'p2p-admin-end-*' 'p2p-admin-*.path'"
            self.assertEqual(machine.run(f"systemctl list-units --no-legend {units}").out, "")
            machine.run(f"test -e /var/lib/p2p_admin/cluster.json && test -d {DATA} && test ! -e /run/p2p-admin-launch.sock")


if __name__ == "__main__":
    unittest.main()

"""The program that the jobs of `patch` run on a machine, with real apt and dnf."""

import re
import unittest

from testbed.systemd.machines import MachinesTest, wait_for
from testbed.systemd.repositories import Package, publish_debs, publish_rpms, use_dnf

STUCK = "(needs a removal, or a package that is held or missing)"
LONG = "library-with-a-name-that-is-much-too-long-for-one-row-of-the-table-of-a-transaction"


def both(*names, **options):
    return [Package(name, version, **options) for name in names for version in "12"]


class Patch(MachinesTest):
    @classmethod
    def setUpClass(cls):
        cls.web, = cls.shared().add("web")

    def setUp(self):
        self.web.run("rm -f /etc/apt/sources.list.d/* /etc/yum.repos.d/*; ln -sf ../usr/lib/os-release /etc/os-release")

    def patch(self, options="", code=0, last="."):
        """Returns the lines about packages."""
        ran = self.web.run(f"p2p_admin __patch {options}", code=code)
        self.assertEqual(ran.err, "")
        self.assertLess(len(ran.out.encode()), 512 * 1024)
        self.assertRegex(ran.out.splitlines()[-1], last)
        return set(re.findall(r"(?m)^\w+ \S+ \S+ -> .*", ran.out))

    def start_job(self, until):
        self.web.run("rm -f /run/out; systemd-run --collect --unit job -p StandardOutput=file:/run/out p2p_admin __patch")
        self.wait_for_line(until)

    def wait_for_line(self, pattern):
        wait_for(pattern, lambda: self.web.succeeds(f"grep -q '{pattern}' /run/out"), 30)

    def cancel_job(self):
        return self.web.run("systemctl stop job; tail -1 /run/out").out

    def hold_lock(self, path):
        self.web.run(f"systemd-run --collect --unit holder -p Type=notify -p NotifyAccess=all python3 -c \"import fcntl, os; "
                     f"f = open('{path}', 'w'); fcntl.lockf(f, fcntl.LOCK_EX); os.system('systemd-notify --ready; sleep 600')\"")
        self.addCleanup(self.web.run, "systemctl stop holder", code=None)

    def take_lock_before_the_transaction(self, path):
        """Once, after the last look at the locks, and until the transaction has ended."""
        self.web.put("/usr/sbin/systemd-run", f"""#!/usr/bin/python3
import fcntl, os, subprocess, sys
os.remove(sys.argv[0])
fcntl.lockf(os.open("{path}", os.O_RDWR), fcntl.LOCK_EX)
subprocess.run(["systemd-run", "--wait", *sys.argv[1:]], timeout=30)
""", 0o755)

    def test_apt_installs_what_it_may_and_explains_the_rest(self):
        publish_debs(self.web, "stable", *both("plain", config=True), *both("kept", "pinned", "helper"), Package("ssl", "1"),
                     Package("ssl", "3", "Depends: helper (>= 2)"), Package("linux", "1"), Package("linux-2", "2"),
                     Package("linux", "2", "Depends: linux-2"), Package("rival", "1"), Package("victim", "1"),
                     Package("rival", "2", "Conflicts: victim"), Package("p2p-admin", "99"), Package("plugin", "1"),
                     Package("plugin", "2", "Depends: p2p-admin (>= 99)"))
        self.web.run("apt-get update && apt-get install -y {plain,kept,pinned,helper,ssl,linux,rival,victim,plugin}=1 && "
                     "apt-mark hold kept && apt-mark auto ssl plain && echo mine >/etc/plain.conf")
        self.web.put("/etc/apt/preferences", "Package: pinned\nPin: version 1\nPin-Priority: 900\n")
        self.patch("--security", 1, "no repository has security data")
        publish_debs(self.web, "stable-security", Package("ssl", "2"), Package("kept", "2"))
        settings = "apt-mark showmanual; apt-mark showhold; grep -r . /etc/apt /etc/plain.conf; dpkg-query -W p2p-admin victim"
        before, kept = self.web.run(settings).out, "held kept 1 -> 2 (on hold)"
        self.assertEqual(self.patch("--security --preview"), {"pending ssl 1 -> 3", "pending helper 1 -> 2", kept})
        self.assertEqual(self.patch("--security"), {"upgraded ssl 1 -> 3", "upgraded helper 1 -> 2", kept})
        own = self.web.run("dpkg-query -W -f '${Version}' p2p-admin").out
        held = {kept, "held pinned 1 -> 2 (pinned)", f"held rival 1 -> 2 {STUCK}", f"held plugin 1 -> 2 {STUCK}",
                f"held p2p-admin {own} -> 99 (use p2p_admin upgrade)"}
        self.assertEqual(self.patch(last="^2 upgraded, 1 installed, 5 held back$"),
                         {"upgraded plain 1 -> 2", "upgraded linux 1 -> 2", "installed linux-2 - -> 2", *held})
        self.assertEqual(self.patch(last="^nothing to install"), held)
        self.assertEqual(self.web.run(settings).out, before)

    def test_apt_fails_on_a_missing_repository_and_on_a_half_configured_package(self):
        noisy = "yes 'upgraded forged 1 -> 2' | head -40000; exit 1"
        publish_debs(self.web, "stable", Package("bad", "1"), Package("bad", "2", script=noisy), *both("good"))
        self.web.run("apt-get update && apt-get install -y bad=1 good=1")
        self.addCleanup(self.web.run, "dpkg --purge bad")
        self.web.put("/etc/apt/apt.conf.d/retries", 'Acquire::Retries "0";\n')
        self.web.put("/etc/apt/sources.list.d/gone.list", "deb http://127.0.0.1:9/gone ./\n")
        self.patch("", 1, "127.0.0.1:9/gone.*nothing was installed")
        self.web.run("rm /etc/apt/sources.list.d/gone.list")
        self.take_lock_before_the_transaction("/var/lib/dpkg/lock-frontend")
        self.assertEqual(self.patch("", 1, "failed: bad"), {"failed bad 1 -> 2 (half-configured)", "upgraded good 1 -> 2"})
        self.assertEqual(self.web.run("grep -c forged /var/log/p2p_admin-patch.log").out, "40000\n")
        self.assertEqual(self.patch("", 1, "unfinished: bad"), {"failed bad 2 -> 2 (half-configured)"})

    def test_a_cancel_ends_the_wait_for_a_lock_but_not_a_transaction(self):
        script = "echo configuring; until [ -e /run/go ]; do sleep 0.1; done"
        publish_debs(self.web, "stable", Package("slow", "1"), Package("slow", "2", script=script))
        self.web.run("apt-get update && apt-get install -y slow=1")
        self.hold_lock("/var/lib/apt/lists/lock")
        self.patch("--lock-timeout 0", 1, r"gave up .* python3 \(pid \d+\), which holds /var/lib/apt/lists/lock")
        self.start_job(until="^waiting for python3")
        self.assertEqual(self.cancel_job(), "stopped; nothing was installed\n")
        self.start_job(until="^waiting for python3")
        self.web.run("systemctl stop holder")
        self.wait_for_line("^  configuring")
        self.assertIn("continues in p2p-admin-patch.service", self.cancel_job())
        self.start_job(until="^waiting for an earlier installation")
        self.web.run("systemctl stop --no-block p2p-admin-patch && touch /run/go")   # as a shutdown does
        self.wait_for_line("^nothing to install")
        self.wait_for_line("^upgraded slow 1 -> 2")
        self.assertEqual(self.web.run("dpkg-query -W -f '${Version} ${Status}' slow").out, "2 install ok installed")
        self.assertIn("\nupgraded slow 1 -> 2\n", self.web.read("/var/log/p2p_admin-patch.log"))

    def test_dnf_installs_what_it_may_and_explains_the_rest(self):
        use_dnf(self.web)
        publish_rpms(self.web, "base", *both("plain", config=True), *both("kernel", "locked", "excluded", "p2p-admin"),
                     Package("ssl", "1"), Package("stuck", "1"), Package("stuck", "2", "Requires: missing"),
                     Package(LONG, "2", "Epoch: 3"), Package("former", "1"), Package("heir", "2", "Obsoletes: former"))
        self.web.run("rpm -i /srv/dnf/base/noarch/*-1-1.* && echo mine >/etc/plain.conf && "
                     "echo exclude=excluded >>/etc/dnf/dnf.conf")
        self.web.put("/etc/dnf/plugins/versionlock.conf", "[main]\nenabled=1\nlocklist=/etc/dnf/locks\n")
        self.web.put("/etc/dnf/locks", "locked-0:1-1.*\n")
        self.patch("--security", 1, "no repository has security data")
        publish_rpms(self.web, "fixes", Package("ssl", "2", f"Requires: {LONG}"), security=True)
        self.assertEqual(self.patch("--security --preview"), {"pending ssl 1-1 -> 2-1", f"pending {LONG} - -> 3:2-1"})
        self.assertEqual(self.patch("--security"), {"upgraded ssl 1-1 -> 2-1", f"installed {LONG} - -> 3:2-1"})
        self.assertEqual(self.patch(), {
            "upgraded plain 1-1 -> 2-1", "installed kernel - -> 2-1", "installed heir - -> 2-1", "removed former 1-1 -> -",
            "held p2p-admin 1-1 -> 2-1 (use p2p_admin upgrade)", f"held stuck 1-1 -> 2-1 {STUCK}",
            *(f"held {name} 1-1 -> 2-1 (excluded or version-locked)" for name in ("locked", "excluded"))})
        self.assertEqual(self.web.read("/etc/plain.conf"), "mine\n")
        self.patch(last="^nothing to install, 4 held back$")

    def test_dnf_fails_on_a_script_a_missing_repository_a_duplicate_and_a_lock(self):
        use_dnf(self.web)
        publish_rpms(self.web, "flaky", Package("bad", "1"), Package("bad", "2", script="error('no')"))
        self.web.run("cp /srv/dnf/flaky/noarch/bad-1-* /run/bad.rpm && rpm -i /run/bad.rpm")
        self.addCleanup(self.web.run, "rpm -e --allmatches bad")
        lock = self.web.run("rpm -E %_rpmlock_path").out.strip()
        self.take_lock_before_the_transaction(lock)
        self.assertEqual(self.patch("", 1, "failed: bad"), {"failed bad 1-1 -> 2-1 (its script failed)"})
        self.web.run("rm -r /srv/dnf/flaky")
        self.patch("", 1, "flaky.*nothing was installed")
        self.web.run("rpm -i --force /run/bad.rpm")
        self.patch("", 1, r"unfinished: bad \(two versions")
        self.hold_lock(lock)
        self.patch("--lock-timeout 0", 1, "gave up .* python3")


if __name__ == "__main__":
    unittest.main()

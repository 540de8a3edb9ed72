"""`patch` on a cluster, and the checks that precede every restart."""

import unittest

from testbed.systemd.machines import MachinesTest, wait_for
from testbed.systemd.repositories import Package, publish_debs
from testbed.systemd.upgrades import package, version_of

LOCK = ("systemd-run --collect --unit holder -p Type=notify -p NotifyAccess=all python3 -c \"import fcntl, os; "
        "f = open('/var/lib/dpkg/lock-frontend', 'w'); fcntl.lockf(f, fcntl.LOCK_EX); "
        "os.system('systemd-notify --ready; sleep 600')\"")


class PatchDay(MachinesTest):
    @classmethod
    def setUpClass(cls):
        machines = cls.shared()
        cls.ctl, cls.web, cls.off = machines.cluster(workers=2)
        cls.edge, = machines.add("edge")
        hub = f"{cls.ctl.address}:8443"
        cls.ctl.run(f"p2p_admin hub add coordinator-8001 --address {hub}")
        token = cls.ctl.run("p2p_admin token join --dial-out -q").out
        cls.edge.run(f"p2p_admin setup worker --hub {hub} --allow-root --join-token-file -", token)
        cls.off.run("systemctl stop p2p-admin@worker")
        cls.off.power_off()

    def admin(self, words, code=0):
        return self.ctl.run(f"p2p_admin {words} 2>&1", code=code, seconds=240).out

    def test_each_machine_reports_what_happened_to_it(self):
        machines = {self.ctl: "", self.edge: "touch /run/reboot-required", self.web: "test -e /root/fixed"}
        for machine, script in machines.items():
            publish_debs(machine, "stable", Package("tool", "1"), Package("tool", "2", script=script))
            machine.run("apt-get update && apt-get install -y tool=1")
        boots = [machine.boot_id() for machine in machines]

        def installed():
            return [machine.run("dpkg-query -W -f '${db:Status-Abbrev}${Version}' tool").out for machine in machines]

        self.assertIn("pending tool 1 -> 2", self.admin("patch --node edge --dry-run"))
        self.assertEqual(installed(), 3 * ["ii 1"])
        said = self.admin("patch --reboot --check 'touch /run/checked' --batch 100% --max-failures 1 --yes", 7)
        print(said)
        self.assertIn("2 of 4 ok", said)
        self.assertRegex(said, r"web-1 +\| failed tool 1 -> 2")
        self.assertEqual(installed(), ["ii 2", "ii 2", "iF 2"])
        self.assertEqual([machine.boot_id() in boots for machine in machines], [True, False, True])
        self.assertEqual([machine.succeeds("test -e /run/checked") for machine in machines], [True, True, False])
        self.assertIn("tool", self.admin("facts unconfigured_packages --node web-1"))
        self.web.run("touch /root/fixed; dpkg --configure -a")

    def test_a_restart_waits_for_locks_and_jobs_and_spares_a_node_that_would_not_start(self):
        before = (self.web.boot_id(), version_of(self.web))
        self.ctl.put("/root/new.deb", package("9.1"))
        reboot = "reboot --node web-1 --yes"
        self.web.run("cp /etc/p2p_admin/config.toml /root; echo '[oops' >>/etc/p2p_admin/config.toml")
        for command in (reboot, "upgrade /root/new.deb --node web-1 --yes"):
            self.assertIn("would be refused", self.admin(f"{command} --dry-run", None))
            self.assertIn("would not start again", self.admin(command, 7))
        self.web.run(f"cp /root/config.toml /etc/p2p_admin; {LOCK}")
        self.assertRegex(self.admin(f"{reboot} --timeout 3s", 7), r"gave up .*python3 \(pid")

        other = self.ctl.run("p2p_admin run --node web-1 --as root --detach -- "
                             "'touch /run/begun; until test -e /run/go; do sleep 0.1; done; touch /root/ended'").out.strip()
        wait_for("the other job", lambda: self.web.succeeds("test -e /run/begun"))
        self.assertRegex(self.admin(f"{reboot} --dry-run"), f"would wait.*python3.*{other}")
        job = self.ctl.run(f"p2p_admin {reboot} --force --wait-jobs --detach").out.strip()
        wait_for("the wait", lambda: other in self.ctl.run(f"timeout 2 p2p_admin jobs attach {job}", code=None).out)
        self.assertEqual((self.web.boot_id(), version_of(self.web)), before)
        self.web.run("touch /run/go")
        self.assertIn("ignored because of --force", self.admin(f"jobs attach {job}"))
        self.admin(f"jobs attach {other}")
        self.assertNotEqual(self.web.boot_id(), before[0])
        self.web.run("test -e /root/ended")


if __name__ == "__main__":
    unittest.main()

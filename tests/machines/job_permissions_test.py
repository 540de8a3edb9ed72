"""What dry runs say about a packaged node with and without its root socket."""

import unittest

from testbed.systemd.machines import MachinesTest


class RootSocket(MachinesTest):
    def test_dry_runs_agree_with_the_jobs(self):
        ctl, web = self.cluster(workers=1)
        ctl.run("p2p_admin config set system.services_allow=systemd-journald.service --node web-1")
        unit = "p2p_admin unit start systemd-journald --node web-1 {}"
        command = "p2p_admin run --as root --node web-1 {} -- true"
        reboot = "p2p_admin reboot --node web-1 {}"
        for line in unit, command, reboot:
            self.assertNotIn("refused", ctl.run(line.format("--dry-run")).err)

        web.run("systemctl stop p2p-admin-root.socket")
        for line, code in (unit, 0), (command, 0), (reboot, 0), ("p2p_admin patch --node web-1 {}", 7):
            with self.subTest(line):
                self.assertRegex(ctl.run(line.format("--dry-run"), code=code).err, "web-1: .* be refused: .*root socket is off")
                ctl.run(line.format("--yes"), code=7)
        self.assertNotIn("refused", ctl.run(reboot.format("--if-needed --dry-run")).err)
        ctl.run(reboot.format("--if-needed --yes"))


if __name__ == "__main__":
    unittest.main()

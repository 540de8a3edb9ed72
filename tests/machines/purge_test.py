"""What the final removal of the package ends, and what it says about the keys and secrets that it keeps."""

import re
import unittest

from testbed import ROOT
from testbed.systemd.machines import MachinesTest, wait_for

STATE = "/var/lib/p2p_admin"
LEFT = "pgrep -a '^(p2p_|sleep)'; systemctl list-units --plain --no-legend --state=running,exited,listening 'p2p-admin*'"
BUILD_RPM = """dpkg-deb --extract /var/cache/p2p-admin.deb /root/files
    dpkg-deb --control /var/cache/p2p-admin.deb /root/control
    cd /root/files && mkdir -p usr/share/licenses/p2p-admin && cp usr/share/p2p_admin/config.toml etc/p2p_admin
    rm -r usr/share/doc && mv lib/systemd usr/lib 2>/dev/null
    rpmbuild --quiet -bb --define '_rpmdir /root/rpm' --define 'p2p_version 9' --define 'p2p_root /root/files' \
      --define 'p2p_check_state /root/control/preinst' --define 'p2p_postrm /root/control/postrm' /root/p2p-admin.spec"""


class Removal(MachinesTest):
    def set_up_node(self, machine):
        """With a secret, a command of root that runs, and its helper."""
        machine.run("p2p_admin setup coordinator --allow-root")
        machine.run("p2p_admin var set DB_PASSWORD --node '*' --for shop --force", "correct-horse-battery")
        machine.run("p2p_admin run --as root --detach --yes -- sleep 6000")
        wait_for("the command", lambda: machine.succeeds("pgrep -f '^sleep 6000'"))

    def assert_names_secrets(self, machine, printed):
        listed = re.findall(r"(?m)^  (/\S+): ", printed)
        holders = machine.run(f"grep -rlE 'PRIVATE KEY|correct-horse-battery' {STATE}").out.split()
        self.assertGreaterEqual(len(holders), 3)
        self.assertEqual({*holders, f"{STATE}/jwt/ed25519.seed", f"{STATE}/gossip.keys"} - set(listed), set(), printed)
        machine.run("ls " + " ".join(listed))
        self.assertNotIn("correct-horse-battery", printed)

    def test_remove_lets_commands_continue_and_purge_ends_them(self):
        ctl, = self.machines().add("ctl")
        self.set_up_node(ctl)
        ctl.put("/etc/credstore/p2p_admin.join_token", "token", 0o600)
        ctl.run("dpkg --remove p2p-admin && pgrep -f '^sleep 6000'")
        printed = ctl.run("dpkg --purge p2p-admin").out
        self.assertEqual(ctl.run(LEFT).out, "")
        self.assertRegex(printed, r"ending \d+ helper")
        self.assertIn("/etc/credstore/p2p_admin.join_token", printed)
        self.assert_names_secrets(ctl, printed)

    def test_a_command_that_purges_the_package_finishes_and_its_helper_ends_afterwards(self):
        ctl, = self.machines().add("ctl")
        self.set_up_node(ctl)
        ctl.put("/root/leave", "dpkg --purge p2p-admin >/root/printed 2>&1 && echo >/root/purged && read go </root/go\n"
                               "touch /root/finished\n")
        ctl.run("mkfifo /root/go && p2p_admin run --as root --detach --yes -- sh /root/leave")
        wait_for("the purge", lambda: ctl.succeeds("test -e /root/purged"))
        self.assertFalse(ctl.succeeds("pgrep -f '^sleep 6000'"))
        self.assertIn("is ended when its command has finished", ctl.read("/root/printed"))
        ctl.run("timeout 30 sh -c 'echo >/root/go'")
        wait_for("the last helper to end", lambda: ctl.run(LEFT).out == "")
        ctl.run("test -e /root/finished")

    def test_erasing_the_rpm_does_the_same(self):
        """The rpm has the real scripts, and the files of the Debian package."""
        ctl, = self.machines().add("ctl")
        ctl.put("/root/p2p-admin.spec", (ROOT / "packaging/portable/p2p-admin.spec").read_text())
        ctl.run(BUILD_RPM)
        ctl.run("dpkg --purge p2p-admin && rpm --install --nodeps /root/rpm/*/*.rpm")
        self.set_up_node(ctl)
        ctl.run("rpm --reinstall --nodeps /root/rpm/*/*.rpm && pgrep -f '^sleep 6000'")
        printed = ctl.run("rpm --erase p2p-admin").out
        self.assertEqual(ctl.run(LEFT).out, "")
        self.assert_names_secrets(ctl, printed)

    def test_every_table_with_secrets_is_known_to_the_script(self):
        declared = "".join(path.read_text() for path in ROOT.glob("src/features/*/cluster_files.hpp"))
        names = re.findall(r'\.name = "([\w-]+)",\s+\.holds_secrets = true', declared)
        self.assertIn("vars", names)
        script = (ROOT / "packaging/postrm").read_text()
        self.assertEqual([name for name in names if f"/{name}.json" not in script], [])


if __name__ == "__main__":
    unittest.main(verbosity=2)

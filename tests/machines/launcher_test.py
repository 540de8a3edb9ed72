"""The launcher from installation to removal. accounts_test.py checks what its units may do."""

import unittest

from testbed.systemd.machines import MachinesTest, wait_for
from testbed.systemd.own_account import DATA, SOCKET, check_notes, write_notes

DEPLOY = "p2p_admin deploy /root/notes --role coordinator --healthy-for 1s 2>&1"
PURGE = "/usr/lib/p2p_admin/p2p_launch purge 8001 notes"
UNITS = "systemctl list-units --plain --no-legend 'p2p-admin-service-*'"
ASK = """python3 -c 'import contextlib, socket, sys
connection = socket.socket(socket.AF_UNIX)
connection.connect("/run/p2p-admin-launch.sock")
with contextlib.suppress(BrokenPipeError):  # the launcher refuses a stranger without waiting for the request
    connection.sendall(sys.stdin.buffer.read())
print(connection.makefile().readline())'"""


class Launcher(MachinesTest):
    def setUp(self):
        self.ctl, = self.machines().add("ctl")
        write_notes(self.ctl)

    def test_only_setup_enables_it_and_removing_the_package_keeps_the_data(self):
        ctl = self.ctl
        ctl.run(f"systemctl mask {SOCKET}")
        self.assertIn("is masked", ctl.run("p2p_admin setup coordinator").err)
        ctl.run(f"systemctl unmask {SOCKET}")
        ctl.install()
        self.assertFalse(ctl.succeeds(f"systemctl is-active {SOCKET} || systemctl is-enabled {SOCKET}"))

        ctl.run(f"p2p_admin setup coordinator && test ! -e /run/p2p-admin-root.sock && {DEPLOY}")
        account = check_notes(ctl, ctl)["account"]
        for restart in ctl.install, ctl.reboot:
            restart()
            self.assertEqual(check_notes(ctl, ctl)["account"], account)
            wait_for("the earlier unit's files to be deleted",
                     lambda: ctl.run("ls /var/cache/p2p_admin-services").out.count(".service") == 1)

        self.assertIn("/var/lib/p2p_admin-services contains your data", ctl.run("dpkg --purge p2p-admin").out)
        self.assertEqual(ctl.run(UNITS).out, "")
        ctl.run(f"pgrep --uid {account}", code=1)
        ctl.run("test ! -e /run/p2p-admin-launch.sock && test ! -e /var/cache/p2p_admin-services")
        self.assertEqual(ctl.run(f"find /etc/systemd -name {SOCKET}; find {DATA} -name tool -printf %u").out, account)

    def test_drop_ins_apply_and_only_a_removed_service_can_be_purged(self):
        ctl = self.ctl
        ctl.put("/etc/systemd/system/p2p-admin-service-.service.d/all.conf", "[Service]\nOOMScoreAdjust=321\n")
        ctl.put("/etc/systemd/system/p2p-admin-service-notes@.service.d/port.conf",
                "[Service]\nCapabilityBoundingSet=CAP_NET_BIND_SERVICE\nAmbientCapabilities=CAP_NET_BIND_SERVICE\n")
        ctl.run(f"p2p_admin setup coordinator && {DEPLOY}")
        self.assertIn("it is running", ctl.run(PURGE, code=1).err)
        seen = check_notes(ctl, ctl)
        self.assertRegex(ctl.read(f"/proc/{seen['pid']}/status"), r"CapEff:\s0+400\n")
        self.assertEqual(ctl.read(f"/proc/{seen['pid']}/oom_score_adj"), "321\n")

        ctl.run("p2p_admin deploy rm notes --yes")
        wait_for("the unit's files to be deleted", lambda: ctl.run("ls /var/cache/p2p_admin-services").out == "notes@8001\n")
        ctl.run(f"ln -s /root/notes {DATA}/link && p2p_admin run --node coordinator-8001 -- {PURGE}")
        self.assertEqual(ctl.run("find /var/{lib,cache}/p2p_admin-services -mindepth 1").out, "")
        ctl.run("test -e /root/notes/main.py && ! grep p2ps- /etc/passwd /etc/group")
        self.assertIn("no account or data", ctl.run(PURGE, code=1).err)

        ctl.run(f"useradd --system {seen['account']}")
        self.assertIn("not created for this service", ctl.run(ASK, "start 8001 notes 1 0 0 0\n").out)
        self.assertIn("not created for this service", ctl.run(PURGE, code=1).err)
        ctl.run("systemd-sysusers -", "".join(f"u p2ps-{number}\n" for number in range(255)))
        self.assertIn("maximum of 256", ctl.run(ASK, "start 8001 other 1 0 0 0\n").out)
        ctl.run("chmod 666 /run/p2p-admin-launch.sock")
        self.assertIn("permission denied", ctl.run(f"runuser -u nobody -- {ASK}", "show 8001 other 1\n").out)
        self.assertEqual(ctl.run(f"{UNITS}; ls /var/lib/p2p_admin-services").out, "")


if __name__ == "__main__":
    unittest.main()

"""logs --unit: the journals of real machines, read by the packaged node from inside its sandbox."""

import csv
import io
import json
import shlex
import subprocess
import unittest

from testbed.systemd.machines import MachinesTest, wait_for

# Its argument is a Python expression for a list of (priority, message).
WRITER = r"""#!/usr/bin/python3
import os, socket, struct, sys, time
with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as journal:
    for priority, message in eval(sys.argv[1]):
        head = b"PRIORITY=%d\nSYSLOG_IDENTIFIER=writer\nMESSAGE\n" % priority
        journal.sendto(head + struct.pack("<Q", len(message)) + message + b"\n", "/run/systemd/journal/socket")
# journald looks up the unit of a process when it handles the entry.
time.sleep(0.1)
os.execvp("journalctl", ["journalctl", "--sync"])
"""


def write(machine, unit, entries):
    machine.run(f"systemd-run --quiet --wait --collect -p LogRateLimitBurst=1000000 --unit {unit} /usr/local/bin/writer "
                + shlex.quote(entries))


class Journal(MachinesTest):
    @classmethod
    def setUpClass(cls):
        cls.ctl, cls.web1, cls.web2 = cls.shared().cluster(workers=2)
        for machine in cls.web1, cls.web2:
            machine.put("/usr/local/bin/writer", WRITER, 0o755)

    def logs(self, options, code=0):
        return self.ctl.run(f"p2p_admin logs {options}", code=code)

    def messages(self, options):
        entries = json.loads(self.logs(f"{options} -o json").out)["entries"]
        return [entry["message"] for entry in entries if entry["identifier"] == "writer"]

    def follow(self, name, command):
        """Returns a function that waits for a text in the output, and returns all output."""
        process = self.ctl.start(f"echo $$ >/root/{name}.pid; {command} >/root/{name} 2>&1; echo exit $? >>/root/{name}",
                                 stderr=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(self.ctl.run, f"cd /proc/$(cat /root/{name}.pid)/task/* && kill $(cat children)", code=None)
        return lambda text: wait_for(text, lambda: self.ctl.run(f"grep -qF {shlex.quote(text)} /root/{name} && cat /root/{name}",
                                                                code=None).out, 60)

    def test_aliases_and_namespaces_are_followed_and_unknown_units_are_named(self):
        self.web1.put("/etc/systemd/system/till.service",
                      "[Service]\nLogNamespace=till\nExecStart=/bin/sh -c 'echo paid; exec sleep 600'\n")
        self.web1.run("ln -s till.service /etc/systemd/system/cash.service && systemctl daemon-reload && systemctl start till")
        wait_for("the entry", lambda: "| paid" in self.logs("--unit cash").out)
        self.assertIn(f"note: {self.web1.name}: no such unit: tlil.service\n", self.logs("--unit cash --unit tlil").err)

    def test_entries_are_merged_by_time_and_filtered(self):
        write(self.web1, "shop", '[(6, b"one"), (3, b"two (a.b)")]')
        write(self.web2, "shop-db", '[(4, b"three (a-b)")]')
        write(self.web1, "other", '[(6, b"four")]')
        self.assertEqual(self.messages("--unit 'shop*' --unit other --since 1h"), ["one", "two (a.b)", "three (a-b)", "four"])
        self.assertEqual(self.messages("--unit shop"), ["one", "two (a.b)"])
        self.assertEqual(self.messages("--unit 'shop*' --priority warning"), ["two (a.b)", "three (a-b)"])
        self.assertEqual(self.messages("--journal --grep '(a.b)' --node 'web-*'"), ["two (a.b)"])
        self.assertEqual(self.messages("--unit 'shop*' --until 1h"), [])
        self.assertIn("| systemd[1] | Started shop.service", self.logs("--unit shop").out)
        self.assertEqual(self.logs("--unit 'none*'")[1:], ("", "no entry matches\n"))
        self.ctl.run("p2p_admin label web-2 env=prod --yes")
        self.assertEqual(self.messages("--unit 'shop*' --label env=prod"), ["three (a-b)"])

    def test_any_message_stays_text(self):
        write(self.web1, "odd", r'[(6, b"=1+1\nsecond"), (6, b"\x1b[2J\xff\0"), (6, b"x" * 100000)]')
        self.assertEqual(self.messages("--unit odd"), ["=1+1\nsecond", "\x1b[2J\\xff\0", "x" * 16384])
        out = self.logs("--unit odd").out
        self.assertRegex(out, r"\| =1\+1\nweb-1 \| +\| +\| +\| second\n")
        self.assertNotIn("\x1b", out)
        self.assertIn("x... [cut; the message has 100000 bytes]\n", out)
        rows = csv.DictReader(io.StringIO(self.logs("--unit odd -o csv").out))
        self.assertIn("'=1+1\nsecond", [row["MESSAGE"] for row in rows])

    def test_many_and_large_entries_come_in_pages_each_once(self):
        write(self.web1, "many", '[(6, b"a%d" % n) for n in range(1200)]')
        write(self.web2, "many", '[(6, b"b%d " % n + b"x" * 16000) for n in range(300)]')
        self.assertEqual([message.split()[0] for message in self.messages("--unit many --since 1h")],
                         [f"a{n}" for n in range(1200)] + [f"b{n}" for n in range(300)])
        self.assertIn("older entries are not shown, only the last 100", self.logs("--unit many --node web-1").err)

    def test_a_node_that_may_not_read_the_journal_says_so(self):
        self.addCleanup(self.restart_web1, "systemctl revert p2p-admin@worker")
        self.restart_web1("mkdir /etc/systemd/system/p2p-admin@worker.service.d && cd $_ && "
                          r"printf '[Service]\nSupplementaryGroups=\n' >groups.conf")
        self.assertRegex(self.logs("--journal", code=7).err, "web-1: .* add the node's user to the group systemd-journal")

    def restart_web1(self, change):
        self.web1.run(f"{change} && systemctl daemon-reload && systemctl restart p2p-admin@worker")
        wait_for("web-1", lambda: self.ctl.succeeds("p2p_admin call system.ping --node web-1"))

    def test_following_survives_restarts_and_reports_a_machine_that_is_off(self):
        write(self.web2, "live", '[(6, b"line 1")]')
        seen = self.follow("live", "p2p_admin logs -f --unit 'live*' --grep 'line '  --node 'web-*'")
        seen("| line 1")
        self.web2.run("systemctl stop p2p-admin@worker")
        write(self.web2, "live-new", '[(6, b"line 2")]')
        self.web2.reboot()
        write(self.web2, "live", '[(6, b"line 3")]')
        out = seen("| line 3")
        self.assertEqual([line[-1] for line in out.splitlines() if "| writer[" in line], ["1", "2", "3"])
        self.assertIn("--- web-2 is not followed for now", out)
        self.assertNotIn("may be missing", out)

        self.web2.run("systemctl stop p2p-admin@worker && journalctl --rotate && journalctl --vacuum-size=1")
        write(self.web2, "live", '[(6, b"line 4")]')
        self.web2.run("systemctl start p2p-admin@worker")
        self.assertIn("--- web-2: entries may be missing here", seen("| line 4"))

        self.addCleanup(wait_for, "web-2", lambda: self.ctl.succeeds("p2p_admin call system.ping --node web-2"))
        self.addCleanup(self.web2.boot)
        self.web2.run("systemctl stop p2p-admin@worker")
        self.web2.power_off()
        done = self.logs("--journal --tail 5", code=7)
        self.assertEqual(done.err, "not included: web-2: the machine is off, or its node is not running\n")
        self.assertEqual(len(done.out.splitlines()), 5)

    def test_a_rule_allows_its_machines_until_it_is_removed(self):
        write(self.web1, "ruled", '[(6, b"for eve")]')
        login = self.ctl.run("useradd -m eve && p2p_admin user add eve --role operator").out
        eve = "runuser -u eve -- env HOME=/home/eve "
        self.ctl.run(eve + login[login.index("p2p_admin login"):].splitlines()[0])
        self.ctl.run(eve + "p2p_admin logs --unit ruled --node web-1", code=4)
        self.ctl.run("p2p_admin allow eve logs --node web-1 --yes")
        self.assertEqual(self.ctl.run(eve + "p2p_admin logs --unit ruled", code=4).out, "")
        self.assertIn("| for eve", self.ctl.run(eve + "p2p_admin logs --unit ruled --node web-1").out)
        seen = self.follow("ruled", eve + "p2p_admin logs -f --unit ruled --node web-1")
        seen("| for eve")
        rule, = json.loads(self.ctl.run("p2p_admin allow ls -o json").out)["rules"]
        self.ctl.run(f"p2p_admin allow rm {rule['id']} --yes")
        self.assertIn("revoked", seen("exit "))
        wait_for("journalctl to end", lambda: not self.web1.succeeds("grep -qx journalctl /proc/*/comm"))


if __name__ == "__main__":
    unittest.main()

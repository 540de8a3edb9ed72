"""logs --service: the lines of a program, found again in the journal of a real machine, and its crash reports."""

import json
import re
import subprocess
import unittest

from testbed.systemd.machines import MachinesTest, wait_for

# Runs the commands that the test puts into its data folder.
PROGRAM = """vars = { KEY = "KEY" }
[program]
run = ["sh", "-c", "while :; do [ -e $DATA_DIR/do ] && mv $DATA_DIR/do do && . ./do; sleep 0.1; done"]
"""
FORGED = r"""
line='1 1 1 {"timestamp":"2099-01-01T00:00:00.000Z","level":"INFO","logger":"Service.shop","message":"forged"}'
printf 'MESSAGE=forged\nP2P_NODE=coordinator-8001\nP2P_SERVICE=shop\nP2P_LINE=%s\n' "$line" | logger --journald
echo 'shop: forged'
"""


class ProgramLogs(MachinesTest):
    @classmethod
    def setUpClass(cls):
        cls.ctl, = cls.shared().cluster(workers=0)
        cls.ctl.run("p2p_admin var set KEY --node '*' --for shop,mail", stdin="very-secret-key")
        for name in "shop", "mail":
            cls.ctl.put(f"/root/{name}/service.toml", PROGRAM)
            cls.ctl.run(f"p2p_admin deploy /root/{name} --healthy-for 1s")

    def tell(self, service, commands):
        folder = f"/var/lib/p2p_admin-services/{service}@8001"
        self.ctl.put(f"{folder}/next", commands)
        self.ctl.run(f"cd {folder} && mv next do")
        wait_for("the program", lambda: self.ctl.succeeds(f"! test -e {folder}/do"))

    def lines(self, options):
        return json.loads(self.ctl.run(f"p2p_admin logs {options} -o json").out)["logs"]

    def said(self, options):
        return [line["message"] for line in self.lines(options) if line["logger"] in ("Service.shop", "Log")]

    def say(self, service, commands, last):
        self.tell(service, commands)
        wait_for(last, lambda: self.lines(f"--service {service} --tail 1 --grep '{last}'"))

    def restart_node(self):
        self.ctl.run("systemctl restart p2p-admin@coordinator")

    def test_lines_outlast_a_noisy_neighbour_and_restarts(self):
        self.say("shop", r"seq -f 'order %g' 1500; printf '\033[31morder\033[0m\t%s\n' $KEY", "***")
        wanted = [f"order {n}" for n in range(1, 1501)] + ["order\t***"]
        from_memory = self.lines("--service shop --grep order --since 1h")
        self.say("mail", FORGED + "for i in 1 2 3 4 5 6 7 8 9 10 11 12; do seq 1000; sleep 1; done; echo quiet", "quiet")
        self.assertEqual(self.lines("--grep order"), [], "the node's memory has none of them")
        self.assertEqual(self.lines("--service shop --grep order --since 1h"), from_memory)
        self.assertIn("forged", self.ctl.run("journalctl P2P_SERVICE=shop").out)

        self.restart_node()
        self.say("shop", "echo order after the restart", "after")
        wanted.append("order after the restart")
        self.assertEqual(self.said("--service shop --grep order --since 1h"), wanted)
        self.assertEqual(self.said("--service 'sh*' --grep order --tail 3"), wanted[-3:])
        self.assertEqual(self.lines("--service shop --grep forged"), [])
        self.assertIn("| order   ***\n", self.ctl.run("p2p_admin logs --service shop --grep order --tail 2").out)
        self.assertIn("Started", self.ctl.run("p2p_admin logs --unit 'p2p-admin@*' --service shop --grep Started").out)

        login = self.ctl.run("useradd -m eve && p2p_admin user add eve --role operator").out
        eve = "runuser -u eve -- env HOME=/home/eve "
        self.ctl.run(eve + login[login.index("p2p_admin login"):].splitlines()[0])
        follow = "timeout 60 p2p_admin logs -f --service shop --grep order --tail 3 -o ndjson | sed -u 4q"
        with self.ctl.start(eve + follow, stdout=subprocess.PIPE) as follower:
            followed = [follower.stdout.readline() for _ in range(3)]
            self.tell("shop", "echo order followed")
            followed.append(follower.stdout.readline())
        self.assertEqual([json.loads(line)["message"] for line in followed], [*wanted[-3:], "order followed"])

    def test_journald_keeps_a_quiet_service_beside_more_than_60_000_lines(self):
        # Even with a large disk, which raises it, journald's default limit is at most 60,000 lines in 30 seconds.
        for name in "loud1", "loud2", "loud3", "loud4":
            self.ctl.put(f"/root/{name}/service.toml", PROGRAM.replace('vars = { KEY = "KEY" }', ""))
            self.ctl.run(f"p2p_admin deploy /root/{name} --healthy-for 0s")
            self.addCleanup(self.ctl.run, f"p2p_admin deploy rm {name} --yes")
        for name in "loud1", "loud2", "loud3", "loud4":
            self.tell(name, "seq 4000; for i in $(seq 22); do seq 950; sleep 1; done")
        self.say("shop", r"for i in $(seq 100); do echo tick $i; sleep 0.25; done; printf 'tock\342\200\256\n'", "tock")
        self.ctl.run("journalctl --sync")
        self.assertGreater(int(self.ctl.run("journalctl -o cat P2P_SERVICE=loud{1,2,3,4} | wc -l").out), 60_000)
        self.assertEqual(self.ctl.run("journalctl -o cat P2P_SERVICE=shop").out.count("| tick "), 100)
        self.assertEqual(self.said("--service shop --grep tick --since 1h"), [f"tick {n}" for n in range(1, 101)])
        self.assertIn(r"| tock\u202e", self.ctl.run("p2p_admin logs --service shop --grep tock --tail 1").out)

    def test_journald_keeps_what_the_unit_of_a_service_sends_it(self):
        self.say("mail", "seq 70000 | logger --tag direct; echo sent them", "sent them")
        self.ctl.run("journalctl --sync")
        self.assertEqual(self.ctl.run("journalctl -o cat --identifier direct | wc -l").out, "70000\n")

    def test_a_crash_report_is_still_there_after_the_restart(self):
        self.tell("mail", "echo registers > hs_err_pid7.log; exit 134")
        line, = wait_for("the message", lambda: self.lines("--service mail --grep 'crash report' --tail 1"))
        self.say("mail", "echo running again", "running again")
        self.assertEqual(self.ctl.read(re.search(r"its crash report is in (\S+\.log)", line["message"])[1]), "registers\n")


if __name__ == "__main__":
    unittest.main()

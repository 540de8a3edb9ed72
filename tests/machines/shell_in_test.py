"""shell --in under real systemd, without the root socket: the service's account and unit, and what happens around the shell."""

import json
import re
import subprocess
import unittest
import uuid

from testbed.local.program_wheel import files_with_wheel
from testbed.systemd.machines import MachinesTest, wait_for

SECRET = "correct-horse-battery"
SHOP = """vars = { PASSWORD = "PASSWORD", KEY_FILE = "PASSWORD" }
limits = { open_files = 300, memory_mib = 200, tasks = 77 }
[program]
run = ["sh", "-c", "echo ann > $DATA_DIR/users; exec sleep 600"]
env = { MODE = "production" }
secret_files = ["KEY_FILE"]
linger = 0
"""
PURGE = "/usr/lib/p2p_admin/p2p_launch purge"


class Terminal:
    """A client on a terminal of `ctl`, which `script` provides."""

    def __init__(self, case, service):
        self.machine, self.screen, self.questions = case.ctl, f"/tmp/screen-{uuid.uuid4().hex}", 0
        self.process = case.ctl.start(f"TERM=xterm exec script -qefc 'p2p_admin shell --in {service}' {self.screen}",
                                      stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
        case.addCleanup(self.process.stdin.close)
        case.addCleanup(self.process.wait)
        case.addCleanup(self.process.kill)
        self.id = self.wait_for(r"shell (\w+); its output is recorded")[1]

    def wait_for(self, pattern):
        return wait_for(repr(pattern), lambda: re.search(pattern, self.machine.run(f"cat {self.screen}", code=None).out, re.S))

    def type(self, line):
        self.process.stdin.write(line.encode() + b"\r")
        self.process.stdin.flush()

    def ask(self, command):
        self.questions += 1
        self.type(f"printf '<%s<' {self.questions}; {command}; printf '>%s>' {self.questions}")
        return self.wait_for(f"<{self.questions}<(.*)>{self.questions}>")[1].strip()


class ShellIn(MachinesTest):
    @classmethod
    def setUpClass(cls):
        cls.ctl, cls.web = cls.shared().cluster(workers=1, allow_root=False)
        cls.ctl.run("p2p_admin var set PASSWORD --node web-1 --for shop --for blog --for plain", stdin=SECRET)
        cls.deploy("shop", {"service.toml": SHOP, "version": "one"})

    @classmethod
    def deploy(cls, name, files):
        for path, content in files.items():
            cls.ctl.put(f"/root/{name}/{path}", content)
        cls.ctl.run(f"p2p_admin deploy /root/{name} --node web-1 --yes --healthy-for 0s", seconds=300)

    def inside(self, service, script):
        return self.ctl.run(f"p2p_admin shell --in {service}", stdin=script).out

    def tasks(self):
        return self.web.run("systemctl list-units --plain --no-legend 'p2p-admin-service-*-task-*' | cut -d ' ' -f 1").out.split()

    def setUp(self):
        self.addCleanup(self.assert_nothing_remains)

    def assert_nothing_remains(self):
        wait_for("the tasks' units to end", lambda: not self.tasks())
        self.assertEqual(self.web.run("find /var/cache/p2p_admin-services -path '*-task-*.service/*'").out, "")

    def test_it_has_the_account_sandbox_secrets_and_limits_of_the_program(self):
        shell = Terminal(self, "shop")
        pid = json.loads(self.web.run("p2p_admin services shop -o json").out)["process"]["pid"]
        account = self.web.run(f"stat -c %U /proc/{pid}").out.strip()
        self.assertRegex(account, "^p2ps-")
        self.assertEqual(shell.ask("echo $(id -un) $(tty -s && umask) $(ulimit -n) $MODE $(cat version $DATA_DIR/users)"),
                         f"{account} 0077 300 production oneann")
        self.assertEqual(shell.ask('echo $PASSWORD $(cat "$KEY_FILE") $(stat -c %U:%a "$KEY_FILE")'), f"*** *** {account}:400")
        self.assertEqual(shell.ask("ls /var/lib/p2p_admin &> /dev/null || echo hidden"), "hidden")
        unit, = self.tasks()
        shown = self.web.run(f"systemctl show '{unit}'").out
        self.assertLessEqual({f"MemoryMax={200 << 20}", "TasksMax=77", "NoNewPrivileges=yes"}, set(shown.splitlines()))
        self.assertNotIn(SECRET, shown)
        shell.type("nohup sleep 600 &> /dev/null & exit 5")
        self.assertEqual(shell.process.wait(90), 5)
        replayed = self.ctl.run(f"p2p_admin shell web-1 --replay {shell.id}").out
        self.assertIn(f"*** *** {account}", replayed)
        self.assertIn(f"--replay {shell.id} (in shop)", self.ctl.run("p2p_admin audit --action channel.shell").out)

    def test_it_names_the_files_and_processes_that_end_with_its_unit(self):
        script = "echo rows | tee dump.sql /tmp/dump.sql $DATA_DIR/dump.sql; setsid sleep 600 & sleep 1"
        for words, stdin in (("shell --in shop", script + "\n"), (f"run --in shop -- '{script}'", "")):
            said = self.ctl.run(f"p2p_admin {words} 2>&1", stdin=stdin).out
            self.assertIn("are discarded: /tmp/dump.sql, dump.sql;", said)
            self.assertIn("even after nohup or setsid: sleep;", said)
        self.assertNotIn("warning", self.ctl.run("p2p_admin run --in shop -- 'rm $DATA_DIR/dump.sql' 2>&1").out)

    def test_too_much_memory_kills_the_command_and_not_the_program(self):
        program = self.web.run("p2p_admin services shop -o json").out
        self.ctl.run("p2p_admin shell --in shop", code=137,
                     stdin="python3 -c 'import time; held = b\"x\" * (260 << 20); time.sleep(100)'\n")
        self.web.run(f"kill -0 {json.loads(program)['process']['pid']}")

    def test_it_outlives_an_update_the_nodes_and_the_removal_and_delays_a_purge(self):
        self.deploy("blog", {"service.toml": SHOP, "version": "one"})
        shell = Terminal(self, "blog")
        port = re.search(r"@(\d+)-", self.tasks()[0])[1]
        self.deploy("blog", {"version": "two"})
        self.assertEqual((shell.ask("cat version"), self.inside("blog", "cat version")), ("one", "two"))
        self.web.run("systemctl kill --kill-who=main -s KILL p2p-admin@worker; systemctl restart p2p-admin@worker")
        self.ctl.run("systemctl restart p2p-admin@coordinator")
        self.assertEqual(shell.ask("cat version"), "one")
        wait_for("the removal", lambda: self.ctl.succeeds("p2p_admin deploy rm blog --yes"))
        wait_for("only the task to remain",
                 lambda: "a command or shell still runs" in self.web.run(f"{PURGE} {port} blog", code=1).err)
        self.assertEqual(shell.ask('cat version "$KEY_FILE" "$DATA_DIR/users"'), "one***ann")
        advice = self.web.run(f"{PURGE} {port} blog", code=1).err.split("as root with: ")[1]
        self.web.run(advice)
        shell.wait_for("the shell has ended: stopped by a signal")
        self.web.run(f"{PURGE} {port} blog")
        self.assertEqual(self.web.run("ls /var/lib/p2p_admin-services /var/cache/p2p_admin-services | grep blog", code=1).out, "")

    def test_its_unit_cleans_up_while_the_node_is_down(self):
        shell = Terminal(self, "shop")
        pid, file = shell.ask("echo $$ $KEY_FILE").split()
        self.web.run(f"test -s {file} && systemctl stop p2p-admin@worker")
        self.addCleanup(wait_for, "the node to return", lambda: self.inside("shop", "echo back") and not self.tasks())
        self.addCleanup(self.web.run, "systemctl start p2p-admin@worker")
        unit, = self.tasks()
        self.web.run(f"kill -0 {pid} && systemctl stop '{unit}' && ! kill -0 {pid} && ! test -e {file}")

    def test_a_disabled_program_is_entered_with_its_virtual_environment(self):
        self.deploy("tiny", files_with_wheel())
        self.ctl.run("p2p_admin service disable tiny --node web-1 --yes")
        wait_for("the program to stop", lambda: not self.web.run("systemctl list-units --no-legend '*-service-tiny@*'").out)
        self.assertRegex(self.inside("tiny", "command -v tiny-server; python3 -c 'import tiny' && id -un"),
                         r"^/var/cache/p2p_admin-services/tiny@\d+/venv/.*/tiny-server\np2ps-")

    def test_a_service_under_the_nodes_account_gives_no_more_than_an_ordinary_shell(self):
        self.deploy("plain", {"service.toml": 'isolation = "process"\n' + SHOP.replace(", tasks = 77", "")})
        script = "id -un; grep NoNewPrivs /proc/self/status; touch /etc/entered 2> /dev/null || echo confined"
        self.assertEqual(self.inside("plain", script).split(), ["p2p_admin", "NoNewPrivs:", "1", "confined"])
        shell = Terminal(self, "plain")
        file = shell.ask("echo $KEY_FILE")
        self.web.run(f"test -s {file} && systemctl restart p2p-admin@worker")
        shell.wait_for("the shell has ended")
        wait_for("its secret file to be deleted", lambda: not self.web.succeeds(f"test -e {file}"))

    def test_a_rule_for_shells_under_the_same_account_does_not_allow_it(self):
        account = self.inside("shop", "id -un").strip()
        self.ctl.run('useradd -m eve && runuser -l eve -c "$(p2p_admin user add eve --role operator -q)"')
        self.ctl.run(f"p2p_admin allow eve shell --node web-1 --as {account}")
        refused = self.ctl.run("runuser -l eve -c 'p2p_admin shell web-1 --in shop'", stdin="echo ran", code=None)
        self.assertEqual(refused.out, "")
        self.assertIn("no rule allows own:shop", refused.err)


if __name__ == "__main__":
    unittest.main()

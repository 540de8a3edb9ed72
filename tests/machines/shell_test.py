"""shell and forward under real systemd, in network mode: as root, across restarts of the nodes, and until its user is revoked."""

import re
import subprocess
import unittest

from testbed.systemd.machines import MachinesTest, wait_for


class Shell:
    """A client on a terminal of the machine, which `script` provides."""

    def __init__(self, case, machine, command):
        self.machine, self.screen = machine, f"/tmp/screen-{id(self)}"
        self.process = machine.start(f"TERM=xterm exec script -qefc '{command}' {self.screen}",
                                     stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
        case.addCleanup(self.process.stdin.close)
        case.addCleanup(self.process.kill)
        self.wait_for("its output is recorded")

    def wait_for(self, text):
        wait_for(repr(text), lambda: text in self.machine.run(f"cat {self.screen}", code=None).out)

    def type(self, line):
        self.process.stdin.write(line.encode() + b"\r")
        self.process.stdin.flush()


class Shells(MachinesTest):
    @classmethod
    def setUpClass(cls):
        cls.ctl, cls.web = cls.shared().cluster(workers=1)

    def test_a_root_shell_is_outside_the_sandbox_and_survives_restarts_of_both_nodes(self):
        shell = Shell(self, self.ctl, "p2p_admin shell web-1 --as root")
        shell.type("kept=$(id -un):$PWD; echo set$?")
        shell.wait_for("set0")
        self.web.run("systemctl restart p2p-admin@worker")
        self.ctl.run("systemctl restart p2p-admin@coordinator")
        shell.type("echo $kept > /etc/from-shell; exit 4")
        self.assertEqual(shell.process.wait(90), 4)
        self.assertEqual(self.web.read("/etc/from-shell"), "root:/root\n")
        listed = self.ctl.run("p2p_admin audit --action channel.shell").out
        replay = re.findall(r"(shell web-1 --replay \w+) \(as root\)", listed)[-1]
        self.assertIn("set0", self.ctl.run(f"p2p_admin {replay}").out)

    def test_a_shell_without_an_account_runs_in_the_sandbox_and_ends_with_its_node(self):
        shell = Shell(self, self.ctl, "p2p_admin shell web-1")
        shell.type("tty -s && echo user:$(id -un)")
        shell.wait_for("user:p2p_admin")
        self.web.run("systemctl restart p2p-admin@worker")
        shell.wait_for("the shell has ended")
        self.assertEqual(shell.process.wait(90), 255)

    def test_forward_reaches_another_address_only_after_the_nodes_settings_allow_it(self):
        target = f"{self.web.address}:4000"
        self.web.run(f"systemd-run systemd-socket-activate --accept --inetd --listen {target} echo hello")
        wait_for("the server", lambda: self.web.succeeds(f"ss -Hltn | grep -F {target}"))
        forward = f"p2p_admin forward web-1 {target} --stdio </dev/null"
        refused = self.ctl.run(forward, code=None)
        self.assertEqual(refused.out, "")
        self.assertIn("forward.allow", refused.err)
        self.web.run("cat >>/etc/p2p_admin/config.toml && systemctl reload p2p-admin@worker",
                     stdin=f'[forward]\nallow = ["{target}"]\n')
        self.assertEqual(self.ctl.run(forward).out, "hello\n")

    def test_removing_a_user_kills_a_shell_that_has_no_client(self):
        claim = self.ctl.run("p2p_admin user add eve --role admin -q").out.split()[-1]
        self.ctl.run(f"mkdir /tmp/eve && HOME=/tmp/eve p2p_admin login {self.ctl.address}:8001 --claim {claim}")
        shell = Shell(self, self.ctl, "echo $$ > /tmp/client; HOME=/tmp/eve exec p2p_admin shell web-1 --as root")
        shell.type("trap '' HUP; echo $$ > /tmp/shell; echo set$?")
        shell.wait_for("set0")
        self.ctl.run("kill -9 $(cat /tmp/client)")
        self.web.run("systemctl restart p2p-admin@worker && kill -0 $(cat /tmp/shell)")
        self.ctl.run("p2p_admin user rm eve --yes", code=None)
        wait_for("the shell to end", lambda: not self.web.succeeds("kill -0 $(cat /tmp/shell)"))
        wait_for("its record", lambda: self.ctl.succeeds("p2p_admin audit --action shell.end | grep 'access was revoked'"))


if __name__ == "__main__":
    unittest.main()

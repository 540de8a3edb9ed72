"""Every command that names a machine calls one that is off off, and an unknown one unknown."""

import re
import shlex
import signal
import unittest
from typing import NamedTuple

from testbed.network.machines import NetworkCase, cluster
from testbed.wire import until

OFF = r"\boff\b"
STATUS = r"\b(left|dead)\b"   # a list of nodes shows the status, which says how the machine went off
IGNORED = ""                  # the command uses only the coordinator's records
UNKNOWN = r"no (node|machine is named) {0}\b|'{0}' is not the name of a known machine"


class Case(NamedTuple):
    command: str
    words: str            # {} is the machine
    off_status: int
    unknown_status: int
    off_says: str = OFF


CASES = [
    Case("nodes", "{}", 0, 5, STATUS),
    Case("nodes", "--node {} --role worker", 0, 8, STATUS),
    Case("facts", "--node {}", 0, 5),
    Case("facts", "--node {} --refresh", 7, 5),
    Case("history", "{}", 3, 5),
    Case("services", "--node {}", 0, 8),
    Case("services", "--node {} -o json", 8, 8),
    Case("logs", "--node {}", 7, 5),
    Case("logs", "--node {} --unit ssh", 7, 5),
    Case("crashes", "hello --node {}", 7, 7),
    Case("audit", "--node {}", 7, 7),
    Case("audit verify", "--node {}", 7, 7),
    Case("audit acknowledge", "{} --reason test", 3, 5),
    Case("events", "--node {} --timeout 1s", 6, 6),
    Case("explain", "system.ping --node {}", 5, 5),
    Case("explain", "system.ping --target {}", 8, 8),
    Case("call", "system.ping --node {}", 5, 5),
    Case("call", "system.ping --node ctl,{}", 0, 0),
    Case("call", "system.ping --target {}", 3, 5),
    Case("bench", "system.ping --node {} -n 1", 3, 5),
    Case("health", "--node {} -v", 3, 5),
    Case("trace", "--node {}", 3, 5),
    Case("broadcast", "system.ping --node {}", 7, 7),
    Case("deploy", "hello --node {} --dry-run", 0, 5),
    Case("var set", "A=b --plain --for hello --node {} --yes", 7, 0),
    Case("var import", "values.env --for hello --node {} --yes", 7, 2),
    Case("var ls", "--node {}", 0, 5),
    Case("var rm", "A --node {} --yes", 7, 0),
    Case("var move", "MOVED --node {} --yes", 7, 7),   # it reaches the unknown name from a machine that is off
    *(Case(f"service {verb}", "hello --node {} --yes", 7, 5) for verb in ("reload", "restart", "enable", "disable")),
    Case("run", "--node {} --yes -- true", 7, 5),
    *(Case(name, "--node {}", 0, 0, IGNORED) for name in ("jobs", "jobs ls")),
    *(Case(f"service {verb}", "hello values.env --node {}", 3, 5) for verb in ("backup", "restore")),
    Case("cp", "values.env {}:/tmp/", 3, 5),
    Case("cp", "values.env :/tmp/ --node {}", 7, 5),
    Case("shell", "{}", 3, 5),
    Case("forward", "{} 80", 3, 5),
    Case("patch", "--node {} --dry-run", 7, 5),
    Case("reboot", "--node {} --dry-run", 0, 5),
    Case("upgrade rollback", "--node {} --dry-run", 5, 5, "no upgrade"),
    Case("upgrade finish", "--node {} --dry-run", 0, 5),
    Case("runbook set", "book --node {} --yes -- true", 0, 5, IGNORED),
    Case("notify mute", "--node ctl --node {} --for 1h", 0, 0, IGNORED),
    Case("notify unmute", "--node ctl --node {}", 0, 0, IGNORED),
    Case("unit status", "ssh --node {}", 7, 5),
    *(Case(f"unit {verb}", "ssh --node {} --yes", 7, 5) for verb in ("restart", "start", "stop", "reload", "enable", "disable")),
    Case("unit ls", "--node {}", 7, 7),
    Case("drain", "{} --yes", 3, 5),
    Case("drain", "{} --dry-run", 0, 5),
    Case("resume", "{} --yes", 3, 5),
    Case("resume", "--node {} --dry-run", 3, 5),
    Case("label", "--node {} a=b --yes", 7, 5),
    Case("forget", "{} --dry-run", 0, 5, IGNORED),
    Case("coordinators ls", "{}", 5, 5, "no coordinator"),
    Case("hub ls", "{}", 5, 5, "no hub"),
    Case("coordinators rm", "{} --yes", 5, 5, "is not a coordinator"),
    Case("hub add", "{} --address 127.0.0.1:8443", 3, 5),
    Case("hub rm", "{}", 5, 5, "is not a hub"),
    Case("allow", "eve shell --as eve --node {} --yes", 7, 7, IGNORED),
    Case("can", "eve cp --node {}", 1, 5, IGNORED),
    Case("token join", "--replace {}", 0, 5, IGNORED),
    Case("config show", "--node {}", 7, 5),
    Case("config set", "log.level=debug --node {} --yes", 7, 5),
    Case("config unset", "log.level --node {} --yes", 7, 5),
]
EXCEPTIONS = {"service accept-loss": "it uses only the record of a service's data, also for a forgotten machine",
              "service move": "it needs a stateful deployment; stateful_plan_test.cpp has both cases",
              "upgrade": "it needs a package; it selects machines with the same code as `upgrade finish`",
              "setup worker": "its hosts are not nodes yet, and --replace is for a machine that is off"}


def names_a_machine(command):
    return (any("--node" in option["names"] or option.get("value") == "NODE" for option in command["options"]) or
            any(argument["name"] == "NODE" for argument in command["arguments"]))


class AbsentMachines(NetworkCase):
    def test_every_command_tells_a_machine_that_is_off_from_an_unknown_name(self):
        with cluster("ctl", "db1", "db2") as net:
            ctl = net["ctl"]
            commands = {command["name"] for command in ctl.json("capabilities")["commands"] if names_a_machine(command)}
            with self.subTest("the table has every such command"):
                self.assertEqual(commands - {case.command for case in CASES}, set(EXCEPTIONS))
            ctl.run("user", "add", "eve", "--role", "viewer")
            ctl.run("new", "service", "hello", "--lang", "python", "--dir", ".")
            ctl.tool("tee", "values.env", text="B=some-long-secret\n")
            ctl.run("var", "set", "MOVED=a", "--for", "hello", "--node", "ctl")
            until(lambda: ctl.ran("facts", "os.id").returncode == 0, "all machines have reported facts", 60)
            net["db1"].stop()
            net["db2"].stop(signal.SIGKILL)
            until(lambda: (ctl.nodes("left"), ctl.nodes("dead")) == (["db1"], ["db2"]), ctl.text, 90)
            for case in CASES:
                for name in "db1", "db2", "db9":
                    with self.subTest(f"{case.command} {case.words.format(name)}"):
                        self.check(ctl, case, name)

    def check(self, ctl, case, name):
        ran = ctl.ran(*case.command.split(), *shlex.split(case.words.format(name)))
        said = ran.stdout + ran.stderr
        self.assertEqual(ran.returncode, case.unknown_status if name == "db9" else case.off_status, said)
        self.assertNotRegex(said, rf"did you mean[^?]*\b{name}\b")
        if name == "db9":
            self.assertRegex(said, UNKNOWN.format(name))
            self.assertNotRegex(said, rf"{name}\W+(is )?(off|unreachable|dead)")
        else:
            self.assertTrue(re.search(case.off_says, said), said)
            self.assertNotRegex(said, UNKNOWN.format(name))


if __name__ == "__main__":
    unittest.main(verbosity=2)

"""Follows README.md with its own commands, in order, as a user who has only a checkout, sudo and SSH.

Nothing is compiled here: the build tree's package stands in for the results of `./run`. Machines cannot reach a mirror, so
the packages that the README installs with apt-get are already there.
"""

import re
import shlex
import subprocess
import unittest

from testbed.systemd import images
from testbed.systemd.machines import MachinesTest, wait_for
from testbed.systemd.program_guide import EXAMPLES, SHELL, blocks, enter, steps
from testbed.systemd.repositories import Package, publish_debs

PAGE = (images.ROOT / "README.md").read_text()
SECTIONS = dict(re.findall(r"(?ms)^## ([^\n]+)\n(.*?)(?=^## |\Z)", PAGE))
CHECKOUT = "/home/alice/p2p_admin"
# What the user types on a terminal, for the commands that ask.
TYPED = {"shell": "touch /root/from-shell; exit\n", "patch": "y\n"}
WEBHOOK_PORT = 9000


class User:
    """Runs lines as alice, in her checkout."""

    def __init__(self, machine):
        self.machine = machine

    def wrap(self, line):
        return f"cd {CHECKOUT} && exec runuser -u alice -- bash -o pipefail -c {shlex.quote(line)}"

    def run(self, line, **options):
        """`enter` puts its shortcuts before a line. They are removed, so that the line runs as printed."""
        ran = self.machine.run(self.wrap(line.removeprefix(SHELL)), **options)
        print(ran.err, end="")   # the README shows only standard output
        return ran


class Readme(MachinesTest):
    image = staticmethod(images.application_base)

    def setUp(self):
        self.ctl, *self.workers = self.machines().add("ctl-1", "web-1", "web-2", "db-1", install=False)
        self.alice = User(self.ctl)
        for machine in (self.ctl, *self.workers):
            machine.run("useradd -m -p '*' -s /bin/bash alice")
            machine.put("/etc/sudoers.d/alice", "alice ALL=(ALL) NOPASSWD: ALL\n", 0o440)
        self.make_checkout()
        key = self.alice.run("ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519 && cat ~/.ssh/id_ed25519.pub").out
        for worker in self.workers:
            worker.put("/home/alice/.ssh/authorized_keys", key)
            worker.run("systemctl start ssh")
            self.ctl.run(f"echo {worker.address} {worker.name} >>/etc/hosts")
            self.alice.run(f"ssh -o StrictHostKeyChecking=accept-new {worker.name} true")
            publish_debs(worker, "stable", Package("tool", "1"))
            worker.run("apt-get update && apt-get install -y tool")
            publish_debs(worker, "stable-security", Package("tool", "2"))

    def make_checkout(self):
        self.ctl.run(f"install -d -o alice {CHECKOUT}")
        self.alice.run("tar -x", stdin=subprocess.check_output(["tar", "-cC", images.ROOT, "LICENSE", "services"]))
        deb = f"build/release/packages/{images.package().name}"
        self.alice.run(f"mkdir -p build/release/packages && cat >{deb} && dpkg-deb -x {deb} build/quick"
                       " && ln -s build/quick/usr/bin/p2p_admin .", stdin=images.package().read_bytes())

    def follow(self, title, language="text"):
        for block in blocks(language, SECTIONS[title]):
            for _, command, shown in steps(block):
                if not command.startswith("./run "):
                    enter(self.alice, command, shown)

    def try_one_machine(self):
        section = SECTIONS["Services that call each other"]
        make_folders, start = blocks("sh", section)
        self.alice.run(make_folders)
        for path, text in re.findall(r"(?s)<!-- guide: file (\S+) -->\n```\w+\n(.*?)```", section):
            self.alice.run(f"cat >{path}", stdin=text)
        with self.ctl.start(self.alice.wrap(f"echo $$ >~/node.pid; exec {start}")):
            try:
                wait_for("the node", lambda: self.ctl.succeeds("curl -fs http://127.0.0.1:8001/readyz"))
                [session] = blocks("console", section)
                typed = steps(session)
                enter(self.alice, "\n".join(command for _, command, _ in typed), "".join(shown for _, _, shown in typed))
            finally:
                self.alice.run("kill -INT $(cat ~/node.pid)", code=None)

    def administer(self):
        self.ctl.run(f"systemd-run -p DynamicUser=yes python3 -m http.server -b 127.0.0.1 -d /var/empty {WEBHOOK_PORT}")
        printed = {}
        for command in re.findall(r"(?m)^\| `(p2p_admin [^`]+)`", SECTIONS["Administer the machines"]):
            verb, line, typed = command.split()[1], command, ""
            if verb in TYPED:
                line, typed = f"TERM=xterm script -qec {shlex.quote(command)} /dev/null", TYPED[verb]
            elif verb == "notify":
                typed = f"http://127.0.0.1:{WEBHOOK_PORT}/\n"
            printed[verb] = self.alice.run(line, stdin=typed, seconds=300).out
            print(f"$ {command}\n{printed[verb]}", end="", flush=True)
        return printed

    def test_every_command_works_as_printed(self):
        self.assertEqual(blocks("toml", PAGE), [(EXAMPLES / "notes/service.toml").read_text()])
        self.assertEqual(re.findall(r"(?m)^\$ \./run .*", PAGE), ["$ ./run package deb"])
        followed = "Services that call each other", "Run them on your machines", "Run an application"
        self.assertEqual(tuple(title for title, text in SECTIONS.items() if "```" in text), followed)
        self.try_one_machine()
        self.follow("Run them on your machines")
        self.follow("Run an application")
        printed = self.administer()

        web1, web2, _ = self.workers
        for web in (web1, web2):
            wait_for("the note", lambda web=web: "hello" in web.run("curl -s localhost:18000/notes/1", code=None).out)
            self.assertEqual(web.run("dpkg-query -Wf '${Version}' tool").out, "2")
        for worker in self.workers:
            self.assertEqual(worker.read("/tmp/LICENSE"), (images.ROOT / "LICENSE").read_text())
        web1.run("test -e /root/from-shell")
        self.assertIn("[receivers.ops]", self.ctl.read(f"{CHECKOUT}/cluster.toml"))
        self.assertIn("nothing was changed", printed["apply"])
        self.assertIn("alice", printed["audit"])


if __name__ == "__main__":
    unittest.main()

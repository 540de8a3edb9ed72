"""`apply` among three coordinators, while the client or the writer dies, or someone else edits the cluster."""

import contextlib
import fcntl
import os
import pty
import select
import signal
import subprocess
import unittest

from testbed.local.deployed_service import SOURCE
from testbed.local.node import libc
from testbed.network.apply_kit import FILE, Applying, file_bytes
from testbed.network.quorum import QuorumCase, users
from testbed.network.recorded_changes import changes_recorded
from testbed.wire import until

PAGE = 4096
EVERYTHING = """
    labels.web = {{ round = "{0}" }}
    vars.COLOUR_{0} = [{{ nodes = ["web"], for = ["greeter{0}"], value = "red" }}]
    deployments.greeter{0} = {{ folder = "greeter{0}", select = {{ labels = ["round"] }}, healthy_for_ms = 0 }}
    runbooks.mail{0}.job = {{ command = "cat", select = {{ nodes = ["web"] }} }}
    receivers.admins{0} = {{ runbook = "mail{0}" }}
    users.user{0} = {{ role = "viewer", rules = [{{ action = "runbook:mail{0}", nodes = ["web"] }}] }}
"""


def peek(pipe):
    """The next write to a pipe, which stays in it."""
    assert select.select([pipe], [], [], 60)[0]
    reader, writer = os.pipe()
    with open(reader, "rb") as copy:
        libc.tee(pipe, writer, PAGE, 0)
        os.close(writer)
        return copy.read()


class Interruptions(Applying, QuorumCase):
    ACCEPT = "--accept", "outage"  # each round prunes the service of the previous one

    def test_all(self):
        self.start_three("web")
        self.user = self.hub
        self.kill_the_client_after_each_request()
        self.export_labels_through_another_coordinator()
        self.edit_after_the_plan()
        self.kill_the_writer()

    def everything(self, number):
        self.write(f"greeter{number}/main.py", SOURCE.format(word=number))
        return EVERYTHING.format(number)

    def steps(self, text):
        return self.plan(text, "--prune")["steps"]

    @contextlib.contextmanager
    def held_after_one_request(self, text):
        """Its standard error holds one write. While that announces the first step, it cannot announce the second."""
        self.write(FILE, file_bytes(text))
        reader, writer = os.pipe2(os.O_DIRECT)
        fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, PAGE)
        with open(reader, "rb", buffering=0) as errors, subprocess.Popen(
                self.user.words("apply", FILE, "--prune", "--yes", *self.ACCEPT), cwd=self.user.home, env=self.user.env,
                stdout=subprocess.DEVNULL, stderr=writer) as process:
            os.close(writer)
            try:
                printed = b""
                while not peek(reader).startswith(b"[1/"):
                    printed += (part := errors.read(PAGE))
                    self.assertTrue(part, printed)
                yield process, errors
            finally:
                process.kill()

    def wait_for_steps(self, steps):
        """Unlike `steps`, it allows a change meanwhile."""
        def left():
            return self.user.ran_json("apply", FILE, "--prune", "--dry-run", *self.ACCEPT).get("steps")
        until(lambda: left() == steps, lambda: f"{steps} are left, not {left()}", 60)

    def statuses_of_rollouts(self):
        deployments = [page["rollout"]["status"] for page in self.user.json("deploy", "ls")["deployments"]]
        return [self.user.json("var", "ls")["change"]["status"], *deployments]

    def kill_the_client_after_each_request(self):
        def requests(records):
            return sorted((each["action"], each["outcome"]) for each in records if each["actor"] == caller)

        def count_of_records():
            return sum(len(requests(changes_recorded(machine))) for machine in self.net.all.values())
        self.apply(self.everything(1))
        with self.audited() as uninterrupted:
            self.apply(self.everything(2), "--prune")
        caller = next(each["actor"] for each in uninterrupted if each["action"].startswith("user."))
        text = self.everything(3)
        steps = self.steps(text)
        self.assertEqual(steps[0], "user rm user2")
        self.assertEqual([" rm " in step or step.startswith("remove") for step in steps],
                         [True] + [False] * 7 + [True] * 4, steps)
        expected = count_of_records() + len(requests(uninterrupted))
        with self.audited() as interrupted:
            for done in range(1, len(steps) + 1):
                with self.held_after_one_request(text):
                    self.wait_for_steps(steps[done:])
            # A change can be read before its outcome is recorded, and its client is no longer there to wait for that.
            until(lambda: count_of_records() >= expected, lambda: f"{expected} audit records, not {count_of_records()}", 60)
        self.assertEqual(requests(interrupted), requests(uninterrupted))
        until(lambda: "running" not in self.statuses_of_rollouts(), lambda: f"rollouts: {self.statuses_of_rollouts()}", 60)
        self.matches(text, "--prune")

    def export_labels_through_another_coordinator(self):
        writer = self.writer()
        for number in 11, 12, 13, 14, 15, 3:
            writer.run("label", "web", f"round={number}")
            for other in self.others(writer):
                self.assertIn(f'web = {{ round = "{number}" }}', other.run("export"))

    def confirmed_after(self, text, edit):
        """Runs `edit` while `apply` asks. Returns the exit status and all output."""
        self.write(FILE, file_bytes(text))
        keyboard, terminal = pty.openpty()
        with open(keyboard, "r+b", buffering=0) as screen, open(terminal, "rb"), subprocess.Popen(
                self.user.words("apply", FILE, "--prune", *self.ACCEPT), cwd=self.user.home, env=self.user.env,
                stdin=terminal, stdout=terminal, stderr=terminal) as process:
            shown = bytearray()

            def read():
                while select.select([screen], [], [], 0)[0]:
                    shown.extend(screen.read(PAGE))
                return shown.decode(errors="replace")
            try:
                until(lambda: "[y/N]" in read(), read, 60)
                edit()
                screen.write(b"y\n")
                until(lambda: read() and process.poll() is not None, read, 60)
                return process.returncode, read()
            finally:
                process.kill()

    def edit_after_the_plan(self):
        writer = self.writer()
        self.user, other = self.others(writer)
        self.user.run("user", "add", "bob")
        kept = 'users.user3 = { role = "viewer", rules = [{ action = "runbook:mail3", nodes = ["web"] }] }\n'
        cases = (('labels.web = { round = "4" }', "label web round=5"),
                 (kept + 'users.bob.role = "admin"', "user set bob --role operator"),
                 (kept, "allow bob logs --node web"),
                 (kept + 'users.eve.role = "viewer"\n'
                  'users.bob = { role = "operator", rules = [{ action = "logs", nodes = ["web"] }] }', "user add eve"),
                 ('runbooks.mail3.job = { command = "tac", select = { nodes = ["web"] } }',
                  "runbook set mail3 --node web -- rev"),
                 ("[receivers]", "notify set admins3 --runbook mail3 --after 5m"),
                 ('vars.COLOUR_3 = [{ nodes = ["web"], for = ["greeter3"], value = "blue" }]',
                  "var set COLOUR_3=green --node web --force"),
                 ("[deployments]", "deploy greeter3 --node web --healthy-for 0s"))
        for number, (text, command) in enumerate(cases):
            editor, edited = (other, writer)[number % 2], []

            def edit(editor=editor, command=command, edited=edited):
                if command.startswith("deploy"):
                    (editor.home / "greeter3").mkdir(exist_ok=True)
                    (editor.home / "greeter3/main.py").write_text(SOURCE.format(word="edited"))
                editor.run(*command.split())
                edited.append(editor.run("export"))
            with self.subTest(command):
                status, shown = self.confirmed_after(text, edit)
                self.assertNotEqual(status, 0, shown)
                self.assertRegex(shown, "was (changed|created) after it was read")
                self.assertEqual(self.export(), edited[0])

    def kill_the_writer(self):
        writer = self.writer()
        self.user = self.hub = self.others(writer)[0]
        text = self.everything(4)
        steps = self.steps(text)
        with self.held_after_one_request(text) as (process, errors):
            self.wait_for_steps(steps[1:])
            writer.stop(signal.SIGKILL)
            printed = errors.readall()
            self.assertNotEqual(process.wait(60), 0, printed)
        writer.start("coordinator")
        self.wait_for_all()
        self.apply(text, "--prune")
        self.matches(text, "--prune")
        self.assertEqual((users(writer), len(writer.json("allow", "ls")["rules"])), (["user4"], 1))
        self.assertEqual(writer.json("call", "greeter4.version", "--target", "web"), "4")


if __name__ == "__main__":
    unittest.main()

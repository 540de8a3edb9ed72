"""shell on a real terminal: job control, lost connections, restarts and recordings."""

import contextlib
import fcntl
import json
import os
import pathlib
import re
import resource
import signal
import socket
import struct
import tarfile
import termios
import threading
import time
import unittest

from fleet import Fleet
from screen import Screen
from session import run
from testbed.local.node import main
from testbed.wire import LOOP, until


def state_of(pid):
    """The kernel's letter; Z also for a process that is gone."""
    with contextlib.suppress(OSError):
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(") ", 1)[1][0]
    return "Z"


def is_running(pid):
    return state_of(pid) != "Z"


class Line:
    """A TCP proxy in front of a node, whose connections the test breaks."""

    def __init__(self, port):
        self.to, self.is_up, self.swallows, self.sockets = (LOOP, port), True, False, []
        self.listener = socket.create_server((LOOP, 0))
        self.address = f"{LOOP}:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while near := self.listener.accept()[0]:
                if not self.is_up:
                    near.close()
                    continue
                far = socket.create_connection(self.to)
                self.sockets += [near, far]
                for ends in (near, far), (far, near):
                    threading.Thread(target=self.copy, args=ends, daemon=True).start()

    def copy(self, source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if not self.swallows:
                    target.sendall(data)
            target.shutdown(socket.SHUT_WR)

    def cut(self):
        for each in list(self.sockets):
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)

    def close(self):
        self.cut()
        self.listener.shutdown(socket.SHUT_RDWR)
        for each in [self.listener, *self.sockets]:
            each.close()


class Shell(Screen):
    """An open shell. `pid` is the shell's own, and `task` that of its parent."""

    def __init__(self, case, node, *words, env=None):
        super().__init__(case.folders, "shell", node.id, *words, env={**case.environment(), **(env or {})})
        case.addCleanup(self.close)
        self.id = self.wait_for(r"shell (\w+); its output is recorded")[1]
        self.pid, self.task = map(int, self.ask("unset HISTFILE; echo $$ $PPID").split())
        case.addCleanup(lambda: is_running(self.task) and os.kill(self.task, signal.SIGTERM))

    def ask(self, command):
        """The output of a command line."""
        self.text = ""
        self.type(f"printf '<%s' '<'; {command}; printf '>%s' '>'\r")
        return self.wait_for("<<(.*)>>")[1].strip()

    def is_restored(self):
        return termios.tcgetattr(self.master)[3] & (termios.ICANON | termios.ECHO) == termios.ICANON | termios.ECHO


class Shells(Fleet):
    def setUp(self):
        self.node = self.workers[0]

    def line(self):
        line = Line(self.coordinator.port)
        self.addCleanup(line.close)
        return line, {"P2P_COORD": line.address, "P2P_API_TOKEN": self.coordinator.token()}

    def token(self, subject):
        return {"P2P_API_TOKEN": self.coordinator.token(node_id=subject)}

    def end_of(self, shell_id):
        """The reason in the audit log."""
        return until(lambda: [row["params"]["reason"] for row in self.node.audit()
                              if row["action"] == "shell.end" and row["params"]["id"] == shell_id], "its end is recorded")[0]

    def recordings(self):
        return self.folders.state / f"nodes/{self.node.port}/recordings"

    def restart(self, node):
        node.signal(signal.SIGKILL)
        node.wait()
        node.args[node.args.index("--port") + 1] = node.port
        node.start()
        node.wait_ready()

    def test_it_is_a_login_shell_on_a_terminal_with_job_control(self):
        shell = Shell(self, self.node)
        self.assertRegex(shell.ask("echo $0 $TERM; stty size"), r"^-\w+ xterm\s+40 100$")
        fcntl.ioctl(shell.master, termios.TIOCSWINSZ, struct.pack("HHHH", 50, 132, 0, 0))
        until(lambda: shell.ask("stty size") == "50 132", "the new size arrives")
        for key in "\x03", "\x1a":   # Ctrl-C and Ctrl-Z
            shell.type("sh -c 'echo job $$; exec sleep 600'\r")
            job = shell.wait_for(r"job (\d+)\s")[1]
            shell.type(key)
            until(lambda: state_of(job) in "ZT", "the key has an effect")
            self.assertEqual(shell.ask("echo alive"), "alive")
        self.assertRegex(shell.ask("jobs"), "Stopped.*sleep 600")
        shell.type("kill -9 %%; exec sh -c 'exit 42'\r")
        self.assertEqual((shell.end(), shell.is_restored()), (42, True))
        self.assertEqual(self.end_of(shell.id), "exit status 42")

    def test_leaving_on_purpose_ends_the_shell_and_restores_the_terminal(self):
        for leave in "~.", signal.SIGTERM, signal.SIGHUP:
            shell = Shell(self, self.node)
            shell.ask("trap '' HUP")
            self.assertFalse(shell.is_restored())
            shell.type(leave) if leave == "~." else shell.process.send_signal(leave)
            self.assertEqual((shell.end(), shell.is_restored()), (255, True))
            self.assertIn("the shell was closed", shell.text)
            self.assertRegex(self.end_of(shell.id), "closed by the client")
            self.assertFalse(is_running(shell.pid))

    def test_without_a_terminal_it_reads_commands_from_stdin(self):
        done = self.cli("shell", self.node.id, stdin="test -t 0 || echo plain\n~.\nseq 300000 >&2\nexit 3\n")
        self.assertEqual((done.code, done.err), (3, ""))
        self.assertRegex(done.out[:500], r"plain\n.*~\..*not found\n1\n")
        self.assertTrue(done.out.endswith("".join(f"{n + 1}\n" for n in range(300000))))
        self.assertEqual(self.cli("shell", self.node.id).code, 0)
        self.assertEqual(self.cli("shell", self.node.id, stdin="kill -9 $$\n").code, 137)

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_it_runs_as_the_account_even_if_that_refuses_logins(self):
        shell = Shell(self, self.node, "--as", "nobody")
        self.assertEqual(shell.ask("id -un; stat -c %U $(tty); ls /proc/self/fd").split(), ["nobody", "nobody", *"0123"])
        self.assertIn("no such account", self.cli("shell", self.node.id, "--as", "no-such-account").err)

    def test_neither_output_nor_keys_are_lost_or_repeated_when_connections_break(self):
        line, env = self.line()
        shell = Shell(self, self.node, env=env)
        shell.type("stty -echo; printf 'go%s' '!'; cat; echo end-$?\r")
        shell.wait_for("go!")
        shell.text = ""
        for number in range(3000):
            shell.type(f"n{number}\r")
            shell.read(0)
            line.swallows = number % 1000 in range(400, 500)   # these bytes were sent, but never arrive
            if number % 1000 == 499:
                line.cut()
                line.swallows = False
                until(lambda: shell.read().count("reconnected") > number // 1000, "it reconnects")
        shell.type("\x04")
        shell.wait_for("end-0")
        output = re.sub("\r\np2p_admin: .*\r\n", "", shell.text)
        self.assertEqual(re.findall(r"n(\d+)", output), [str(number) for number in range(3000)])

    def test_a_silent_connection_is_replaced_and_a_shell_that_ends_meanwhile_delivers_everything(self):
        line, env = self.line()
        shell, gate = Shell(self, self.node, env=env), self.folders.path / "gate"
        shell.type(f"echo wait$?; until [ -e {gate} ]; do sleep 0.1; done; seq 100000; exit 9\r")
        shell.wait_for("wait0")
        line.swallows, line.is_up = True, False
        gate.touch()
        shell.wait_for("the connection to .* was lost", 60)
        until(lambda: not is_running(shell.pid), "the shell continues without its client")
        line.swallows, line.is_up = False, True
        self.assertEqual(shell.end(60), 9)
        self.assertEqual(re.findall(r"^(\d+)\r$", shell.text, re.M), [str(n + 1) for n in range(100000)])

    def test_the_escape_works_while_the_node_cannot_be_reached(self):
        line, env = self.line()
        shell = Shell(self, self.node, env=env)
        line.is_up = False
        line.cut()
        shell.wait_for("reconnecting")
        shell.type("~.")
        self.assertEqual((shell.end(), shell.is_restored()), (255, True))
        self.assertIn(f"--attach {shell.id}", shell.text)

    def test_it_survives_restarts_of_both_nodes(self):
        shell = Shell(self, self.node)
        for node in self.node, self.coordinator:
            self.restart(node)
            self.assertEqual(shell.ask("echo $$"), str(shell.pid))
        self.wait_together()

    def test_only_its_user_can_attach_and_that_replaces_the_first_client(self):
        first = Shell(self, self.node, env=self.token("alice"))
        refused = run(self.folders, "shell", self.node.id, "--attach", first.id, env={**self.environment(), **self.token("bob")})
        self.assertIn("only the user who opened a shell", refused.err)
        second = Shell(self, self.node, "--attach", first.id, env=self.token("alice"))
        self.assertEqual((second.pid, first.end()), (first.pid, 255))
        self.assertIn("another client has attached", first.text)
        self.assertIn("expected the id of a shell", self.cli("shell", self.node.id, "--attach", "../a").err)
        self.assertIn("has no shell abc", self.cli("shell", self.node.id, "--attach", "abc").err)

    def test_a_killed_task_is_reported_to_the_client_and_in_the_recording(self):
        shell = Shell(self, self.node)
        os.kill(shell.task, signal.SIGKILL)
        self.assertEqual(shell.end(), 255)
        self.assertIn("the shell has ended: its end was not recorded", shell.text)
        replayed = self.cli("shell", self.node.id, "--replay", shell.id)
        self.assertEqual((replayed.code, "the recording has no end" in replayed.err), (7, True))

    def test_output_but_not_input_is_recorded_and_the_audit_log_leads_to_it(self):
        shell = Shell(self, self.node)
        shell.type("stty -echo; echo ask$?; read word; echo grüße-${#word}; exit\r")
        shell.wait_for("ask0")
        shell.type("hunter2\r")
        self.assertEqual(shell.end(), 0)
        self.end_of(shell.id)
        listed = self.works("audit", "--action", "channel.shell", "--node", self.node.id).out
        self.assertEqual(self.works("audit").out.count(f"--replay {shell.id}"), 1)
        words = re.search(rf"shell \S+ --replay {shell.id}", listed)[0].split()
        self.assertIn("grüße-7", self.works(*words).out)
        replay = self.screen(*words, "--speed", "10")
        self.assertEqual(replay.end(), 0)
        self.assertRegex(replay.text, "(?s)grüße-7.*the shell ended: exit status 0")

        self.works(*words, "--save", "saved.cast")
        saved = (self.folders.path / "saved.cast").read_text()
        header, *events = map(json.loads, saved.splitlines())
        self.assertEqual([header[key] for key in ("version", "width", "height", "env")], [2, 100, 40, {"TERM": "xterm"}])
        self.assertNotIn("hunter2", "".join(text for _, _, text in events))
        self.assertEqual(saved, (self.recordings() / f"{shell.id}.cast").read_text())
        self.assertIn(f"read the recording {shell.id}", self.works("audit", "--action", "channel.recording").out)
        self.assertIn("there is no recording abc", self.cli("shell", self.node.id, "--replay", "abc").err)

    def test_a_shell_whose_recording_cannot_be_written_continues_and_says_so(self):
        shell = Shell(self, self.node)
        before = resource.prlimit(shell.task, resource.RLIMIT_FSIZE)
        resource.prlimit(shell.task, resource.RLIMIT_FSIZE, (1, before[1]))
        shell.ask("echo unseen")
        shell.wait_for("some output is not recorded")
        resource.prlimit(shell.task, resource.RLIMIT_FSIZE, before)
        shell.type("echo resumed; exit\r")
        self.assertEqual(shell.end(), 0)
        self.assertRegex(self.end_of(shell.id), r"\d+ bytes of output were not recorded")
        replayed = self.cli("shell", self.node.id, "--replay", shell.id)
        self.assertEqual((replayed.code, "unseen" in replayed.out, "resumed" in replayed.out), (7, False, True))
        self.assertIn("not recorded", replayed.err)

    def test_the_removal_of_an_old_recording_is_audited(self):
        self.works("shell", self.node.id)
        old = self.recordings() / "old.cast"
        old.touch()
        os.utime(old, (time.time() - 91 * 86400,) * 2)
        self.works("shell", self.node.id)
        until(lambda: "removed the recording old: it was older than 90 days" in self.works("audit").out, "it is audited")
        self.assertFalse(old.exists())

    def test_a_backup_has_the_recording_of_an_open_shell_but_not_its_socket(self):
        shell = Shell(self, self.node)
        done = self.works("backup", "shells.tar.gz", "--state-dir", self.folders.state)
        self.assertNotIn(shell.id, done.out + done.err)
        with tarfile.open(self.folders.path / "shells.tar.gz") as archive:
            names = [name.split("/", 3)[3] for name in archive.getnames() if shell.id in name]
        self.assertEqual(names, [f"recordings/{shell.id}.cast"])


if __name__ == "__main__":
    main()

"""Channels of the kind exec, as docs/protocol/channels.md describes them."""

import contextlib
import json
import pathlib
import random
import shutil
import unittest

import p2p_client as p2p
from testbed.files import find
from testbed.network.machines import SETPRIV, Machines, NetworkCase, done, network_of
from testbed.user_namespace import needs_real_root
from testbed.wire import until


def begin(channel, line, **step):
    channel.queue_message({"op": "run", **step})
    channel.send_data(line.encode())


def finish(channel):
    """The last message, stdout and stderr."""
    streams, current = {"stdout": b"", "stderr": b""}, "stdout"
    while (frame := channel.receive(30)).message.get("op") != "exit":
        streams[current] += frame.data
        current = frame.message["op"] if frame.message.get("op") in streams else current
    return frame.message, streams["stdout"], streams["stderr"]


def run(channel, line, data=b"", **step):
    begin(channel, line, **step)
    channel.queue_data(data)
    channel.queue_end()
    last, out, err = finish(channel)
    return last["status"], out, err


class Exec(NetworkCase):
    @classmethod
    def setUpClass(cls):
        net = cls.enterClassContext(Machines("ctl", "web"))
        cls.ctl, cls.web = net["ctl"], net["web"]
        disk = cls.web.state.parent
        disk.mkdir(parents=True)
        done("mount", "-t", "tmpfs", "-o", f"size=32m,mode=700,uid={cls.web.user}", "tmpfs", disk)
        cls.addClassCleanup(done, "umount", "--lazy", disk)
        cls.ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl")
        cls.web.joins(cls.ctl)
        cls.ctl.wait_nodes("ctl", "web")
        cls.enterClassContext(network_of(cls.ctl))

    def setUp(self):
        self.user = f"user{random.getrandbits(32)}"
        key = self.ctl.run("user", "add", self.user, "--role", "admin", "--api-key", "-q").strip()
        self.cluster = self.enterContext(p2p.Cluster(environ={"P2P_COORD": self.ctl.at, "P2P_API_TOKEN": key}))
        self.mark = self.web.home / self.user

    def open(self, **params):
        return self.enterContext(self.cluster.open_channel("web", "exec", params))

    def audit(self, *words):
        return self.ctl.run("audit", "--user", self.user, *words)

    def started(self, line):
        """The channel, and the process of its shell in /proc."""
        channel = self.open()
        begin(channel, f"echo $$; {line}", name="Slow")
        self.assertEqual(channel.receive(30).message, {"op": "started"})
        return channel, pathlib.Path("/proc", channel.receive(30).data.decode().strip())

    def test_commands_share_a_channel_and_each_has_its_own_streams_and_status(self):
        channel, data = self.open(), random.Random(1).randbytes(3_000_000)
        self.assertEqual(run(channel, "cat; echo oops >&2; exit 3", data), (3, data, b"oops\n"))
        self.assertEqual(run(channel, "echo unread", data), (0, b"unread\n", b""))
        self.assertEqual(run(channel, "kill -TERM $$"), (143, b"", b""))
        self.assertEqual(run(channel, "yes | head -n 1; ls /proc/self/fd | wc -l"), (0, b"y\n4\n", b""))
        begin(channel, "sleep 3 & echo left")
        self.assertEqual(finish(channel), ({"op": "exit", "status": 0, "output_open": True}, b"left\n", b""))
        channel.queue_end()
        channel.send_message({"op": "ping"})
        self.assertEqual(channel.receive(30).message, {"op": "pong"})

    def test_a_command_is_recorded_before_it_starts_and_a_play_is_one_line(self):
        log = next(find(self.web.state, "audit.jsonl"))
        for step, line in (("First", f"tail -n 5 {log}"), ("Second", "false hunter2")):
            with self.open(title="play", group="g1") as channel:
                run(channel, "true", step=step, name=step)
                _, out, _ = run(channel, line, b"hunter2", step=step, name=step + " again")
            if out:
                rows = map(json.loads, out.splitlines())
                self.assertIn(("exec.command", "First again"),
                              [(row.get("starts"), row.get("params", {}).get("name")) for row in rows])
        until(lambda: "ended    play: 2 tasks, 1 with a non-zero exit status: Second\n" in self.audit(), "the summary")
        self.assertEqual(self.audit().count("play"), 1)
        self.assertIn("Second again, exit status 1, in play", self.audit("--action", "exec.command"))
        self.assertNotIn("hunter2", log.read_text() + self.web.text() + self.ctl.text())

    def test_a_lost_connection_kills_a_command_only_if_its_input_is_incomplete(self):
        channel, process = self.started(f"cat; touch {self.mark}")
        channel.send_data(b"half")
        channel.close()
        until(lambda: not process.exists(), "the command has ended")
        self.assertFalse(self.mark.exists())
        channel, process = self.started(f"cat; until [ -e {self.mark} ]; do sleep 0.1; done; seq 999999 && rm {self.mark}")
        channel.send_end()
        channel.close()
        self.mark.touch()
        until(lambda: not process.exists(), "the command has ended")
        self.assertFalse(self.mark.exists())

    @needs_real_root
    def test_a_command_that_cannot_be_killed_does_not_wait_forever_for_lost_input(self):
        like_sudo = self.web.state.parent / "setpriv"
        shutil.copy(SETPRIV, like_sudo)
        self.addCleanup(like_sudo.unlink)
        shutil.chown(like_sudo, 65534)
        like_sudo.chmod(0o4755)
        channel, process = self.started(f"exec {like_sudo} --reuid 65534 /bin/cat")
        until(lambda: "Uid:\t65534\t" in (process / "status").read_text(), "the command has changed its account")
        channel.close()
        until(lambda: not process.exists(), "the command has ended")

    def test_revocation_kills_a_command_even_after_its_channel_has_closed(self):
        channel, process = self.started("sleep 100")
        channel.send_end()
        channel.close()
        self.assertRegex(self.audit(), "started +Slow, in commands")
        self.ctl.run("user", "rm", self.user, "--yes")
        until(lambda: not process.exists(), "the command is killed")
        until(lambda: "revoked" in self.audit(), "the record")

    def test_no_command_starts_without_its_record(self):
        channel, ballast = self.open(), self.web.state.parent / "ballast"
        with contextlib.suppress(OSError):
            ballast.write_bytes(bytes(32 << 20))
        ran = 0
        try:
            with self.assertRaisesRegex(p2p.P2PError, "the command was not run"):
                for ran in range(1000):  # until the log's reserve is used up
                    run(channel, f"printf x >>{self.mark}")
        finally:
            ballast.unlink()
        self.assertEqual(len(self.mark.read_text()) if self.mark.exists() else 0, ran)
        until(lambda: self.ctl.ran("run", "--node", "web", "--", "true").returncode == 0, "the log works again")

    def test_a_wrong_request_gets_an_error_and_runs_nothing(self):
        for params in ({"title": 1}, {"group": "a b"}, {"title": "a" * 201}, {"other": 1}):
            self.assertRaises(p2p.InvalidParams, self.open, **params)
        touch = f"touch {self.mark}"
        for line, step, text in ((touch + " #" * 70_000, {}, "less than 128 KiB"), (touch + "\0", {}, "null bytes"),
                                 (touch, {"name": []}, "name: expected a text")):
            with self.assertRaisesRegex(p2p.P2PError, text):
                run(self.open(), line, **step)
        self.assertFalse(self.mark.exists())
        self.assertIn("invalid_params", self.audit())


if __name__ == "__main__":
    unittest.main()

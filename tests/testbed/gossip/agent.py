"""Debian's serf agent as a process of a test, with the gossip key of a node. Always with a key: one datagram that is not
sealed can end an agent of that version."""

import base64
import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess

from testbed.local.node import die_with
from testbed.wire import LOOP, free_ports, until

SERF = shutil.which("serf", path=os.environ.get("PATH", "") + ":/usr/sbin:/usr/bin")
HANDLER = """#!/bin/sh
payload=$(cat)
echo "$SERF_USER_EVENT $payload" >> "$EVENTS"
"""


class Agent:
    """`key`: 32 bytes, or none for an agent in clear, which then must be no seed of anything that sends it datagrams."""

    log_level = "debug"

    def __init__(self, folder, name, key, seeds=(), tags=("role=agent",), wait=True):
        self.folder, self.id, self.key, self.seeds, self.tags = pathlib.Path(folder), name, key, list(seeds), list(tags)
        self.port, self.rpc = free_ports(2)
        self.starts = 0
        self.start(wait)

    def start(self, wait=True):
        """Also after its end, on the same ports."""
        self.starts += 1
        self.events_path = self.folder / f"{self.id}-{self.starts}.events"
        self.log_path = self.folder / f"{self.id}-{self.starts}.log"
        handler = self.folder / "handler"
        if not handler.exists():
            handler.write_text(HANDLER)
            handler.chmod(0o755)
        words = [SERF, "agent", "-node", self.id, "-bind", f"{LOOP}:{self.port}", "-rpc-addr", f"{LOOP}:{self.rpc}"]
        words += ["-log-level", self.log_level, "-event-handler", f"user={handler}", "-retry-interval", "1s"]
        words += ["-encrypt", base64.b64encode(self.key).decode()] if self.key else []
        words += [word for seed in self.seeds for word in ("-retry-join", seed)]
        words += [word for tag in self.tags for word in ("-tag", tag)]
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(
                words,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                env={**os.environ, "EVENTS": str(self.events_path)},
                preexec_fn=die_with(os.getpid()),
            )
        if wait:
            until(lambda: self.members() or self.ended(), lambda: f"{self.id} answers\n{self.log()[-2000:]}", 30)

    def ended(self):
        if self.process.poll() is not None:
            raise AssertionError(f"{self.id} ended with {self.process.returncode}:\n{self.log()[-3000:]}")
        return False

    @property
    def at(self):
        return f"{LOOP}:{self.port}"

    def ask(self, *words, seconds=60):
        """A verb of the agent's own command line: (exit code, output)."""
        done = subprocess.run(
            [SERF, words[0], f"-rpc-addr={LOOP}:{self.rpc}", *words[1:]],
            capture_output=True,
            text=True,
            timeout=seconds,
            check=False,
        )
        return done.returncode, done.stdout + done.stderr

    def members(self):
        """{name: {status, tags, ...}}; empty while it does not answer."""
        code, text = self.ask("members", "-format=json")
        return {one["name"]: one for one in json.loads(text)["members"]} if code == 0 else {}

    def sees(self, name):
        return self.members().get(name, {}).get("status")

    def seeing(self, status="alive"):
        return {name for name, one in self.members().items() if one["status"] == status}

    def events(self, name):
        """The payloads of the user events that it has received."""
        if not self.events_path.exists():
            return []
        lines = [line.partition(" ") for line in self.events_path.read_text().splitlines()]
        return [payload for event, _, payload in lines if event == name]

    def log(self):
        return self.log_path.read_text(errors="replace")

    def logs(self):
        """Of all its lives."""
        return "".join(path.read_text(errors="replace") for path in sorted(self.folder.glob(f"{self.id}-*.log")))

    def signal(self, number):
        self.process.send_signal(number)

    def kill(self):
        with contextlib.suppress(ProcessLookupError):
            self.process.send_signal(signal.SIGCONT)
        self.process.kill()
        self.process.wait(30)

    close = kill

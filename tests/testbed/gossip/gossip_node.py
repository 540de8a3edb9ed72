"""p2p_gossip_node (gossip_node.cpp) as a process of a test: its view, its commands, its end."""

import contextlib
import json
import os
import pathlib
import signal
import subprocess

from testbed.crashes import crash_report
from testbed.local.node import PROGRAM, die_with
from testbed.wire import until

GOSSIP_NODE = PROGRAM.parent / "p2p_gossip_node"


class GossipNode:
    """`before`: words in front of the program, as `ip netns exec NAME`."""

    def __init__(self, folder, name, keys, listen="127.0.0.1:0", seeds=(), tags=(), settings=None, before=(), env=None):
        self.folder, self.id, self.listen = pathlib.Path(folder), name, listen
        words = [*before, GOSSIP_NODE, "--id", name, "--keys", keys]
        for seed in seeds:
            words += ["--seed", seed]
        for tag in tags:
            words += ["--tag", tag]
        for key, value in (settings or {}).items():
            words += ["--set", f"{key}={value}"]
        self.words, self.env, self.starts = [str(word) for word in words], {**os.environ, **(env or {})}, 0
        self.start()

    def start(self):
        """Also after its end, at the same place."""
        self.starts += 1
        self.out = self.folder / f"{self.id}-{self.starts}.json"
        self.err = self.folder / f"{self.id}-{self.starts}.log"
        self.read, self.rest, self.before, self.lines = 0, b"", [*getattr(self, "before", []), *getattr(self, "lines", [])], []
        with open(self.out, "wb") as out, open(self.err, "wb") as err:
            self.process = subprocess.Popen(
                [*self.words, "--listen", self.listen],
                stdin=subprocess.PIPE,
                stdout=out,
                stderr=err,
                env=self.env,
                preexec_fn=die_with(os.getpid()),
            )
        self.at = until(lambda: self.said("listens") or self.ended(), lambda: f"{self.id} listens", 30)
        self.listen = self.at

    def ended(self):
        if self.process.poll() is not None:
            raise AssertionError(f"{self.id} ended with {self.process.returncode}: {self.log()[-2000:]}")
        return False

    # ---- what it says

    def news(self):
        """Every line up to now."""
        with open(self.out, "rb") as file:
            file.seek(self.read)
            text = file.read()
        self.read += len(text)
        *lines, self.rest = (self.rest + text).split(b"\n")
        self.lines += [json.loads(line) for line in lines]
        return self.lines

    def said(self, key):
        return next((line[key] for line in self.news() if key in line), None)

    def members(self):
        return next((line["members"] for line in reversed(self.news()) if "members" in line), {})

    def sees(self, name):
        return self.members().get(name, {}).get("status")

    def seeing(self, status="alive"):
        return {name for name, one in self.members().items() if one["status"] == status}

    def events(self, kind, name=None):
        """Of the kind, about `name` (a node, or an event's name), in all its lives; (milliseconds, event)."""
        every = ((line["ms"], event) for line in self.before + self.news() for event in line.get("events", ()))
        return [(ms, e) for ms, e in every if e["kind"] == kind and name in (None, e["node"] or e["name"])]

    def log(self):
        return self.err.read_text(errors="replace")

    # ---- what is done to it

    def tell(self, command):
        self.process.stdin.write(command.encode() + b"\n")
        self.process.stdin.flush()

    def signal(self, number):
        self.process.send_signal(number)

    def kill(self):
        with contextlib.suppress(ProcessLookupError):
            self.process.send_signal(signal.SIGCONT)
        self.process.kill()
        self.process.wait(30)
        with contextlib.suppress(OSError):
            self.process.stdin.close()
        crash = crash_report(self.process.returncode, self.log() if self.err.exists() else "")
        assert not crash, crash

    close = kill

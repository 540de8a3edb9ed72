"""For tests that follow the advice of `status`: a cluster, a service that breaks on demand, and a reader of the printed page."""

import re
from typing import NamedTuple

from testbed.network.bridge import done
from testbed.network.machines import NetworkCase, cluster
from testbed.wire import until

# A fault begins when its file names the version, and lasts as long as the process. Removing the file alone thus ends no problem.
SOURCE = '''import asyncio
import os
import pathlib
from service_framework import BaseService, cluster, service_method

class Run(BaseService):
    def __init__(self):
        super().__init__()
        self.faults = set()
        self.info.dependencies = {needs!r}

    def has(self, fault):
        if pathlib.Path("{flags}", f"{name}-{version}-{{self.node_id}}-{{fault}}").exists():
            self.faults.add(fault)
        return fault in self.faults

    async def initialize(self):
        assert not self.has("start"), "the database is gone"
        self.every(0.1, self.sweep)
        self.spawn(self.consume())

    async def sweep(self):
        assert not self.has("timer")
        if self.has("hang"):
            await asyncio.Event().wait()

    async def consume(self):
        while not self.has("task"):
            await asyncio.sleep(0.1)
        raise ConnectionError("the queue is gone")

    async def health_check(self):
        if self.has("health"):
            return {{"status": "unhealthy", "reason": "no database"}}
        is_degraded = self.has("warning")
        self.faults.discard("warning")
        return {{"status": "degraded", "reason": "a slow database"}} if is_degraded else None

    @service_method(public=True)
    async def version(self) -> int:
        assert not self.has("method")
        return {version}

    @service_method(public=True)
    async def pid(self) -> int:
        return os.getpid()

    @service_method(public=True)
    async def complain(self) -> None:
        await cluster.raise_problem(self, "stock", "sold out")
'''
SETTINGS = 'health.interval = "200ms"\n'
GIVES_UP = "restart.max_failures = 1\n"
BLOCK = re.compile(r"^(?:problem|warning): (.*)\n +(.*)  # (\w+)\n((?:    fix: .*\n)*)", re.MULTILINE)


class Advice(NamedTuple):
    text: str
    hint: str
    code: str
    fixes: list[str]


class AdviceCase(NetworkCase):
    """The cases of a class share a cluster, and each has services of its own."""

    @classmethod
    def setUpClass(cls):
        net = cls.enterClassContext(cluster("ctl", "web1", "web2"))
        cls.ctl, cls.web1, cls.web2 = net["ctl"], net["web1"], net["web2"]
        (flags := net.folder / "flags").mkdir(mode=0o755)
        cls.flags = flags

    @classmethod
    def files(cls, name, version=1, settings="", needs=()):
        return {"main.py": SOURCE.format(flags=cls.flags, name=name, version=version, needs=list(needs)),
                "service.toml": SETTINGS + settings}

    @classmethod
    def folder(cls, name, version=1, more=None, **options):
        """Writes the service's folder on the coordinator, from where it is deployed."""
        folder = cls.ctl.home / f"work/{version}/{name}"
        folder.mkdir(parents=True, exist_ok=True)
        for file, text in (cls.files(name, version, **options) | (more or {})).items():
            (folder / file).write_text(text)
        done("chown", "-R", f"{cls.ctl.user}:{cls.ctl.user}", cls.ctl.home / "work")
        return folder

    @classmethod
    def deploy(cls, name, version, *flags, code=0, **options):
        folder = cls.folder(name, version, **options)
        cls.ctl.run("deploy", folder, "--healthy-for", "0s", "--batch", "100%", *flags, code=code)
        return folder

    @classmethod
    def cause(cls, fault, name, version=1, node="web1"):
        """Returns the file whose removal removes the outside cause."""
        (flag := cls.flags / f"{name}-{version}-{node}-{fault}").touch()
        return flag

    def kill(self, name, machine):
        pid = until(lambda: machine.json("call", f"{name}.pid", "--target", "local"), machine.text)
        self.assertEqual(machine.tool("kill", "-KILL", pid), (0, ""))

    def status(self):
        return self.ctl.run("status")

    def listed(self, subject):
        """The problems and warnings whose text has this word."""
        return [Advice(text, hint, code, re.findall("fix: (.*)", fixes))
                for text, hint, code, fixes in BLOCK.findall(self.status()) if re.search(rf"\b{re.escape(subject)}\b", text)]

    def shell(self, line, machine=None, code=0):
        machine = machine or self.ctl
        status, printed = machine.tool("sh", "-c", f'PATH="{machine.program.parent}:$PATH"; {line}')
        self.assertEqual(status, code, f"{line}\n{printed}\n{self.status()}")
        return printed

    def see(self, code, subject, having="", meanwhile=lambda: None, shows=None):
        """Waits for the problem, with `having` in its text or fixes, and checks that its hint runs and shows more."""
        def found():
            meanwhile()
            return next((row for row in self.listed(subject) if row.code == code and having in f"{row.text} {row.fixes}"), None)
        advice = until(found, lambda: f"{code} of {subject} with '{having}':\n{self.status()}", 120)
        self.assertIn(subject if shows is None else shows, self.shell(advice.hint))
        return advice

    def follow(self, advice, words, code=0, **placeholders):
        """Runs the one fix that has these words, as it was printed, after checking that the problem is still there."""
        lines = [line for line in advice.fixes if words in line.partition("#")[0]]
        self.assertEqual(len(lines), 1, advice)
        self.assertIn(f"# {advice.code}\n", self.status())
        return self.shell(re.sub(r"\b(FOLDER|FILE|NODES|NODE|N)\b", lambda found: str(placeholders[found[1]]), lines[0]),
                          code=code)

    def assert_ended(self, subject):
        """No problem is left, also none with another code. The wait is shorter than the minute after which some expire."""
        until(lambda: not self.listed(subject), self.status, 25)

    def assert_answers(self, name, version, *machines):
        for machine in machines:
            until(lambda m=machine: m.json("call", f"{name}.version", "--target", "local") == version, machine.text)

    def assert_fixed(self, name, version, *machines):
        self.assert_ended(name)
        self.assert_answers(name, version, *machines)

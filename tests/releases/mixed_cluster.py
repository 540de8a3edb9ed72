"""The cluster of two releases on which mixed_test.py works, with its services and helpers."""

import contextlib
import json
import os
import pathlib
import shutil
import subprocess

from testbed.network.machines import PROGRAM as NEW
from testbed.network.machines import Machines, done
from testbed.wire import until

OLD = pathlib.Path(os.environ.get("P2P_OLD_ADMIN", "")).resolve()
NAMES = ["db", "hub", "web"]

PROBE = """
import asyncio, os, pathlib
from service_framework import BaseService, Errc, RpcError, service_method

class Run(BaseService):
    runs = 0

    @service_method(public=True, role="viewer")
    async def echo(self, text: str = "") -> dict:
        self.logger.info("echo of %s", text[:40])
        return {"text": text, "host": os.uname().nodename, "pid": os.getpid()}

    @service_method(public=True, role="viewer")
    async def relay(self, node: str) -> dict:
        return await self.proxy.probe[node].echo(text="relayed")

    @service_method(public=True, role="viewer")
    async def refuse(self) -> str:
        raise RpcError(Errc.conflict, "refused on " + os.uname().nodename)

    @service_method(public=True, role="viewer", stream=True)
    async def count(self, to: int):
        for number in range(to):
            yield number

    @service_method(public=True, role="viewer", cache_ttl=600)
    async def cached(self) -> int:
        self.runs += 1
        return self.runs

    @service_method(public=True, role="viewer")
    async def hold(self, file: str) -> None:
        pathlib.Path(file).touch()
        try:
            await asyncio.sleep(600)
        finally:
            pathlib.Path(file).unlink()
"""
VERSIONED = """
import os
from service_framework import BaseService, service_method

class Run(BaseService):
    async def initialize(self):
        if os.uname().nodename == "{fails_on}":
            raise ValueError("it does not start here")

    @service_method(description="This is {word}", public=True, role="viewer")
    async def version(self) -> str:
        return "{word}"
"""


def check_programs():
    if not OLD.is_file():
        raise FileNotFoundError("P2P_OLD_ADMIN: names no program; build one with tests/releases/build_release.sh")
    if OLD == NEW:
        raise ValueError("P2P_OLD_ADMIN: is the same program as P2P_ADMIN")


def put(machine, folder, files):
    """Writes a folder below the machine's home, which appears at once with all its files."""
    aside, target = machine.home / "aside", machine.home / folder
    for name, content in files.items():
        (aside / name).parent.mkdir(parents=True, exist_ok=True)
        (aside / name).write_bytes(content if isinstance(content, bytes) else content.encode())
    done("chown", "-R", f"{machine.user}:{machine.user}", aside)
    shutil.rmtree(target, ignore_errors=True)
    aside.rename(target)
    return target


def versioned(word, fails_on=""):
    return {"main.py": VERSIONED.format(word=word, fails_on=fails_on)}


def result(machine, method, *params, on="local"):
    """What the method returns on the node `on`; None when the call fails."""
    ran = machine.ran("call", method, *params, "--target", on)
    return json.loads(ran.stdout) if ran.returncode == 0 else None


def wait_result(machine, method, expected, on="local"):
    until(lambda: result(machine, method, on=on) == expected, lambda: f"{method}: {expected}\n{machine.text()[-3000:]}", 60)


def rows(machine):
    return {row["node_id"]: row for row in machine.json("nodes")["nodes"]}


def lines(text):
    return [json.loads(line) for line in text.splitlines()]


def http_get(machine, node, path, token):
    """The status and the body of a request that `machine` sends to the node of another machine, or to its own."""
    _, text = machine.tool("curl", "-sk", "-m", "30", "-w", "%{http_code}", "-H", f"Authorization: Bearer {token}",
                           f"https://{node.at}{path}")
    return int(text[-3:]), text[:-3]


@contextlib.contextmanager
def in_background(machine, *args):
    """Runs a command until the block ends; yields the process and the file that receives its output."""
    output = machine.home / "output"
    with output.open("wb") as file, subprocess.Popen(machine.words(*args), cwd=machine.home, env=machine.env,
                                                     stdin=subprocess.DEVNULL, stdout=file, stderr=file) as process:
        try:
            yield process, output
        finally:
            process.kill()


class Cluster:
    """The three nodes, each with the service `probe`, and two machines without a node."""

    coordinator_program = other_program = None

    @classmethod
    def setUpClass(cls):
        net = cls.enterClassContext(Machines("hub", "web", "db", "laptop", "extra"))
        cls.hub, cls.web, cls.db, cls.laptop, cls.extra = net.all.values()
        cls.nodes = (cls.hub, cls.web, cls.db)
        cls.pairs = ((cls.hub, cls.web), (cls.web, cls.hub), (cls.db, cls.web), (cls.web, cls.db))
        for machine in net.all.values():
            machine.program = cls.coordinator_program if machine in (cls.hub, cls.db) else cls.other_program
            # Short probes suspect a healthy but unoptimised node on a busy machine.
            machine.env |= {"P2P_GOSSIP_PROBE_INTERVAL": "500ms", "P2P_GOSSIP_PROBE_TIMEOUT": "300ms"}
            machine.env.pop("P2P_SERVICES_COMPILER", None)
        for machine in cls.nodes:
            put(machine, "services/probe", {"main.py": PROBE})
        cls.hub.start("coordinator", "--listen", "0.0.0.0", "--node-id", "hub")
        for worker in (cls.web, cls.db):
            worker.joins(cls.hub, "--tag", f"zone={worker.name}")

    def setUp(self):
        self.wait_until_whole()

    def wait_until_whole(self):
        for machine in self.nodes:
            until(lambda m=machine: m.nodes() == NAMES, lambda m=machine: m.run("nodes") + m.text()[-2000:], 60)
        for here, there in self.pairs:
            until(lambda h=here, t=there: result(h, "probe.echo", on=t.name), lambda h=here: h.text()[-3000:], 60)

    def each_pair(self, check):
        """Calls `check(here, there)` for each direction in which the releases meet."""
        for here, there in self.pairs:
            with self.subTest(here=here.name, there=there.name):
                check(here, there)

    def deploy(self, service, word, *options, fails_on=""):
        # Larger than one piece of a download, also when it is compressed.
        folder = put(self.hub, service, versioned(word, fails_on) | {"data": os.urandom(1_500_000)})
        return self.hub.ran("deploy", folder, "--healthy-for", "500ms", "--batch", "1", "--yes", *options)

    def assert_exit(self, ran, code=0):
        self.assertEqual(ran.returncode, code, ran.stdout + ran.stderr)

    def log_in(self, name, role):
        """Adds a user, who logs in on the laptop; returns a token of that user."""
        self.laptop.run(*self.hub.run("user", "add", name, "--role", role).split()[1:])
        self.addCleanup(self.laptop.ran, "logout")
        return self.laptop.run("token", "issue", "-q", "--role", role).strip()

    def statuses(self, token):
        """How each node responds to this token."""
        return [http_get(self.laptop, node, "/cluster/nodes", token)[0] for node in self.nodes]

"""Calls to an exclusive service while it moves, and power cuts. The benchmark uses these too."""

import contextlib
import itertools
import os
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from testbed.local.exclusive_kit import Solo
from testbed.network.quorum import QuorumCase, etcd_of
from testbed.wire import UnixConnection, exchange, until

NOTE = """
    @service_method(public=True, description="Records a number")
    async def note(self, number: int) -> int:
        record("calls", number)
        await asyncio.sleep(0.05)
        return number
"""
ASKER = """import asyncio, pathlib
from service_framework import BaseService

class Run(BaseService):
    async def initialize(self) -> None:
        self.task = asyncio.create_task(self.ask(pathlib.Path("{folder}", "asked-" + self.node_id)))

    async def ask(self, path) -> None:
        while True:
            await asyncio.sleep(0.05)
            if path.exists() and (text := path.read_text()).endswith("?"):
                try:
                    path.write_text(f"{{await self.proxy.solo.note(number=int(text[:-1]))}}!")
                except Exception as error:
                    path.write_text(f"{{error!r}}!")
"""


class FailoverCase(QuorumCase):
    numbers, versions = itertools.count(1), itertools.count(1)

    def start_cluster(self):
        self.start_three("web1", "web2")
        self.solo = Solo(self.net.folder, self.logs)

    def logs(self):
        return "".join(f"\n--- {machine.name}\n{machine.text()[-2500:]}" for machine in self.net.all.values()
                       if machine.log.exists())

    def deploy(self, *options, is_new=False, status=0):
        folder = self.net.folder / "solo"
        if is_new or not folder.exists():
            main = self.solo.write(self.net.folder) / "main.py"
            main.write_text(f"{main.read_text()}{NOTE}# version {next(self.versions)}\n")
        ran = self.hub.ran("deploy", folder, "--copies", "1", "--healthy-for", "0s", *options)
        self.assertEqual(ran.returncode, status, f"{ran}{self.logs()}")
        return ran.stdout + ran.stderr

    def power_off(self, machine):
        """Nobody gets a reset or a goodbye. Returns the time."""
        processes = etcd_of(machine)
        self.net.unplug(machine.name)
        now = time.monotonic()
        machine.stop(signal.SIGKILL)
        for pid in processes:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        return now

    def power_on(self, machine):
        self.net.unplug(machine.name, out=False)
        machine.start("coordinator" if machine in self.hubs else "worker")
        self.wait_for_all()

    # Each of these returns a function that calls solo.note, and returns the result or the error as text.

    def over_http(self, machine, **members):
        def post(path, body, token=None):
            with contextlib.closing(UnixConnection(str(machine.state / "nodes/8001/run/api.sock"))) as node:
                return exchange(node, "POST", path, body, token).json

        def call(number):
            response = post("/rpc/solo/note", {"params": {"number": number}, **members}, token)
            return str(response.get("result") or response)
        token = post("/auth/token", {"node_id": "test"})["access_token"]
        return call

    def by_command(self, machine):
        def call(number):
            ran = machine.ran("call", "solo.note", f"number={number}")
            return ran.stderr if ran.returncode else ran.stdout.strip()
        return call

    def from_service(self, machine):
        """The service takes its orders from a file, since a drained node accepts no calls."""
        def call(number):
            path.write_text(f"{number}?")
            until(lambda: path.read_text().endswith("!"), self.logs)
            return path.read_text()[:-1]
        path = self.net.folder / f"asked-{machine.name}"
        path.touch()
        path.chmod(0o666)
        folder = machine.home / "services/asker"
        folder.mkdir()
        (folder / "main.py").write_text(ASKER.format(folder=self.net.folder))
        return call

    @contextlib.contextmanager
    def calling(self, *callers):
        """Each makes one call after another. Yields a list of (number, outcome, seconds)."""
        def repeat(call):
            is_last = False
            while not is_last:
                is_last = ended.wait(0.1)
                number, began = next(self.numbers), time.monotonic()
                outcomes.append((number, call(number), time.monotonic() - began))
        for call in callers:
            until(lambda c=call: c(-1) == "-1", lambda c=call: c(-1) + self.logs())
        outcomes, ended = [], threading.Event()
        with ThreadPoolExecutor(len(callers)) as pool:
            running = [pool.submit(repeat, call) for call in callers]
            try:
                yield outcomes
            finally:
                ended.set()
        for each in running:
            each.result()

"""Services in processes of their own, for the tests of their supervision (docs/protocol/service-host.md)."""

import contextlib
import os
import pathlib
import threading
import time

from testbed.local.node import SANITIZED

# A service in Python that does what the test says. `from layers...` is what the first services wrote.
PYTHON = '''
import asyncio
import os
import signal
import sys
import time
from dataclasses import dataclass
from typing import Any, Optional

from layers.service_framework import BaseService, service_method
from service_framework import Errc, RpcError, context

BEFORE

def method(**options):
    return service_method(**{"public": True, "role": "viewer", **options})


class Run(BaseService):
    @method()
    async def pid(self) -> int:
        return os.getpid()

    napping = 0

    @method()
    async def nap(self, seconds: float = 0) -> int:
        """How many nap."""
        self.napping += seconds > 0
        try:
            await asyncio.sleep(seconds)
            return self.napping
        finally:
            self.napping -= seconds > 0

    @method()
    async def ask(self, service: str, method: str, args: dict = {}) -> Any:
        return await self.proxy[service][method](**args)

    @method(stream=True)
    async def trickle(self):
        yield 1
        await asyncio.Event().wait()
MEMBERS
'''


def python_service(members="", before="", toml=""):
    """The files of such a service with these methods as well."""
    return {"main.py": PYTHON.replace("BEFORE", before).replace("MEMBERS", members), "service.toml": toml}


def group(pid):
    """The processes that live of those that this one leads, itself among them: a host and what it has started."""
    found = []
    for one in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):  # it has ended meanwhile
            state, _, leader = pathlib.Path("/proc", one, "stat").read_text().rpartition(")")[2].split()[:3]
            if int(leader) == pid and state != "Z":
                found.append(int(one))
    return found


class Calling(threading.Thread):
    """One call beside the test, with its own connection: `answer()` waits for it; then `seconds` is what it took."""

    def __init__(self, node, path, params=None, **more):
        super().__init__(daemon=True)
        self.work = lambda: node.rpc(path, params, **more)
        self.result = self.seconds = None
        node.token()  # cached, so the thread does not request one
        self.start()

    def run(self):
        begun = time.monotonic()
        try:
            self.result = self.work()
        except Exception as error:
            self.result = error
        self.seconds = time.monotonic() - begun

    def answer(self, seconds=30):
        self.join(seconds)
        assert not self.is_alive(), f"no answer within {seconds} s"
        if isinstance(self.result, Exception):
            raise self.result
        return self.result


@contextlib.contextmanager
def unharmed(node, *paths, mib=None):
    """Meanwhile these methods are called again and again: each call works, without a long wait. And the node takes
    no more than `mib` of memory for what is going on."""
    over, wrong = threading.Event(), []
    pathlib.Path(f"/proc/{node.pid}/clear_refs").write_text("5")  # resets its peak
    before = node.status_kb("VmRSS")

    def call():
        while not over.wait(0.01):
            for path in paths:
                call = Calling(node, path)
                with contextlib.suppress(Exception):  # which is its result, or there is none
                    call.answer()
                if getattr(call.result, "status", None) != 200 or call.seconds > 5:  # on a machine that has much to do
                    wrong.append((path, call.seconds, call.result))

    caller = threading.Thread(target=call, daemon=True)
    caller.start()
    try:
        yield
    finally:
        over.set()
        caller.join(30)
    assert not wrong, f"{len(wrong)} calls, first {wrong[0]}"
    taken = (node.status_kb("VmHWM") - before) / 1024
    assert mib is None or SANITIZED or taken < mib, f"it has taken {taken:.0f} MiB"

"""An exclusive service whose processes record in one file when they run."""

import itertools
import pathlib
import time
from collections.abc import Callable
from typing import NamedTuple

from testbed.wire import until

SOURCE = """import asyncio, os, subprocess, threading, time
from service_framework import BaseService, cluster, service_method

def record(name, *words):
    with open("{folder}/" + name, "a") as file:
        print(*words, file=file)

record("imports", os.getpid())

class Run(BaseService):
    async def initialize(self) -> None:
        self.child = subprocess.Popen(["sleep", "900"])
        threading.Thread(target=self.beat, daemon=True).start()

    def beat(self) -> None:
        while True:
            record("beats", self.node_id, os.getpid(), self.child.pid, time.monotonic())
            time.sleep(0.05)

    async def cleanup(self) -> None:
        await asyncio.sleep({cleanup})
        record("cleanups", os.getpid())

    @service_method(public=True, description="Counts its calls")
    async def count(self, pause: float = 0) -> int:
        record("calls", os.getpid())
        await asyncio.sleep(pause)
        entry = await cluster.store_get(self, "count")
        await cluster.store_put(self, "count", (entry.value or 0) + 1, entry.version)
        return (entry.value or 0) + 1
"""


class Run(NamedTuple):
    node: str
    pid: int
    child: int
    first: float
    last: float

    def has_ended(self) -> bool:
        return not is_alive(self.pid) and not is_alive(self.child)


def is_alive(pid: int) -> bool:
    try:
        return bool(pathlib.Path(f"/proc/{pid}/cmdline").read_bytes())
    except OSError:
        return False


class Solo:
    def __init__(self, folder: pathlib.Path, logs: Callable[[], str]) -> None:
        self.folder, self.logs, self.seen = folder, logs, 0
        for name in ("imports", "beats", "calls", "cleanups"):
            (folder / name).touch()
            (folder / name).chmod(0o666)

    def write(self, parent: pathlib.Path, settings: str = "exclusive = true", cleanup: float | str = 0.5,
              name: str = "") -> pathlib.Path:
        """`cleanup` is in seconds, and may be a Python expression. `name` is the service's, if it is not to be its folder's."""
        (parent / "solo").mkdir(exist_ok=True)
        (parent / "solo/service.toml").write_text(settings + "\n")
        (parent / "solo/main.py").write_text(SOURCE.format(folder=self.folder, cleanup=cleanup) +
                                             (f"\n    SERVICE_NAME = {name!r}\n" if name else ""))
        return parent / "solo"

    def pids(self, name: str) -> list[int]:
        return [int(word) for word in (self.folder / name).read_text().split()]

    def runs(self) -> list[Run]:
        """Fails if two processes have overlapped."""
        lines, runs = [line.split() for line in (self.folder / "beats").read_text().split("\n")[:-1]], []
        for (node, pid, child), beats in itertools.groupby(lines, lambda line: line[:3]):
            times = [float(beat[3]) for beat in beats]
            runs.append(Run(node, int(pid), int(child), times[0], times[-1]))
        assert len({run.pid for run in runs}) == len(runs), f"copies have overlapped: {runs[:12]}{self.logs()}"
        return runs

    def next_run(self, seconds: float = 30) -> Run:
        """Waits for exactly one more start."""
        until(lambda: len(self.runs()) > self.seen, self.logs, seconds)
        self.seen += 1
        self.keeps_running(0.2)
        *earlier, run = self.runs()
        until(lambda: all(each.has_ended() for each in earlier), f"processes of {earlier} are left", 2)
        return run

    def keeps_running(self, seconds: float) -> None:
        time.sleep(seconds)
        now = time.monotonic()
        until(lambda: self.runs()[-1].last > now, self.logs, 5)
        assert len(self.runs()) == self.seen, f"it has restarted: {self.runs()}{self.logs()}"

"""An unmodified HTTP server with two copies behind nginx, run by p2p_admin and by Nomad (program_sides.py).

The sides take turns at each step, with equal waits. Every step ends by checking its effect through nginx.
"""
import contextlib
import os
import shutil
import statistics
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from harness import chosen_rows, goal, status_kib
from program_sides import Nomad, Ours, Waits

from testbed.systemd import images
from testbed.systemd.machines import Machine, Machines, wait_for
from testbed.systemd.proxied import Requests

URL = "http://127.0.0.1/shop/"
FIRST, UPDATE, REPLACED = "first deployment, s", "rolling update, s", "rolling update until the old copies have ended, s"
KILL, TUNED_KILL = "serving again after kill -9, s", "serving again after kill -9, without a restart delay, s"
STEADY_SECONDS = 11   # a program that crashes again sooner is in a crash loop, and its restart is delayed
MEMORY = "PSS of a worker's own processes for three programs, MiB"


class Trial:
    def __init__(self, side: Ours | Nomad) -> None:
        self.side = side
        self.values: dict[str, list[float]] = defaultdict(list)
        self.requests: dict[str, list[Requests]] = defaultdict(list)

    def processes(self, worker: Machine, matches: Callable[[Path], bool]) -> list[int]:
        """The host's pids."""
        found = []
        for folder, _, _ in os.walk(self.side.machines.cgroup / worker.name):
            with contextlib.suppress(OSError):   # its unit has just ended
                for pid in Path(folder, "cgroup.procs").read_text().split():
                    with contextlib.suppress(OSError):
                        found += [int(pid)] if matches(Path("/proc", pid)) else []
        return found

    def copies(self) -> dict[int, Machine]:
        return {pid: worker for worker in self.side.workers
                for pid in self.processes(worker, lambda process: b"web.py\0" in (process / "cmdline").read_bytes())}

    def serving(self, requests: Requests) -> list[dict[str, Any]]:
        """A response of each copy, once exactly two run and nginx uses both."""
        def both() -> list[dict[str, Any]]:
            found = {(each["host"], each["pid"]): each for each in requests.next()}
            return list(found.values()) if len(found) == len(self.copies()) == 2 else []
        wait_for("two copies", lambda: len(self.copies()) == 2)
        return wait_for("responses of two copies", both)

    @contextlib.contextmanager
    def counting(self, work: str) -> Iterator[Requests]:
        with Requests(self.side.ctl, URL) as requests:
            yield requests
        self.requests[work].append(requests)

    def timed(self, row: str, command: str) -> float:
        began = time.monotonic()
        self.side.ctl.run(command)
        self.values[row].append(time.monotonic() - began)
        return began

    def first_deployment(self) -> None:
        if self.copies():
            self.side.remove()
            wait_for("the copies to end", lambda: not self.copies())
        self.timed(FIRST, self.side.prepare(is_first=True))
        with Requests(self.side.ctl, URL) as requests:
            self.serving(requests)

    def update(self) -> None:
        old = self.copies().keys()
        with self.counting("an update") as requests:
            began = self.timed(UPDATE, self.side.prepare())
            wait_for("the old copies to end", lambda: old.isdisjoint(self.copies()))
            self.values[REPLACED].append(time.monotonic() - began)
            assert {copy["version"] for copy in self.serving(requests)} == {str(self.side.version)}

    def bad_update(self) -> None:
        good = str(self.side.version)
        with self.counting("a bad update") as requests:
            ran = self.side.ctl.run(self.side.prepare(status=500), code=None)
            assert ran.code != 0 and ("500" in ran.out + ran.err or "unhealthy" in ran.out), ran
            assert {copy["version"] for copy in self.serving(requests)} == {good}

    def changed_secret(self) -> None:
        with self.counting("a changed secret") as requests:
            self.side.change_secret("second-secret")
            assert {copy["env"]["KEY"] for copy in self.serving(requests)} == {"second-secret"}

    def kill(self, row: str = KILL) -> None:
        """Each copy once, until its successor responds through nginx."""
        with Requests(self.side.ctl, URL) as requests:
            for copy in self.serving(requests):
                time.sleep(1)   # the previous reload of nginx ends
                known = {(each["host"], each["pid"]) for each in requests.responses}
                worker, = (each for each in self.side.workers if each.address == copy["host"])
                killed = float(worker.run(f"kill -9 {copy['pid']} && echo $EPOCHREALTIME").out)
                new = wait_for("a restart", lambda: [r for r in requests.responses if (r["host"], r["pid"]) not in known])
                self.values[row].append(new[0]["time"] - killed)

    def remove_restart_delay(self) -> None:
        if isinstance(self.side, Nomad):
            self.side.restart = 'restart {\n delay = "0s"\n attempts = 100\n}'
            self.side.ctl.run(self.side.prepare())

    def tuned_kill(self) -> None:
        time.sleep(STEADY_SECONDS)
        self.kill(TUNED_KILL)

    def drain(self) -> None:
        worker, _ = self.copies().values()
        with self.counting("a drain") as requests:
            self.side.drain(worker)
            wait_for("the copy to end", lambda: worker not in self.copies().values())
            self.serving(requests)

    def upgrade(self) -> None:
        before = self.copies()
        worker, _ = before.values()
        with self.counting("a node's upgrade") as requests:
            self.side.upgrade(worker)
            self.serving(requests)
        assert self.copies() == before, "the upgrade has restarted a program"

    def memory(self) -> None:
        """On the worker that was not upgraded. The others are turned off, or they would pay for part of its libraries."""
        _, worker = self.copies().values()
        for name in "second", "third":
            self.side.ctl.run(self.side.prepare(name, only_on=worker))
        assert list(self.copies().values()).count(worker) == 3
        time.sleep(10)
        for other in {self.side.ctl, *self.side.workers} - {worker}:
            other.power_off()
        pids = self.processes(worker, lambda process: (process / "exe").readlink().name.startswith(self.side.executables))
        total, anonymous = zip(*(status_kib(pid, "Pss", "Pss_Anon", file="smaps_rollup") for pid in pids))
        self.values |= {MEMORY: [sum(total) / 1024], "the anonymous part of that, MiB": [sum(anonymous) / 1024],
                        "the number of those processes": [len(pids)]}
        worker.power_off()


def report(trials: list[Trial]) -> dict[str, Any]:
    rows: dict[str, dict[str, str]] = defaultdict(dict)
    failed = {}
    for trial in trials:
        for work, runs in trial.requests.items():
            bad, good = sum(len(run.failures) for run in runs), sum(len(run.responses) for run in runs)
            rows[f"failed requests in {work}"][trial.side.name] = f"{bad} of {bad + good}"
            if isinstance(trial.side, Ours):
                failed[work] = bad
        for row, values in trial.values.items():
            spread = f" ({min(values):.3g}-{max(values):.3g})" if len(values) > 1 else ""
            rows[row][trial.side.name] = f"{statistics.median(values):.3g}{spread}"
    print(f"  {'median (range)':<58}" + "".join(f"{trial.side.name:>20}" for trial in trials))
    for row, cells in rows.items():
        print(f"  {row:<58}" + "".join(f"{cells.get(trial.side.name, '-'):>20}" for trial in trials))
    goals = [goal(f"failed requests in {work}", count, 0) for work, count in failed.items()]
    if len(trials) == 2:
        nomad, ours = trials
        for row, bound in (FIRST, 1), (UPDATE, 1), (KILL, 1 / 5), (TUNED_KILL, 1), (MEMORY, 1 / 8):
            if row not in rows:
                continue
            ratio = statistics.median(a / b for a, b in zip(ours.values[row], nomad.values[row]))
            goals.append(goal(f"{row.rpartition(',')[0]}, relative to Nomad", ratio, bound, "x"))
    return {"case": "programs", "rows": [{"what": row, **cells} for row, cells in rows.items()], "goals": goals}


def program_tables(place: Path, full: bool) -> list[dict[str, Any]]:
    chosen = chosen_rows({"nomad": Nomad, "p2p_admin": Ours, "kill": None})   # Nomad's machines are off when our memory is read
    only_kills = chosen == [None]
    sides = [Nomad, Ours] if only_kills else [side for side in chosen if side]
    if images.obstacle() or Nomad in sides and not shutil.which("micromamba"):
        print(f"\nprograms: skipped, {images.obstacle() or 'needs micromamba, or P2P_BENCH_ROWS=p2p_admin'}")
        return []
    waits = Waits(healthy=10, linger=5, deadline=30) if full else Waits(healthy=4, linger=2, deadline=15)
    print(f"\nprograms: two copies behind nginx, healthy for {waits.healthy} s, lingering for {waits.linger} s", flush=True)
    turns = 5 if full else 3
    kills: list[Callable[[Trial], None]] = [Trial.remove_restart_delay, *[Trial.tuned_kill] * turns]
    steps: list[Callable[[Trial], None]] = [Trial.first_deployment, Trial.update] * turns
    steps += [Trial.bad_update, Trial.changed_secret, Trial.kill, *kills, Trial.drain, Trial.upgrade, Trial.memory]
    if only_kills:
        steps = [Trial.first_deployment, *kills]
    with contextlib.ExitStack() as stack:
        trials = [Trial(side(waits, stack.enter_context(contextlib.closing(Machines())))) for side in sides]
        for step in steps:
            for trial in trials:
                step(trial)
    return [report(trials)]

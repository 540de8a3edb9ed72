"""An exclusive service counts by appending to a list in its store. It records each attempt and its outcome in a trace.

Each write changes three keys, which must agree in every read and on every coordinator's disk."""

import contextlib
import inspect
import itertools
import math
import sqlite3
import time
from collections.abc import Iterator

from testbed.seeded.counting import LEASE_SECONDS, Line, is_whole, saved_values
from testbed.seeded.ledger import Span
from testbed.seeded.situations import Seen
from testbed.seeded.workload import KEPT, ONCE, TRUE, WHOLE, Workload
from testbed.seeded.world import World, slowly
from testbed.wire import until

SOURCE = """import os, time
from typing import Any
from service_framework import BaseService, Errc, RpcError, cluster

PROCESS = os.urandom(4).hex()

class Run(BaseService):
    def record(self, event, name="-"):
        with open("/traces/counter", "a") as file:
            print(time.monotonic(), self.epoch, os.uname().nodename, PROCESS, event, name, file=file)

    async def initialize(self) -> None:
        self.epoch = await cluster.epoch(self)
        self.record("beat")
        self.every(0.25, self.beat)
        self.every(0.5, self.count)

    async def cleanup(self) -> None:
        self.record("stopped")

    async def beat(self) -> None:
        self.record("beat")

    async def count(self) -> None:
        name = "mark-" + os.urandom(6).hex()
        try:
            entries = {each.key: each for each in (await cluster.store_scan(self)).entries}
            if not is_whole({key: each.value for key, each in entries.items()}):
                self.record("torn", ",".join(f"{key}@{each.version}" for key, each in entries.items()))
            entry = entries.get("list", cluster.Entry([], ""))
            odd = cluster.Delete("odd") if len(entry.value) % 2 else cluster.Put("odd", name)
            self.record("sent", name)
            await cluster.store_write(self, [cluster.Put("last", name), odd,
                                             cluster.Put("list", [*entry.value, name], entry.version)])
            self.record("confirmed", name)
        except RpcError as error:
            if error.code != Errc.timeout and "outcome_unknown" not in str(error.data):
                self.record("refused", name)

""" + inspect.getsource(is_whole)


class Counter(Workload):
    share = 0  # it counts by itself

    def __init__(self, world: World) -> None:
        super().__init__(world)
        self.ledger.open_trace("counter")
        self.trace, self.calm_since = self.ledger.counter, math.inf

    def prepare(self) -> None:
        self.world.deploy("counter", SOURCE, "exclusive = true\n", "--copies", "1")

    def times(self, event: str) -> dict[str, float]:
        return {line.name: line.at for line in self.trace.lines(event)}

    def observe(self) -> None:
        for host in self.world.members("coordinator"):
            with contextlib.suppress(sqlite3.OperationalError):  # its disk may be full
                values = saved_values(host.state)
                self.ledger.require(is_whole(values), WHOLE, f"{host.name} has saved {values}")
                self.ledger.saw(Seen.SAVED_WHOLE, values)

    def unsettled(self) -> Iterator[str]:
        self.calm_since = min(self.calm_since, time.monotonic())
        if max(self.times("confirmed").values(), default=0) < self.calm_since:
            yield f"the counter stands still: {self.world.writer().request('GET', '/deployments/counter').text}"

    def has_just_woken(self, line: Line, started: float) -> bool:
        """A frozen copy may run beside its successor for a moment (docs/reference/exclusive-services.md)."""
        return any(kind == "freeze" and machine == line.machine and started < span.begin < line.at < span.end + LEASE_SECONDS
                   for kind, machine, span in self.ledger.faults)

    def check_copies(self) -> None:
        lines, first = self.trace.lines(), dict[str, Line]()
        for line in lines:
            first.setdefault(line.process, line)
        confirmed = self.times("confirmed")
        # Not even a copy that has just woken may write.
        exclusive = [line.process for line in lines
                     if not self.has_just_woken(line, first[line.process].at) or line.event == "sent" and line.name in confirmed]
        processes = [process for process, _ in itertools.groupby(exclusive)]
        self.ledger.require(len(set(processes)) == len(processes), ONCE, f"copies of the counter overlap: {processes[:20]}")
        self.ledger.note("copies of the counter: " + ", ".join(
            f"{line.machine} from {line.at - self.ledger.began:.1f} with epoch {line.epoch}" for line in first.values()))
        for old, new in itertools.pairwise(first.values()):
            self.ledger.saw(Seen.MOVED, has_moved := new.machine != old.machine)
            self.ledger.require(new.epoch >= old.epoch + has_moved, "epochs never go back", f"{new} follows {old}")

    def check_reads(self) -> None:
        torn = self.trace.lines("torn")
        self.ledger.require(not torn, WHOLE, f"the counter has read a part of a write: {torn[:3]}")

        def is_tear_noticed() -> bool:
            self.world.writer().request("DELETE", "/stores/counter?key=last")
            return len(self.trace.lines("torn")) > len(torn)
        until(slowly(is_tear_noticed), "the check notices a write that the test has torn")

    def check(self) -> None:
        self.check_copies()
        confirmed = self.times("confirmed")
        stored = until(lambda: self.world.writer().rows("/stores/counter/values", "entries", "key"), "the store")["list"]["value"]
        sent, refused = self.times("sent"), self.times("refused")
        self.ledger.note(f"the counter: {len(sent)} writes, {len(confirmed)} confirmed")
        self.ledger.require(len(set(stored)) == len(stored), ONCE, "a write of the counter was applied twice")
        # A write that the node repeats conflicts with itself, and so shows here.
        self.ledger.require(refused.keys().isdisjoint(stored), TRUE, f"refused, but applied: {refused.keys() & stored}")
        lost = confirmed.keys() - stored
        silent = sorted(round(sent[name] - self.ledger.began, 1) for name in lost
                        if not self.losses.is_reported(Span(sent[name], confirmed[name]), name))
        self.ledger.require(not silent, KEPT, f"the counter's confirmed writes at {silent} are lost without a report")
        self.losses.count(lost)
        self.check_reads()

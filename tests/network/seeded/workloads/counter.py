"""An exclusive service counts by appending to a list in its store. It records each attempt and its outcome in a trace."""

import itertools
import math
import time
from collections.abc import Iterator
from random import Random

from seeded.ledger import Span
from seeded.workload import KEPT, ONCE, TRUE, Workload
from seeded.world import World
from wire import until

SOURCE = """import os, time
from service_framework import BaseService, Errc, RpcError, cluster

PROCESS = os.urandom(4).hex()

def record(event, name="-"):
    with open("/traces/counter", "a") as file:
        print(PROCESS, event, name, time.monotonic(), file=file)

class Run(BaseService):
    async def initialize(self) -> None:
        self.every(0.25, self.beat)
        self.every(0.2, self.count)

    async def beat(self) -> None:
        record("beat")

    async def count(self) -> None:
        name = os.urandom(6).hex()
        try:
            entry = await cluster.store_get(self, "list")
            record("sent", name)
            await cluster.store_put(self, "list", [*(entry.value or []), name], entry.version)
            record("confirmed", name)
        except RpcError as error:
            if error.code != Errc.timeout and "outcome_unknown" not in str(error.data):
                record("refused", name)
"""


class Counter(Workload):
    share = 1.0

    def __init__(self, world: World) -> None:
        super().__init__(world)
        self.ledger.open_trace("counter")
        self.is_deployed, self.calm_since = False, math.inf

    def step(self, number: int, chance: Random) -> None:
        if not self.is_deployed:
            via = self.world.coordinator(chance)
            via.write("counter/main.py", SOURCE)
            via.write("counter/service.toml", "exclusive = true\n")
            self.is_deployed = via.command("deploy", "/counter", "--copies", "1", "--node", "web1,web2,web3",
                                           "--replace-after", "10s", "--healthy-for", "0s").ok

    def lines(self) -> list[list[str]]:
        return [line.split() for line in (self.ledger.traces / "counter").read_text().split("\n")[:-1]]

    def times(self, wanted: str) -> dict[str, float]:
        return {name: float(at) for _, event, name, at in self.lines() if event == wanted}

    def unsettled(self) -> Iterator[str]:
        self.calm_since = min(self.calm_since, time.monotonic())
        if max(self.times("confirmed").values(), default=0) < self.calm_since:
            yield f"the counter stands still: {self.world.writer().request('GET', '/deployments/counter').text}"

    def check(self) -> None:
        processes = [process for process, _ in itertools.groupby(line[0] for line in self.lines())]
        self.ledger.require(len(set(processes)) == len(processes), ONCE, f"copies of the counter overlap: {processes[:20]}")
        confirmed = self.times("confirmed")
        stored = until(lambda: self.world.writer().rows("/stores/counter/values", "entries", "key"), "the store")["list"]["value"]
        sent, refused = self.times("sent"), self.times("refused")
        self.ledger.note(f"{len(processes)} processes of the counter: {len(sent)} writes, {len(confirmed)} confirmed")
        self.ledger.require(len(set(stored)) == len(stored), ONCE, "a write of the counter was applied twice")
        # A write that the node repeats conflicts with itself, and so shows here.
        self.ledger.require(refused.keys().isdisjoint(stored), TRUE, f"refused, but applied: {refused.keys() & stored}")
        lost = [name for name, at in confirmed.items() if name not in stored and not self.ledger.may_lose(Span(sent[name], at))]
        self.ledger.require(not lost, KEPT, f"{len(lost)} of {len(confirmed)} confirmed writes of the counter are lost")

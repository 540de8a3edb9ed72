"""A schedule for each of the next minutes, so that each due time has its own trace, and one that is due every minute. They are
edited all the time, and resumed after a restore."""

import collections
import time
from collections.abc import Iterator
from random import Random

from testbed.seeded.ledger import Reply
from testbed.seeded.situations import Seen
from testbed.seeded.workload import ONCE, SELECTED, TRUE, Workload
from testbed.seeded.world import World

NODES, MINUTES, SEEN = ["web1", "web3"], 6, "due times have a result"


class Schedules(Workload):
    share = 1

    def __init__(self, world: World) -> None:
        super().__init__(world)
        self.dues: dict[str, int] = {}
        self.stored: Reply | None = None
        self.stored_at = 0.0  # by the wall clock
        self.results: dict[str, set[str]] = collections.defaultdict(set)
        self.jobs: dict[tuple[str, str], set[str]] = collections.defaultdict(set)  # by name and due time

    def prepare(self) -> None:
        self.step(0, Random(0))

    def step(self, number: int, chance: Random) -> None:
        self.dues = self.dues or {f"minute-{each}": (int(time.time()) // 60 + each) * 60 for each in range(1, MINUTES + 1)}
        crons = {name: time.strftime("%M %H %d %m *", time.gmtime(due)) for name, due in self.dues.items()}
        crons["minutely"] = chance.choice(("* * * * *", "0-59 * * * *"))
        for name in crons:
            self.ledger.open_trace(name)
        via = self.world.coordinator(chance) if self.stored else self.world.writer()
        reply = via.request("POST", "/runbooks", {"runbooks": [
            {"name": name, "job": {"command": f"trace {name}; sleep {number % 3}", "select": {"nodes": NODES}},
             "schedule": {"cron": cron}} for name, cron in crons.items()]}, quiet=bool(self.stored))
        if reply.ok and not self.stored:
            self.stored, self.stored_at = reply, time.time()
        for name, row in via.rows("/runbooks", "runbooks", "name").items():
            if row["schedule"] and row["schedule"]["paused"]:
                self.ledger.require(self.ledger.had("restore"), TRUE, f"{name} is paused without a restore")
                via.request("POST", f"/runbooks/{name}/resume")

    def observe(self) -> None:
        for via in self.world.members("coordinator"):
            for name, row in via.rows("/runbooks", "runbooks", "name").items():
                for run in row["schedule"]["recent"] if row["schedule"] else ():
                    if run["result"] not in self.results[name]:
                        self.ledger.note(f"{via.name} reports the schedule {name}: {run}")
                    self.results[name].add(run["result"])
                    self.jobs[name, run["due"]] |= {run["job_id"]} - {None}

    def unsettled(self) -> Iterator[str]:
        self.observe()
        if self.stored and not any(self.results.values()):
            yield "no schedule has been due"
        for name, due in self.dues.items():
            may_be_lost = not self.stored or self.ledger.had("restore") or self.ledger.had("clock_step", 0, self.stored.end)
            if not may_be_lost and self.stored_at < due < time.time() and not self.results[name] - {"starting", "running"}:
                yield f"the schedule {name} has no result: {self.results[name]}"

    def check(self) -> None:
        self.ledger.require(self.jobs, SEEN, "no schedule has been due")
        for (name, due), jobs in self.jobs.items():
            self.ledger.require(len(jobs) <= 1, ONCE, f"{name} has started {jobs} for {due}")
        for name in self.dues:
            runs, results = self.ledger.runs(name), self.results[name]
            self.ledger.saw(Seen.SCHEDULED, runs)
            evidence = f"the schedule {name} ran {dict(runs)}, and reported {results}"
            self.ledger.require(max(runs.values(), default=0) <= 1, ONCE, evidence)
            self.ledger.require(set(runs) <= set(NODES), SELECTED, evidence)
            self.ledger.require("done" not in results or sorted(runs) == NODES, TRUE, evidence)
            # A clock that was ahead reports due times as missed that are still to come.
            if results & {"missed", "skipped", "not_started"} and not self.ledger.had("clock_step"):
                self.ledger.require(not runs, TRUE, evidence)

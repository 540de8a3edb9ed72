"""The base of workloads that start jobs. Each job runs `trace NAME`; every outcome that is ever reported must fit the traces."""

import dataclasses
import time
from collections.abc import Iterator
from typing import Any

from testbed.seeded.host import Host
from testbed.seeded.ledger import Reply, Span
from testbed.seeded.situations import Seen
from testbed.seeded.workload import KEPT, ONCE, SELECTED, TRUE, Workload
from testbed.seeded.world import World


@dataclasses.dataclass
class Work:
    name: str
    selected: list[str]
    attempts: list[Reply] = dataclasses.field(default_factory=list)  # the first request, and the retries


class JobWorkload(Workload):
    def __init__(self, world: World) -> None:
        super().__init__(world)
        self.works: list[Work] = []
        self.latest: dict[str, Any] = {}  # by job id
        self.outcomes: dict[tuple[str, str], set[str]] = {}  # all that were reported, by job id and machine
        self.reported_at: dict[tuple[str, str], float] = {}
        self.restarts: dict[tuple[str, str], Span] = {}  # by job id and machine
        self.settled: set[tuple[str, str]] = set()  # a job id, and a coordinator that has shown its end after the last fault

    def submit(self, via: Host, name: str, nodes: list[str], **request: object) -> Work:
        self.ledger.open_trace(name)
        self.works.append(work := Work(name, nodes))
        request.setdefault("select", {"nodes": nodes})
        restarts = [(node, Span()) for node in nodes if request.keys() & {"reboot", "patch", "upgrade"}]
        self.ledger.restarts.extend(restarts)
        reply = via.request("POST", "/jobs", request)
        for node, span in restarts:
            if reply.ok:
                self.restarts[reply.json["job_id"], node] = span
            elif reply.status and reply.status < 500:
                span.close()
        self.attempt(work, reply)
        return work

    def attempt(self, work: Work, reply: Reply) -> None:
        if not reply.ok or reply.json["job_id"]:  # a retry may find nothing to do
            work.attempts.append(reply)
            if reply.ok:
                self.record(reply.json)

    def record(self, job: Any) -> None:
        self.latest[job["job_id"]] = job
        for row in job["nodes"]:
            seen = self.outcomes.setdefault((job["job_id"], row["node_id"]), set())
            if row["outcome"] and row["outcome"] not in seen:
                seen.add(row["outcome"])
                self.restarts.pop((job["job_id"], row["node_id"]), Span()).close()
                self.reported_at[job["job_id"], row["node_id"]] = time.monotonic()
                self.ledger.note(f"{job['node_id']} reports {job['job_id']} on {row['node_id']}: {row['outcome']} "
                                 f"{row['error'] or ''}")

    def acknowledged(self) -> list[tuple[Work, str, Reply]]:
        return [(work, reply.json["job_id"], reply) for work in self.works for reply in work.attempts if reply.ok]

    def read(self, host: Host, job_id: str) -> Reply:
        if (reply := host.request("GET", f"/jobs/{job_id}")).ok:
            self.record(reply.json)
        return reply

    def observe(self) -> None:
        for job_id, job in list(self.latest.items()):
            if job["status"] == "running":
                self.read(self.world.hosts[job["node_id"]], job_id)

    def unsettled(self) -> Iterator[str]:
        for work, job_id, started in self.acknowledged():
            for host in self.world.members("coordinator"):
                if (job_id, host.name) in self.settled:
                    continue
                reply = self.read(host, job_id)
                if reply.ok and reply.json["status"] != "running":
                    self.settled.add((job_id, host.name))
                elif not reply.ok and not self.losses.was_warned_of(started):
                    yield f"{host.name} has lost the job {job_id} ({work.name}): {reply.json.get('detail', reply.text)}"
                elif reply.ok:
                    rows = [row for row in reply.json["nodes"] if not row["outcome"]]
                    if not rows or not any(row["node_id"] in self.world.removed for row in rows):
                        yield f"{host.name}: the job {job_id} ({work.name}) still runs: {rows}"

    def has_succeeded(self, work: Work, machine: str) -> bool:
        return self.ledger.runs(work.name)[machine] > 0

    def check(self) -> None:
        for work in self.works:
            for machine in self.world.hosts:
                self.check_machine(work, machine)
        for work, job_id, started in self.acknowledged():
            self.check_waiting(work, self.latest[job_id], started)
            self.ledger.saw(Seen.JOB_MOVED, self.latest[job_id]["node_id"] != started.json["node_id"])
            self.ledger.saw(Seen.JOB_RETRIED, started is not work.attempts[0])

    def check_machine(self, work: Work, machine: str) -> None:
        runs = self.ledger.runs(work.name)[machine]
        reports = [self.outcomes.get((reply.json["job_id"], machine), {"not_run"}) if reply.ok else set()
                   for reply in work.attempts]
        evidence = (f"{work.name} ran {runs} times on {machine}; the jobs "
                    f"{[reply.json.get('job_id') for reply in work.attempts]} reported {reports}")
        if machine not in work.selected:
            self.ledger.require(runs == 0, SELECTED, evidence)
            return
        # A retry repeats what has failed. An attempt without a report may have failed too.
        repeatable = sum("failed" in seen or not seen or self.losses.was_warned_of(reply)
                         for seen, reply in zip(reports[:-1], work.attempts))
        self.ledger.require(runs <= 1 + repeatable, ONCE, evidence)
        self.ledger.require(runs <= sum("not_run" not in seen for seen in reports), TRUE, evidence)
        if any("ok" in seen for seen in reports):
            self.ledger.require(self.has_succeeded(work, machine), TRUE, evidence)

    def check_waiting(self, work: Work, job: Any, started: Reply) -> None:
        """A job that has promised to wait for a machine tries it when it returns."""
        if self.losses.was_warned_of(Span(started.begin)) or job["stopped_by"] == "max_failures":
            return
        awaited = {row["node_id"] for row in started.json["nodes"] if row.get("offline")} - self.world.removed
        for row in job["nodes"]:
            if row["node_id"] in awaited:
                self.ledger.saw(Seen.JOB_WAITED, self.ledger.runs(work.name)[row["node_id"]])
                is_dropped = row["outcome"] == "not_run" or row["outcome"] == "unknown" and not (
                    self.ledger.runs(work.name)[row["node_id"]] or self.was_disturbed(started, row["node_id"]))
                self.ledger.require(not is_dropped, KEPT, f"{job['job_id']} ({work.name}) stopped waiting for {row['node_id']}: "
                                    f"{row['outcome']}: {row['error']}")

    def was_disturbed(self, started: Reply, machine: str) -> bool:
        """Whether another fault came between the machine's return and the outcome, and so may have met the command's start."""
        returned = max((span.end for _, name, span in self.ledger.faults if name == machine and span.begin < started.end),
                       default=0)
        since, until = max(returned, started.begin), self.reported_at[started.json["job_id"], machine]
        return any(since < span.end and span.begin < until and (name == machine or self.world.hosts[name].role == "coordinator")
                   for _, name, span in self.ledger.faults)

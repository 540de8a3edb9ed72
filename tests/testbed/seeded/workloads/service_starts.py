"""Two copies of a service start a runbook with the same key, and repeat it after later faults. Each key gives at most one job."""

import dataclasses
from collections.abc import Iterator
from random import Random
from typing import Any

from testbed.network.watcher_kit import SOURCE
from testbed.seeded.host import Host
from testbed.seeded.ledger import Span
from testbed.seeded.situations import Seen
from testbed.seeded.workload import ONCE, SELECTED, TRUE, Workload
from testbed.seeded.world import World

RUNBOOK = {"name": "heal", "for": ["watcher"], "params": [{"name": "trace", "pattern": "[a-z0-9-]+"}],
           "job": {"command": 'trace "$P2P_PARAM_TRACE"; sleep 1'}}
REFUSALS = "forbidden", "invalid_params", "rate_limited"


@dataclasses.dataclass
class Incident:
    key: str
    nodes: list[str]
    span: Span = dataclasses.field(default_factory=Span)  # from the first attempt to the last
    jobs: set[str] = dataclasses.field(default_factory=set)
    askers: set[str] = dataclasses.field(default_factory=set)  # the machines that were given a job
    may_have_started: bool = False


class ServiceStarts(Workload):
    share = 0.5

    def __init__(self, world: World) -> None:
        super().__init__(world)
        self.incidents: list[Incident] = []
        self.reports: dict[str, Any] = {}  # of finished jobs
        self.last: Incident | None = None

    def prepare(self) -> None:
        self.world.deploy("watcher", SOURCE, "", "--copies", "2")
        self.world.insist(lambda via: via.request("POST", "/runbooks", {"runbooks": [RUNBOOK]}))

    def holders(self) -> list[Host]:
        return [host for host in self.world.members("worker") if (host.home / "services/watcher").exists()]

    def ask(self, host: Host, method: str, **args: object) -> Any:
        """Empty if the service has not responded."""
        body = {"target": "local", "params": {"method": method, "args": args}}
        return host.request("POST", "/rpc/watcher/ask", body, quiet=method == "job").json.get("result") or {}

    def add_incident(self, key: str, nodes: list[str]) -> Incident:
        self.ledger.open_trace(key)
        self.incidents.append(Incident(key, nodes))
        return self.incidents[-1]

    def start(self, incident: Incident, host: Host) -> None:
        result = self.ask(host, "start_runbook", name="heal", nodes=incident.nodes, params={"trace": incident.key},
                          key=incident.key)
        incident.span.close()
        if isinstance(result, str):
            incident.jobs.add(result)
            incident.askers.add(host.name)
            incident.may_have_started = True
        elif (detail := result.get("data", {})).get("reason") == "paused":
            self.ledger.require(self.ledger.had("restore"), TRUE, "the grant is paused without a restore")
            self.world.writer().request("POST", "/runbooks/heal/resume")
        elif result.get("error") not in REFUSALS and detail.get("sent") is not False:
            incident.may_have_started = True

    def step(self, number: int, chance: Random) -> None:
        new = self.add_incident(f"incident-{number}", self.world.some(chance))
        earlier = chance.choice(self.incidents)
        for host in (holders := self.holders()):
            self.start(new, host)
        if holders:
            self.start(earlier, chance.choice(holders))

    def observe(self) -> None:
        for host in self.holders()[:1]:
            for job_id in {job for incident in self.incidents for job in incident.jobs} - set(self.reports):
                job = self.ask(host, "job", id=job_id)
                if job.get("running") is False:
                    self.reports[job_id] = job
                elif not job or job.get("error") == "unavailable":
                    break  # each further call would wait as long

    def unsettled(self) -> Iterator[str]:
        self.last = self.last or self.add_incident("incident-last", [self.world.writer().name])
        for host in self.holders():
            if host.name not in self.last.askers:
                self.start(self.last, host)
        self.observe()
        if not self.last.jobs & set(self.reports):
            yield f"the watcher cannot start and follow a job after the faults: {self.last}"

    def check(self) -> None:
        for incident in self.incidents:
            runs = self.ledger.runs(incident.key)
            reports = [self.reports[job] for job in incident.jobs if job in self.reports]
            evidence = f"{incident} ran {dict(runs)}, and reported {reports}"
            self.ledger.saw(Seen.SERVICE_STARTED, runs)
            self.ledger.saw(Seen.KEY_SHARED, len(incident.askers) > len(incident.jobs))
            self.ledger.require(set(runs) <= set(incident.nodes), SELECTED, evidence)
            self.ledger.require(incident.may_have_started or not runs, TRUE, evidence)
            self.ledger.require(sorted(runs) == incident.nodes or not any(job["ok"] for job in reports), TRUE, evidence)
            if not self.losses.was_warned_of(incident.span):  # a restore and `recover` forget keys
                self.ledger.require(len(incident.jobs) <= 1 and max(runs.values(), default=0) <= 1, ONCE, evidence)

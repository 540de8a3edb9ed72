"""The test kit's machines, runbooks and jobs. Limits and errors follow the node's, which tests/api/fleet_kits_test.py checks."""

from __future__ import annotations

import asyncio
import dataclasses
import re
import secrets
from typing import Any, Callable, Iterable, Mapping, NamedTuple, Optional

from .node import Params
from .rpc_error import Errc
from .testing_calls import call_deadline
from .testing_store import node_error, require

MOST_RUNNING, MOST_DAILY_STARTS, MOST_FINISHED, MOST_WAIT, DAY = 4, 200, 20, 3600, 86400
DEADLINE_MARGIN = 2  # seconds that a wait leaves to its caller, or a quarter of the caller's time
STATUSES, OFF = ("alive", "suspected", "dead", "left"), ("dead", "left")
FAILURES: dict[str, tuple[Errc, str, Params]] = {
    "no_writer": (Errc.unavailable, "start_runbook: there is no writer", {"sent": False, "retry_after": 1}),
    "outcome_unknown": (Errc.unavailable, "start_runbook: outcome unknown: the response was lost", {"sent": True}),
    "not_placed": (Errc.forbidden, "start_runbook: this copy has been replaced", {}),
}


class Outcome(NamedTuple):
    """How a runbook ends on one machine."""

    return_code: Optional[int] = 0  # None: the machine was lost, and the outcome is unknown
    last_line: Optional[str] = None
    error: Optional[str] = None


class StartedJob(NamedTuple):
    id: str
    runbook: str
    nodes: list[str]
    params: dict[str, str]  # with the defaults
    key: str  # generated if the service gave none


@dataclasses.dataclass
class _Runbook:
    run: Callable[[str, dict[str, str]], Outcome | None] | None
    nodes: set[str] | None
    patterns: dict[str, str]
    defaults: dict[str, str]
    batch: int | None
    seconds: float

    def values(self, given: Params) -> dict[str, str]:
        for name in given:
            require(name in self.patterns, f"unknown parameter {name}; it takes {', '.join(self.patterns) or 'none'}")
        values = self.defaults | given
        for name, pattern in self.patterns.items():
            require(name in values, f"parameter {name}: has no default, and needs a value that matches {pattern}")
            value = values[name]
            require(isinstance(value, str) and len(value.encode()) <= 2048 and "\0" not in value,
                    f"parameter {name}: the value must be a string of at most 2,048 bytes, without NUL bytes", param=name)
            require(bool(re.fullmatch(pattern, value, re.ASCII)), f"parameter {name}: the value does not match {pattern}",
                    param=name)
        return values

    def result_on(self, machine: Params, values: dict[str, str]) -> Params:
        node = machine["id"]
        if machine["status"] in OFF:
            return _row(node, "unreachable", "not_run", error=f"not run: the machine is off ({machine['status']})")
        ended = self.run(node, dict(values)) if self.run else None
        if ended is None:
            ended = Outcome()
        if not isinstance(ended, Outcome):
            raise TypeError(f"grant: run must return None or an Outcome, not {type(ended).__name__}")
        if ended.return_code == 0 and ended.error is None:
            return _row(node, "done", "ok", **ended._asdict())
        return _row(node, "failed", "unknown" if ended.return_code is None else "failed", **ended._asdict())


@dataclasses.dataclass
class _Job:
    start: StartedJob
    request: object
    results: list[Params]
    began: float
    ends: float
    is_cancelled: bool = False

    def document(self, now: float) -> Params:
        outcomes = {row["outcome"] for row in self.results}
        if now < self.ends:
            status, rows = "running", self._unfinished("running", None)
        elif self.is_cancelled:
            status, rows = "cancelled", self._unfinished("cancelled", "failed")
        elif "unknown" in outcomes:
            status, rows = "interrupted", self.results
        else:
            status, rows = "done" if outcomes == {"ok"} else "failed", self.results
        return {"id": self.start.id, "runbook": self.start.runbook, "status": status, "running": status == "running",
                "ok": status == "done", "nodes": rows}

    def _unfinished(self, status: str, outcome: str | None) -> list[Params]:
        return [row if row["outcome"] == "not_run" else _row(row["id"], status, outcome) for row in self.results]


class Fleet:
    """What the copies of one service see of the cluster. Time passes with the clock of each harness that uses it."""

    def __init__(self) -> None:
        self.started: list[StartedJob] = []
        self._machines: dict[str, Params] = {}
        self._runbooks: dict[str, _Runbook] = {}
        self._jobs: dict[str, _Job] = {}
        self._clocks: set[asyncio.AbstractEventLoop] = set()
        self._failures: list[str] = []
        self._is_applied = False

    def set_node(self, id: str, status: str = "alive", labels: Mapping[str, str] | None = None, address: str = "127.0.0.1",
                 role: str = "worker") -> None:
        """Adds or replaces a machine. At first there is only the service's own."""
        if status not in STATUSES:
            raise ValueError(f"set_node: expected one of {', '.join(STATUSES)}, got {status!r}")
        self._machines[id] = {"id": id, "address": address, "role": role, "status": status, "labels": dict(labels or {})}

    def remove_node(self, id: str) -> None:
        del self._machines[id]

    def grant(self, name: str, run: Callable[[str, dict[str, str]], Outcome | None] | None = None, *,
              nodes: Iterable[str] | None = None, params: Mapping[str, str] | None = None,
              defaults: Mapping[str, str] | None = None, batch: int | None = None, seconds: float = 1) -> None:
        """Lets the service start a runbook that selects `nodes` (default: all). `params` has the pattern of each parameter.
        A job calls `run(node, params)` at its start for each machine that is on, and ends after `seconds`."""
        if isinstance(nodes, str):
            raise TypeError(f"grant: nodes must be a list of machines, such as [{nodes!r}]")
        selection = None if nodes is None else set(nodes)
        self._runbooks[name] = _Runbook(run, selection, dict(params or {}), dict(defaults or {}), batch, seconds)

    def revoke(self, name: str) -> None:
        """Also cancels the runbook's jobs."""
        del self._runbooks[name]
        for job in self._running():
            if job.start.runbook == name:
                job.is_cancelled, job.ends = True, self._now()

    def fail_start(self, reason: str, times: int = 1, applied: bool = True) -> None:
        """Fails the next `times` starts with "no_writer", "not_placed" or "outcome_unknown". `applied` says whether a job
        with an unknown outcome starts."""
        if reason not in FAILURES:
            raise ValueError(f"fail_start: expected one of {', '.join(FAILURES)}, got {reason!r}")
        self._failures, self._is_applied = [reason] * times, applied and reason == "outcome_unknown"

    def _methods_for(self, node_id: str) -> dict[str, Callable[..., Any]]:
        if node_id not in self._machines:
            self.set_node(node_id)
        return {"nodes": self._nodes, "start_runbook": self._start, "job": self._job}

    def _now(self) -> float:
        return round(sum(loop.time() for loop in self._clocks), 6)

    def _running(self) -> list[_Job]:
        now = self._now()
        return [job for job in self._jobs.values() if now < job.ends]

    def _of_last_day(self) -> list[_Job]:
        now = self._now()
        return [job for job in self._jobs.values() if now < job.began + DAY]

    def _is_kept(self, job: _Job) -> bool:
        now = self._now()
        return sum(job.ends < each.ends <= now for each in self._jobs.values()) < MOST_FINISHED

    def _nodes(self) -> list[Params]:
        return [self._machines[id] for id in sorted(self._machines)]

    def _start(self, name: Any, nodes: Any = None, params: Any = None, key: Any = None) -> str:
        self._clocks.add(asyncio.get_running_loop())
        require(isinstance(name, str) and bool(re.fullmatch(r"[a-z][a-z0-9_-]{0,55}", name)),
                "name: expected the name of a runbook")
        require(nodes is None or len(nodes) > 0 and all(isinstance(each, str) for each in nodes),
                "nodes: expected a list of at least one machine")
        require(key is None or isinstance(key, str) and 1 <= len(key.encode()) <= 255, "key: expected 1 to 255 bytes")
        key, nodes = key or secrets.token_hex(16), nodes and sorted(set(nodes))
        if not self._is_applied:
            self._fail_as_planned(key)
        if name not in self._runbooks:
            raise node_error(Errc.forbidden, f"runbook {name}: it is not granted to this service; a cluster needs "
                             f'`runbook set --for`, and a test fleet.grant("{name}")', reason="not_granted")
        job = self._repeated(key, (name, nodes, params)) or self._begin(name, nodes, params, key)
        self._fail_as_planned(key)
        return job.start.id

    def _fail_as_planned(self, key: str) -> None:
        if self._failures:
            reason = self._failures.pop()
            code, message, data = FAILURES[reason]
            raise node_error(code, message, reason=reason, **data, **({"key": key} if data.get("sent") else {}))

    def _repeated(self, key: str, request: object) -> _Job | None:
        job = next((each for each in self._of_last_day() if each.start.key == key), None)
        if job and job.request != request:
            raise node_error(Errc.conflict, f"key: it has started job {job.start.id} with another request; use a new key",
                             job_id=job.start.id)
        if job and not self._is_kept(job):
            raise node_error(Errc.conflict, f"key: it was used for job {job.start.id}, which is no longer kept",
                             reason="key_used", job_id=job.start.id)
        return job

    def _begin(self, name: str, nodes: list[str] | None, params: Params | None, key: str) -> _Job:
        runbook, now = self._runbooks[name], self._now()
        start = StartedJob(f"{len(self._jobs) + 1:08x}-test", name, self._select(name, nodes), runbook.values(params or {}), key)
        self._check_limits(start)
        results = [runbook.result_on(self._machines[node], start.params) for node in start.nodes]
        ends = round(now + runbook.seconds, 6) if _count_reached(results) else now
        self.started.append(start)
        return self._jobs.setdefault(start.id, _Job(start, (name, nodes, params), results, now, ends))

    def _select(self, name: str, nodes: list[str] | None) -> list[str]:
        selection = self._runbooks[name].nodes
        own = {id for id in self._machines if selection is None or id in selection}
        if not own:
            raise node_error(Errc.node_not_found, "no node matches")
        outside = sorted(set(nodes or ()) - own)
        require(not outside, f"runbook {name}: it does not select {', '.join(outside)}")
        return sorted(set(nodes or own))

    def _check_limits(self, start: StartedJob) -> None:
        if len(self._running()) >= MOST_RUNNING:
            raise node_error(Errc.rate_limited, f"a service may have at most {MOST_RUNNING} running jobs",
                             reason="running", retry_after=10)
        if len(self._of_last_day()) >= MOST_DAILY_STARTS:
            raise node_error(Errc.rate_limited, f"a service may start at most {MOST_DAILY_STARTS} jobs per day",
                             reason="daily", retry_after=600)
        busy = sum(_count_reached(job.results) for job in self._running() if job.start.runbook == start.runbook)
        batch = self._runbooks[start.runbook].batch
        if batch and busy and busy + len(start.nodes) > batch:
            raise node_error(Errc.conflict, f"runbook {start.runbook}: a job is still running, and another one would exceed its "
                             "batch; try again when it has ended")

    async def _job(self, id: Any, wait: Any = None) -> Params:
        self._clocks.add(loop := asyncio.get_running_loop())
        require(isinstance(id, str) and id != "", "id: expected the id of a job")
        require(wait is None or type(wait) in (int, float) and 0 <= wait <= MOST_WAIT, f"wait: expected 0 to {MOST_WAIT} seconds")
        if id not in self._jobs or not self._is_kept(self._jobs[id]):
            raise node_error(Errc.not_found, f"this service has no job {id}")
        timeout = call_deadline.get() - loop.time()
        job, until = self._jobs[id], loop.time() + min(wait or 0, timeout - min(timeout / 4, DEADLINE_MARGIN))
        while (left := round(min(until - loop.time(), job.ends - self._now()), 6)) > 0:
            await asyncio.sleep(min(left, 1))  # the test may cancel the job meanwhile
        return job.document(self._now())


def _row(node: str, status: str, outcome: str | None, **details: Any) -> Params:
    return {"id": node, "status": status, "outcome": outcome, "return_code": None, "error": None, "last_line": None, **details}


def _count_reached(results: list[Params]) -> int:
    return sum(row["outcome"] != "not_run" for row in results)

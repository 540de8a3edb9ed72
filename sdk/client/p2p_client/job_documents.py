"""Jobs and plans as the client returns them. `raw` is the node's whole document."""

from __future__ import annotations

from dataclasses import dataclass, field

from .documents import Document, member, optional, rows


@dataclass(frozen=True)
class JobMachine:
    node: str
    status: str  # waiting, running, done, failed, cancelled, unreachable or skipped
    outcome: str | None  # ok, failed, not_run or unknown; None until it has ended
    exit_code: int | None
    error: str | None
    waits_for: str | None  # why it is queued
    warnings: list[str] = field(default_factory=list, hash=False)  # such as a service that had no ready copy
    services: list[str] = field(default_factory=list, hash=False)  # that must be ready again after its restart


@dataclass(frozen=True)
class Job:
    """A job at the time of the request."""
    id: str
    kind: str | None  # command, config, patch, reboot, unit or upgrade; None from a node of release 1.2.0
    title: str
    state: str  # running, done, failed, cancelled or interrupted
    by: str
    started_at: str
    machines: list[JobMachine]  # in a list of jobs, only the machine that `node` names
    repeated: bool  # an earlier request with the same key has started it
    raw: Document = field(repr=False)
    warnings: list[str] = field(default_factory=list)  # of its plan; only from `start` and `retry`
    warning_count: int = 0  # the machines that have warnings


@dataclass(frozen=True)
class Plan:
    title: str
    nodes: list[str]  # also those that are off
    batches: list[list[str]]  # in order, without machines that are off
    warnings: list[str]
    left_unknown: list[str]  # a retry leaves them out, because the job may have run there
    raw: Document = field(repr=False)
    notes: list[str] = field(default_factory=list)  # effects that are no risk, such as a node's restart in an upgrade


@dataclass(frozen=True)
class PackageRow:
    """A package of a patch job or, without `package`, the result of a machine."""
    node: str
    package: str | None
    state: str
    old_version: str | None
    new_version: str | None
    note: str | None


def package_row_of(row: Document) -> PackageRow:
    return PackageRow(member(row, "node_id", str), optional(row, "package", str), member(row, "state", str),
                      optional(row, "old_version", str), optional(row, "new_version", str), optional(row, "note", str))


def job_of(job: Document) -> Job:
    machines = [JobMachine(member(row, "node_id", str), member(row, "status", str), optional(row, "outcome", str),
                           optional(row, "return_code", int), optional(row, "error", str), optional(row, "waits_for", str),
                           member(row, "warnings", list), member(row, "services", list))
                for row in (rows(job, "nodes") if "nodes" in job else ())]
    return Job(member(job, "job_id", str), optional(job, "kind", str), member(job, "title", str) or member(job, "command", str),
               member(job, "status", str), member(job, "by", str), member(job, "started_at", str), machines,
               member(job, "repeated", bool), job, member(job, "warnings", list), member(job, "warning_count", int))


def plan_of(plan: Document, warnings: list[str]) -> Plan:
    return Plan(member(plan, "title", str), [member(row, "node_id", str) for row in rows(plan, "nodes")],
                member(plan, "batches", list), warnings + member(plan, "warnings", list), member(plan, "left_unknown", list),
                plan, member(plan, "notes", list))

"""Saves and schedules jobs. `start(Runbook(name, params))` runs one. See docs/guide/runbooks.md."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from .calls import Accept, milliseconds, without_none
from .documents import Document, member, optional, rows
from .errors import InvalidParams, NotFound, PartialFailure
from .exchange import Request, path_of
from .job_kinds import JobSpec
from .jobs import job_request
from .results import names_text, warn
from .selection import Selection, Selector
from .session import Session
from .waiting import Steps


@dataclass(frozen=True)
class SavedRunbook:
    name: str
    description: str
    kind: str  # command, unit, reboot or patch
    params: list[Document]  # each has `name`, `pattern` and perhaps `default`
    schedule: Document | None  # with `when` it runs in words, `paused`, the `next` times and the `recent` results
    raw: Document = field(repr=False)
    services: list[str] = field(default_factory=list)  # that may start it
    accept: list[str] = field(default_factory=list)  # the risks that every run accepts


@dataclass(frozen=True)
class RunbookChange:
    added: list[str]
    changed: list[str]
    unchanged: list[str]
    removed: list[str]
    next: dict[str, list[str]]  # the next three times of each given schedule
    raw: Document = field(repr=False)
    when: dict[str, str] = field(default_factory=dict)  # each given schedule in words


async def _response(request: Steps[Document]) -> Document:
    try:
        response = await request
    except NotFound as error:
        if "unknown path" in str(error):
            error.hint = "the node runs an earlier release, which lacks runbooks; upgrade it"
        raise
    if lacking := member(response, "unreachable", list):
        raise PartialFailure(f"the change is saved, but has not yet reached {names_text(lacking)}", detail={"nodes": lacking})
    return response


async def _change(request: Steps[Document]) -> RunbookChange:
    change = await _response(request)
    for text in member(change, "warnings", list):
        warn(str(text))
    return RunbookChange(member(change, "added", list), member(change, "changed", list), member(change, "unchanged", list),
                         member(change, "removed", list), member(change, "next", dict), change, member(change, "when", dict))


async def list_runbooks(session: Session, /) -> list[SavedRunbook]:
    """The runbooks that the caller may run."""
    return [SavedRunbook(member(row, "name", str), member(row, "description", str), member(row, "kind", str),
                         member(row, "params", list), optional(row, "schedule", dict), row, member(row, "for", list),
                         member(row, "accept", list))
            for row in rows(await _response(session.get("/runbooks")), "runbooks")]


async def export_runbooks(session: Session, /) -> list[Document]:
    """All definitions, for `apply_runbooks`."""
    return rows(await _response(session.get("/runbooks?export=1")), "runbooks")


async def apply_runbooks(session: Session, /, definitions: Iterable[Document], *, prune: bool = False,
                         dry_run: bool = False) -> RunbookChange:
    """Adds or replaces all of these runbooks, or none after an error. `prune` removes the others."""
    if not dry_run:
        session.check_unprotected("a change of runbooks")
    body = {"runbooks": list(definitions), "prune": prune, "dry_run": dry_run}
    return await _change(session.post("/runbooks", body, is_idempotent=dry_run))


async def set_runbook(session: Session, /, name: str, spec: JobSpec, *, description: str | None = None,
                      params: Mapping[str, str] | None = None, defaults: Mapping[str, str] | None = None,
                      cron: str | None = None, zone: str | None = None, late: float | None = None, dry_run: bool = False,
                      services: str | Iterable[str] | None = None, accept: Accept = (), **selectors: Selector) -> RunbookChange:
    """Saves a Command, Unit, Reboot or Patch, and starts nothing. `params` has each parameter's pattern. `services` is
    --for: the deployed services that may start it. To replace a runbook that has some, repeat them or pass [].
    Every run accepts the risks in `accept`."""
    params, defaults = params or {}, defaults or {}
    if unknown := sorted(defaults.keys() - params.keys()):
        raise InvalidParams(f"defaults: no parameter {names_text(unknown)}", "add its pattern to params")
    job, _ = await job_request(session, spec, Selection(selectors), accept)
    if not selectors:
        job.pop("select", None)  # it would turn a stored runbook into a changed one
    if job.get("stdin") is False:
        del job["stdin"]
    declared = [without_none(name=key, pattern=pattern, default=defaults.get(key)) for key, pattern in params.items()]
    definition = without_none(name=name, description=description, job=job, params=declared or None,
                              schedule=without_none(cron=cron, zone=zone, late_ms=milliseconds(late)) or None)
    if services is not None:
        definition["for"] = [services] if isinstance(services, str) else list(services)
    return await apply_runbooks(session, [definition], dry_run=dry_run)


async def remove_runbook(session: Session, /, name: str) -> RunbookChange:
    """Removes a runbook and its schedule. Its running jobs continue."""
    async def remove() -> Document:
        return (await session.send(Request("DELETE", path_of("runbooks", name)))).document

    session.check_unprotected("remove_runbook")
    return await _change(remove())


async def pause_runbook(session: Session, /, name: str) -> Document:
    """Pauses the schedule and the starts by services, and returns the schedule."""
    session.check_unprotected("pause_runbook")
    return await _response(session.post(path_of("runbooks", name, "pause"), {}, is_idempotent=True))


async def resume_runbook(session: Session, /, name: str) -> Document:
    """Resumes the starts by services, and the schedule at its next due time. Returns the schedule."""
    session.check_unprotected("resume_runbook")
    return await _response(session.post(path_of("runbooks", name, "resume"), {}, is_idempotent=True))

"""Variables and secrets for services and jobs. See docs/guide/variables.md."""

from __future__ import annotations

import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from .calls import Accept, accept_member, amount, milliseconds, without_none
from .documents import Document, member, number, optional, rows
from .errors import Conflict, P2PError, PartialFailure, Timeout, Unavailable, Unreachable, outcome_unknown
from .exchange import Request, path_of
from .results import names_text, warn
from .selection import Omitted, Selection, Selector, given_selectors
from .session import Session
from .waiting import sleep

_PAUSE_SECONDS = 0.2
_MAX_STEP_SECONDS = 180  # a batch has two minutes to apply a change, in addition to healthy_for


@dataclass(frozen=True)
class Variable:
    """`value` is None for a secret. `uses` has the rows of GET /vars for the services to which this entry applies."""
    name: str
    value: str | None
    secret: bool
    nodes: list[str]
    labels: list[str]
    services: list[str]
    version: int
    uses: list[Document]
    document: Document = field(repr=False)


@dataclass(frozen=True)
class VarChange:
    """`status` is done, incomplete, undone or planned. `nodes` has each machine's state, and `error` says why it was undone."""
    version: int
    status: str
    error: str
    nodes: dict[str, str]
    document: Document = field(repr=False)

    @property
    def ok(self) -> bool:
        return self.status in ("done", "planned")

    def check(self) -> VarChange:
        if self.ok:
            return self
        names = [name for name, state in self.nodes.items() if state != "applied"]
        raise PartialFailure(f"the change is {self.status}: {self.error or 'not applied on ' + names_text(names)}",
                             detail={"nodes": names})


def _list(names: str | Iterable[str]) -> list[str]:
    return [names] if isinstance(names, str) else list(names)


async def _next_state(session: Session, last: Document) -> Document:
    deadline = time.monotonic() + _MAX_STEP_SECONDS + number(last, "healthy_for_ms") / 1000
    problem: P2PError = Timeout(member(last, "stalled", str) or "the change makes no progress")
    while time.monotonic() < deadline:
        await sleep(_PAUSE_SECONDS)
        try:
            change = await session.get(path_of("vars", "changes", str(member(last, "change_id", int))))
        except (Unreachable, Unavailable, Timeout) as error:
            problem = error
            continue
        if change.get("vars") != last.get("vars"):
            raise Conflict("the coordinator has lost this change, and another one has its version")
        if change != last:
            return change
    raise problem


async def _follow(session: Session, change: Document) -> VarChange:
    warnings = member(change, "warnings", list)
    try:
        while change.get("status") == "running":
            change = await _next_state(session, change)
    except P2PError as error:
        raise outcome_unknown(error, "the change may continue; see: p2p_admin var ls") from error
    for text in warnings:
        warn(str(text))
    return VarChange(member(change, "change_id", int), member(change, "status", str), member(change, "error", str),
                     {member(row, "node_id", str): member(row, "state", str) for row in rows(change, "nodes")}, change)


async def _change(session: Session, entries: Document, node: Selector | Omitted, label: Selector | Omitted,
                  batch: int | str | None, healthy_for: float | None, force: bool, dry_run: bool, reload: bool,
                  accept: Accept) -> VarChange:
    if not dry_run:
        session.check_unprotected("a change of variables")
    body = without_none(**entries, **Selection(given_selectors(node=node, label=label)).select(), batch=amount("batch", batch),
                        healthy_for_ms=0 if healthy_for == 0 else milliseconds(healthy_for), force=force, dry_run=dry_run,
                        reload=reload or None) | accept_member(accept)
    return await _follow(session, await session.post("/vars", body, is_idempotent=dry_run))


def _source(node: Selector | None, label: Selector | None) -> Document | None:
    if node is None and label is None:
        return None
    return Selection(without_none(node=node, label=label)).select()


async def set_vars(session: Session, /, values: Mapping[str, str], *, secret: bool = True,
                   node: Selector | Omitted = Omitted.ARGUMENT, label: Selector | Omitted = Omitted.ARGUMENT,
                   services: str | Iterable[str] | None = None, batch: int | str | None = None, healthy_for: float | None = None,
                   force: bool = False, dry_run: bool = False, reload: bool = False, from_node: Selector | None = None,
                   from_label: Selector | None = None, accept: Accept = ()) -> VarChange:
    """Sets the values as one change, and waits for its end. `services` is --for. An interrupt leaves the change running."""
    entries = {"set": [{"name": name, "value": value, "secret": secret} for name, value in values.items()],
               "for": None if services is None else _list(services), "from": _source(from_node, from_label)}
    return await _change(session, entries, node, label, batch, healthy_for, force, dry_run, reload, accept)


async def move_vars(session: Session, /, names: str | Iterable[str], *, node: Selector | Omitted = Omitted.ARGUMENT,
                    label: Selector | Omitted = Omitted.ARGUMENT, from_node: Selector | None = None,
                    from_label: Selector | None = None, services: str | Iterable[str] | None = None,
                    batch: int | str | None = None, healthy_for: float | None = None, force: bool = False,
                    dry_run: bool = False, reload: bool = False, accept: Accept = ()) -> VarChange:
    """Gives entries these selectors, and keeps their values. `from_node` and `from_label` choose among several of one name."""
    entries = {"move": _list(names), "for": None if services is None else _list(services),
               "from": _source(from_node, from_label)}
    return await _change(session, entries, node, label, batch, healthy_for, force, dry_run, reload, accept)


async def remove_vars(session: Session, /, names: str | Iterable[str], *, node: Selector | Omitted = Omitted.ARGUMENT,
                      label: Selector | Omitted = Omitted.ARGUMENT, batch: int | str | None = None,
                      healthy_for: float | None = None, force: bool = False, dry_run: bool = False, reload: bool = False,
                      accept: Accept = ()) -> VarChange:
    """Removes the entries that were set with exactly these selectors."""
    return await _change(session, {"remove": _list(names)}, node, label, batch, healthy_for, force, dry_run, reload, accept)


async def cancel_var_change(session: Session, /) -> VarChange:
    """Undoes the change that is being tried."""
    session.check_unprotected("cancel_var_change")
    latest: Document = member(await session.get("/vars"), "change", dict)
    if latest.get("status") != "running":
        raise Conflict("no change of variables is running", "to go back, set the earlier value")
    path = path_of("vars", "changes", str(member(latest, "change_id", int)))
    return await _follow(session, (await session.send(Request("DELETE", path))).document)


async def list_vars(session: Session, /, *, node: str | None = None, service: str | None = None) -> list[Variable]:
    """All entries, or those of one machine or service. Warns of services that have not applied theirs."""
    page = await session.get(path_of("vars", query=without_none(node=node, service=service).items()))
    if silent := member(page, "unreachable", list):
        warn(f"no response from {names_text(list(map(str, silent)))}, so the versions in use there are unknown")
    uses: dict[tuple[str, str], list[Document]] = {}
    for use in rows(page, "uses"):
        uses.setdefault((member(use, "name", str), member(use, "selection", str)), []).append(use)
        if use.get("problem"):
            warn(f"{use.get('service')} on {use.get('node_id')}: {use.get('name')}: {use['problem']}")
    return [Variable(member(row, "name", str), optional(row, "value", str), member(row, "secret", bool),
                     member(row, "nodes", list), member(row, "labels", list), member(row, "for", list),
                     member(row, "version", int),
                     uses.get((member(row, "name", str), member(row, "selection", str)), []), row) for row in rows(page, "vars")]

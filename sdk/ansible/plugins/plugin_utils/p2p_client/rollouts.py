"""Reads deployments, and follows their rollouts to the end."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass, field

from .documents import Document, member, optional, rows
from .errors import Conflict, NotFound, P2PError, PartialFailure, Timeout, Unavailable, Unreachable, outcome_unknown
from .exchange import path_of
from .results import names_text, warn
from .session import Session
from .waiting import after, sleep

_PAUSE_SECONDS = 0.25
_REPORT_AGE_SECONDS = 0.75  # a node reuses the reports of the others for less than this
_MAX_SILENCE_SECONDS = 60  # enough for a restart of the node, or the election of a writer


@dataclass(frozen=True)
class DeployedNode:
    node: str
    state: str  # waiting, fetching, starting, running, failed, rolled_back or removed
    wanted: str | None  # a version
    running: str | None
    step: int  # its batch in the rollout, or 0
    ready: bool
    pending: bool  # the machine is off
    error: str


@dataclass(frozen=True)
class Release:
    """A run of the service's `program.release`."""
    node: str
    status: str  # preparing, running, done, failed or unknown
    command: str
    error: str
    output: str  # its last lines, with secrets masked
    omitted_lines: int  # that came before `output`
    log: str  # the file on `node` with the whole output, once the command has ended


@dataclass(frozen=True)
class RecentDeployment:
    version: str  # the hash of its package
    kind: str  # deploy, rollback, canary, copies or remove
    by: str
    at: str  # RFC 3339
    finished_at: str | None
    outcome: str  # running, done, failed, rolled_back or superseded
    error: str
    commit: str | None  # of the folder's git checkout
    commit_is_dirty: bool
    can_roll_back_to: bool


@dataclass(frozen=True)
class Deployment:
    service: str
    version: str | None  # the hash of the package that the last rollout has tried to install
    status: str  # of that rollout: planned, running, done, failed or rolled_back
    error: str
    nodes: list[DeployedNode]
    removes: list[str]  # the nodes that lose the service
    raw: Document = field(repr=False)
    left_out: list[str] = field(default_factory=list, repr=False)  # only from `deploy`: what is not in the package
    release: Release | None = None
    recent: list[RecentDeployment] = field(default_factory=list, repr=False)  # newest first; not from `deployments`
    unmet: list[str] = field(default_factory=list)  # what the last change has asked for, and has not happened


OnProgress = Callable[[Deployment], object]


def _release_of(row: Document) -> Release | None:
    if not row:
        return None
    output = member(row, "output", str)
    return Release(member(row, "node_id", str), member(row, "status", str), member(row, "command", str),
                   member(row, "error", str), output, member(row, "lines", int) - output.count("\n"), member(row, "log", str))


def _recent_of(row: Document) -> RecentDeployment:
    return RecentDeployment(member(row, "package", str), member(row, "kind", str), member(row, "by", str), member(row, "at", str),
                            optional(row, "finished_at", str), member(row, "outcome", str), member(row, "error", str),
                            optional(row, "commit", str), member(row, "commit_is_dirty", bool),
                            member(row, "can_roll_back_to", bool))


def deployment_of(page: Document) -> Deployment:
    rollout: Document = member(page, "rollout", dict)
    nodes = [DeployedNode(member(row, "node_id", str), member(row, "state", str), optional(row, "wanted", str),
                          optional(row, "running", str), member(row, "step", int), member(row, "ready", bool),
                          member(row, "pending", bool), member(row, "rollout_error", str) or member(row, "error", str))
             for row in rows(page, "nodes")]
    return Deployment(member(page, "service", str), member(rollout, "package", str) or None,
                      "planned" if page.get("dry_run") else member(rollout, "status", str), member(rollout, "error", str), nodes,
                      member(rollout, "removes", list), page, release=_release_of(member(page, "release", dict)),
                      recent=[_recent_of(row) for row in member(page, "recent", list) if isinstance(row, dict)],
                      unmet=list(map(str, member(page, "unmet", list))))


async def deployment(session: Session, /, name: str) -> Deployment:
    """The current state of one deployment."""
    return deployment_of(await session.get(path_of("deployments", name)))


async def deployments(session: Session, /) -> list[Deployment]:
    """All deployments, with the desired and the running version of each node."""
    page = await session.get("/deployments")
    for service, why in member(page, "skipped", dict).items():
        warn(f"{service}: the node cannot read its deployment: {why}")
    return [deployment_of(row) for row in rows(page, "deployments")]


def _rollout(state: Deployment) -> Document:
    return member(state.raw, "rollout", dict)


async def _current(session: Session, begun: Deployment, deadline: float) -> Deployment:
    """The state of this very rollout, which a node other than the writer may not know yet."""
    deadline, began_at = min(deadline, after(_MAX_SILENCE_SECONDS)), member(begun.raw, "at", str)
    while True:
        try:
            state = await deployment(session, begun.service)
            if member(state.raw, "at", str) > began_at:
                raise Conflict(f"{state.raw.get('by')} has changed the deployment of {begun.service} meanwhile")
            if state.raw.get("at") != began_at:
                raise NotFound(f"the node has no record of this rollout of {begun.service}")
            if stalled := _rollout(state).get("stalled"):
                raise Unavailable(f"the rollout of {begun.service} is stuck: {stalled}")
            return state
        except (NotFound, Timeout, Unavailable, Unreachable):
            if time.monotonic() >= deadline:
                raise
        await sleep(_PAUSE_SECONDS)


def _awaited(state: Deployment) -> str:
    """Empty at the end. A removal has no batches, so its status is `done` from the start."""
    if state.status == "running":
        return f"the rollout of {state.service} is still running"
    if state.version is None and (left := [node for node in state.nodes if not node.pending and node.running != node.wanted]):
        return f"{state.service} is still installed on {_with_errors(left)}"
    return ""


async def follow(session: Session, begun: Deployment, timeout: float | None, on_progress: OnProgress | None,
                 is_undo: bool = False) -> Deployment:
    """Raises unless the rollout succeeds. `is_undo`: the caller has ordered it to be undone, so that is its success."""
    deadline, last = after(timeout), None
    hint = f"the rollout may continue; see: p2p_admin deploy watch {begun.service}"
    while True:
        try:
            state = await _current(session, begun, deadline)
            if state.status != "running" and state.unmet:  # the reports may be older than the end of the rollout
                await sleep(_REPORT_AGE_SECONDS)
                state = await _current(session, begun, deadline)
        except P2PError as error:
            raise outcome_unknown(error, hint) from error
        if on_progress and state != last:
            on_progress(state)
        last = state
        if not (awaited := _awaited(state)):
            _check_success(state, is_undo)
            return state
        if time.monotonic() >= deadline:
            raise outcome_unknown(Timeout(f"{awaited} after {timeout:g} seconds"), hint)
        await sleep(_PAUSE_SECONDS)


def _with_errors(nodes: list[DeployedNode]) -> str:
    return names_text([f"{node.node} ({node.error})" if node.error else node.node for node in nodes])


def _failure(state: Deployment, problems: list[str], nodes: list[DeployedNode]) -> PartialFailure:
    return PartialFailure(f"{state.service}: {'; '.join(problems)}",
                          detail={"nodes": [node.node for node in nodes], "deployment": state.raw})


def _is_not_rolled_back(state: Deployment, node: DeployedNode) -> bool:
    if state.status != "rolled_back" or node.pending or node.running is None:
        return False
    if node.node in member(_rollout(state), "kept_nodes", list):
        return True
    if node.running != node.wanted:
        return node.running == state.version
    return node.state == "failed" and 0 < node.step <= member(_rollout(state), "step", int)


def _check_success(state: Deployment, is_undo: bool) -> None:
    problems = list(map(str, member(state.raw, "proxy_problems", list)))
    stuck = [node for node in state.nodes if _is_not_rolled_back(state, node)]
    failed = [node for node, row in zip(state.nodes, rows(state.raw, "nodes"))
              if not is_undo and (row.get("rollout_error") or (node.step and node.state == "failed"))]
    if state.status != ("rolled_back" if is_undo else "done"):
        problems.append(f"the rollout {'was rolled back' if state.status == 'rolled_back' else 'has stopped'}: {state.error}")
    if failed or (not is_undo and _rollout(state).get("failed_count")):
        problems.append(f"it has failed on {_with_errors(failed) or 'some nodes'}")
    if stuck:
        problems.append(f"the previous version does not run on {_with_errors(stuck)}")
    if problems and (release := state.release) and release.status != "done" and release.output:
        omitted = f" (without {release.omitted_lines} earlier lines; see {release.log or 'the log'} on {release.node})"
        problems.append(f"the release command printed{omitted if release.omitted_lines else ''}:\n{release.output.rstrip()}")
    if problems:
        raise _failure(state, problems, list(dict.fromkeys(failed + stuck)))


def report_gaps(state: Deployment) -> Deployment:
    """Raises for machines that are off or were left out, and for missing copies. For a plan, it only warns."""
    for row in rows(state.raw, "nodes"):
        if row.get("why_shared") and state.status != "planned":
            warn(f"{state.service} shares the node's account on {row.get('node_id')}: {row['why_shared']}")
        if row.get("late_traffic") and state.status != "planned":
            warn(f"{state.service} on {row.get('node_id')}: {row['late_traffic']}")
    is_canary = _rollout(state).get("canary")
    off = [node for node in state.nodes
           if node.pending and (node.step or node.node in state.removes or (not is_canary and node.running != node.wanted))]
    skipped = [node for node in state.nodes if node.state == "waiting" and not node.pending and node.error]
    gaps = [f"pending on machines that are off: {names_text([node.node for node in off])}"] if off else []
    if skipped:
        gaps.append(f"left out: {_with_errors(skipped)}")
    if shortfall := member(member(state.raw, "copies", dict), "shortfall", str):
        gaps.append(shortfall)
    if "unmet" in state.raw:  # earlier releases lack it
        gaps = [*map(str, member(state.raw, "harm", list)), *state.unmet]
    if gaps and state.status != "planned":
        raise _failure(state, gaps, off + skipped)
    for gap in gaps:
        warn(f"{state.service}: {gap}")
    return state

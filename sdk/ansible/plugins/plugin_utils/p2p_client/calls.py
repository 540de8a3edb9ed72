"""Calls of methods: on one node, as a stream, and on many nodes. And requests to any route."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping
from typing import Any
from urllib.parse import quote, urlencode

from .documents import Document, dump, member, number, optional, rows
from .errors import InvalidParams, NodeNotFound, P2PError, Timeout, Unreachable, error_in, outcome_unknown
from .exchange import Request, Response, path_of
from .results import CallResult, Results
from .selection import Selection, Selector, check_selection
from .session import Session
from .waiting import NEVER, Tasks, sleep

Accept = str | Iterable[str]  # names of risks, such as "outage:db"

_PROBE_PAUSE, _PROBE_SECONDS = 10, 20
_MAX_CALL_SECONDS = 600
_MAX_BROADCAST_SECONDS = 3600
_MARGIN_SECONDS = 1  # the node's own timeout comes first, and says more


def milliseconds(seconds: float | None) -> int | None:
    """Rounding must not give 0, which means no limit."""
    if seconds is not None and not (isinstance(seconds, (int, float)) and 0 < seconds < NEVER):
        raise InvalidParams(f"{seconds!r}: expected a positive number of seconds")
    return None if seconds is None else max(1, round(seconds * 1000))


def amount(name: str, value: int | str | None) -> int | str | None:
    """A number of machines, or a percentage. A computed 0 must not turn into "no limit"."""
    if value is not None and not re.fullmatch(r"(?=.*[1-9])([0-9]+|[0-9.]+%)", str(value)):
        raise InvalidParams(f"{name}={value!r}: expected at least 1, or a percentage such as '25%'",
                            "for no limit, leave the argument out")
    return value


def without_none(**members: object) -> Document:
    return {name: value for name, value in members.items() if value is not None}


def accept_member(*groups: Accept) -> Document:
    """The node checks the names. The member is omitted if there are none, because earlier releases refuse it."""
    if not all(isinstance(group, Iterable) for group in groups):
        raise InvalidParams("accept: expected the name of a risk, such as 'outage:db', or a list of them")
    names = [name for group in groups for name in ([group] if isinstance(group, str) else group)]
    return {"accept": names} if names else {}


def not_empty(name: str, node: str | None) -> str | None:
    """For an argument that names one node. An empty variable must not leave the choice to the cluster."""
    if node == "":
        raise InvalidParams(f"{name}: must not be empty", "to let the cluster choose, leave the argument out")
    return node


def _method_path(method: str) -> tuple[str, str]:
    service, _, name = method.rpartition("/" if "/" in method else ".")
    if not service or not name:
        raise InvalidParams(f"'{method}' is not the name of a method", "write SERVICE.METHOD, such as system.ping")
    return service, name


def _call_error(problem: Document) -> P2PError:
    error = error_in(problem)
    return outcome_unknown(error) if error.detail.get("sent") is True else error


async def call(session: Session, /, method: str, params: Mapping[str, Any] | None = None, *, target: str | None = None,
               timeout: float | None = None, idempotent: bool = False) -> Any:
    """Calls SERVICE.METHOD and returns its result. `target` is a node id, a role or "tag:KEY=VALUE". With `idempotent`, the
    call is repeated even if it may have run."""
    session.check_unprotected(method)
    limit = min(session.settings.timeout, _MAX_CALL_SECONDS) if timeout is None else timeout
    body = without_none(params=dict(params or {}), target=not_empty("target", target), timeout_ms=milliseconds(limit))
    response = await session.post(path_of("rpc", *_method_path(method)), body, limit + _MARGIN_SECONDS, idempotent)
    if problem := member(response, "error", dict):
        raise _call_error(problem)
    return response.get("result")


class Items:
    """The items of a streamed method. Closing it cancels the method."""

    def __init__(self, session: Session, response: Response, max_silence: float | None,
                 on_progress: Callable[[Document], object] | None) -> None:
        self._response, self._max_silence, self._on_progress = response, max_silence, on_progress
        self._session, self._has_ended = session, False

    def close(self) -> None:
        self._response.wire.close()

    async def next(self) -> list[Any]:
        """One item, or none at the end. A method that is no stream has its result as the only item."""
        while not self._has_ended:
            await self._session.discover()
            try:
                row, _ = await self._response.next_row(self._max_silence)
            except P2PError as error:
                raise outcome_unknown(error)
            if "item" in row:
                return [row["item"]]
            if problem := member(row, "error", dict):
                raise _call_error(problem)
            if "result" in row:
                self._has_ended = True
                return [] if row["result"] is None else [row["result"]]
            if "progress" in row and self._on_progress:
                self._on_progress(member(row, "progress", dict))
        return []


async def stream(session: Session, /, method: str, params: Mapping[str, Any] | None = None, *, target: str | None = None,
                 timeout: float | None = None, on_progress: Callable[[Document], object] | None = None) -> Items:
    """Calls a method that returns a stream, and yields its items as they arrive. `timeout` limits the whole stream; by
    default only the method's own limit applies. Closing the iterator cancels the method."""
    session.check_unprotected(method)
    body = dump(without_none(params=dict(params or {}), target=not_empty("target", target), timeout_ms=milliseconds(timeout)))
    wait = None if timeout is None else timeout + _MARGIN_SECONDS
    request = Request("POST", path_of("rpc", *_method_path(method)), body, "Accept: application/x-ndjson\r\n", is_streamed=True)
    response = await session.send(request, wait or NEVER)  # it begins with the first item
    return Items(session, response, wait, on_progress)


async def post_slow(session: Session, path: str, body: Document, seconds: float, is_idempotent: bool = False) -> Document:
    """For a request that the node works on in silence. Other requests show whether it is still there."""
    responses: list[Document] = []

    async def post() -> None:
        responses.append(await session.post(path, body, seconds, is_idempotent))

    async def probe() -> None:
        while True:
            await sleep(_PROBE_PAUSE)
            try:
                await session.send(Request("GET", "/health", is_idempotent=True), _PROBE_SECONDS)
            except P2PError as error:
                if isinstance(error, (Unreachable, Timeout)):
                    raise outcome_unknown(error)

    with Tasks() as tasks:
        tasks.start(post())
        tasks.start(probe())
        await tasks.run(until=lambda: bool(responses))
    return responses[0]


async def broadcast(session: Session, /, method: str, params: Mapping[str, Any] | None = None, *, timeout: float | None = None,
                    total_timeout: float = _MAX_BROADCAST_SECONDS, batch: int | str | None = None,
                    batch_wait: float | None = None, max_failures: int | str | None = None, first: int | None = None,
                    quorum: int | str | None = None, **selectors: Selector) -> Results[CallResult]:
    """Calls a method on the selected machines, or on all. Each has a result, also one that is off. `timeout` is for each."""
    session.check_unprotected(f"broadcast of {method}")
    selection = Selection(selectors)
    body = without_none(method="/".join(_method_path(method)), params=dict(params or {}), timeout_ms=milliseconds(timeout),
                        select=selection.select_or_all(), include_left=True, skip_off=True,
                        total_timeout_ms=milliseconds(total_timeout), batch_wait_ms=milliseconds(batch_wait or None),
                        batch=amount("batch", batch), max_failures=max_failures, first=amount("first", first),
                        quorum=amount("quorum", quorum))
    await check_selection(session, selection)
    response = await post_slow(session, "/admin/broadcast", body, total_timeout + _MARGIN_SECONDS)
    found = rows(response, "results")
    if not found:
        raise NodeNotFound("no node matches", "list the nodes with: p2p_admin nodes")
    return Results((CallResult(member(row, "node_id", str), member(row, "outcome", str), row.get("result"),
                               _call_error(member(row, "error", dict)) if row.get("error") else None,
                               number(row, "duration_ms") / 1000) for row in found), selection.warnings,
                   optional(response, "complete", bool))


async def request(session: Session, /, method: str, path: str, body: object = None, *,
                  query: Mapping[str, object] | None = None, timeout: float | None = None) -> Document:
    """Sends a request to any route that responds with a JSON object. Only GET is repeated after it may have arrived."""
    if not re.fullmatch("GET|POST|PUT|DELETE", method) or not path.startswith("/"):
        raise InvalidParams(f"'{method} {path}' is not a request", "write for example request('GET', '/cluster/status')")
    if method != "GET":
        session.check_unprotected(f"{method} {path}")
    milliseconds(timeout or None)
    path = quote(path, safe="/?&=%:,*!")
    if query:
        path += ("&" if "?" in path else "?") + urlencode(query, doseq=True, quote_via=quote)
    content = b"" if body is None else dump(body)
    return (await session.send(Request(method, path, content, is_idempotent=method == "GET"), timeout)).document

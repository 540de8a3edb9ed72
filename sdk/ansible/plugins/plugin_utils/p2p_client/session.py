"""Sends requests to the cluster: chooses the node, renews a refused token, and repeats what is safe to repeat.

Threads: any.
"""

from __future__ import annotations

import contextlib
import enum
import os
import random
import time
from collections.abc import Mapping

from .address import Address, parse_address
from .coordinators import Coordinators
from .credentials import Login
from .documents import Document, dump, number
from .endpoint import Endpoint
from .errors import P2PError, ProtectedContext, Timeout, Unavailable, Unreachable, UntrustedServer, outcome_unknown
from .exchange import Request, Response, exchange
from .results import warn
from .settings import Settings, find_settings
from .waiting import NEVER, after, blocking, sleep
from .wire import Wire

_FIRST_PAUSE, _LONGEST_PAUSE = 0.1, 5.0
_OTHER_COORDINATOR_WAIT = 2.0  # for a connection, before the other is tried; it doubles with each retry
_UNKNOWN_TO_NODE = ("unknown member", "unknown query parameter", "unknown path")
_METHOD_ROUTES = ("/rpc", "/local/call/", "/mcp")


class Effect(enum.Enum):
    """What is known about a request that has failed."""
    NONE, POSSIBLE, REPORTED = range(3)  # REPORTED: the node has handled it, and the error is its result


def effect_of(error: P2PError, path: str) -> Effect:
    """For an error that arose after the request was written."""
    sent = error.detail.get("sent")
    if not error.from_node or sent is True:
        return Effect.POSSIBLE
    # A method that has run may fail with any code, also with one that is otherwise a refusal.
    is_refusal = error.code in ("rate_limited", "unauthenticated") or "coordinator" in error.detail
    return Effect.NONE if sent is False or (is_refusal and not path.startswith(_METHOD_ROUTES)) else Effect.REPORTED


def pause_before_retry(error: P2PError, effect: Effect, is_idempotent: bool, attempt: int) -> float | None:
    """None when the request must not be repeated, or when that would not help."""
    is_transient = isinstance(error, (Unreachable, Unavailable)) and error.detail.get("reason") != "dead"
    if not is_transient or error.code == "audit_unavailable" or not (is_idempotent or effect is Effect.NONE):
        return None
    return max(min(_FIRST_PAUSE * 2.0 ** min(attempt, 16), _LONGEST_PAUSE), number(error.detail, "retry_after"))


class _Failure(Exception):
    def __init__(self, error: P2PError, effect: Effect, refused_token: str = "") -> None:
        self.error, self.effect, self.refused_token = error, effect, refused_token


class Session:
    def __init__(self, settings: Settings, retries: int, allow_protected: bool) -> None:
        self.settings, self._retries, self._allow_protected = settings, retries, allow_protected
        self._coordinators = Coordinators(settings)
        self._first = self._current = Endpoint(settings.address, settings, self._coordinators)
        self._others: dict[Address, Endpoint] = {}

    def close(self) -> None:
        for endpoint in (self._first, *self._others.values()):
            endpoint.close()

    def check_unprotected(self, action: str) -> None:
        context = self.settings.context
        if context.is_protected and not self._allow_protected:
            raise ProtectedContext(f"{action}: the context '{context.name}' is protected, so nothing was sent",
                                   "confirm it by creating the client with allow_protected=True")

    async def remember_coordinators(self, rows: list[Document]) -> None:
        """From rows of GET /cluster/nodes."""
        found = [Address(row["address"], row["port"]) for row in rows
                 if row.get("role") == "coordinator" and row.get("status") == "alive"
                 and isinstance(row.get("address"), str) and isinstance(row.get("port"), int)]
        if self.settings.credential and not set(found) <= set(self._coordinators.addresses):
            await blocking(lambda: self._coordinators.add(list(map(str, found)), None))

    async def discover(self) -> None:
        """For the reader of a long stream, which sends no requests. The stream itself reports a lost node."""
        if self._current.is_discovery_due:
            with contextlib.suppress(P2PError):
                await self._current.discover(after(_OTHER_COORDINATOR_WAIT))

    def account(self, user: str | None) -> str:
        return self.settings.context.user if user is None else user

    async def get(self, path: str) -> Document:
        return (await self.send(Request("GET", path, is_idempotent=True))).document

    async def post(self, path: str, body: Document, timeout: float | None = None, is_idempotent: bool = False) -> Document:
        return (await self.send(Request("POST", path, dump(body), is_idempotent=is_idempotent), timeout)).document

    async def send(self, request: Request, timeout: float | None = None) -> Response:
        """A successful response. The caller closes the connection of a streamed one. `timeout` covers all attempts."""
        deadline = after(timeout or self.settings.timeout)
        named: Endpoint | None = None
        renewed: set[Endpoint] = set()
        drained: set[Endpoint] = set()
        attempt, may_have_run = 0, False
        while True:
            try:
                candidates = [named] if named else sorted(self._candidates(), key=lambda each: each in drained)
                endpoint, wire, token = await self._open(candidates, attempt, deadline)
                if self._current in drained and endpoint not in drained:
                    self._move_to(endpoint, wire, f"{self._current.address} is drained")
                return await self._attempt(endpoint, wire, token, request, deadline)
            except _Failure as caught:
                error, effect, refused_token = caught.error, caught.effect, caught.refused_token
            may_have_run |= effect is Effect.POSSIBLE
            if refused_token and endpoint not in renewed and await endpoint.discard_token(refused_token):
                renewed.add(endpoint)
            elif (effect is Effect.NONE and error.detail.get("try_other_node") is True and len(candidates) > 1
                  and endpoint not in drained):
                drained.add(endpoint)
            elif effect is Effect.NONE and not named and (named := self._named_in(error)):
                continue
            elif effect is Effect.NONE and not named and time.monotonic() < deadline and await self._finds_others(error):
                continue
            else:
                pause = pause_before_retry(error, effect, request.is_idempotent, attempt)
                if pause is None or attempt >= self._retries or time.monotonic() + pause >= deadline:
                    raise outcome_unknown(error) if may_have_run and request.method != "GET" else error
                attempt += 1
                await sleep(pause * random.uniform(1, 1.2))

    async def _finds_others(self, error: P2PError) -> bool:
        is_lost = isinstance(error, (Unreachable, Timeout)) and not error.from_node
        return is_lost and self.settings.may_fail_over and await blocking(self._coordinators.reload)

    def _coordinator(self, address: Address) -> Endpoint:
        return self._others.get(address) or self._others.setdefault(
            address, Endpoint(address, self.settings, self._coordinators, must_be_coordinator=True))

    def _named_in(self, error: P2PError) -> Endpoint | None:
        """A worker or a standby names the coordinator for what it may not do itself. A token, or an API key with `coord`, is
        for the node that the user has named."""
        named = error.detail.get("coordinator")
        may_follow = isinstance(self.settings.credential, Login) or self.settings.may_fail_over
        if not may_follow or error.code != "unavailable" or not isinstance(named, str):
            return None
        return self._coordinator(parse_address(named))

    def _candidates(self) -> list[Endpoint]:
        """The endpoint that has worked last comes first. Only a coordinator is replaced by another."""
        known, first = self._coordinators.addresses, self._first
        if not self.settings.may_fail_over or first.address not in known:
            return [first]
        return list(dict.fromkeys([self._current, first, *(self._coordinator(each) for each in known if each != first.address)]))

    async def _open(self, candidates: list[Endpoint], attempt: int, deadline: float) -> tuple[Endpoint, Wire, str]:
        """Connects to the first that responds. The request has not been sent yet, so trying another cannot run it twice."""
        wait = _OTHER_COORDINATOR_WAIT * 2.0 ** min(attempt, 16) if len(candidates) > 1 else NEVER
        errors: list[P2PError] = []
        for endpoint in candidates:
            try:
                wire, token = await endpoint.open(deadline, after(wait))
            except P2PError as error:
                is_replaced = isinstance(error, UntrustedServer) and not (endpoint is self._first is self._current)
                if not is_replaced and not isinstance(error, (Unreachable, Timeout)):
                    raise _Failure(error, Effect.NONE) from None
                errors.append(error)
                continue
            if errors and endpoint is not self._current:
                self._move_to(endpoint, wire, f"{candidates[0].address} does not respond")
            return endpoint, wire, token
        raise _Failure(errors[0], Effect.NONE)

    def _move_to(self, endpoint: Endpoint, wire: Wire, why: str) -> None:
        self._current = endpoint
        with contextlib.ExitStack() as on_error:  # a program may turn warnings into exceptions
            on_error.callback(wire.close)
            warn(f"{why}; connected to {endpoint.address} instead")
            on_error.pop_all()

    async def _attempt(self, endpoint: Endpoint, wire: Wire, token: str, request: Request, deadline: float) -> Response:
        try:
            response = await exchange(wire, request, token, deadline)
        except BaseException as failure:
            wire.close()
            if isinstance(failure, P2PError):
                raise _Failure(failure, Effect.POSSIBLE) from None
            raise
        error = response.error()
        if error or not request.is_streamed:
            endpoint.release(response)
        if not error:
            return response
        if error.code in ("invalid_request", "not_found") and error.message.startswith(_UNKNOWN_TO_NODE):
            error.hint = error.hint or f"{endpoint.address} may run an earlier release; upgrade it"
        effect = effect_of(error, request.path)
        # The node's own refusal has `token_given`. A method could pass that on, or outlive its token, but hardly both.
        is_refused = error.code == "unauthenticated" and (effect is Effect.NONE or (
            error.detail.get("token_given") is True and await endpoint.refuses(token, wire.identity, deadline)))
        is_outdated = error.code == "forbidden" and await endpoint.finds_other_role(token, deadline)
        raise _Failure(error, effect, token if is_refused or is_outdated else "")


class Client:
    """What Cluster and AsyncCluster have in common."""

    def __init__(self, coord: str | None = None, *, context: str | None = None, token: str | None = None,
                 token_file: str | os.PathLike[str] | None = None, ca_file: str | os.PathLike[str] | None = None,
                 timeout: float | None = None, retries: int = 5, allow_protected: bool = False,
                 environ: Mapping[str, str] | None = None) -> None:
        """Reads the configuration; the first request connects. `coord`, `context`, `token`, `token_file` and `timeout` (in
        seconds) are the options of the command line, and `allow_protected` is its --yes. `environ` replaces os.environ."""
        settings = find_settings(coord, context, token, os.fspath(token_file or ""), os.fspath(ca_file or ""), timeout,
                                 os.environ if environ is None else environ)
        self._session = Session(settings, retries, allow_protected)
        self.address = str(settings.address)
        self.context = settings.context.name
        self.default_user = settings.context.user
        self.is_protected = settings.context.is_protected

    def close(self) -> None:
        """Closes the idle connections."""
        self._session.close()

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self.address!r})"

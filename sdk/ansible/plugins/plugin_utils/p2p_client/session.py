"""Sends requests to the cluster: chooses the node, renews a refused token, and repeats what is safe to repeat.

Threads: any.
"""

from __future__ import annotations

import enum
import os
import random
import time
from collections.abc import Mapping

from .address import parse_address
from .credentials import Login
from .documents import Document, dump, number
from .endpoint import Endpoint
from .errors import P2PError, ProtectedContext, Unavailable, Unreachable, outcome_unknown
from .exchange import Request, Response, exchange
from .settings import Settings, find_settings
from .waiting import after, sleep

_FIRST_PAUSE, _LONGEST_PAUSE = 0.1, 5.0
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
        self._first = Endpoint(settings.address, settings)
        self._coordinator: Endpoint | None = None

    def close(self) -> None:
        self._first.close()
        if self._coordinator:
            self._coordinator.close()

    def check_unprotected(self, action: str) -> None:
        context = self.settings.context
        if context.is_protected and not self._allow_protected:
            raise ProtectedContext(f"{action}: the context '{context.name}' is protected, so nothing was sent",
                                   "confirm it by creating the client with allow_protected=True")

    def account(self, user: str | None) -> str:
        return self.settings.context.user if user is None else user

    async def get(self, path: str) -> Document:
        return (await self.send(Request("GET", path, is_idempotent=True))).document

    async def post(self, path: str, body: Document, timeout: float | None = None, is_idempotent: bool = False) -> Document:
        return (await self.send(Request("POST", path, dump(body), is_idempotent=is_idempotent), timeout)).document

    async def send(self, request: Request, timeout: float | None = None) -> Response:
        """A successful response. The caller closes the connection of a streamed one. `timeout` covers all attempts."""
        deadline = after(timeout or self.settings.timeout)
        endpoint, attempt, has_renewed, may_have_run = self._first, 0, False, False
        while True:
            try:
                return await self._attempt(endpoint, request, deadline)
            except _Failure as caught:
                error, effect, refused_token = caught.error, caught.effect, caught.refused_token
            may_have_run |= effect is Effect.POSSIBLE
            if refused_token and not has_renewed and await endpoint.discard_token(refused_token):
                has_renewed = True
            elif effect is Effect.NONE and (other := self._endpoint_after(endpoint, error)):
                endpoint, has_renewed = other, False
            else:
                pause = pause_before_retry(error, effect, request.is_idempotent, attempt)
                if pause is None or attempt >= self._retries or time.monotonic() + pause >= deadline:
                    raise outcome_unknown(error) if may_have_run and request.method != "GET" else error
                attempt += 1
                await sleep(pause * random.uniform(1, 1.2))

    def _endpoint_after(self, failed: Endpoint, error: P2PError) -> Endpoint | None:
        """The only place that chooses another address than the configured one. A worker names the coordinator for what it
        may not do itself. Only a login follows: a token or an API key is for the node that the user has named."""
        named = error.detail.get("coordinator")
        if (failed is not self._first or not isinstance(self.settings.credential, Login) or error.code != "unavailable"
                or not isinstance(named, str)):
            return None
        address = parse_address(named)
        if not self._coordinator or self._coordinator.address != address:
            if self._coordinator:
                self._coordinator.close()
            self._coordinator = Endpoint(address, self.settings, must_be_coordinator=True)
        return self._coordinator

    async def _attempt(self, endpoint: Endpoint, request: Request, deadline: float) -> Response:
        try:
            wire, token = await endpoint.open(deadline)
        except P2PError as failure:
            raise _Failure(failure, Effect.NONE) from None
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
        raise _Failure(error, effect, token if is_refused else "")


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

"""The node at one address: idle connections to it, and the token for it.

Threads: any. A child process uses neither the connections nor the lock of its parent.
"""

from __future__ import annotations

import contextlib
import functools
import os
import ssl
import threading
import time

from .address import Address
from .config_files import checked_token, read_token
from .coordinators import Coordinators
from .credentials import ApiKey, Login, SavedToken, Token, api_key_in, role_in
from .dialer import Dialer, is_on_this_machine
from .documents import Document, dump, member, number
from .errors import ConfigError, ConnectionLost, P2PError, Timeout, Unauthenticated, UntrustedServer
from .exchange import Request, Response, exchange
from .liveness import Liveness
from .settings import Settings
from .trust import Identity
from .waiting import NEVER, after, blocking, sleep
from .wire import Wire

_MAX_IDLE = 16
_IDLE_SECONDS = 5  # far below the node's limit, so that it does not close a connection while a request is on its way
_RENEW_SECONDS = 60  # before a token expires
_BRIEF_TOKEN_SECONDS = 60  # a node issues such a token even if it cannot write its audit log
_DISCOVERY_SECONDS = 1  # at least, between two requests for the addresses of the coordinators
_DISCOVERY_RETRY_SECONDS = 10  # after one without a response
_FRESH_TOKEN_SECONDS = 1  # such a token is trusted to have the user's role
_LOCK_POLL_SECONDS = 0.005


async def _gives_sign_of_life(dialer: Dialer, deadline: float) -> bool:
    """A refusal is one: a node that stops finishes its requests."""
    try:
        with contextlib.closing(await dialer.connect(deadline)) as wire:
            await exchange(wire, Request("GET", "/livez"), "", deadline)
        return True
    except P2PError:
        return time.monotonic() < deadline


class Endpoint:
    def __init__(self, address: Address, settings: Settings, coordinators: Coordinators,
                 must_be_coordinator: bool = False) -> None:
        self.address, self._settings, self._must_be_coordinator = address, settings, must_be_coordinator
        self._dialer, self._coordinators = Dialer(address, settings), coordinators
        self._liveness = Liveness(functools.partial(_gives_sign_of_life, self._dialer))
        self._given_token = settings.token
        self._token: Token | None = None
        credential, cache_dir = settings.credential, settings.cache_dir
        self._saved = SavedToken(cache_dir, credential, str(address)) if credential and cache_dir else None
        self._discover_at = self._fresh_until = 0.0
        self._idle: list[tuple[Wire, float]] = []
        self._pid, self._token_lock = os.getpid(), threading.Lock()

    def close(self) -> None:
        while idle := self._pop_idle():
            idle[0].close()

    def _pop_idle(self) -> tuple[Wire, float] | None:
        try:
            return self._idle.pop()
        except IndexError:
            return None

    def release(self, response: Response) -> None:
        if response.leaves_wire_usable and len(self._idle) < _MAX_IDLE:
            self._idle.append((response.wire, time.monotonic()))
        else:
            response.wire.close()

    async def _connect(self, deadline: float) -> Wire:
        if self._pid != os.getpid():
            self._pid, self._token_lock = os.getpid(), threading.Lock()
            self.close()
        while idle := self._pop_idle():
            try:
                if time.monotonic() - idle[1] < _IDLE_SECONDS and not idle[0].read_some():
                    return idle[0]
            except ConnectionLost:
                pass
            idle[0].close()
        wire = await self._dialer.connect(deadline)
        wire.liveness = self._liveness
        if self._must_be_coordinator and wire.identity.role != "coordinator":
            wire.close()
            raise UntrustedServer(f"{self.address} is not the coordinator, so nothing was sent to it",
                                  "connect to the coordinator")
        return wire

    async def open(self, deadline: float, connect_by: float = NEVER) -> tuple[Wire, str]:
        """A connection, and the token that may be sent on it."""
        if self.is_discovery_due:
            await self.discover(deadline, connect_by)
        return await self._open(deadline, connect_by)

    @property
    def is_discovery_due(self) -> bool:
        return self._settings.may_fail_over and time.monotonic() >= self._discover_at

    async def discover(self, deadline: float, connect_by: float = NEVER) -> None:
        """Asks for the coordinators on a route that needs no scope and writes no audit record. A refusal is left to the next
        request, which handles it."""
        self._discover_at = after(_DISCOVERY_RETRY_SECONDS)
        wire, token = await self._open(deadline, connect_by)
        try:
            response = await exchange(wire, Request("GET", "/auth/session"), token, deadline)
        except BaseException:
            wire.close()
            raise
        self.release(response)
        self._discover_at = after(_DISCOVERY_SECONDS)
        if wire.identity.role == "coordinator" and (listed := response.document.get("coordinators")):
            await blocking(lambda: self._coordinators.add(listed, self.address))

    async def _open(self, deadline: float, connect_by: float) -> tuple[Wire, str]:
        wire = await self._connect(min(deadline, connect_by))
        try:
            self._check_private(wire)
            return wire, self._given_token or await self._own_token(wire, deadline)
        except BaseException:
            wire.close()
            raise

    async def refuses(self, token: str, node: Identity, deadline: float) -> bool:
        """Tells a refused token from a method that has failed with `unauthenticated`."""
        try:
            wire = await self._connect(deadline)
            with contextlib.closing(wire):
                self._check_private(wire)
                probe = Request("GET", "/auth/session")
                return wire.identity == node and (await exchange(wire, probe, token, deadline)).head.status == 401
        except P2PError:
            return False

    async def finds_other_role(self, token: str, deadline: float) -> bool:
        """A promotion leaves older tokens valid, with the old role. Replaces such a token, and tells whether its role differs."""
        held = self._token
        if not self._settings.credential or not held or role_in(token) in ("admin", ""):
            return False
        if held.text == token and time.monotonic() < self._fresh_until:
            return False
        await self.discard_token(token)
        try:
            wire, newest = await self._open(deadline, NEVER)
        except P2PError:
            return False
        wire.close()
        return role_in(newest) != role_in(token)

    async def discard_token(self, refused: str) -> bool:
        """Whether the next attempt has another token."""
        if not self._given_token:
            if self._token and self._token.text == refused:
                self._token = Token("", "", 0)
            return True
        if self._settings.token_file:  # another program may keep it up to date
            token = await blocking(lambda: read_token(self._settings.token_file), may_abandon=True)
            self._given_token = self._given_token if api_key_in(token) else token
        return self._given_token != refused

    def _check_private(self, wire: Wire) -> None:
        has_tls, has_secret = isinstance(wire.socket, ssl.SSLSocket), self._given_token or self._settings.credential
        if not has_secret and (has_tls or not is_on_this_machine(wire)):
            raise Unauthenticated(f"you are not logged in at {self.address}",
                                  f"run p2p_admin login {self.address} --claim TOKEN, or set P2P_API_TOKEN to an API key")
        if not has_tls and not is_on_this_machine(wire):
            raise ConfigError(f"{self.address} was not sent a token: its cluster's CA is not known on this machine",
                              "use an API key or a login, or pass ca_file", code="tls_required")

    async def _own_token(self, wire: Wire, deadline: float) -> str:
        lock = self._token_lock
        while not (token := self._token) or not token.is_good_for(wire.identity):
            if lock.acquire(blocking=False):  # concurrent calls share one request for a token
                try:
                    self._token = token = await self._next_token(wire, deadline)
                    break
                finally:
                    lock.release()
            if time.monotonic() >= deadline:
                raise Timeout(f"{self.address} did not issue a token in time")
            await sleep(_LOCK_POLL_SECONDS)
        return token.text

    async def _next_token(self, wire: Wire, deadline: float) -> Token:
        saved = self._saved
        if saved and not self._token and (found := await blocking(saved.read)) and found.is_good_for(wire.identity):
            return found
        credential = self._settings.credential
        if isinstance(credential, Login) and credential.sso_file:
            credential = await blocking(credential.current)
        try:
            issued = await self._request_token(wire, credential, {}, deadline)
        except P2PError as error:
            if error.code != "audit_unavailable":
                raise
            issued = await self._request_token(wire, credential, {"ttl_seconds": _BRIEF_TOKEN_SECONDS}, deadline)
        seconds = number(issued, "expires_in")
        token = Token(checked_token(member(issued, "access_token", str), f"the response of {self.address}"), wire.identity.uri,
                      time.time() + max(seconds - _RENEW_SECONDS, seconds / 2))
        issuer = self.address if wire.identity.role == "coordinator" else None  # it may be a host name
        await blocking(lambda: self._coordinators.add(issued.get("coordinators"), issuer))
        self._fresh_until = after(_FRESH_TOKEN_SECONDS)
        if saved and credential == self._settings.credential:  # `logout` deletes only the tokens of the current key
            await blocking(functools.partial(saved.write, token))
        return token

    async def _request_token(self, wire: Wire, credential: Login | ApiKey | None, body: Document, deadline: float) -> Document:
        # For "cli", the node fills in the name of the local user, or of the owner of the API key.
        body |= {"node_id": credential.user if isinstance(credential, Login) else "cli", "for_command": True}
        if self._settings.login_name:
            body["login"] = self._settings.login_name
        proof = await blocking(lambda: credential.proof_for(wire.identity) if credential else "")
        response = await exchange(wire, Request("POST", "/auth/token", dump(body)), proof, deadline)
        if error := response.error():
            if error.detail.get("reason") == "login_expired":
                error.hint = error.hint.replace("HOST:PORT", str(self.address))
            raise error
        return response.document

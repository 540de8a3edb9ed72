"""One connection: a non-blocking socket, with or without TLS, and the bytes that wait to be written to it."""

from __future__ import annotations

import contextlib
import errno
import os
import socket
import ssl
import sys
import time
from collections.abc import Awaitable, Callable
from typing import Any

from .errors import ConnectionLost, Timeout
from .liveness import CHECK_SECONDS, Liveness
from .trust import SERVER_NAME, Identity
from .waiting import READ, WRITE, Tasks, after, ready, sleep

_READ_BYTES = 256 * 1024
_WOULD_BLOCK = (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError)
_DEAD_PEER = {"TCP_KEEPIDLE": 10, "TCP_KEEPINTVL": 5, "TCP_KEEPCNT": 4}  # noticed after 30 s
_TCP_RTO_MAX_MS = 44  # of Linux 6.15; without it, the probes of a reader that pauses are up to two minutes apart
# The errors of connect on Windows, which strerror does not know.
_WINSOCK_TEXTS = {10013: "Permission denied", 10051: "Network is unreachable", 10060: "Connection timed out",
                  10061: "Connection refused", 10065: "No route to host"}


def _socket_error(code: int) -> OSError:
    return OSError(code, _WINSOCK_TEXTS.get(code) or os.strerror(code))


class Wire:
    def __init__(self, connection: socket.socket, name: str) -> None:
        self.socket, self.name = connection, name
        self.is_unix = connection.family == getattr(socket, "AF_UNIX", None)
        self.identity = Identity()
        self.liveness: Liveness | None = None
        self.unsent = bytearray()
        self.is_broken = False  # for writing; what the peer has sent can still be read, and may say why
        self._may_have_input = False
        connection.setblocking(False)

    def close(self) -> None:
        self.socket.close()

    async def connect(self, place: Any, deadline: float) -> None:
        """Raises OSError."""
        if not self.is_unix:
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            for option, value in _DEAD_PEER.items():
                with contextlib.suppress(AttributeError, OSError):  # not every system has them
                    self.socket.setsockopt(socket.IPPROTO_TCP, getattr(socket, option), value)
            if sys.platform == "linux":
                with contextlib.suppress(OSError):
                    self.socket.setsockopt(socket.IPPROTO_TCP, _TCP_RTO_MAX_MS, 10_000)
        status = self.socket.connect_ex(place)
        if status == getattr(errno, "WSAEWOULDBLOCK", errno.EINPROGRESS):
            is_ready = await ready(self.socket.fileno(), WRITE, deadline)
            status = self.socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) if is_ready else errno.ETIMEDOUT
        if status:
            raise _socket_error(status)

    async def start_tls(self, context: ssl.SSLContext, deadline: float) -> ssl.SSLSocket:
        """Raises OSError."""
        self.socket = secured = context.wrap_socket(self.socket, server_hostname=SERVER_NAME, do_handshake_on_connect=False)
        while True:
            try:
                secured.do_handshake()
                return secured
            except _WOULD_BLOCK as blocked:
                events = WRITE if isinstance(blocked, ssl.SSLWantWriteError) else READ
            if not await ready(secured.fileno(), events, deadline):
                raise _socket_error(errno.ETIMEDOUT)

    def lost(self, why: str = "") -> ConnectionLost:
        return ConnectionLost(f"the connection to {self.name} was lost" + (why and f": {why}"))

    def write_some(self) -> bool:
        """Whether nothing is left to write."""
        try:
            while self.unsent and not self.is_broken:
                del self.unsent[: self.socket.send(self.unsent)]
        except _WOULD_BLOCK:
            return False
        except OSError:
            self.is_broken = True
        self.unsent.clear()
        return True

    def read_some(self) -> bytes:
        """Empty when nothing has arrived. Raises ConnectionLost at the end."""
        pieces: list[bytes] = []
        size, why = 0, ""
        self._may_have_input = True
        try:
            while size < _READ_BYTES and (piece := self.socket.recv(_READ_BYTES)):
                pieces.append(piece)
                size += len(piece)
        except _WOULD_BLOCK:
            self._may_have_input = False
        except OSError as error:
            why = error.strerror or ""
        if not pieces and self._may_have_input:
            raise self.lost(why)
        return b"".join(pieces)

    async def wait(self, deadline: float, *, for_input: bool = True) -> None:
        """Until reading or writing may make progress. It always yields, so that a fast peer cannot starve other tasks."""
        if self.socket.fileno() < 0:
            raise self.lost("it was closed")
        if for_input and self._may_have_input:
            await sleep(0)
        elif not await self._ready((READ if for_input else 0) | (WRITE if self.unsent else 0), deadline):
            raise Timeout(f"{self.name} did not respond in time")

    async def _ready(self, events: int, deadline: float) -> bool:
        """False at the deadline. Raises ConnectionLost."""
        liveness, began = self.liveness, time.monotonic()
        if not liveness or self.is_unix:
            return await ready(self.socket.fileno(), events, deadline)
        is_ready = await ready(self.socket.fileno(), events, min(deadline, after(CHECK_SECONDS)))
        if not is_ready and time.monotonic() < deadline:
            is_ready = await self._ready_unless_lost(events, deadline, liveness, began)
        if is_ready:
            liveness.heard_at = time.monotonic()
        return is_ready

    async def _ready_unless_lost(self, events: int, deadline: float, liveness: Liveness, began: float) -> bool:
        results: list[bool] = []

        async def wait() -> None:
            results.append(await ready(self.socket.fileno(), events, deadline))

        async def fail_after(loss: Callable[[], Awaitable[None]]) -> None:
            await loss()
            if not results:
                raise self.lost("it no longer responds")

        with Tasks() as tasks:
            tasks.start(wait())
            tasks.start(fail_after(lambda: liveness.until_lost(self.socket)))
            tasks.start(fail_after(lambda: liveness.until_hung(began)))
            await tasks.run(until=lambda: bool(results))
        return results[0]

    async def read(self, deadline: float) -> bytes:
        """Writes while it waits."""
        while True:
            self.write_some()
            await self.wait(deadline)
            if data := self.read_some():
                return data

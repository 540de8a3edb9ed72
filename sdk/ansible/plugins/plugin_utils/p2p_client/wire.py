"""One connection: a non-blocking socket, with or without TLS, and the bytes that wait to be written to it."""

from __future__ import annotations

import errno
import os
import socket
import ssl
from typing import Any

from .errors import ConnectionLost, Timeout
from .trust import SERVER_NAME, Identity
from .waiting import READ, WRITE, ready, sleep

_READ_BYTES = 256 * 1024
_WOULD_BLOCK = (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError)
_DEAD_PEER = {"TCP_KEEPIDLE": 15, "TCP_KEEPINTVL": 5, "TCP_KEEPCNT": 4}  # noticed after 35 s


class Wire:
    def __init__(self, connection: socket.socket, name: str) -> None:
        self.socket, self.name = connection, name
        self.identity = Identity()
        self.unsent = bytearray()
        self.is_broken = False  # for writing; what the peer has sent can still be read, and may say why
        self._may_have_input = False
        connection.setblocking(False)

    def close(self) -> None:
        self.socket.close()

    async def connect(self, place: Any, deadline: float) -> None:
        """Raises OSError."""
        if self.socket.family != socket.AF_UNIX:
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            for option, value in _DEAD_PEER.items():
                if hasattr(socket, option):
                    self.socket.setsockopt(socket.IPPROTO_TCP, getattr(socket, option), value)
        status = self.socket.connect_ex(place)
        if status == errno.EINPROGRESS:
            is_ready = await ready(self.socket.fileno(), WRITE, deadline)
            status = self.socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) if is_ready else errno.ETIMEDOUT
        if status:
            raise OSError(status, os.strerror(status))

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
                raise OSError(errno.ETIMEDOUT, os.strerror(errno.ETIMEDOUT))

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
        elif not await ready(self.socket.fileno(), (READ if for_input else 0) | (WRITE if self.unsent else 0), deadline):
            raise Timeout(f"{self.name} did not respond in time")

    async def read(self, deadline: float) -> bytes:
        """Writes while it waits."""
        while True:
            self.write_some()
            await self.wait(deadline)
            if data := self.read_some():
                return data

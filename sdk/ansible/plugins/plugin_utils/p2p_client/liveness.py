"""Tells a lost connection or a hung node from a slow link or a reader that pauses.
The command line does the same in src/programs/cli/connection/channel_watch.cpp.

Threads: any. A race costs at most one more probe.
"""

from __future__ import annotations

import socket
import struct
import sys
import time
from collections.abc import Awaitable, Callable

from .waiting import after, sleep

CHECK_SECONDS = 1.0
_SILENCE_BEFORE_PROBE, _PROBE_SECONDS = 17, 14
_MAX_UNANSWERED_SECONDS = 28
_TCP_INFO = struct.Struct("=2xBB20xI24xII")  # retransmits, probes, unacked, last_data_recv, last_ack_recv


class Liveness:
    """Of one node. Its connections share it, so that the busy ones vouch for the idle ones."""

    def __init__(self, probe: Callable[[float], Awaitable[bool]]) -> None:
        """`probe` says whether the node gives any sign of life before a deadline."""
        self.heard_at = self._failed_at = 0.0
        self._probe, self._is_probing = probe, False

    async def until_lost(self, connection: socket.socket) -> None:
        """Keep-alives stop while data waits to be sent, and TCP_USER_TIMEOUT would also end a pause of the reader."""
        while True:
            if sys.platform == "linux":
                try:
                    info = connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _TCP_INFO.size)
                except OSError:  # it was closed
                    return
                retransmits, probes, in_flight, *ages = _TCP_INFO.unpack(info)
                silence = min(ages) / 1000
                if max(retransmits, probes) >= 2 and silence >= _MAX_UNANSWERED_SECONDS:
                    return
                if in_flight:
                    self.heard_at = max(self.heard_at, time.monotonic() - silence)
            await sleep(CHECK_SECONDS)

    async def until_hung(self, waiting_since: float) -> None:
        while self._failed_at < (since := max(waiting_since, self.heard_at)) + _SILENCE_BEFORE_PROBE:
            if self._is_probing or time.monotonic() < since + _SILENCE_BEFORE_PROBE:
                await sleep(CHECK_SECONDS)
                continue
            self._is_probing = True
            try:
                if await self._probe(after(_PROBE_SECONDS)):
                    self.heard_at = time.monotonic()
                else:
                    self._failed_at = time.monotonic()
            finally:
                self._is_probing = False

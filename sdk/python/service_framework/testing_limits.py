"""Limits: `max_concurrency` in the test kit, by the rules of a node (src/calls/registry/concurrency_limiter.hpp).

Threads: the SimulatedLoop.
"""

from __future__ import annotations

import asyncio
import collections

from .node import Params
from .rpc_error import Errc, RpcError


class Limits:
    def __init__(self, overrides: Params) -> None:
        """`overrides` is `methods` of service.toml."""
        self._overrides = overrides
        self._running: collections.Counter[str] = collections.Counter()
        self._waiting: dict[str, list[asyncio.Future[None]]] = collections.defaultdict(list)
        self._methods: dict[int, str] = {}  # of the calls that count, by the id of `invoke`
        self._continuing: set[int] = set()

    async def admit(self, method: str, declared: int) -> bool:
        """Waits until a call may start. Returns whether the method has a limit; `begin` or `release` must then follow."""
        limit = self._overrides.get(method, {}).get("max_concurrency", declared)
        if not limit:
            return False
        if self._running[method] < limit:
            self._running[method] += 1
            return True
        waiting = self._waiting[method]
        if len(waiting) >= 2 * limit:
            raise RpcError(Errc.overloaded, f"{method} is at its max_concurrency; retry later", {"retry_after": 1})
        turn: asyncio.Future[None] = asyncio.Future()
        waiting.append(turn)
        try:
            await asyncio.wait({turn})
        except asyncio.CancelledError:
            if turn.done():
                self.release(method)
            else:
                waiting.remove(turn)
            raise
        return True

    def release(self, method: str) -> None:
        if self._waiting[method]:
            self._waiting[method].pop(0).set_result(None)
        else:
            self._running[method] -= 1

    def begin(self, id: int, method: str) -> None:
        self._methods[id] = method

    def note_continuation(self, params: Params) -> None:
        self._continuing.add(params["id"])

    def note_response(self, id: int) -> None:
        if id not in self._continuing:
            self.note_end({"id": id})

    def note_end(self, params: Params) -> None:
        if method := self._methods.pop(params["id"], None):
            self.release(method)

"""CachedResults: invalidates cached results of methods with `cache_ttl`, of this service or any other.

Use it when the data behind the results has changed: `self.cache.invalidate("prices/get")`. It takes effect at once
on this node, and within a second on all others.

Threads: any.
"""

from __future__ import annotations

import asyncio
from typing import Any, Callable

from .codec import to_send


class CachedResults:
    def __init__(self, notify: Callable[[dict[str, Any]], None]) -> None:
        self._notify = notify
        self._loop = asyncio.get_running_loop()

    def invalidate(self, method: str, params: dict[str, Any] | list[Any] | None = None) -> None:
        """Invalidates all results of `method` ("service/method"), or only those for `params`, in any spelling."""
        self._send({"method": method, "params": params})

    def invalidate_service(self, service: str) -> None:
        self._send({"service": service})

    def invalidate_tag(self, tag: str) -> None:
        """Invalidates the results of all methods that have `tag` in their `cache_tags`."""
        self._send({"tag": tag})

    def _send(self, results: dict[str, Any]) -> None:
        params = {"results": to_send(results, "results")}
        try:
            here = asyncio.get_running_loop() is self._loop
        except RuntimeError:
            here = False
        if here:  # at once, so that the node gets it before the calls that follow
            self._notify(params)
        else:
            self._loop.call_soon_threadsafe(self._notify, params)

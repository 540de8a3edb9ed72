"""CountedWork: what a call of a method with `max_concurrency` has started, and cannot stop, such as a job in a thread.

The caller gets its response when the method ends. If such work is still running, the node is told so first, and counts the
call until `$/ended`.

Threads: the event loop.
"""

from __future__ import annotations

import asyncio
from typing import Any, Callable


class CountedWork:
    def __init__(self, notify: Callable[[str], None]) -> None:
        """`notify` sends a notification about the call."""
        self.loop = asyncio.get_running_loop()
        self._notify = notify
        self._running = 0
        self._has_method_ended = False

    def add(self, work: asyncio.Future[Any]) -> None:
        is_call_counted = self._running or not self._has_method_ended
        if is_call_counted and not work.done():
            self._running += 1
            work.add_done_callback(self._end)

    def end_method(self) -> None:
        """Call it before the response."""
        if self._running and not self._has_method_ended:
            self._notify("$/continues")
        self._has_method_ended = True

    def _end(self, _: object) -> None:
        self._running -= 1
        if self._has_method_ended and not self._running:
            self._notify("$/ended")

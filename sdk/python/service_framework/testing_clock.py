"""Clock: the test kit's simulated time, and how much real time each timer has had.

While a call waits for real work, `now` stands still, so that tests can expect exact times. That real time still counts
for the timers that exist meanwhile, and only for those. When one has had its whole length, `now` moves to it, and the
others are postponed as far as they need to keep the rest of theirs.

Threads: the SimulatedLoop.
"""

from __future__ import annotations

import asyncio
import dataclasses
import heapq
import math
import re
import time
from typing import Any

MOST_LAG = 0.2  # seconds by which a clock that the service reads may stay behind real work
SLACK = 0.05  # a timer keeps its exact time if that costs it less than this share of its length, and of a second
TIMEOUT = re.compile(r"timeout|cancel$|set_exception|_release_waiter", re.I)  # callbacks of asyncio, aiohttp and anyio


def real_time() -> float:
    """Not time.monotonic(), which freezegun and mocks replace."""
    return time.clock_gettime(time.CLOCK_MONOTONIC)


@dataclasses.dataclass
class Timer:
    handle: Any  # an asyncio.TimerHandle
    length: float
    due: float  # on the scale of Clock._passed
    set_at: float  # simulated
    really_set_at: float

    def is_timeout(self) -> bool:
        """Whether it seems to end a wait, unlike a sleep or a heartbeat."""
        callback = getattr(self.handle._callback, "func", self.handle._callback)
        return bool(TIMEOUT.search(getattr(callback, "__qualname__", "")))


class Clock:
    def __init__(self, loop: Any) -> None:
        self.now = 0.0
        self._loop = loop
        self._timers: list[Timer] = []
        self._passed = 0.0  # jumps, and the real time that has counted
        self._lag = 0.0  # the part of it since `now` has last moved
        self._counted_until: float | None = None  # None while real time does not count
        self._is_read = False

    def add(self, handle: asyncio.TimerHandle) -> None:
        self._count()
        length = handle.when() - self.now
        self._timers.append(Timer(handle, length, self._passed + length, self.now, real_time()))

    def timers(self) -> list[Timer]:
        self._timers = [timer for timer in self._timers if timer.handle._scheduled and not timer.handle.cancelled()]
        return self._timers

    def note_reader(self) -> None:
        """A service that reads the clock may compute deadlines of its own, so `now` follows real work for this call."""
        self._is_read = True
        self._count()
        if self._lag > MOST_LAG:
            self._show(self.now + self._lag - MOST_LAG)
            self._lag = MOST_LAG

    def follow_real_time(self) -> float:
        """Counts real time from now on. Returns how much of it is left until the next timer."""
        self._count()
        self._counted_until = real_time()
        first = min(self.timers(), key=lambda timer: timer.due, default=None)
        if first and first.due <= self._passed:
            self._passed, self._lag = first.due, 0.0  # a delay of the kit does not count against the others
            self._show(max(self.now, first.handle.when()))
        elif self._is_read:
            self.note_reader()
        return first.due - self._passed if first else math.inf

    def jump(self, seconds: float) -> None:
        self._counted_until = None
        self.now += seconds
        self._passed += seconds
        if len(self._timers) > 2 * len(self._loop._scheduled):
            self.timers()  # drops those that have ended

    def end_call(self) -> None:
        """Forgets the call's real time, so that it does not bring timers forward in later calls."""
        self._counted_until, self._is_read, self._lag, self._passed = None, False, 0.0, self.now
        for timer in self.timers():
            timer.due = timer.handle.when()

    def _count(self) -> None:
        if self._counted_until is not None:
            seconds = real_time() - self._counted_until
            self._counted_until += seconds
            self._passed += seconds
            self._lag += seconds

    def _show(self, now: float) -> None:
        self.now = now
        for timer in self.timers():
            needed = now + timer.due - self._passed
            if needed - timer.handle.when() > SLACK * min(timer.length, 1):
                timer.handle._when = needed
        heapq.heapify(self._loop._scheduled)

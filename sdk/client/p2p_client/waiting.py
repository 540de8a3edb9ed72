"""Lets one implementation serve blocking and asyncio programs.

All logic is written as coroutines that await only the functions of this module. These yield a `Wait` or a `Work` to a
driver: `run_blocking` below, or `run_async` in async_cluster.py. A driver throws an interrupt (Ctrl-C, or the cancellation
of a task) into the coroutine, which may then wait again in order to clean up.
"""

from __future__ import annotations

import math
import select
import sys
import time
import types
from collections.abc import Callable, Coroutine, Generator
from typing import Any, NamedTuple, TypeVar, cast

T = TypeVar("T")
Steps = Coroutine[Any, Any, T]
READ, WRITE, NEVER = 1, 4, math.inf  # POLLIN and POLLOUT, which Windows lacks
_LONGEST_POLL = 86400.0  # poll(2) counts milliseconds in 32 bits
_LONGEST_SELECT = 0.2  # on Windows, Ctrl-C takes effect only when select returns


class Wait(NamedTuple):
    """The reply is the set of descriptors that are ready. It may be empty before the deadline."""
    events: dict[int, int]
    deadline: float


class Work(NamedTuple):
    """A function that may block. The reply is its result."""
    function: Callable[[], Any]
    may_abandon: bool  # it uses nothing that an interrupted caller closes


@types.coroutine
def _ask(request: Wait | Work) -> Generator[Wait | Work, Any, Any]:
    return (yield request)


def after(seconds: float | None) -> float:
    return NEVER if seconds is None else time.monotonic() + seconds


async def ready(fd: int, events: int, deadline: float) -> bool:
    """False at the deadline."""
    while not await _ask(Wait({fd: events}, deadline)):
        if time.monotonic() >= deadline:
            return False
    return True


async def sleep(seconds: float) -> None:
    """With 0, it only lets other tasks run."""
    deadline = after(seconds)
    await _ask(Wait({}, deadline))
    while time.monotonic() < deadline:
        await _ask(Wait({}, deadline))


async def blocking(function: Callable[[], T], may_abandon: bool = False) -> T:
    return cast(T, await _ask(Work(function, may_abandon)))


class Tasks:
    """Runs coroutines side by side. The first exception of any of them ends `run`; leaving the `with` block closes the rest.
    After an interrupt, `run` can be called again."""

    def __init__(self) -> None:
        self._waits: dict[Steps[None], Wait | None] = {}  # None: not begun

    def __enter__(self) -> Tasks:
        return self

    def __exit__(self, *_: object) -> None:
        while self._waits:
            self._waits.popitem()[0].close()

    def start(self, steps: Steps[None]) -> None:
        self._waits[steps] = None

    async def run(self, until: Callable[[], bool] = lambda: False, deadline: float = NEVER) -> None:
        while self._waits and not until() and time.monotonic() < deadline:
            waits = [wait or Wait({}, 0) for wait in self._waits.values()]
            events = {fd: mask for wait in waits for fd, mask in wait.events.items()}
            found = await _ask(Wait(events, min(deadline, *(wait.deadline for wait in waits))))
            now = time.monotonic()
            for steps, wait in list(self._waits.items()):
                if wait is None:
                    await self._advance(steps, None)
                elif (own := found & wait.events.keys()) or now >= wait.deadline:
                    await self._advance(steps, own)

    async def _advance(self, steps: Steps[None], reply: object) -> None:
        del self._waits[steps]
        try:
            request = steps.send(reply)
            while isinstance(request, Work):
                try:
                    reply = await _ask(request)
                except BaseException as error:
                    request = steps.throw(error)
                else:
                    request = steps.send(reply)
            self._waits[steps] = request
        except StopIteration:
            pass


def select_ready(events: dict[int, int], seconds: float | None) -> set[int]:
    """For Windows, which has no poll, and reports a failed connect as an exceptional condition."""
    if not events:
        time.sleep(seconds or 0)
        return set()
    readers, writers = ([fd for fd, mask in events.items() if mask & wanted] for wanted in (READ, WRITE))
    return {fd for found in select.select(readers, writers, list(events), seconds) for fd in found}


def _poll(wait: Wait) -> set[int]:
    if sys.platform == "win32":
        return select_ready(wait.events, max(0.0, min(wait.deadline - time.monotonic(), _LONGEST_SELECT)))
    poller = select.poll()
    for fd, events in wait.events.items():
        poller.register(fd, events)
    return {fd for fd, _ in poller.poll(1000 * max(0.0, min(wait.deadline - time.monotonic(), _LONGEST_POLL)))}


def run_blocking(steps: Steps[T]) -> T:
    try:
        request = steps.send(None)
        while True:
            try:
                reply = request.function() if isinstance(request, Work) else _poll(request)
            except BaseException as error:
                request = steps.throw(error)
            else:
                request = steps.send(reply)
    except StopIteration as end:
        return cast(T, end.value)
    finally:
        steps.close()

"""Background: the tasks and timers of a service. They run in the background and end before `cleanup()`.

They call other services under the service's own identity, even when a caller's request has started them.
"""

from __future__ import annotations

import asyncio
import contextvars
import functools
import inspect
import os
from typing import Any, Callable, Coroutine

from .call_context import Context, current
from .threads import Threads

Ticker = Callable[[], Any]
FAILURES_GAUGE = "p2p_timer_failures:"  # followed by the name of the timer


class Background:
    def __init__(
        self,
        threads: Threads,
        failed: Callable[[str, BaseException], None],
        set_gauge: Callable[[str, float], None] = lambda name, value: None,
    ) -> None:
        self._threads = threads
        self._failed = failed  # called for each exception, with a message
        self._tasks: set[asyncio.Task[Any]] = set()
        self._set_gauge = set_gauge
        self._failures: dict[str, dict[object, int]] = {}  # in a row, by name and timer
        self._resumed = asyncio.Event()  # clear while timers are held
        self._resumed.set()
        self._running = 0  # timers in the middle of a run
        self._when_held: list[Callable[[], None]] = []

    def spawn(self, work: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
        own = contextvars.copy_context()
        own.run(current.set, Context())
        task = own.run(asyncio.get_running_loop().create_task, work)
        self._tasks.add(task)
        task.add_done_callback(self._end)
        return task

    def every(self, seconds: float, tick: Ticker) -> asyncio.Task[Any]:
        return self.spawn(self._repeat(seconds, tick))

    def hold_timers(self, done: Callable[[], None]) -> None:
        """No timer begins a run until `resume_timers`. Calls `done` when those that are running have finished."""
        self._resumed.clear()
        self._when_held.append(done)
        self._end_holding()

    def resume_timers(self) -> None:
        self._resumed.set()
        self._end_holding()

    def _end_holding(self) -> None:
        while self._when_held and (not self._running or self._resumed.is_set()):
            self._when_held.pop()()

    async def _repeat(self, seconds: float, tick: Ticker) -> None:
        name, timer = _name_of(tick), object()
        try:
            while True:
                while not self._resumed.is_set():  # they may be held again before this task wakes
                    await self._resumed.wait()
                self._running += 1
                try:
                    await self._run(tick)
                except Exception as error:
                    self._count(name, timer, failed=True)
                    self._failed(f"timer failed and will run again as scheduled: {name}", error)
                else:
                    self._count(name, timer, failed=False)
                finally:
                    self._running -= 1
                    self._end_holding()
                await asyncio.sleep(seconds)
        finally:
            self._count(name, timer, failed=False)

    def _count(self, name: str, timer: object, *, failed: bool) -> None:
        """Of several timers with one name, the node learns about the one that has failed most often."""
        counts = self._failures.pop(name, {})
        before = counts.pop(timer, 0)
        if failed:
            counts[timer] = before + 1
        if counts:
            self._failures[name] = counts
        if failed or before:
            self._set_gauge(FAILURES_GAUGE + name, max(counts.values(), default=0))

    async def _run(self, tick: Ticker) -> None:
        result = tick() if inspect.iscoroutinefunction(inspect.unwrap(tick)) else await self._threads.run(tick)
        if inspect.isawaitable(result):
            result = await result
        # An `async def` may return further work. A task that it has started runs by itself, and may never end.
        while inspect.isawaitable(result) and not asyncio.isfuture(result):
            result = await result
        if inspect.isgenerator(result) or inspect.isasyncgen(result):
            raise TypeError("every() cannot run a generator; pass a function that iterates over it")

    def _end(self, task: asyncio.Task[Any]) -> None:
        self._tasks.discard(task)
        error = None if task.cancelled() else task.exception()
        if error:
            self._failed("background task failed", error)

    async def stop(self, seconds: float) -> None:
        """Cancels all tasks and waits up to `seconds` for them to end."""
        for task in self._tasks:
            task.cancel()
        if self._tasks:
            await asyncio.wait(self._tasks, timeout=seconds)


def _name_of(tick: Ticker) -> str:
    """`scan`, or `lambda at main.py:12`."""
    while isinstance(tick, functools.partial):
        tick = tick.func
    if inspect.isfunction(tick) and tick.__name__ == "<lambda>":
        return f"lambda at {os.path.basename(tick.__code__.co_filename)}:{tick.__code__.co_firstlineno}"
    name = getattr(tick, "__name__", None)
    return name if isinstance(name, str) else type(tick).__name__

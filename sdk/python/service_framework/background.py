"""Background: the tasks and timers of a service. They run in the background and end before `cleanup()`.

They call other services under the service's own identity, even when a caller's request has started them.
"""

from __future__ import annotations

import asyncio
import contextvars
import functools
import inspect
import math
import os
from typing import Any, Callable, Coroutine, NamedTuple

from .call_context import Context, current
from .cancel_requests import CancelRequests
from .outgoing_call import OutgoingCall
from .threads import Threads

Ticker = Callable[[], Any]
FAILURES_GAUGE = "p2p_timer_failures:"  # followed by the name of the timer
MOST_CRASHES = 1000  # names of tasks; further ones share the name "other"
STEADY_RUN = 10.0  # seconds; a task that has run this long has replaced a crashed one with its name
LONG_RUN = 1.0  # seconds; the node hears of timers whose run has taken longer


class TimerRun(NamedTuple):
    name: str
    interval: float
    began: float  # by the loop's clock


class Crash:
    restarted_at = math.inf  # when a task with the same name was started next, by the loop's clock


class Background:
    def __init__(
        self,
        threads: Threads,
        failed: Callable[[str, BaseException], None],
        set_gauge: Callable[[str, float], None] = lambda name, value: None,
    ) -> None:
        self._threads = threads
        self._failed = failed  # called for each exception, with a message
        self._tasks: dict[Any, CancelRequests] = {}
        self._set_gauge = set_gauge
        self._failures: dict[str, dict[object, int]] = {}  # in a row, by name and timer
        self._resumed = asyncio.Event()  # clear while timers are held
        self._resumed.set()
        self._running: dict[object, TimerRun] = {}  # by timer
        self._crashes: dict[str, Crash] = {}  # the last one, by the name of the task
        self._when_held: list[Callable[[], None]] = []

    def spawn(self, work: Coroutine[Any, Any, Any], place: str = "") -> asyncio.Task[Any]:
        """`place` is where the service has started it. That tells the tasks of a function such as `wait_for` apart."""
        if isinstance(work, OutgoingCall):
            work.leave_method()
        return self._start(work, f"{_name_of(work)} at {place}" if _is_of_asyncio(work) else _name_of(work))

    def every(self, seconds: float, tick: Ticker) -> asyncio.Task[Any]:
        return self._start(self._repeat(seconds, tick), _name_of(tick))

    def _start(self, work: Coroutine[Any, Any, Any], name: str) -> asyncio.Task[Any]:
        own = contextvars.copy_context()
        own.run(current.set, Context())
        task = own.run(asyncio.get_running_loop().create_task, work)
        self._tasks[task] = CancelRequests(task)
        if crash := self._crashes.get(name):
            crash.restarted_at = min(crash.restarted_at, task.get_loop().time())
        task.add_done_callback(functools.partial(self._end, name, crash))
        return task

    def report(self) -> dict[str, Any]:
        """The response to `ping`."""
        now = asyncio.get_running_loop().time()
        runs = [{"name": run.name, "interval_ms": _milliseconds(run.interval), "duration_ms": _milliseconds(now - run.began)}
                for run in self._running.values() if now - run.began > LONG_RUN]
        crashed = [name for name, crash in self._crashes.items() if now - crash.restarted_at < STEADY_RUN]
        lists = {"running_timers": runs, "crashed_tasks": crashed}
        return {name: entries for name, entries in lists.items() if entries}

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
        name, timer = _name_of(tick), asyncio.current_task()
        try:
            while True:
                while not self._resumed.is_set():  # they may be held again before this task wakes
                    await self._resumed.wait()
                self._running[timer] = TimerRun(name, float(seconds), asyncio.get_running_loop().time())
                try:
                    await self._run(tick)
                except (GeneratorExit, KeyboardInterrupt, SystemExit):  # the process is ending
                    raise
                except BaseException as error:
                    if not isinstance(error, Exception) and self._tasks[timer].is_pending:
                        raise
                    self._count(name, timer, failed=True)
                    self._failed(f"timer failed and will run again as scheduled: {name}", error)
                else:
                    self._count(name, timer, failed=False)
                finally:
                    del self._running[timer]
                    self._end_holding()
                await asyncio.sleep(seconds)
                self._tasks[timer].forget()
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

    def _end(self, name: str, earlier_crash: Crash | None, task: asyncio.Task[Any]) -> None:
        """A task counts as crashed until one with the same name, started after the crash, has succeeded or keeps running."""
        if self._tasks.pop(task).is_pending and task.cancelled():
            return
        try:
            task.result()
        except BaseException as error:
            self._crashes[name if len(self._crashes) < MOST_CRASHES else "other"] = Crash()
            self._failed("background task failed", error)
        else:
            if self._crashes.get(name) is earlier_crash:
                self._crashes.pop(name, None)

    async def stop(self, seconds: float) -> None:
        """Cancels all tasks and waits up to `seconds` for them to end."""
        for task in self._tasks:
            task.cancel()
        if self._tasks:
            await asyncio.wait(self._tasks, timeout=seconds)


def _is_of_asyncio(work: object) -> bool:
    return inspect.iscoroutine(work) and os.path.dirname(work.cr_code.co_filename) == os.path.dirname(asyncio.__file__)


def _milliseconds(seconds: float) -> int:
    return round(min(1e15, max(0.0, seconds * 1000)))  # an interval may be infinite


def _name_of(tick: object) -> str:
    """`scan`, or `lambda at main.py:12`."""
    while isinstance(tick, functools.partial):
        tick = tick.func
    if inspect.isfunction(tick) and tick.__name__ == "<lambda>":
        return f"lambda at {os.path.basename(tick.__code__.co_filename)}:{tick.__code__.co_firstlineno}"
    name = getattr(tick, "__name__", None)
    return name if isinstance(name, str) else type(tick).__name__

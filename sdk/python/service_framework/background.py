"""Background: the tasks and timers of a service. They run in the background and end before `cleanup()`.

They call other services under the service's own identity, even when a caller's request has started them.
"""

from __future__ import annotations

import asyncio
import contextvars
import inspect
from typing import Any, Callable, Coroutine

from .call_context import Context, current
from .threads import Threads

Ticker = Callable[[], Any]


class Background:
    def __init__(self, threads: Threads, failed: Callable[[str, BaseException], None]) -> None:
        self._threads = threads
        self._failed = failed  # called for each exception, with a message
        self._tasks: set[asyncio.Task[Any]] = set()

    def spawn(self, work: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
        own = contextvars.copy_context()
        own.run(current.set, Context())
        task = own.run(asyncio.get_running_loop().create_task, work)
        self._tasks.add(task)
        task.add_done_callback(self._end)
        return task

    def every(self, seconds: float, tick: Ticker) -> asyncio.Task[Any]:
        return self.spawn(self._repeat(seconds, tick))

    async def _repeat(self, seconds: float, tick: Ticker) -> None:
        while True:
            try:
                await self._run(tick)
            except Exception as error:
                self._failed("timer failed and will run again as scheduled", error)
            await asyncio.sleep(seconds)

    async def _run(self, tick: Ticker) -> None:
        if inspect.iscoroutinefunction(inspect.unwrap(tick)):
            await tick()
        else:
            await self._threads.run(tick)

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

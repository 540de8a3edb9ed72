"""Threads: a thread pool for work that would block the event loop: methods with a plain `def`, and `run_blocking`."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import queue
import threading
from typing import Any, Callable

from .rpc_error import Errc, RpcError

COUNT = 4
MOST_LOST = 32  # cancelled jobs that are still running; with more of them the node ends the process
MOST_WAITING = 256


class Job(asyncio.Future[Any]):
    """The result of a function in a thread. It can be cancelled only before the function has started."""

    begun = False
    lost: Callable[[], None] | None = None  # called when it is cancelled while it runs

    def cancel(self, *args: Any, **named: Any) -> bool:
        if self.begun and self.lost and not self.done():
            self.lost()
            self.lost = None
        return not self.begun and super().cancel(*args, **named)

    def end(self, result: Any, error: BaseException | None) -> None:
        if self.done():  # cancelled just when the thread took it
            return
        if error is None:
            self.set_result(result)
        elif isinstance(error, StopIteration):  # a future rejects it, since it would end the awaiting coroutine
            self.set_exception(RuntimeError("StopIteration"))
        else:
            self.set_exception(error)


class Threads:
    """The pool. Its threads are daemons, so a function that never returns does not keep the process from ending."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._jobs: queue.SimpleQueue[tuple[Job, Callable[[], Any]]] = queue.SimpleQueue()
        self._count = self._lost = 0

    def run(self, function: Callable[..., Any], /, *args: Any, **named: Any) -> Job:
        """Runs `function` in a thread, with the caller's `context()`. Raises RpcError when too many jobs wait."""
        if self._jobs.qsize() >= MOST_WAITING:
            message = f"{MOST_WAITING} jobs are already waiting for a thread; retry later"
            raise RpcError(Errc.overloaded, message, {"retry_after": 1, "sent": True})
        job, context = Job(loop=self._loop), contextvars.copy_context()
        self._jobs.put((job, lambda: context.run(function, *args, **named)))
        job.lost = self._replace
        self._begin()
        return job

    def _replace(self) -> None:
        """Adds a thread, because the one with the cancelled job may never become free."""
        self._lost = min(self._lost + 1, MOST_LOST)
        self._begin()

    def _begin(self) -> None:
        if self._count < COUNT + self._lost:
            self._count += 1
            threading.Thread(target=self._work, name=f"service-{self._count}", daemon=True).start()

    def _work(self) -> None:
        while True:
            job, function = self._jobs.get()
            if job.cancelled():
                continue
            job.begun = True
            result, error = None, None
            try:
                result = function()
            except BaseException as raised:
                error = raised
            with contextlib.suppress(RuntimeError):  # the loop is closed: the process is ending
                self._loop.call_soon_threadsafe(job.end, result, error)
            del job, function, result, error  # or they would be kept until the next job

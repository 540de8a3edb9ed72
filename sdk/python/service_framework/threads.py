"""Threads: a thread pool for work that would block the event loop: methods with a plain `def`, and `run_blocking`."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import itertools
import queue
import threading
from typing import Any, Callable

from .call_context import current
from .rpc_error import Errc, RpcError

COUNT = 4
MOST_LOST = 32  # cancelled jobs that are still running; with more of them the node ends the process
MOST_WAITING = 256
# Each thread reserves 8 MiB for its stack, and the node lets a process reserve only 1 GiB more per second
# (src/runtime/host/group_usage.hpp). Beyond that, any allocation fails. So all threads but the first ones start slowly.
FIRST_THREADS = 32
START_PAUSE = 0.03  # seconds


class Job(asyncio.Future[Any]):
    """The result of a function in a thread. It can be cancelled only before the function has started."""

    claim: threading.Lock  # taken by whichever comes first: the thread or the cancellation
    is_cancellable = True
    lost: Callable[[Job], None] | None = None  # called when it is cancelled while it runs

    def cancel(self, *args: Any, **named: Any) -> bool:
        if self.done() or not self.is_cancellable:
            return False
        if self.claim.acquire(blocking=False):
            return super().cancel(*args, **named)
        if self.lost:
            self.lost(self)
            self.lost = None
        return False

    def end(self, result: Any, error: BaseException | None) -> None:
        if error is None:
            self.set_result(result)
        elif isinstance(error, StopIteration):  # a future rejects it, since it would end the awaiting coroutine
            self.set_exception(RuntimeError("StopIteration"))
        else:
            self.set_exception(error)


class Threads:
    """The pool. Its threads are daemons, so a function that never returns does not keep the process from ending."""

    def __init__(self, count: int = COUNT, *, name: str = "service", most_lost: int = MOST_LOST) -> None:
        self.on_job: Callable[[Job], object] | None = None  # lets the test kit see each job
        self._loop = asyncio.get_running_loop()
        self._jobs: queue.SimpleQueue[tuple[Job, Callable[[], Any]] | None] = queue.SimpleQueue()  # None ends a thread
        self._names = (f"{name}-{number}" for number in itertools.count(1))
        self._wanted, self._most_lost = count, most_lost
        self._count = self._lost = 0
        self._is_pausing = False

    def run(self, function: Callable[..., Any], /, *args: Any, **named: Any) -> Job:
        """Runs `function` in a thread, with the caller's `context()`. Raises RpcError when too many jobs wait."""
        if self._jobs.qsize() >= MOST_WAITING:
            raise _overloaded(f"{MOST_WAITING} jobs are already waiting for a thread; retry later")
        self._begin()
        if not self._count:
            raise _overloaded("the process cannot start another thread; retry later, or raise limits.tasks in service.toml")
        job, context = Job(loop=self._loop), contextvars.copy_context()
        job.claim, job.lost = threading.Lock(), self._replace
        self._jobs.put((job, lambda: context.run(function, *args, **named)))
        if work := current.get()._work:
            work.add(job)
        if self.on_job:
            self.on_job(job)
        return job

    def close(self) -> None:
        """Ends the threads when they have run all jobs so far."""
        self._shrink_to(0)

    def _replace(self, job: Job) -> None:
        """Adds a thread until the cancelled job ends, because it may never do so."""
        if self._lost < self._most_lost:
            self._lost += 1
            job.add_done_callback(self._end_replacement)
            self._begin()

    def _end_replacement(self, _: object) -> None:
        self._lost -= 1
        self._shrink_to(self._wanted + self._lost)

    def _shrink_to(self, count: int) -> None:
        while self._count > count:
            self._count -= 1
            self._jobs.put(None)

    def _begin(self) -> None:
        if self._count >= self._wanted + self._lost or self._is_pausing:
            return
        with contextlib.suppress(RuntimeError):  # at a limit of the system, the existing threads do the work
            threading.Thread(target=self._work, name=next(self._names), daemon=True).start()
            self._count += 1
        if self._count >= FIRST_THREADS:
            self._is_pausing = True
            self._loop.call_later(START_PAUSE, self._end_pause)

    def _end_pause(self) -> None:
        self._is_pausing = False
        if self._jobs.qsize():
            self._begin()

    def _work(self, depth: int = 3) -> None:
        if depth:  # in a test, freezegun shows the real time to code that is within five frames of the module threading
            return self._work(depth - 1)
        while entry := self._jobs.get():
            self._run_job(*entry)
            del entry  # or its arguments and result would be kept until the next job

    def _run_job(self, job: Job, function: Callable[[], Any]) -> None:
        if not job.claim.acquire(blocking=False):
            return
        result, error = None, None
        try:
            result = function()
        except BaseException as raised:
            error = raised
        with contextlib.suppress(RuntimeError):  # the loop is closed: the process is ending
            self._loop.call_soon_threadsafe(job.end, result, error)
        del job, error  # the error's traceback has this frame: no cycle


def _overloaded(message: str) -> RpcError:
    return RpcError(Errc.overloaded, message, {"retry_after": 1, "sent": True})

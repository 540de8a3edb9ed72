"""SimulatedLoop: the test kit's event loop. Its clock stands still, and jumps from timer to timer when a test asks for it.

It runs in a thread of its own, so that a test may have another event loop or none.

Threads, child processes and sockets take real time. `finish` therefore lets the clock follow real time while there are
any. `advance` waits for jobs in threads and for child processes, but for each at most `job_wait` seconds, since some never
end. It cannot know whether a socket will become readable, and waits `io_wait` seconds before each jump.
"""

from __future__ import annotations

import asyncio
import contextvars
import selectors
import threading
import time
from typing import Any, Callable, Coroutine, TypeVar

from .threads import Threads

T = TypeVar("T")
POLL = 0.01  # seconds between checks of jobs and child processes
STUCK = 60.0  # seconds for which the loop may be busy without a break
TICK = 1e-6  # timers that are so close run together, so that rounding does not lose the last one
POOLS = ("service-", "asyncio")  # the names of threads that are idle when they have no job

owner: contextvars.ContextVar[SimulatedLoop | None] = contextvars.ContextVar("service_framework.testing", default=None)


class ServiceFailure(AssertionError):
    """Something failed that no caller would see, such as a timer. `__cause__` is the first exception."""


class _Selector(selectors.DefaultSelector):
    idle: Callable[[float | None], float]

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        events = super().select(0)
        return events if events or timeout == 0 else super().select(self.idle(timeout))


class _EndOfPool(Exception):
    """Stands in the queue of a thread pool in place of a job, and ends the thread that takes it."""

    def cancelled(self) -> bool:
        raise self


class _Task(asyncio.Task[Any]):
    def cancel(self, *args: Any, **named: Any) -> bool:
        """asyncio forgets the unseen exception of a task that is cancelled after its end, as cleanup() often does."""
        return not self.done() and super().cancel(*args, **named)


class SimulatedLoop(asyncio.SelectorEventLoop):
    def __init__(self, job_wait: float, io_wait: float, failed: Callable[[str, BaseException | None], None]) -> None:
        self._sockets = _Selector()
        self._sockets.idle = self._idle
        super().__init__(self._sockets)
        self._clock_resolution = TICK
        self._job_wait, self._io_wait, self._failed = job_wait, io_wait, failed
        self._now = self._until = 0.0
        self._moved = self._was_idle = time.monotonic()
        self._awaited: asyncio.Task[Any] | None = None  # by finish()
        self._settled: threading.Event | None = None  # None while the test does not wait
        self._jobs: list[tuple[float, Callable[[], bool]]] = []  # when each began, and whether it has ended
        self._failed_tasks: list[asyncio.Task[Any]] = []
        self._pool: Threads | None = None
        self._other_threads = set(threading.enumerate())
        self.ignore_open_sockets()
        self.set_exception_handler(lambda _, event: failed(event["message"], event.get("exception")))
        self._thread = threading.Thread(target=self._serve, name="service-loop", daemon=True)
        self._thread.start()

    # ---- for the test's thread

    def finish(self, work: Coroutine[Any, Any, T]) -> T:
        """Runs `work`, and moves the clock as far as it needs."""
        tasks: list[asyncio.Task[T]] = []

        def begin() -> None:
            self._awaited = asyncio.Task(work, loop=self)
            # The waits for what it has started begin at its end.
            self._awaited.add_done_callback(lambda _: setattr(self, "_moved", time.monotonic()))
            tasks.append(self._awaited)

        self._settle(begin)
        return tasks[0].result()

    def advance(self, seconds: float) -> None:
        def begin() -> None:
            self._until = self._now + seconds

        self._settle(begin)

    def end(self) -> None:
        """Ends the threads, and reports the tasks whose exception nobody has looked at."""
        self.call_soon_threadsafe(self.stop)
        self._thread.join(STUCK)
        for task in self._failed_tasks:
            if getattr(task, "_log_traceback"):
                self._failed("a task failed and was never awaited", task.exception())
        pool: Any = self._pool
        for _ in range(pool._count if pool else 0):
            pool._jobs.put((_EndOfPool(), None))
        if not self._thread.is_alive():
            self.close()

    def _settle(self, begin: Callable[[], None]) -> None:
        if threading.current_thread() is self._thread:
            raise RuntimeError("a replacement cannot use the harness of the service that has called it")
        settled = threading.Event()

        def step() -> None:
            owner.set(self)
            self._settled, self._moved = settled, time.monotonic()
            begin()

        self._was_idle = time.monotonic()
        self.call_soon_threadsafe(step)
        while not settled.wait(1):
            if time.monotonic() - self._was_idle > STUCK:
                raise ServiceFailure(f"the service has kept its event loop busy for {STUCK:g} s; use run_blocking for long work")

    # ---- the clock

    def time(self) -> float:
        return self._now

    def _serve(self) -> None:
        while True:
            try:
                return self.run_forever()
            except (SystemExit, KeyboardInterrupt) as error:
                self._failed("the service exited its process", error)

    def _idle(self, gap: float | None) -> float:
        """Called when nothing is ready to run, `gap` seconds before the next timer. Returns the real time to wait."""
        real = self._was_idle = time.monotonic()
        if self._settled is None:
            return STUCK
        self._jobs = [(began, has_ended) for began, has_ended in self._jobs if not has_ended()]
        if self._awaited and not self._awaited.done():
            if gap is None or ((self._jobs or self._may_be_woken()) and real - self._moved < gap):
                return POLL
            return self._jump(gap)
        if any(real - min(began, self._moved) < self._job_wait for began, _ in self._jobs):
            return POLL
        if self._may_be_woken() and real - self._moved < self._io_wait:
            return POLL
        if gap is not None and self._now + gap <= self._until + TICK:
            return self._jump(gap)
        self._now = max(self._now, self._until)
        self._settled.set()
        self._settled = self._awaited = None
        return 0

    def _jump(self, seconds: float) -> float:
        if not getattr(self, "_ready"):  # a thread may have added a callback just before its end
            self._now += seconds
            self._moved = time.monotonic()
        return 0

    # ---- work that takes real time

    def ignore_open_sockets(self) -> None:
        """Declares that the sockets opened so far are the kit's."""
        self._own_sockets = len(self._sockets.get_map())

    def _may_be_woken(self) -> bool:
        threads = set(threading.enumerate()) - self._other_threads
        return len(self._sockets.get_map()) > self._own_sockets or any(not one.name.startswith(POOLS) for one in threads)

    def _watch(self, job: asyncio.Future[T]) -> asyncio.Future[T]:
        self._jobs.append((time.monotonic(), job.done))
        return job

    def watch_pool(self, pool: Threads) -> None:
        """Waits for the jobs of `pool`, and lets end() stop its threads, which otherwise last as long as the process."""
        run, work = pool.run, pool._work

        def work_until_end() -> None:
            try:
                work()
            except _EndOfPool:
                pass

        vars(pool).update(run=lambda *args, **named: self._watch(run(*args, **named)), _work=work_until_end)
        self._pool = pool

    def run_in_executor(self, *args: Any, **named: Any) -> asyncio.Future[Any]:
        return self._watch(super().run_in_executor(*args, **named))

    async def subprocess_exec(self, *args: Any, **named: Any) -> Any:
        return self._watch_process(await super().subprocess_exec(*args, **named))

    async def subprocess_shell(self, *args: Any, **named: Any) -> Any:
        return self._watch_process(await super().subprocess_shell(*args, **named))

    def _watch_process(self, made: tuple[asyncio.SubprocessTransport, Any]) -> Any:
        self._jobs.append((time.monotonic(), lambda: made[0].get_returncode() is not None))
        return made

    def create_task(self, *args: Any, **named: Any) -> asyncio.Task[Any]:
        task = super().create_task(*args, **named) if self.get_task_factory() else _Task(*args, loop=self, **named)
        task.add_done_callback(self._keep_if_failed)
        return task

    def _keep_if_failed(self, task: asyncio.Task[Any]) -> None:
        if getattr(task, "_log_traceback"):  # exception() would mark the exception as seen
            self._failed_tasks.append(task)

"""SimulatedLoop: the test kit's event loop. Its clock stands still, and jumps from timer to timer when a test asks for it.

It runs in a thread of its own, so that a test may have another event loop or none.

Threads, child processes and sockets take real time. While there are any, `finish` lets timers run by real time
(testing_clock.py), and `advance` holds the clock for a limited time (testing_work.py).
"""

from __future__ import annotations

import asyncio
import contextvars
import dataclasses
import selectors
import sys
import threading
from typing import Any, Callable, Coroutine, TypeVar

from . import standard_library
from .stream_threads import StreamThreads
from .testing_clock import Clock, real_time
from .testing_outer_loop import has_sockets, loop_of_test, run_ready
from .testing_work import RealWork
from .threads import Threads

T = TypeVar("T")
POLL = 0.01  # seconds between checks of jobs and child processes
STUCK = 60.0  # seconds for which the loop may be busy without a break
TICK = 1e-6  # timers that are so close run together, so that rounding does not lose the last one
TURN = 0.001  # seconds between iterations of the test's own loop
QUIET = 0.5  # seconds of a step after which the test's loop runs even if it has no sockets
INSIDE = ("asyncio.tasks", "asyncio.locks", "asyncio.queues", "asyncio.taskgroups", "asyncio.base_events", "service_framework.")

owner: contextvars.ContextVar[SimulatedLoop | None] = contextvars.ContextVar("service_framework.testing", default=None)


class ServiceFailure(AssertionError):
    """Something failed that no caller would see, such as a timer. `__cause__` is the first exception."""


class _Selector(selectors.DefaultSelector):
    idle: Callable[[float | None], float]

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        events = super().select(0)
        return events if events or timeout == 0 else super().select(self.idle(timeout))


class _Task(asyncio.Task[Any]):
    def cancel(self, *args: Any, **named: Any) -> bool:
        """asyncio forgets the unseen exception of a task that is cancelled after its end, as cleanup() often does."""
        return not self.done() and super().cancel(*args, **named)


@dataclasses.dataclass
class _Step:
    """What a test waits for."""

    task: asyncio.Task[Any] | None = None
    settled: threading.Event = dataclasses.field(default_factory=threading.Event)


def _calling_module() -> str:
    return str(sys._getframe(2).f_globals.get("__name__"))


class SimulatedLoop(asyncio.SelectorEventLoop):
    def __init__(self, job_wait: float, io_wait: float, failed: Callable[[str, BaseException | None], None]) -> None:
        self._sockets = _Selector()
        self._sockets.idle = self._idle
        super().__init__(self._sockets)
        self._clock_resolution = TICK
        self._failed = failed
        self._clock = Clock(self)
        self._work = RealWork(self._clock, self._sockets, job_wait, io_wait)
        self._until = 0.0
        self._moved = self._was_idle = real_time()
        self._steps: list[_Step] = []  # a server of the test may use the harness during a step; the last one goes first
        self._failed_tasks: list[asyncio.Task[Any]] = []
        self._pools: tuple[Threads | StreamThreads, ...] = ()
        standard_library.adapt()
        self.set_exception_handler(lambda _, event: failed(event["message"], event.get("exception")))
        self._thread = threading.Thread(target=self._serve, name="service-loop", daemon=True)
        self._thread.start()

    # ---- for the test's thread

    def finish(self, work: Coroutine[Any, Any, T]) -> T:
        """Runs `work`, and moves the clock as far as it needs."""
        tasks: list[asyncio.Task[T]] = []

        def begin() -> None:
            tasks.append(asyncio.Task(work, loop=self))
            tasks[0].add_done_callback(end)
            self._steps[-1].task = tasks[0]

        def end(_: object) -> None:
            self._moved = real_time()  # the waits for what it has started begin at its end
            if len(self._steps) == 1:
                self._clock.end_call()

        self._settle(begin)
        return tasks[0].result()

    def advance(self, seconds: float) -> None:
        def begin() -> None:
            self._until = max(self._until, self._clock.now) + seconds

        self._settle(begin)

    def end(self) -> None:
        """Ends the threads, and reports the tasks whose exception nobody has looked at."""
        self.call_soon_threadsafe(self.stop)
        self._thread.join(STUCK)
        for task in self._failed_tasks:
            if getattr(task, "_log_traceback"):
                self._failed("a task failed and was never awaited", task.exception())
        for pool in self._pools:
            pool.close()
        if not self._thread.is_alive():
            self.close()

    def _settle(self, begin: Callable[[], None]) -> None:
        if threading.current_thread() is self._thread:
            raise RuntimeError("a replacement cannot use the harness of the service that has called it")
        step = _Step()

        def enter() -> None:
            owner.set(self)
            self._steps.append(step)
            self._work.begin_step()
            self._moved = real_time()
            begin()

        self.call_soon_threadsafe(enter)
        self._wait_for(step)

    def _wait_for(self, step: _Step) -> None:
        began = self._was_idle = real_time()
        outer = None if isinstance(loop_of_test(), SimulatedLoop) else loop_of_test()
        while not step.settled.wait(TURN if outer else 1):
            if real_time() - self._was_idle > STUCK:
                raise ServiceFailure(f"the service has kept its event loop busy for {STUCK:g} s; use run_blocking for long work")
            if outer and (has_sockets(outer) or real_time() - began > QUIET):
                run_ready(outer)

    # ---- the clock

    def time(self) -> float:
        if not _calling_module().startswith(("asyncio.", "service_framework.")) and threading.current_thread() is self._thread:
            self._clock.note_reader()
        return self._clock.now

    def call_at(self, *args: Any, **named: Any) -> asyncio.TimerHandle:
        handle = super().call_at(*args, **named)
        self._clock.add(handle)
        return handle

    def _serve(self) -> None:
        while True:
            try:
                return self.run_forever()
            except (SystemExit, KeyboardInterrupt) as error:
                self._failed("the service exited its process", error)

    def _idle(self, gap: float | None) -> float:
        """Called when nothing is ready to run, `gap` seconds before the next timer. Returns the real time to wait."""
        self._was_idle = real_time()
        if not self._steps:
            return STUCK
        self._work.look()
        if getattr(self, "_ready"):  # a thread may have added a callback just before its end
            return 0
        task = self._steps[-1].task
        if task is None or task.done():
            return self._idle_in_background(gap)
        if gap is None or self._work.may_end_a_call():
            return min(POLL, self._clock.follow_real_time())
        self._clock.jump(gap)
        return 0

    def _idle_in_background(self, gap: float | None) -> float:
        held, until = real_time() - self._moved, self._until + TICK
        if self._work.holds_clock(held, until):
            return POLL
        if gap is not None and self._clock.now + gap <= until:
            self._work.give_up(held, until)
            self._clock.jump(gap)
        else:
            self._clock.jump(max(0.0, self._until - self._clock.now))
            self._steps.pop().settled.set()
        self._moved = real_time()
        return 0

    # ---- work that takes real time

    def ignore_open_sockets(self) -> None:
        """Declares that the sockets opened so far are the kit's."""
        self._work.ignore_open_sockets()

    def create_future(self) -> asyncio.Future[Any]:
        future, module = super().create_future(), _calling_module()
        if module == "asyncio.futures":  # wrap_future(): the result comes from a pool, or from another loop
            self._watch(future)
        elif not module.startswith(INSIDE):
            self._work.futures.add(future)
        return future

    def _watch(self, job: asyncio.Future[T]) -> asyncio.Future[T]:
        self._work.jobs.append(job.done)
        return job

    def watch_pools(self, *pools: Threads | StreamThreads) -> None:
        """Waits for the jobs of `pools`, and lets end() stop their threads, which otherwise last as long as the process."""
        self._pools = pools
        for pool in pools:
            pool.on_job = self._watch

    async def subprocess_exec(self, *args: Any, **named: Any) -> Any:
        return self._watch_process(await super().subprocess_exec(*args, **named))

    async def subprocess_shell(self, *args: Any, **named: Any) -> Any:
        return self._watch_process(await super().subprocess_shell(*args, **named))

    def _watch_process(self, made: tuple[asyncio.SubprocessTransport, Any]) -> Any:
        self._work.jobs.append(lambda: made[0].get_returncode() is not None)
        return made

    def create_task(self, *args: Any, **named: Any) -> asyncio.Task[Any]:
        task = super().create_task(*args, **named) if self.get_task_factory() else _Task(*args, loop=self, **named)
        task.add_done_callback(self._keep_if_failed)
        return task

    def _keep_if_failed(self, task: asyncio.Task[Any]) -> None:
        if getattr(task, "_log_traceback"):  # exception() would mark the exception as seen
            self._failed_tasks.append(task)

"""RealWork: what a service under test has begun that takes real time, and how long the clock waits for it.

The end of a job (in a pool, or a child process of asyncio) is known. An open socket or a thread of the service may wake it
at any time or never. Other child processes and bare futures are only hints, which expire after `job_wait` seconds.

Threads: the SimulatedLoop.
"""

from __future__ import annotations

import asyncio
import collections
import io
import os
import selectors
import sys
import threading
import weakref
from typing import Any, Callable, NamedTuple

from .testing_clock import Clock, Timer, real_time

POOLS = ("service-", "asyncio")  # the names of threads that are idle when they have no job
MOST_JOB_WAITS = 6  # background work under a timeout may be endless, and holds the clock for at most so many times `job_wait`


class Began(NamedTuple):
    simulated: float
    real: float


class RealWork:
    def __init__(self, clock: Clock, selector: selectors.BaseSelector, job_wait: float, io_wait: float) -> None:
        self.jobs: list[Callable[[], bool]] = []  # each says whether it has ended
        self.futures: weakref.WeakSet[asyncio.Future[Any]] = weakref.WeakSet()  # not those of sleeps, locks and queues
        self._clock, self._selector, self._job_wait, self._io_wait = clock, selector, job_wait, io_wait
        self._other_threads = set(threading.enumerate())
        self._began: dict[object, Began] = {}  # all that is going on
        self._may_be_woken = False
        self.ignore_open_sockets()
        self.begin_step()

    def ignore_open_sockets(self) -> None:
        self._kit_sockets = set(self._selector.get_map())

    def begin_step(self) -> None:
        self._in_vain: dict[float, float] = collections.defaultdict(float)  # real seconds, by the length of the timeout

    def look(self) -> None:
        """Finds what is going on, for the methods below."""
        self.jobs = [has_ended for has_ended in self.jobs if not has_ended()]
        sockets = [key for key in self._selector.get_map().values() if key.fd not in self._kit_sockets]
        threads = {one for one in threading.enumerate() if not one.name.startswith(POOLS)} - {threading.main_thread()}
        own_threads = threads - self._other_threads
        self._may_be_woken = bool(sockets or own_threads)
        futures = [future for future in self.futures if not future.done()] if sockets or threads else []
        connections = [key.data for key in sockets if not _is_listening(key)]
        now = Began(self._clock.now, real_time())
        self._began = {one: self._began.get(one, now) for one in (*self.jobs, *connections, *own_threads, *futures, *_children())}

    def may_end_a_call(self) -> bool:
        return bool(self.jobs) or self._may_be_woken or any(map(self._is_young, self._began.values()))

    def holds_clock(self, held: float, until: float) -> bool:
        """Whether background work needs more than the `held` real seconds, before the clock continues towards `until`."""
        if held < self._io_wait and self._may_be_woken:
            return True
        if held < self._job_wait and any(self._is_young(self._began[job]) for job in self.jobs):
            return True
        return held < MOST_JOB_WAITS * self._job_wait and any(self._needs_time(*each) for each in self._timeouts(until))

    def _needs_time(self, timer: Timer, latest: Began) -> bool:
        if real_time() - timer.really_set_at >= timer.length or self._in_vain[round(timer.length, 1)] >= self._job_wait:
            return False
        return self._is_young(latest) or any(self._began[job].simulated >= timer.set_at for job in self.jobs)

    def give_up(self, held: float, until: float) -> None:
        """Notes that the clock moves on, so that a server that never responds does not slow down every run of a timer."""
        for length, latest in {round(timer.length, 1): latest for timer, latest in self._timeouts(until)}.items():
            before = self._in_vain[length]
            self._in_vain[length] += held if self._is_young(latest) else self._job_wait
            if before < self._job_wait <= self._in_vain[length]:
                text = f"advance: no longer waiting for work with a timeout of {length:g} s; raise job_wait if it should finish"
                print(text, file=sys.stderr)

    def _timeouts(self, until: float) -> list[tuple[Timer, Began]]:
        """Those that expire by `until` and may guard real work, because some has begun with them or later."""
        if not self._began:
            return []
        latest = max(self._began.values())
        timers = [timer for timer in self._clock.timers() if timer.handle.when() <= until and timer.set_at <= latest.simulated]
        return [(timer, latest) for timer in timers if timer.is_timeout()]

    def _is_young(self, began: Began) -> bool:
        return real_time() - began.real < self._job_wait


def _is_listening(key: selectors.SelectorKey) -> bool:
    reader = key.data[0]
    return reader is not None and "_accept" in getattr(reader._callback, "__name__", "")


def _children() -> list[bytes]:
    """The processes that this thread has started, also with subprocess.Popen. Only Linux lists them."""
    try:
        os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)  # raises, much faster, if there are none
        with io.FileIO("/proc/thread-self/children") as file:  # not open(), which tests replace
            return file.readall().split()
    except (OSError, AttributeError):
        return []

"""StreamThreads: lends each plain generator a thread of its own, from its start to its end.

Libraries such as Django keep a connection and its transaction for each thread, and a generator may yield inside that
transaction. These threads are apart from the pool of other methods, which a slow reader therefore cannot hold up.

Threads: the event loop.
"""

from __future__ import annotations

import asyncio
from typing import Callable

from .threads import FIRST_THREADS, START_PAUSE, Job, Threads

STREAM_COUNT = 256
MOST_IDLE = 4  # threads that are kept for later streams, with their connections


class StreamThreads:
    def __init__(self, count: int = STREAM_COUNT) -> None:
        self.on_job: Callable[[Job], object] | None = None  # as in Threads
        self._free = asyncio.Semaphore(count)
        self._turn = asyncio.Lock()
        self._lent = 0
        self._idle: list[Threads] = []

    async def take(self) -> Threads:
        """A pool of one thread. Waits while `count` of them are lent."""
        async with self._turn:  # first come, first served
            if self._lent >= FIRST_THREADS and not self._idle:
                await asyncio.sleep(START_PAUSE)
            await self._free.acquire()
        self._lent += 1
        thread = self._idle.pop() if self._idle else Threads(1, name="service-stream", most_lost=0)
        thread.on_job = self.on_job
        return thread

    def give_back(self, thread: Threads, *, is_clean: bool) -> None:
        """`is_clean` says that the generator has ended, and so has left nothing open in the thread."""
        if is_clean and len(self._idle) < MOST_IDLE:
            self._idle.append(thread)
        else:
            thread.close()
        self._lent -= 1
        self._free.release()

    def close(self) -> None:
        while self._idle:
            self._idle.pop().close()

"""Room: whether there is room for further results. Methods begin and continue only then, so that a service that is asked
for many large results at once makes them one after the other, as the node reads them."""

from __future__ import annotations

import asyncio
import threading
import types
from typing import Any, Callable, Coroutine, Generator


class Room:
    def __init__(self) -> None:
        self._open = threading.Event()
        self._open.set()
        self._waiting: list[asyncio.Future[None]] = []

    def update(self, there_is_some: bool) -> None:
        """Called by the thread of the event loop."""
        if there_is_some == self._open.is_set():
            return
        if not there_is_some:
            self._open.clear()
            return
        self._open.set()
        waiting, self._waiting = self._waiting, []
        for one in waiting:
            if not one.done():
                one.set_result(None)

    @property
    def is_full(self) -> bool:
        return not self._open.is_set()

    async def wait(self) -> None:
        while self.is_full:  # the first of those that waited may have filled it again
            free = asyncio.get_running_loop().create_future()
            self._waiting.append(free)
            await free

    @types.coroutine
    def pace(self, method: Coroutine[Any, Any, Any]) -> Generator[Any, None, Any]:
        """Awaits `method`, and lets it continue after each of its own awaits only when there is room."""
        step: Callable[[Any], Any] = method.send
        argument: BaseException | None = None
        while True:
            try:
                awaited = step(argument)
            except StopIteration as end:
                return end.value
            finally:
                argument = None  # an error's traceback has this frame: no cycle
            try:
                yield awaited
                if self.is_full:
                    yield from self.wait().__await__()
                step = method.send
            except BaseException as error:  # of what it awaits, or its cancellation
                step, argument = method.throw, error

    def wait_in_thread(self) -> None:
        self._open.wait()

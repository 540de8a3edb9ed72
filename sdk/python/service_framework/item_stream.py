"""ItemStream: sends the items of a method with stream=True to the node, and waits while the node grants no more."""

from __future__ import annotations

import asyncio
import collections
import contextvars
import time
from typing import Any, AsyncGenerator, Callable, Generator

from .codec import to_send
from .node import ITEMS, Node
from .stream_threads import StreamThreads

Items = Generator[Any, None, None]
TURN = 0.005  # seconds after which a generator pauses at its next item, in case it is cancelled or the connection is full


class ItemStream:
    def __init__(self, node: Node, id: int) -> None:
        self._node = node
        self._id = id
        self._room = ITEMS
        self._has_room = asyncio.Event()
        self._loop = asyncio.get_running_loop()
        self._made: collections.deque[Any] = collections.deque()  # by a thread, not sent yet
        self._woken = False
        self._items: Items | None = None  # a plain generator, from its start until it is closed

    def grant(self, items: int) -> None:
        self._room += items
        self._has_room.set()

    async def _wait_for_room(self) -> None:
        while not self._room:
            self._has_room.clear()
            await self._has_room.wait()
        if self._node.connection.room.is_full:  # with large items
            await self._node.connection.room.wait()

    def _send(self, item: Any) -> None:
        self._node.notify("$/item", {"id": self._id, "items": [item]})
        self._room -= 1

    async def send(self, items: AsyncGenerator[Any, None]) -> None:
        try:
            async for item in items:
                await self._wait_for_room()
                self._send(to_send(item, "item"))
        finally:
            await items.aclose()  # now, not at the next garbage collection

    async def send_from_thread(self, start: Callable[[], Items], threads: StreamThreads) -> None:
        """Runs a plain generator in a thread, because it may block. Each item is sent at once, while the generator
        continues with the next one. All of its code runs in one thread and one context, including its decorators."""
        thread, context = await threads.take(), contextvars.copy_context()
        is_clean = False
        try:
            try:
                more = True
                while more:
                    more = await thread.run(context.run, self._make, start, self._room + 1)  # one ahead, to notice the end
                    while self._made:
                        await self._wait_for_room()
                        self._send_made()
            finally:
                if self._items is not None:
                    closing = thread.run(context.run, self._close)
                    closing.is_cancellable = False
                    await closing
                is_clean = True
        finally:
            threads.give_back(thread, is_clean=is_clean)

    def _close(self) -> None:
        """Runs in the thread."""
        items, self._items = self._items, None
        if items is not None:
            items.close()

    def _make(self, start: Callable[[], Items], most: int) -> bool:
        """Runs in the thread. Returns False at the generator's end."""
        if self._items is None:
            self._items = start()
        until = time.monotonic() + TURN
        for item in self._items:
            self._made.append(to_send(item, "item"))
            if not self._woken:  # one wake-up for all items that are made until it comes
                self._woken = True
                self._loop.call_soon_threadsafe(self._send_early)
            most -= 1
            if not most or time.monotonic() > until:
                return True
        return False

    def _send_early(self) -> None:
        """While the generator continues. An item that cannot be sent stays, so that `send_from_thread` fails with it."""
        self._woken = False
        try:
            self._send_made()
        except Exception:
            self._woken = True  # no further attempts from here

    def _send_made(self) -> None:
        while self._made and self._room and not self._node.connection.room.is_full:
            self._send(self._made[0])
            self._made.popleft()

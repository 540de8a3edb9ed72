"""Progress: sends progress reports of running calls to the node, only the latest of each call per loop iteration."""

from __future__ import annotations

import asyncio
import threading

from .codec import to_send
from .node import Node, Params


class Progress:
    def __init__(self, node: Node) -> None:
        self._node = node
        self._loop = asyncio.get_running_loop()
        self._lock = threading.Lock()
        self._latest: dict[int, Params] = {}

    def set(self, call: int, value: float, text: str) -> None:
        """Threads: any."""
        word = to_send({"id": call, "value": value, "text": text}, "progress")
        with self._lock:
            is_due = bool(self._latest)
            self._latest[call] = word
        if not is_due:
            self._loop.call_soon_threadsafe(self._send)

    def _send(self) -> None:
        with self._lock:
            latest, self._latest = self._latest, {}
        for word in latest.values():
            self._node.notify("$/progress", word)

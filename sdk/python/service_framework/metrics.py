"""Metrics: the counters and gauges of a service; the node shows them in /metrics with the service's name.

Changes are collected and sent once a second, so frequent updates are cheap. Threads: any.
"""

from __future__ import annotations

import asyncio
import threading
from typing import Any, Callable

from .codec import to_send

INTERVAL = 1.0


class Metrics:
    def __init__(self, notify: Callable[[dict[str, Any]], None]) -> None:
        self._notify = notify
        self._loop = asyncio.get_running_loop()
        self._lock = threading.Lock()
        self._counters: dict[str, int] = {}  # added since the last message
        self._gauges: dict[str, float] = {}
        self._due = False

    def add(self, name: str, amount: int) -> None:
        amount = to_send(amount, name)  # raises here for a wrong value, not a second later
        with self._lock:
            self._counters[name] = self._counters.get(name, 0) + amount
            self._wake()

    def set(self, name: str, value: float) -> None:
        value = to_send(value, name)
        with self._lock:
            self._gauges[name] = value
            self._wake()

    def _wake(self) -> None:
        if not self._due:
            self._due = True
            self._loop.call_soon_threadsafe(self._loop.call_later, INTERVAL, self.flush)

    def flush(self) -> None:
        with self._lock:
            changes = {"counters": self._counters, "gauges": self._gauges}
            self._counters, self._gauges, self._due = {}, {}, False
        if any(changes.values()):
            self._notify(changes)


class Counter:
    """A metric that only increases."""

    def __init__(self, metrics: Metrics, name: str) -> None:
        self._metrics, self._name = metrics, name

    def add(self, amount: int = 1) -> None:
        self._metrics.add(self._name, amount)


class Gauge:
    """A metric whose value can go up and down."""

    def __init__(self, metrics: Metrics, name: str) -> None:
        self._metrics, self._name = metrics, name

    def set(self, value: float) -> None:
        self._metrics.set(self._name, value)

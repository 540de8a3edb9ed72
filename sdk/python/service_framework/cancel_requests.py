"""Tells a task that was cancelled from one that has got a stray CancelledError, by awaiting something that was."""

from __future__ import annotations

import asyncio
import sys
from typing import Any, Coroutine


class _CountingTask(asyncio.Task[Any]):
    """Python counts the requests itself from 3.11 on."""

    requests = 0

    def cancel(self, msg: Any = None) -> bool:
        self.requests += not self.done()
        return super().cancel(msg)


def start_counted(work: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
    loop = asyncio.get_running_loop()
    return loop.create_task(work) if sys.version_info >= (3, 11) else _CountingTask(work, loop=loop)


def cancel_requests(task: Any) -> int:
    """How often a task from `start_counted` was asked to end."""
    return task.requests if isinstance(task, _CountingTask) else int(task.cancelling())

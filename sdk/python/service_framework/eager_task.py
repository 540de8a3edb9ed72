"""Starts a task at once instead of in the next iteration of the event loop. A method that awaits nothing has then ended
before the loop continues, which saves a third of a small call."""

from __future__ import annotations

import asyncio
import sys
from typing import Any, Coroutine


def start_eagerly(loop: asyncio.AbstractEventLoop, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
    """Call it from a callback of the loop, not from another task."""
    if loop.get_task_factory() is not None:  # the service, or a library that it uses, wants to see each task
        return loop.create_task(work)
    if sys.version_info >= (3, 12):
        return asyncio.Task(work, loop=loop, eager_start=True)
    # Earlier versions have no option for it. Their queue of callbacks no longer changes.
    ready = loop._ready  # type: ignore[attr-defined]
    task = asyncio.Task(work, loop=loop)
    last = ready.pop()
    if getattr(last._callback, "__self__", None) is task:
        last._run()
    else:  # another thread has just added a callback
        ready.append(last)
    return task

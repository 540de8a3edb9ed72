"""Keeps the test's own event loop running while the test waits for the harness, because the service may need its servers.

The harness's methods are not awaited, and asyncio has no public way to run a loop from within one of its tasks.
"""

from __future__ import annotations

import asyncio
from typing import Any


def loop_of_test() -> Any:
    """The loop of this thread, also between two runs, as in a plain fixture. None if it is not one of asyncio's own."""
    local = getattr(getattr(asyncio.events, "_event_loop_policy", None), "_local", None)  # get_event_loop() would create one
    running = asyncio._get_running_loop()
    loop = running or getattr(local, "_loop", None)
    if not isinstance(loop, asyncio.SelectorEventLoop) or loop.is_closed():
        return None
    return loop if running or not loop.is_running() else None


def has_sockets(loop: Any) -> bool:
    return len(loop._selector.get_map()) > 1  # every loop has one to wake itself


def run_ready(loop: Any) -> None:
    """Runs one iteration, without waiting."""
    if not loop.is_running():
        loop.stop()
        loop.run_forever()
        return
    task, expected = asyncio.current_task(), len(loop._ready)
    nothing = loop.call_soon(int)
    nothing.cancel()
    if task:
        asyncio.tasks._leave_task(loop, task)
    try:
        loop._run_once()
    finally:
        loop._ready.extend([nothing] * (expected - len(loop._ready)))  # the interrupted iteration has counted its callbacks
        if task:
            asyncio.tasks._enter_task(loop, task)

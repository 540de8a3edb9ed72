"""CancelRequests: tells a task that was asked to end from one that has got a stray CancelledError.

`Task.cancelling()` alone cannot. Python 3.9 and 3.10 lack it, and in 3.11 and 3.12 this can happen:

1. A child of a TaskGroup fails. The group cancels its parent task to wake it, and does not withdraw that request.
2. The task catches the child's error, and continues.
3. It awaits something that was cancelled, and ends as if it had been asked to.
"""

from __future__ import annotations

import asyncio
import sys
from typing import Any

INTERRUPTERS = ("asyncio.taskgroups", "asyncio.timeouts")  # they catch the cancellation that they cause


class CancelRequests:
    def __init__(self, task: asyncio.Task[Any]) -> None:
        self._task = task
        self._cancel = task.cancel
        self._is_requested = False
        setattr(task, "cancel", self._note_request)  # not a subclass, because a task factory may choose the class
        task.add_done_callback(lambda _: delattr(task, "cancel"))

    def _note_request(self, msg: Any = None) -> bool:
        frame = sys._getframe().f_back
        caller = frame.f_globals if frame else {}
        if caller.get("__name__") not in INTERRUPTERS:
            self._is_requested = True
        return self._cancel(msg)

    def forget(self) -> None:
        """The task has outlived the requests so far."""
        self._is_requested = False

    @property
    def is_pending(self) -> bool:
        if sys.version_info >= (3, 11) and not self._task.cancelling():  # a library's timeout has withdrawn its request
            return False
        return self._is_requested

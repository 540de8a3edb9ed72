"""ContextExecutor: the executor of `loop.run_in_executor(None, ...)`. Unlike Python's own, it keeps `context()`. Otherwise a
function that calls back into the loop would lose its method's caller, and make calls with the service's identity."""

from __future__ import annotations

import contextvars
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any, Callable


class ContextExecutor(ThreadPoolExecutor):
    def __init__(self) -> None:
        super().__init__(thread_name_prefix="asyncio")

    def submit(self, function: Callable[..., Any], /, *args: Any, **named: Any) -> Future[Any]:
        context = contextvars.copy_context()
        return super().submit(lambda: context.run(function, *args, **named))

"""Wraps the functions of the standard library through which work leaves its call. Python has no hooks for them.

* A new thread belongs to no call. Python 3.14 can give it a copy of its creator's context, and the thread of a pool would
  then work for every later caller with the identity of the first one.
* Cancellation does not stop a job of an executor, what `shield` protects, or the rest of a failed `gather`. These count
  against `max_concurrency` (counted_work.py).
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextvars
import functools
import sys
import threading
from typing import Any, Callable, Iterable

from .call_context import Context, current
from .counted_work import CountedWork

Function = Callable[..., Any]


@functools.cache
def adapt() -> None:
    """Call it before the service is imported. Further calls do nothing."""
    if getattr(sys.flags, "thread_inherit_context", False):
        _wrap(_start_thread, "start", threading.Thread)
    _wrap(_wrap_future, "wrap_future", asyncio, asyncio.futures)  # run_in_executor() and to_thread() use it
    _wrap(_shield, "shield", asyncio)
    _wrap(_gather, "gather", asyncio)


def _wrap(make_wrapper: Callable[[Function], Function], name: str, *owners: object) -> None:
    original = getattr(owners[0], name)
    wrapper = functools.wraps(original)(make_wrapper(original))
    for owner in owners:
        setattr(owner, name, wrapper)


def _start_thread(original: Function) -> Function:
    def start(thread: threading.Thread) -> None:
        without_call = contextvars.copy_context()
        without_call.run(current.set, Context())
        without_call.run(original, thread)

    return start


def _wrap_future(original: Function) -> Function:
    def wrap_future(future: Any, **named: Any) -> Any:
        if (work := _counted_work()) and isinstance(future, concurrent.futures.Future):
            observer = original(future, **named)  # unlike the caller's future, it is not cancelled while the job runs
            observer.add_done_callback(lambda _: observer.cancelled() or observer.exception())  # or asyncio would log it
            work.add(observer)
        return original(future, **named)

    return wrap_future


def _shield(original: Function) -> Function:
    def shield(arg: Any, **named: Any) -> Any:
        work = _counted_work()
        if work is None:
            return original(arg, **named)
        inner = asyncio.ensure_future(arg)
        return _count_the_rest(work, original(inner, **named), [inner])

    return shield


def _gather(original: Function) -> Function:
    def gather(*parts: Any, **named: Any) -> Any:
        outer = original(*parts, **named)
        work = _counted_work()
        return _count_the_rest(work, outer, getattr(outer, "_children", ())) if work else outer

    return gather


def _count_the_rest(work: CountedWork, outer: asyncio.Future[Any], inner: Iterable[asyncio.Future[Any]]) -> asyncio.Future[Any]:
    """Counts what is left of `inner` when `outer` ends early. A method that never awaits `outer` means it to continue."""

    def count(_: object) -> None:
        for each in inner:
            work.add(each)

    outer.add_done_callback(count)
    return outer


def _counted_work() -> CountedWork | None:
    """A thread has its call's context too, and may run an event loop of its own."""
    work = current.get()._work
    return work if work is not None and asyncio._get_running_loop() is work.loop else None

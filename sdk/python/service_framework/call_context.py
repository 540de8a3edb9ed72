"""Context: the caller, deadline and trace of the call that is running.

    from service_framework import context
    if context().caller.role == "admin": ...

It is also available in functions that the method runs with `run_blocking` and in asyncio tasks that it
creates. It is empty outside of a call: in timers, in tasks started with `spawn`, and in `initialize()`.
"""

from __future__ import annotations

import time
from contextvars import ContextVar
from typing import Any, NamedTuple

from .counted_work import CountedWork
from .rpc_error import Errc, RpcError

NO_CALLER = ("caller: not available, because all callers share this method's cached results; "
             'set cache_scope = "caller" to cache a result for each caller')


class Caller(NamedTuple):
    user: str = ""  # the original caller: a token's subject
    role: str = ""  # "viewer", "operator" or "admin"
    node: str = ""  # the node that received the original request


class Context:
    __slots__ = ("_asked", "_id", "_work", "cancelled", "deadline", "parent")

    def __init__(self, parent: int | None = None, asked: dict[str, Any] | None = None) -> None:
        self._asked = asked or {}
        self._id = parent
        self._work: CountedWork | None = None  # of a method with max_concurrency
        self.parent = parent  # the id of this call while it runs; None after its end
        self.cancelled = False  # True once the call is cancelled; long work in a thread should check it
        limit = self._asked.get("deadline_ms")
        self.deadline: float | None = None  # by time.monotonic()
        if limit is not None:
            self.deadline = time.monotonic() + limit / 1000

    @property
    def caller(self) -> Caller:
        """Raises RpcError in a method whose cached results are shared between callers."""
        if self._asked.get("shared"):
            raise RpcError(Errc.method_failed, NO_CALLER)
        caller = self._asked.get("caller") or {}
        return Caller(*(caller.get(name) or "" for name in Caller._fields))

    @property
    def remaining(self) -> float:
        """Seconds until the deadline: never negative, infinite without a deadline."""
        return float("inf") if self.deadline is None else max(0.0, self.deadline - time.monotonic())

    @property
    def trace_id(self) -> str:
        """32 hexadecimal digits, as in the log and in the X-Trace-Id header of the response."""
        return (self._asked.get("trace") or "--").split("-")[1]

    @property
    def traceparent(self) -> str:
        """The header `traceparent` (W3C Trace Context) for requests to other programs, which so become part of the call's
        trace. Empty outside of a call."""
        text = str(self._asked.get("trace") or "")
        return "" if text[3:35].strip("0") == "" else text

    @property
    def tracestate(self) -> str:
        """The header `tracestate` that belongs to it; empty if the client sent none."""
        return str(self._asked.get("tracestate") or "")

    def _end(self) -> None:
        """Call it before the response."""
        self.parent = None
        if self._work:
            self._work.end_method()

    def _origin(self, *, as_service: bool, is_bound: bool) -> dict[str, Any]:
        """The members of a nested call from which the node decides whose rights it has."""
        if self._id is None or (as_service and (self.parent is None or self.cancelled)):
            return {}
        if is_bound and not self.cancelled and not as_service:  # the method may end before the call is awaited
            return {"parent": self._id, "outlive": True, "after": {**self._after(), "bound": True}}
        if is_bound or self.parent is not None:
            return {"parent": self._id}
        return {"parent": self._id, "after": self._after()}

    def _after(self) -> dict[str, Any]:
        return {"id": self._id, **{name: self._asked.get(name) for name in ("ticket", "method", "trace")}}


current: ContextVar[Context] = ContextVar("service_framework.call", default=Context())


def context() -> Context:
    """The Context of the running call; an empty one outside of a call."""
    return current.get()

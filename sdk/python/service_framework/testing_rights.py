"""Rights: whose identity each call of a service under test has, by the rules of a node (src/runtime/host/late_calls.hpp)."""

from __future__ import annotations

from contextvars import ContextVar

from .call_context import Caller
from .node import Params
from .rpc_error import Errc, RpcError

ROLES = ("viewer", "operator", "admin")
ADVICE = "await the call before the method ends, or use spawn or as_service for work of the service itself"

nested_caller: ContextVar[Caller] = ContextVar("nested_caller")  # of the call that is being answered


def rank(role: str) -> int:
    return ROLES.index(role) if role in ROLES else -1


class Rights:
    def __init__(self, node_id: str, role: str) -> None:
        self._own = Caller("", role, node_id)
        self._needed: dict[str, str] = {}
        self._callers: dict[int, Caller] = {}  # by the id of `invoke`
        self._running: set[int] = set()

    def declare(self, service: str, roles: dict[str, str]) -> None:
        """`roles` has the role that each method of the service requires."""
        self._own = self._own._replace(user=f"service:{service}@{self._own.node}")
        self._needed = {f"{service}.{method}": role for method, role in roles.items()}

    def begin(self, id: int, caller: Caller) -> None:
        self._callers[id] = caller
        self._running.add(id)

    def end(self, id: int) -> None:
        self._running.discard(id)

    def caller_of(self, params: Params) -> Caller:
        """Raises RpcError for a late call that a node would refuse."""
        parent, after = params.get("parent"), params.get("after")
        if params.get("as_service") or params["service"] == "_node" or (parent is None and after is None):
            return self._own
        if parent in self._running:
            return self._callers[parent]
        if after is None:
            raise RpcError(Errc.cancelled, f"the call was not run, because the method that made it had already ended; {ADVICE}")
        caller = self._callers[after["id"]]
        role = min(caller.role, self._own.role, key=rank)
        method = f"{params['service']}.{params['method']}"
        if rank(role) < rank(self._needed.get(method, "")):
            raise RpcError(Errc.forbidden, f"{method} needs role {self._needed[method]}, {caller.user} has {role}; {ADVICE}")
        return caller._replace(role=role)

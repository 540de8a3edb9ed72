"""Calls methods of other services: `await self.proxy.system.get_system_metrics()`.

The first name is the service and the last one the method. A name in between selects the node:

    self.proxy.system.coordinator.get_system_metrics()      on a node with that role or id
    self.proxy["my-svc"]["tag:disk=ssd"]["get"](key="x")    brackets for names that are not Python identifiers
    self.proxy.system.all("role:worker").get_system_info()  on all matching nodes: returns a list of NodeAnswer

Options stand before the arguments or before the method's name:

    .timeout(2)      limits the call to 2 seconds
    .idempotent()    allows a retry on a second node
    .as_service()    makes the call under the service's own identity instead of the caller's

`.map(items)` in place of the arguments shares work items out over all nodes that offer the method (mapping.py).
`.explain()` in place of the arguments returns which node would get the call. A method that has the name of an
option needs brackets: `["timeout"]`.

A call made by a method inherits the method's caller, deadline and trace. Work that a method hands to a shared queue
or a callback runs in another context; give it `self.proxy.for_call()`.

Errors: a failed call raises RpcError. Threads: only the service's event loop, not `run_blocking`.
"""

from __future__ import annotations

from typing import Any, AsyncIterator, NamedTuple, NoReturn, TypeVar

from .call_context import Context, current
from .codec import to_send
from .mapping import ItemAnswer, Mapping
from .node import Node, Params
from .outgoing_call import OutgoingCall
from .rpc_error import RpcError

N = TypeVar("N", bound="_Names")


class NodeAnswer(NamedTuple):
    """The response of one node to a call that went to many."""

    node_id: str
    success: bool
    outcome: str  # "ok", "failed" (the result says so), "method_failed", "timeout", "unreachable", "dead", "denied", ...
    result: Any
    error: RpcError | None
    duration_ms: float


class _Names:
    """The names and options given so far."""

    def __init__(self, node: Node, names: tuple[str, ...] = (), wishes: Params | None = None,
                 call: Context | None = None) -> None:
        self._node = node
        self._names = names
        self._wishes = wishes or {}
        self._call = call  # to which it is bound

    def _with(self: N, **wishes: Any) -> N:
        return type(self)(self._node, self._names, {**self._wishes, **wishes}, self._call)

    def as_service(self: N) -> N:
        return self._with(as_service=True)

    def timeout(self: N, seconds: float) -> N:
        return self._with(timeout_ms=round(seconds * 1000))

    def idempotent(self: N) -> N:
        return self._with(idempotent=True)


class SimpleLocalProxy(_Names):
    def for_call(self) -> SimpleLocalProxy:
        """A proxy that calls for the caller of the running method, in whichever task or callback it is used."""
        call = self._call or current.get()
        if call._id is None:
            raise RuntimeError("for_call(): no method is running; call it in the method, or use as_service() here")
        return SimpleLocalProxy(self._node, self._names, self._wishes, call)

    def __getattr__(self, service: str) -> ServiceMethodProxy:
        return self[_public(service)]

    def __getitem__(self, service: str) -> ServiceMethodProxy:
        return ServiceMethodProxy(self._node, (service,), self._wishes, self._call)


class _NoSelector(str):
    """The default of `all`, which an empty string must not be mistaken for."""


_EVERY_NODE = _NoSelector()


class ServiceMethodProxy(_Names):
    def __getattr__(self, name: str) -> MethodCaller:
        return self[_public(name)]

    def __getitem__(self, name: str) -> MethodCaller:
        return MethodCaller(self._node, (*self._names, name), self._wishes, self._call)

    def all(self, selector: str = _EVERY_NODE, **options: Any) -> ServiceMethodProxy:
        """Selects every live node that runs the service, or those that match `web-*`, `role:worker`, `tag:disk=ssd`.

        The options are those of a broadcast over HTTP: `first=1`, `quorum="majority"`, `batch="25%"`, ...
        With `select={...}`, a node must match that and the selector.
        """
        if not isinstance(selector, str):  # None or an empty list must not select all nodes
            raise TypeError(f'all(): the selector must be a string such as "web-*", not {type(selector).__name__}')
        if selector is not _EVERY_NODE and not selector.strip():
            raise ValueError("all(): the selector is empty; give it a value, or leave it out to select all nodes")
        earlier = self._wishes.get("options", {})
        if "select" in earlier and "select" in options:
            raise TypeError("all(): select was already given; put all conditions into one")
        wishes = {**self._wishes, "options": {**earlier, **options}}
        return self._with(**(wishes if selector is _EVERY_NODE else _with_target(wishes, selector)))


class MethodCaller(ServiceMethodProxy):
    """`proxy.a.b`: the method `b` if it is called, the node `b` if another name follows."""

    def __call__(self, /, *unnamed: NoReturn, **arguments: Any) -> OutgoingCall:
        if unnamed:
            method = self._names[-1]
            raise TypeError(f"{'.'.join(self._names)}: pass arguments by name, such as {method}(name=value)")
        params = self._params(to_send(arguments))
        result = _ask_all(self._node, params) if "options" in params else self._node.request("call", params)
        return OutgoingCall(self._node, params, result, None if self._call else current.get())

    def explain(self) -> OutgoingCall:
        """Returns which node would get the call and why the others would not, without calling the method: a dict with
        `chosen`, `candidates` and `excluded`."""
        return self._with(explain=True)()

    def map(self, items: Any = ..., /, **options: Any) -> Any:
        """Runs the method with each of the items, on all nodes that offer it; returns an async iterator of ItemAnswer.

        Options are `ordered` and `per_node`. Without items this is a method with the name map.
        """
        return self["map"](**options) if items is ... else self._map(items, **options)

    def _map(self, items: Any, *, ordered: bool = True, per_node: int = 2) -> AsyncIterator[ItemAnswer]:
        service, method = self._names[0], self._names[-1]

        async def call(node: str, item: Any) -> Any:
            arguments = to_send(item if isinstance(item, dict) else [item])
            there = MethodCaller(self._node, (service, node, method), {**self._wishes, "outcome": True}, self._call)
            return await self._node.request("call", there._params(arguments))

        idempotent = self._wishes.get("idempotent", False)
        return Mapping(f"{service}/{method}", call, self._with(explain=True), per_node, idempotent).results(items, ordered)

    def _params(self, arguments: Any) -> Params:
        service, *target, method = self._names
        params: Params = {"service": service, "method": method, "args": arguments, **self._wishes}
        if target:
            params = _with_target(params, ".".join(target))
        call = self._call or current.get()
        params.update(call._origin(as_service="as_service" in params, is_bound=self._call is not None))
        return params


def _with_target(params: Params, target: str) -> Params:
    """The earlier selector of a broadcast still applies."""
    if "target" in params:
        within = [*params["options"].get("within", ()), params["target"]]
        params = {**params, "options": {**params["options"], "within": within}}
    return {**params, "target": target}


async def _ask_all(node: Node, params: Params) -> list[NodeAnswer]:
    if "timeout_ms" in params:  # limits the call on each node, not the broadcast
        params["options"] = {"timeout_ms": params.pop("timeout_ms"), **params["options"]}
    return [_node_result(row) for row in (await node.request("broadcast", params))["results"]]


def _node_result(row: Params) -> NodeAnswer:
    error = RpcError.read(row["error"]) if row.get("error") else None
    return NodeAnswer(
        row["node_id"], row["success"], row["outcome"], row.get("result"), error, row.get("duration_ms", 0.0)
    )


def _public(name: str) -> str:
    """Rejects names with a leading underscore: Python looks up many such attributes, and no method has one."""
    if name.startswith("_"):
        raise AttributeError(name)
    return name

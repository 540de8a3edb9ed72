"""Calls in the style of a service's own proxy: `cluster.proxy.system.get_system_info()`.

The first name is the service and the last one the method. A name in between selects the node:

    cluster.proxy.system.coordinator.get_system_metrics()      on a node with that role or id
    cluster.proxy["my-svc"]["web-1"]["get"](key="x")           brackets for names that are not Python identifiers
    cluster.proxy.system.all("role:worker").get_system_info()  a broadcast
    cluster.proxy.system.timeout(2).idempotent().ping()        options

A method that has the name of an option needs brackets: `["timeout"]`.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Generic, TypeVar

from . import calls
from .selection import SELECTOR_NAMES, Omitted, common_selectors
from .session import Session
from .waiting import Steps

R = TypeVar("R")


class Proxy(Generic[R]):
    def __init__(self, session: Session, drive: Callable[[Steps[Any]], R], names: tuple[str, ...] = (),
                 options: dict[str, Any] | None = None, selectors: tuple[dict[str, Any], ...] = ()) -> None:
        self._session, self._drive, self._names = session, drive, names
        self._options = options or {}
        self._selectors = selectors  # not empty for a broadcast

    def __getattr__(self, name: str) -> Proxy[R]:
        if name.startswith("_"):
            raise AttributeError(name)
        return self[name]

    def __getitem__(self, name: str) -> Proxy[R]:
        if not isinstance(name, str):  # or iterating over a proxy would never end
            raise TypeError("expected the name of a service, a node or a method")
        return Proxy(self._session, self._drive, (*self._names, name), self._options, self._selectors)

    def _with(self, *selectors: dict[str, Any], **options: Any) -> Proxy[R]:
        return Proxy(self._session, self._drive, self._names, self._options | options, self._selectors + selectors)

    def timeout(self, seconds: float) -> Proxy[R]:
        return self._with(timeout=seconds)

    def idempotent(self) -> Proxy[R]:
        return self._with(idempotent=True)

    def all(self, selector: str | Omitted = Omitted.ARGUMENT, **options: Any) -> Proxy[R]:
        """`selector` is a glob such as "web-*", "role:worker" or "tag:disk=ssd". The options are those of `broadcast`.

        A machine must match `selector` and all selectors among the options.
        """
        selectors = [{name: options.pop(name) for name in list(options) if name in SELECTOR_NAMES}]
        if not isinstance(selector, Omitted):
            kind, _, value = (selector or "").partition(":")
            selectors.append({kind: value} if kind in ("role", "tag") else {"node": selector})
        return self._with(*selectors, **options)

    async def _broadcast(self, method: str, params: dict[str, Any]) -> Any:
        options: dict[str, Any] = {**self._options, **await common_selectors(self._session, self._selectors)}
        return await calls.broadcast(self._session, method, params, **options)

    def __call__(self, /, **params: Any) -> R:
        if not 2 <= len(self._names) <= (2 if self._selectors else 3):
            raise TypeError(f"{'.'.join(self._names)}: expected SERVICE.METHOD, SERVICE.NODE.METHOD or SERVICE.all().METHOD")
        method = f"{self._names[0]}/{self._names[-1]}"
        if self._selectors:
            return self._drive(self._broadcast(method, params))
        target = self._names[1] if len(self._names) == 3 else None
        return self._drive(calls.call(self._session, method, params, target=target, **self._options))

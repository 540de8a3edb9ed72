"""OutgoingCall: a call of another service. It starts when it is awaited, or, for a stream, iterated:

    info = await self.proxy.system.get_system_info()
    async for line in self.proxy.logs.tail(file="x"): ...

Like any coroutine it can be passed to `asyncio.gather` or `asyncio.create_task`, and Python warns when an `await` is
missing.
"""

from __future__ import annotations

import collections.abc
from typing import Any, AsyncIterator, Coroutine, Generator

from .call_context import Context
from .node import Node, Params


class OutgoingCall(collections.abc.Coroutine[Any, Any, Any]):
    __slots__ = ("__name__", "_made_in", "_result", "_node", "_params")

    def __init__(self, node: Node, params: Params, result: Coroutine[Any, Any, Any], made_in: Context | None = None) -> None:
        """`made_in` is None for a call of a bound proxy."""
        self._made_in = made_in
        self._node = node
        self._params = params
        self._result = result
        self.__name__ = result.__qualname__ = f"proxy.{params['service']}.{params['method']}"  # in that warning, and of a task

    def __await__(self) -> Generator[Any, Any, Any]:
        return self._result.__await__()

    def __aiter__(self) -> AsyncIterator[Any]:
        self._result.close()
        return self._node.items("call", {**self._params, "stream": True})

    def leave_method(self) -> None:
        """Before it has started, makes it a call of the service itself, unless its proxy is bound."""
        if self._made_in is not None:
            self._made_in = None
            self._params.pop("parent", None)
            self._params.pop("after", None)

    def send(self, value: Any) -> Any:
        # A task may start it after its method has ended. It was made for that method's caller, like the call of a bound proxy.
        made_in, self._made_in = self._made_in, None
        if made_in is not None and made_in.parent is None and "after" not in self._params:
            self._params.pop("parent", None)
            self._params.update(made_in._origin(as_service="as_service" in self._params, is_bound=True))
        return self._result.send(value)

    def throw(self, *error: Any) -> Any:
        return self._result.throw(*error)

    def close(self) -> None:
        self._result.close()

"""OutgoingCall: a call of another service. It starts when it is awaited, or, for a stream, iterated:

    info = await self.proxy.system.get_system_info()
    async for line in self.proxy.logs.tail(file="x"): ...

Like any coroutine it can be passed to `asyncio.gather` or `asyncio.create_task`, and Python warns when an `await` is
missing.
"""

from __future__ import annotations

import collections.abc
from typing import Any, AsyncIterator, Coroutine, Generator

from .node import Node, Params


class OutgoingCall(collections.abc.Coroutine[Any, Any, Any]):
    __slots__ = ("__name__", "_result", "_node", "_params")

    def __init__(self, node: Node, params: Params, result: Coroutine[Any, Any, Any]) -> None:
        self._node = node
        self._params = params
        self._result = result
        self.__name__ = result.__qualname__ = f"proxy.{params['service']}.{params['method']}"  # in that warning, and of a task

    def __await__(self) -> Generator[Any, Any, Any]:
        return self._result.__await__()

    def __aiter__(self) -> AsyncIterator[Any]:
        self._result.close()
        return self._node.items("call", {**self._params, "stream": True})

    def send(self, value: Any) -> Any:
        return self._result.send(value)

    def throw(self, *error: Any) -> Any:
        return self._result.throw(*error)

    def close(self) -> None:
        self._result.close()

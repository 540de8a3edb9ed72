"""Node: the JSON-RPC connection to the node: sends and receives requests, responses and notifications.

`requests` and `notifications` hold the handlers for the node's messages by name. An unknown request gets the error
`method_not_found`, and an unknown notification is ignored, so that the protocol can be extended.
"""

from __future__ import annotations

import asyncio
import itertools
from typing import Any, AsyncIterator, Callable

from .codec import encode, encode_message
from .connection import Connection
from .misfit import Misfit
from .rpc_error import Errc, RpcError
from .sendable import sendable

Params = dict[str, Any]
ITEMS = 64  # of a stream that may be sent before the reader grants more
MORE = ITEMS // 2  # after so many items read, the reader grants as many more


class Node:
    def __init__(self) -> None:
        self.requests: dict[str, Callable[[int, Params], None]] = {}
        self.notifications: dict[str, Callable[[Params], None]] = {"$/item": self._take_items}
        self._ids = itertools.count(1)
        self._responses: dict[int, asyncio.Future[Any]] = {}
        self._items: dict[int, asyncio.Queue[Any]] = {}

    async def connect(self, path: str, lost: Callable[[Exception | None], None]) -> None:
        self._loop = asyncio.get_running_loop()
        _, self.connection = await self._loop.create_unix_connection(lambda: Connection(self._receive, lost), path)

    def notify(self, method: str, params: Params | None = None) -> None:
        message = {"jsonrpc": "2.0", "method": method}
        self.connection.send(encode_message({**message, "params": params} if params else message))

    async def request(self, method: str, params: Params) -> Any:
        id, response = self._send_request(method, params)
        try:
            return await response
        finally:
            self._forget(id, response)

    async def items(self, method: str, params: Params) -> AsyncIterator[Any]:
        """Yields the items of a stream. Closing the generator cancels the call."""
        id, response = self._send_request(method, params)
        items = self._items[id] = asyncio.Queue()
        response.add_done_callback(items.put_nowait)  # marks the end, after the last item
        try:
            for count in itertools.count(1):
                item = await items.get()
                if item is response:
                    response.result()
                    return
                yield item
                if count % MORE == 0:
                    self.notify("$/credit", {"id": id, "items": MORE})
        finally:
            del self._items[id]
            self._forget(id, response)

    def _send_request(self, method: str, params: Params) -> tuple[int, asyncio.Future[Any]]:
        if asyncio.get_running_loop() is not self._loop:  # asyncio.run() in a thread: it would never be woken
            raise RuntimeError("a thread cannot call other services: make the call from an async method")
        id = next(self._ids)
        self.connection.send(encode_message({"jsonrpc": "2.0", "id": id, "method": method, "params": params}))
        response = self._responses[id] = asyncio.get_running_loop().create_future()
        return id, response

    def _forget(self, id: int, response: asyncio.Future[Any]) -> None:
        del self._responses[id]
        response.cancel()
        if response.cancelled():
            self.notify("$/cancel", {"id": id, "reason": "caller"})
        else:
            response.exception()  # marks it as retrieved, so that asyncio does not log it

    def respond(self, id: int, result: Any) -> None:
        """Raises Unsendable, or RpcError when the result is too large."""
        frame = b'{"jsonrpc":"2.0","id":%d,"result":%b}' % (id, encode(result, "result"))
        try:
            self.connection.send(frame)
        except RpcError as error:  # its caller must not take it for the parameters
            raise RpcError(error.code, f"the result is too large: {error.message}") from None

    def respond_error(self, id: int, error: RpcError) -> None:
        document: dict[str, Any] = {"code": error.code, "message": error.message}
        try:
            self._send_error(id, {**document, "data": sendable(error.data)} if error.data else document)
        except (Misfit, RpcError):  # its data cannot be sent, or all of it is too large
            if isinstance(error.data, dict) and error.data.get("unexpected") is True:
                document["data"] = {"unexpected": True}  # or the node would show the message to every caller
            try:
                self._send_error(id, document)
            except (Misfit, RpcError):
                lines = error.message[:1000].split("\n")[:-1]  # the node cannot mask a part of a secret's line
                self._send_error(id, {**document, "message": "\n".join([*lines, "[the error's message is too large to send]"])})

    def _send_error(self, id: int, error: dict[str, Any]) -> None:
        self.connection.send(encode_message({"jsonrpc": "2.0", "id": id, "error": error}))

    def _receive(self, message: dict[str, Any]) -> None:
        method, id = message.get("method"), message.get("id")
        if method is None:
            self._take_answer(message)
        elif id is None:
            self.notifications.get(method, lambda params: None)(message.get("params") or {})
        elif method in self.requests:
            self.requests[method](id, message.get("params") or {})
        else:
            self.respond_error(id, RpcError(Errc.method_not_found, f"unknown request {method}"))

    def _take_answer(self, message: dict[str, Any]) -> None:
        response = self._responses.get(message["id"])
        if response is None or response.done():  # the call was cancelled
            return
        if "error" in message:
            response.set_exception(RpcError.read(message["error"]))
        else:
            response.set_result(message.get("result"))

    def _take_items(self, params: Params) -> None:
        if params["id"] in self._items:
            for item in params["items"]:
                self._items[params["id"]].put_nowait(item)

"""Serving: runs the methods that the node requests.

Each request gets exactly one response; the call is in `_running` until then. A cancelled call gets its response only
when its method has ended, so the node notices methods that ignore cancellation.

A coroutine's result is sent before the next one continues: many large ones are not in memory together.
"""

from __future__ import annotations

import asyncio
import functools
import sys
import traceback
from typing import Any

from .call_context import Context, current
from .counted_work import CountedWork
from .eager_task import start_eagerly
from .facts import Facts
from .failure import rpc_error
from .item_stream import ItemStream
from .method import Method
from .nearest import did_you_mean
from .node import Node, Params
from .rpc_error import Errc, RpcError
from .stream_threads import StreamThreads
from .threads import Threads

LARGE = 64 * 1024  # bytes of a result, without what it refers to
LAST_WORDS = 1.0  # seconds that a cancelled method has to end when the service stops


class Call:
    __slots__ = ("context", "items", "responded", "stopped", "timer", "work")

    def __init__(self, id: int, params: Params) -> None:
        self.context = Context(id, params)
        self.items: ItemStream | None = None
        self.responded = False
        self.stopped: RpcError | None = None  # why it was cancelled
        self.timer: asyncio.TimerHandle | None = None
        self.work: asyncio.Future[Any]  # a Task, or the Job of a method that runs in a thread

    def stop(self, code: Errc, message: str) -> None:
        """Cancels the method, only once: a second cancellation would interrupt its cleanup."""
        if self.stopped:
            return
        self.context.cancelled = True
        self.stopped = RpcError(code, message)
        self.work.cancel()


class Serving:
    def __init__(self, node: Node, threads: Threads, stream_threads: StreamThreads, methods: dict[str, Method],
                 facts: Facts) -> None:
        self._node = node
        self._threads = threads
        self._stream_threads = stream_threads
        self._methods = methods
        self._facts = facts
        self._calls = self._errors = 0
        self._running: dict[int, Call] = {}
        self._loop = asyncio.get_running_loop()
        node.requests["invoke"] = self._begin
        node.notifications["$/cancel"] = self._cancel
        node.notifications["$/credit"] = self._grant

    def _begin(self, id: int, params: Params) -> None:
        call = Call(id, params)
        if "limited" in params:
            call.context._work = CountedWork(lambda notification: self._node.notify(notification, {"id": id}))
        current.set(call.context)
        try:
            method = self._method(params["method"])
            call.work = self._start(id, call, method, method.parameters.read(params.get("args") or {}))
        except Exception as error:
            self._count(failed=True)
            call.context._end()
            self._node.respond_error(id, rpc_error(error))
            return
        self._running[id] = call
        if call.work.done():
            self._end(id, call.work)
            return
        call.work.add_done_callback(functools.partial(self._end, id))
        if call.context.deadline is not None:
            call.timer = self._loop.call_at(call.context.deadline, call.stop, Errc.timeout, "the deadline has passed")

    def _method(self, name: str) -> Method:
        if name not in self._methods:
            raise RpcError(Errc.method_not_found, f"no method {name}{did_you_mean(name, self._methods)}")
        return self._methods[name]

    def _start(self, id: int, call: Call, method: Method, arguments: dict[str, Any]) -> asyncio.Future[Any]:
        if method.is_stream:
            call.items = ItemStream(self._node, id)
            if method.is_async:
                return self._loop.create_task(call.items.send(method.function(**arguments)))
            start = functools.partial(method.function, **arguments)
            return self._loop.create_task(call.items.send_from_thread(start, self._stream_threads))
        if method.is_async:
            return start_eagerly(self._loop, self._run(id, call, method, arguments))
        try:
            return self._threads.run(self._run_in_thread, id, call, method, arguments)
        except RpcError as refusal:  # unlike one that the method meets, it leaves no doubt that nothing has run
            raise RpcError(refusal.code, refusal.message, {"retry_after": 1}) from None

    def _run_in_thread(self, id: int, call: Call, method: Method, arguments: dict[str, Any]) -> Any:
        if self._node.connection.room.is_full:
            self._node.connection.room.wait_in_thread()
        result = method.function(**arguments)
        if sys.getsizeof(result) < LARGE:
            return result

        async def respond() -> None:
            self._respond(id, call, result)

        return asyncio.run_coroutine_threadsafe(respond(), self._loop).result()  # before the thread makes another one

    async def _run(self, id: int, call: Call, method: Method, arguments: dict[str, Any]) -> None:
        room = self._node.connection.room
        if room.is_full:
            await room.wait()
        self._respond(id, call, await room.pace(method.function(**arguments)))

    def _respond(self, id: int, call: Call, result: Any) -> None:
        if call.responded:  # by finish()
            return
        call.context._end()
        try:
            self._node.respond(id, result)
            call.responded = True
            return
        except MemoryError:
            del result  # the error below waits for its turn, and must hold neither the result nor its copies
        raise RpcError(
            Errc.overloaded,
            "the method ran, but its process does not have enough memory for the result; raise "
            "limits.memory_mib in service.toml, or return less at once",
            {"retry_after": 1, "reason": "memory", "sent": True},
        )

    def _end(self, id: int, work: asyncio.Future[Any]) -> None:
        call = self._running.pop(id, None)
        if call is None:  # finish() has already sent the response
            return
        if call.timer:
            call.timer.cancel()
        try:
            result = work.result()
            if not call.responded:
                self._respond(id, call, result)
            self._count(failed=False)
        except BaseException as error:
            self._count(failed=True)
            call.context._end()
            was_stopped = isinstance(error, asyncio.CancelledError) and call.stopped
            self._node.respond_error(id, was_stopped or rpc_error(error))
            traceback.clear_frames(error.__traceback__)  # frees now what the method held, not at some later collection

    def _count(self, failed: bool) -> None:
        self._calls += 1
        self._errors += failed
        self._facts.metrics.update(calls=self._calls, errors=self._errors)

    def _cancel(self, params: Params) -> None:
        if params["id"] in self._running:
            self._running[params["id"]].stop(Errc.cancelled, f"cancelled: {params.get('reason', 'caller')}")

    def _grant(self, params: Params) -> None:
        call = self._running.get(params["id"])
        if call and call.items:
            call.items.grant(params["items"])

    async def finish(self, seconds: float) -> None:
        """Gives running calls up to `seconds` to end, and cancels the rest."""
        await self._wait(seconds)
        for call in self._running.values():
            call.stop(Errc.cancelled, "cancelled: the service is stopping")
        await self._wait(LAST_WORDS)
        for id in list(self._running):
            call = self._running.pop(id)
            call.responded = True
            if call.context._work:
                call.context._work.add(call.work)
                call.context._work.end_method()
            self._node.respond_error(id, RpcError(Errc.cancelled, "the service stopped before the method finished"))

    async def _wait(self, seconds: float) -> None:
        if self._running:
            await asyncio.wait([call.work for call in self._running.values()], timeout=seconds)

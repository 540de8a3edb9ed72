"""SimulatedNode: the node's side of the host protocol, for the test kit. The service runs on the same code as in a host
(Life, Serving, Connection), and every message passes through a socket as JSON.

Threads: the SimulatedLoop.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import logging
import secrets
import socket
import warnings
from typing import Any, AsyncGenerator, Callable, NamedTuple

from .base_service import BaseService
from .call_context import Caller
from .connection import Connection
from .context_executor import ContextExecutor
from .facts import facts_of, name_of, runtime_of
from .failure import summary
from .life import Life
from .log_handler import LogHandler
from .method import methods_of
from .node import Node, Params
from .proxy import SimpleLocalProxy
from .rpc_error import RpcError
from .source import describe, make
from .testing_cache import shares_results
from .testing_calls import Replacements, within
from .testing_health import CheckHistory
from .testing_limits import Limits
from .testing_loop import ServiceFailure, SimulatedLoop, owner
from .testing_rights import Rights, nested_caller

CALL_TIMEOUT, START_TIMEOUT, STOP_TIMEOUT = 30.0, 30.0, 10.0  # the defaults of a node
TIMER_GAUGE = "p2p_timer_failures:"  # a report to the node, not a metric of the service


class LogLine(NamedTuple):
    level: str  # "trace", "debug", "info", "warn" or "error"
    message: str
    fields: dict[str, Any]


class _Log(LogHandler):
    """Keeps the lines of one service, as a host would send them."""

    def __init__(self, lines: list[LogLine], logger: str) -> None:
        super().__init__()
        self._kept, self._logger, self._owner = lines, logger, owner.get()

    def emit(self, record: logging.LogRecord) -> None:
        if owner.get() is self._owner or (owner.get() is None and record.name == self._logger):
            try:
                line = self._line(record)
                self._kept.append(LogLine(line["level"], line["message"], line.get("fields", {})))
            except Exception:
                self.handleError(record)


class _Link(Node):
    async def attach(self, end: socket.socket) -> None:
        self._loop = asyncio.get_running_loop()
        self.connection = Connection(self._receive, lambda error: None)
        await self._loop.create_unix_connection(lambda: self.connection, sock=end)


class _NodeLink(_Link):
    """Tells `rights` and `limits` about each `invoke`, in the order of the messages."""

    def __init__(self, rights: Rights, limits: Limits) -> None:
        super().__init__()
        self._rights, self._limits = rights, limits
        self.notifications.update({"$/continues": limits.note_continuation, "$/ended": limits.note_end})

    def _send_request(self, method: str, params: Params) -> tuple[int, asyncio.Future[Any]]:
        try:
            id, response = super()._send_request(method, params)
        except RpcError:  # too large
            if "limited" in params:
                self._limits.release(params["method"])
            raise
        if "limited" in params:
            self._limits.begin(id, params["method"])
        self._rights.begin(id, Caller(**params["caller"]))
        return id, response

    def _take_answer(self, message: Params) -> None:
        self._rights.end(message["id"])
        self._limits.note_response(message["id"])
        super()._take_answer(message)


class _Life(Life):
    failed: Callable[[str, BaseException], None]

    def _log(self, message: str, error: BaseException) -> None:
        super()._log(message, error)
        self.failed(message, error)

    def invoke(self, id: int, params: Params) -> None:
        """The host's timer for the deadline is set by the real clock, so only the node's side enforces it."""
        self._serving._begin(id, params)
        call = self._serving._running.get(id)
        if call and call.timer:
            call.timer.cancel()


class SimulatedNode:
    def __init__(self, node_id: str, rights: Rights, limits: Limits) -> None:
        self._rights, self._limits = rights, limits
        self.caller = Caller("test", "admin", node_id)
        self.method_settings: Params = {}  # of service.toml
        self.replacements = Replacements(node_id, self.add_failure, self._warn, rights)
        self.logs: list[LogLine] = []
        self.metrics: dict[str, float] = {}
        self.progress: list[tuple[float, str]] = []
        self.invalidations: list[Params] = []
        self._failures: list[tuple[str, BaseException | None]] = []
        self._checks = CheckHistory()
        self._undo = contextlib.ExitStack()

    def add_failure(self, message: str, error: BaseException | None) -> None:
        self._failures.append((f"{message}: {summary(error)}" if error else message, error))

    def raise_failures(self) -> None:
        """Raises ServiceFailure for those that have not been raised yet. Threads: any."""
        failures, self._failures = self._failures, []
        if failures:
            cause = next((error for _, error in failures if error), None)
            raise ServiceFailure("\n".join(dict.fromkeys(text for text, _ in failures))) from cause

    async def start(self, loop: SimulatedLoop, kind: type[BaseService], welcome: Params) -> None:
        host = await self._connect()
        loop.ignore_open_sockets()
        loop.set_default_executor(ContextExecutor())
        self._capture_log(f"Service.{kind.SERVICE_NAME}")
        proxy = SimpleLocalProxy(host)
        self.service = make(kind, proxy)
        facts_of(self.service).proxy = proxy  # make() sets it for the whole process
        self._methods = methods_of(self.service)
        describe(self.service, self._methods)  # raises for an `info` that cannot be sent
        self.replacements.own = {f"{name_of(self.service)}.{name}": functools.partial(self._own, name) for name in self._methods}
        roles = {name: str(method.description.get("role", "operator")) for name, method in self._methods.items()}
        self._rights.declare(name_of(self.service), roles)
        self._life = _Life(self.service, self._methods, host, welcome)
        self._life.failed = self.add_failure
        host.requests["invoke"] = self._invoke
        loop.watch_pools(runtime_of(self.service).threads, runtime_of(self.service).stream_threads)
        await within(START_TIMEOUT, self._life.begin())

    def _invoke(self, id: int, params: Params) -> None:
        self.replacements.deadlines[id] = asyncio.get_running_loop().time() + params["deadline_ms"] / 1000
        self._life.invoke(id, params)

    async def _connect(self) -> Node:
        host, self._link = _Link(), _NodeLink(self._rights, self._limits)
        for link, end in zip((host, self._link), socket.socketpair()):
            await link.attach(end)
            self._undo.callback(link.connection.close)
        self.replacements.serve(self._link)
        self._link.notifications["metric"] = self._add_metrics
        self._link.notifications["invalidate"] = lambda params: self.invalidations.append(params["results"])
        self._link.notifications["$/progress"] = lambda params: self.progress.append((params["value"], params["text"]))
        return host

    def _capture_log(self, name: str) -> None:
        root, own = logging.getLogger(), logging.getLogger(name)
        level = root.level
        handler = _Log(self.logs, name)
        root.setLevel(min(level, logging.INFO))
        root.addHandler(handler)
        self._undo.callback(root.setLevel, level)
        self._undo.callback(root.removeHandler, handler)
        own.setLevel(own.level or logging.DEBUG)

    def _add_metrics(self, params: Params) -> None:
        self.metrics.update({name: value for name, value in params["gauges"].items() if not name.startswith(TIMER_GAUGE)})
        for name, amount in params["counters"].items():
            self.metrics[name] = self.metrics.get(name, 0) + amount

    async def flush_metrics(self) -> None:
        runtime_of(self.service).metrics.flush()

    def is_stream(self, method: str) -> bool:
        return method in self._methods and self._methods[method].is_stream

    def _request(self, method: str, arguments: Params) -> tuple[float, Params]:
        options: Params = self._methods[method].description if method in self._methods else {}
        seconds = options.get("timeout", CALL_TIMEOUT)
        caller = nested_caller.get(self.caller)
        context: Params = {"caller": caller._asdict(), "trace": f"00-{secrets.token_hex(16)}-{secrets.token_hex(8)}-01"}
        context["shared"] = shares_results(options, self.method_settings.get(method, {}))
        return seconds, {"method": method, "args": arguments, "deadline_ms": round(seconds * 1000), **context}

    async def _admit(self, params: Params) -> Params:
        """Waits for the method's max_concurrency. The request must be sent without a further wait."""
        method, loop = self._methods.get(params["method"]), asyncio.get_running_loop()
        declared: Any = method.description.get("max_concurrency", 0) if method else 0
        began = loop.time()
        if not await self._limits.admit(params["method"], declared):
            return params
        return {**params, "limited": True, "deadline_ms": params["deadline_ms"] - round((loop.time() - began) * 1000)}

    async def _result(self, params: Params) -> Any:
        return await self._link.request("invoke", await self._admit(params))

    async def _items(self, params: Params) -> AsyncGenerator[Any, None]:
        items: Any = self._link.items("invoke", await self._admit(params))
        try:
            async for item in items:
                yield item
        finally:
            await items.aclose()

    async def call(self, method: str, arguments: Params) -> Any:
        if self.is_stream(method):
            return [item async for item in self.items(method, arguments)]
        seconds, params = self._request(method, arguments)
        try:
            result = await within(seconds, self._result(params))
        except RpcError:
            self._judge_check(method, False)
            raise
        self._judge_check(method, result)
        return result

    def _judge_check(self, method: str, result: Any) -> None:
        if method == "health_check" and (text := self._checks.add(result)):
            self._warn(text)

    def _warn(self, text: str) -> None:
        self.logs.append(LogLine("warn", text, {}))
        warnings.warn(f"{name_of(self.service)}: {text}", stacklevel=1)

    async def items(self, method: str, arguments: Params) -> AsyncGenerator[Any, None]:
        seconds, params = self._request(method, arguments)
        expired: asyncio.Future[Any] = asyncio.ensure_future(asyncio.wait({asyncio.Future()}, timeout=seconds))
        items = self._items(params)
        try:
            while found := await within(None, next_of(items), expired):
                yield found[0]
        except GeneratorExit:
            await items.aclose()
            raise
        finally:
            expired.cancel()

    def _own(self, method: str, /, *unnamed: Any, **arguments: Any) -> Any:
        arguments.update(zip(self._methods[method].parameters.schema["properties"], unnamed))
        return self.items(method, arguments) if self.is_stream(method) else self.call(method, arguments)

    async def configure(self, config: Params) -> None:
        await within(START_TIMEOUT, self._life.change(config))

    async def stop(self) -> Any:
        return (await within(STOP_TIMEOUT + START_TIMEOUT, self._life.end(STOP_TIMEOUT)))["state"]

    async def close(self) -> None:
        with self._undo:
            tasks = {task for task in asyncio.all_tasks() if task is not asyncio.current_task() and task.cancel()}
            if tasks and (await asyncio.wait(tasks, timeout=STOP_TIMEOUT))[1]:
                self.add_failure("a task did not end when it was cancelled", None)


async def next_of(items: AsyncGenerator[Any, None]) -> list[Any]:
    """The next item in a list, which is empty at the end."""
    async for item in items:
        return [item]
    return []

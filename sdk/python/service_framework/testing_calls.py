"""Replacements: answers the calls that a service under test makes, and records them."""

from __future__ import annotations

import asyncio
import copy
import functools
import inspect
import math
from contextvars import ContextVar
from typing import Any, AsyncGenerator, Callable, NamedTuple

from .call_context import Caller
from .item_stream import ItemStream
from .nearest import did_you_mean
from .node import Node, Params
from .rpc_error import Errc, RpcError
from .testing_rights import Rights, nested_caller

OUTCOMES: dict[int, str] = {  # of a broadcast, as in src/mesh/fleet/fan_out.cpp
    Errc.timeout: "timeout",
    Errc.node_not_found: "unreachable",
    Errc.node_unreachable: "unreachable",
    Errc.draining: "draining",
    Errc.forbidden: "denied",
    Errc.unauthenticated: "denied",
    Errc.method_not_found: "no_such_method",
    Errc.cancelled: "cancelled",
}
ADMIN_METHODS = {  # of `system`, as in src/core/model/admin_methods.hpp
    "execute_command", "start_command", "read_command", "follow_command", "stop_command", "list_jobs", "get_job", "read_job",
    "cancel_job", "retry_job", "terminate_process", "service_action", "read_journal", "read_audit", "verify_audit"}
REFUSAL = ("other nodes refuse this call, unless a service on a coordinator makes it for an administrator; to act on machines, "
           "grant the service a runbook (p2p_admin runbook set NAME ... --for SERVICE) and call cluster.start_runbook")

call_deadline = ContextVar("call_deadline", default=math.inf)  # of the method whose call is being answered, by the loop's clock


class RecordedCall(NamedTuple):
    method: str  # "prices.get"
    arguments: Any  # a dict; a list for an item of `map` that is not a dict
    target: str = ""  # the node or selector, if the service gave one


class Replacements:
    def __init__(self, node_id: str, failed: Callable[[str, BaseException | None], None], warn: Callable[[str], None],
                 rights: Rights) -> None:
        self.calls: list[RecordedCall] = []
        self.callers: list[Caller] = []  # one for each of `calls`
        self._rights = rights
        self.own: dict[str, Callable[..., Any]] = {}  # the service's methods, which it may call through its proxy
        self.deadlines: dict[int, float] = {}  # of the calls to the service, by id
        self._node_id, self._failed = node_id, failed
        self._warn_once = functools.cache(warn)
        self._answers: dict[str, dict[str, Any]] = {}  # by method and node
        self._running: dict[int, tuple[asyncio.Task[None], ItemStream]] = {}

    def add(self, method: str, answer: Any, node: str) -> None:
        names = method.replace("/", ".").split(".")
        if len(names) != 2 or not all(names):
            raise ValueError(f"replace: expected SERVICE.METHOD, got {method!r}")
        self._answers.setdefault(".".join(names), {})[node or self._node_id] = answer

    def serve(self, link: Node) -> None:
        self._link = link
        link.requests.update(call=self._begin, broadcast=self._begin)
        link.notifications.update({"$/cancel": self._cancel, "$/credit": self._grant})

    def _begin(self, id: int, params: Params) -> None:
        try:
            nested_caller.set(self._rights.caller_of(params))
        except RpcError as error:
            self._link.respond_error(id, error)
            return
        items = ItemStream(self._link, id)
        task = asyncio.create_task(self._respond(id, params, items))
        self._running[id] = task, items
        task.add_done_callback(lambda _: self._running.pop(id))

    def _cancel(self, params: Params) -> None:
        if params["id"] in self._running:
            self._running[params["id"]][0].cancel()

    def _grant(self, params: Params) -> None:
        if params["id"] in self._running:
            self._running[params["id"]][1].grant(params["items"])

    async def _respond(self, id: int, params: Params, items: ItemStream) -> None:
        method = f"{params['service']}.{params['method']}"
        call_deadline.set(self.deadlines.get(params.get("parent", 0), math.inf))
        try:
            self._link.respond(id, await self._result(method, params, items))
        except RpcError as error:
            self._link.respond_error(id, error)
        except asyncio.CancelledError:
            raise
        except BaseException as error:  # pytest.fail() raises no Exception
            self._failed(f"the replacement of {method} failed", error)
            self._link.respond_error(id, RpcError(Errc.method_failed, str(error)))

    async def _result(self, method: str, params: Params, items: ItemStream) -> Any:
        target = params.get("target", "")
        if params.get("explain"):
            nodes = list(self._find(method, target))
            return {"chosen": nodes[0], "candidates": [{"node_id": node} for node in nodes], "excluded": []}
        self.calls.append(RecordedCall(method, params["args"], target))
        self.callers.append(nested_caller.get())
        if self._is_refused_by_nodes(params):
            self._warn_once(f"{method}: {REFUSAL}")
        answers = self._find(method, target)
        run = functools.partial(_run_in_time, params, items)
        if "options" in params:
            return {"results": await asyncio.gather(*(_row(node, run(answer)) for node, answer in answers.items()))}
        result = await run(answers.get(self._node_id, next(iter(answers.values()))))
        return {"result": result, "outcome": "ok"} if params.get("outcome") else result

    def _is_refused_by_nodes(self, params: Params) -> bool:
        if params["service"] != "system" or params["method"] not in ADMIN_METHODS:
            return False
        only_looks = isinstance(params["args"], dict) and params["args"].get("action") == "status"
        is_remote = params.get("target", "") not in ("", "local", "auto", self._node_id)
        return "options" in params or is_remote and not (params["method"] == "service_action" and only_looks)

    def _find(self, method: str, target: str) -> dict[str, Any]:
        if answers := self._answers.get(method):
            return {target: answers[target]} if target in answers else dict(sorted(answers.items()))
        if method in self.own:
            return {self._node_id: self.own[method]}
        message = f'the service called {method}, which the test has not replaced; add replace("{method}", ...)'
        self._failed(message + did_you_mean(method, self._answers), None)
        raise RpcError(Errc.method_not_found, message)


async def within(seconds: float | None, work: Any, *deadlines: asyncio.Future[Any]) -> Any:
    """Raises RpcError when `work` takes longer or a deadline ends first; a TimeoutError of its own stays what it is."""
    task = asyncio.ensure_future(work)
    try:
        done, _ = await asyncio.wait({task, *deadlines}, timeout=seconds, return_when=asyncio.FIRST_COMPLETED)
    finally:
        task.cancel()
    if task not in done:
        raise RpcError(Errc.timeout, "the deadline has passed")
    return task.result()


async def _run_in_time(params: Params, items: ItemStream, answer: Any) -> Any:
    limit = params.get("options", params).get("timeout_ms")
    return await within(None if limit is None else limit / 1000, _run(params, items, answer))


async def _run(params: Params, items: ItemStream, answer: Any) -> Any:
    if isinstance(answer, BaseException):
        raise answer
    if callable(answer):
        arguments = copy.deepcopy(params["args"])  # the recorded ones must not change
        answer = answer(**arguments) if isinstance(arguments, dict) else answer(*arguments)
    if inspect.iscoroutine(answer):
        answer = await answer
    if params.get("stream"):
        return await items.send(_each(answer))
    if inspect.isgenerator(answer) or inspect.isasyncgen(answer):
        return [item async for item in _each(answer)]
    return answer


async def _each(items: Any) -> AsyncGenerator[Any, None]:
    if isinstance(items, (str, bytes, dict)):
        raise TypeError("the service reads a stream; give a list or a generator")
    if hasattr(items, "__aiter__"):
        async for item in items:
            yield item
    else:
        for item in items:
            yield item


async def _row(node: str, work: Any) -> Params:
    try:
        return {"node_id": node, "success": True, "outcome": "ok", "result": await work}
    except RpcError as error:
        is_dead = error.code == Errc.node_unreachable and (error.data or {}).get("reason") == "dead"
        outcome = "dead" if is_dead else OUTCOMES.get(error.code, "method_failed")
        document = {"code": error.code, "message": error.message, "data": error.data}
        return {"node_id": node, "success": False, "outcome": outcome, "error": document}

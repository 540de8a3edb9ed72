"""Mapping: shares work items out over the nodes that offer a method.

    async for one in self.proxy.images.resize.map(paths):
        print(one.index, one.node_id, one.error or one.result)

The items come from any iterable or async iterable, also one without an end: an item is taken when a node has room for it.
A dict has the arguments by name; anything else is the only argument. Options:

    per_node=2      how many items a node has at a time: more for methods that mostly wait, 1 for long work
    ordered=True    results in the order of the items; with False each as soon as it is there

Nodes that join get items, and those that leave no more. An item that fails is given to other nodes, three in all, if the
method is idempotent, if the call says `.idempotent()`, or if it has not run. The node is told how the calls have ended, and
leaves out broken copies as it does for other calls.

Errors: those of an item are in its ItemAnswer. RpcError is raised when no node offers the method.
Lifetime: the end of the iteration cancels what still runs. After a `break` that is when Python closes the generator; with
`contextlib.aclosing` it is at once.
"""

from __future__ import annotations

import asyncio
import collections
import contextlib
import dataclasses
from typing import Any, AsyncIterator, Awaitable, Callable, Collection, Coroutine

from .rpc_error import Errc, RpcError

ATTEMPTS = 3  # for an item
LOOK_UP_AFTER = 1.0  # seconds until the nodes are looked up again
PAUSE = 1.0  # seconds without items for a node that took none
PATIENCE = 10.0  # seconds without any node before the mapping fails
MOST_UNREAD = 64  # results that wait for the reader or for one before them, beside the items that run
MOST_UNREPORTED = 256  # calls in one report to the node
ERROR_NAMES = {code.value: code.name for code in Errc}
# Another node would respond the same.
FINAL = (Errc.invalid_request, Errc.invalid_params, Errc.unauthenticated, Errc.forbidden, Errc.too_large)
NOT_RUN = (Errc.overloaded, Errc.draining)


@dataclasses.dataclass(frozen=True)
class ItemAnswer:
    """What became of one work item."""

    index: int  # of the item, from 0
    node_id: str
    success: bool
    result: Any  # also there if it means failure
    error: RpcError | None  # None after a success


class Mapping:
    def __init__(
        self,
        name: str,
        call: Callable[[str, Any], Awaitable[dict[str, Any]]],
        explain: Callable[..., Awaitable[dict[str, Any]]],
        per_node: int,
        idempotent: bool,
    ) -> None:
        """`call` runs the method with an item on a node, and returns its result and outcome."""
        self._name = name
        self._call = call
        self._explain = explain
        self._per_node = per_node
        self._idempotent = idempotent
        self._nodes: list[str] = []
        self._trials: list[str] = []  # skipped nodes that get one item
        self._ended: list[dict[str, str]] = []  # calls that were not yet reported
        self._has_more = True  # items
        self._running: collections.Counter[str] = collections.Counter()  # items by node
        self._paused: dict[str, float] = {}  # until then, by node
        self._answers: dict[int, ItemAnswer] = {}  # not yet read
        self._unread = 0  # items taken whose answer was not read
        self._tasks: set[asyncio.Task[None]] = set()
        self._fault: BaseException | None = None  # what has ended one of them, but for the feeder
        self._changed = asyncio.Event()

    async def results(self, items: Any, ordered: bool) -> AsyncIterator[ItemAnswer]:
        if (await self._look_up()).get("expected"):
            message = f"no copy can run {self._name} at the moment; try again"
            raise RpcError(Errc.unavailable, message, {"retry_after": 1, "sent": False})
        if not self._nodes:
            raise RpcError(Errc.method_not_found, f"no node offers {self._name}")
        self._feeder = self._start(self._feed(items))
        self._start(self._watch())
        position = 0
        try:
            while True:
                index = position if ordered else next(iter(self._answers), -1)
                if index in self._answers:
                    position += 1
                    self._unread -= 1
                    self._notify()
                    yield self._answers.pop(index)
                elif self._fault:
                    raise self._fault
                elif self._feeder.done() and not self._unread:
                    await self._report()
                    self._feeder.result()  # raises what `items` has raised
                    return
                else:
                    await self._change()
        finally:
            left = [task for task in self._tasks if task.cancel()]
            await asyncio.gather(*left, return_exceptions=True)

    # ---- the tasks

    async def _feed(self, items: Any) -> None:
        source, index = _each(items), 0
        while True:
            while self._unread >= MOST_UNREAD + self._per_node * len(self._nodes) or not self._free_node():
                await self._change()
            try:
                item = await source.__anext__()
            except StopAsyncIteration:
                self._has_more = False
                return
            self._unread += 1
            while not (node := self._free_node()):  # it may have taken long
                await self._change()
            if trial := next((each for each in self._trials if not self._running[each]), None):
                self._trials.remove(trial)
                node = trial
            self._running[node] += 1
            self._start(self._work(index, item, node))
            index += 1

    async def _work(self, index: int, item: Any, node: str | None) -> None:
        tried: set[str] = set()
        for attempt in range(ATTEMPTS):
            if node is None and not (node := await self._other_node(tried)):
                break
            answer = await self._run(index, item, node)
            if answer.success or not self._may_repeat(answer):
                break
            if _has_not_run(answer.error):
                self._pause(node)
            else:
                tried.add(node)
            node = None
        self._answers[index] = answer

    async def _watch(self) -> None:
        seen = asyncio.get_running_loop().time()
        while True:
            await asyncio.sleep(LOOK_UP_AFTER)
            await self._look_up()
            if self._nodes:
                seen = asyncio.get_running_loop().time()
            elif asyncio.get_running_loop().time() - seen > PATIENCE:
                raise RpcError(Errc.unavailable, f"no node offers {self._name} any more")

    # ---- one item

    async def _run(self, index: int, item: Any, node: str) -> ItemAnswer:
        """A failure or a trial is reported before its node has room again, since that decides whether it gets more."""
        try:
            answer, outcome = await self._answer(index, item, node)
            self._ended.append({"node_id": node, "outcome": outcome})
            if not answer.success or node not in self._nodes or len(self._ended) >= MOST_UNREPORTED:
                await self._report()
            return answer
        finally:
            self._running[node] -= 1
            self._notify()

    async def _answer(self, index: int, item: Any, node: str) -> tuple[ItemAnswer, str]:
        try:
            answer = await self._call(node, item)
        except RpcError as error:
            return ItemAnswer(index, node, False, None, error), ERROR_NAMES.get(error.code, "failed")
        except (TypeError, ValueError) as error:  # the item cannot be sent
            return ItemAnswer(index, node, False, None, RpcError(Errc.invalid_params, str(error))), "invalid_params"
        if answer["outcome"] == "ok":
            return ItemAnswer(index, node, True, answer["result"], None), "ok"
        failure = RpcError(Errc.method_failed, f"{self._name} reported a failure")
        return ItemAnswer(index, node, False, answer["result"], failure), "failed"

    def _may_repeat(self, answer: ItemAnswer) -> bool:
        if answer.error is None or answer.error.code in FINAL:
            return False
        return self._idempotent or _has_not_run(answer.error)

    # ---- nodes

    async def _report(self) -> None:
        if self._ended:
            with contextlib.suppress(RpcError):  # it must not cost a result; `_watch` raises an error that lasts
                await self._look_up()

    async def _look_up(self) -> dict[str, Any]:
        ended, self._ended = self._ended, []
        found = await self._explain(ended=ended, more=self._has_more)
        failing = [row["node_id"] for row in found.get("excluded", ()) if row["reason"] == "failing"]
        self._trials = [node for node in failing if node in self._trials or node in found.get("trials", ())]
        self._nodes = [row["node_id"] for row in found["candidates"]]
        self._idempotent = self._idempotent or found.get("idempotent", False)
        self._notify()
        return found

    def _free_node(self, tried: Collection[str] = ()) -> str | None:
        """The one with the fewest items."""
        now = asyncio.get_running_loop().time()
        free = [
            node
            for node in self._nodes
            if node not in tried and self._running[node] < self._per_node and self._paused.get(node, 0) <= now
        ]
        return min(free, key=lambda node: self._running[node]) if free else None

    async def _other_node(self, tried: Collection[str]) -> str | None:
        """One that has room; None when all were tried."""
        while any(node not in tried for node in self._nodes):
            if node := self._free_node(tried):
                self._running[node] += 1
                return node
            await self._change()
        return None

    def _pause(self, node: str) -> None:
        self._paused[node] = asyncio.get_running_loop().time() + PAUSE
        asyncio.get_running_loop().call_later(PAUSE, self._notify)

    # ---- waiting

    def _start(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        task = asyncio.ensure_future(work)
        self._tasks.add(task)
        task.add_done_callback(self._end)
        return task

    def _end(self, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        if task is not self._feeder and not task.cancelled():
            self._fault = self._fault or task.exception()
        self._notify()

    def _notify(self) -> None:
        self._changed.set()
        self._changed = asyncio.Event()

    async def _change(self) -> None:
        await self._changed.wait()


def _has_not_run(error: RpcError | None) -> bool:
    if error is None:
        return False
    sent = error.data.get("sent") if isinstance(error.data, dict) else None
    return error.code in NOT_RUN if sent is None else not sent


async def _each(items: Any) -> AsyncIterator[Any]:
    if hasattr(items, "__aiter__"):
        async for item in items:
            yield item
    else:
        for item in items:
            yield item

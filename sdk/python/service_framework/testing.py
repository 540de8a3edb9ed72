"""ServiceHarness: runs a service in a test, without a node (docs/guide/test-a-service.md).

    with ServiceHarness("services/shop", config={"tax": 20}, replace={"prices.get": 100}) as shop:
        assert shop.call("total", item="tea") == 120
        shop.advance(3600)                  # runs the timers of an hour at once
        assert shop.calls[0].arguments == {"item": "tea"}

Errors: a failed call raises RpcError. What a node would only log raises ServiceFailure from the harness's current or next
step: an exception in a timer, a task or cleanup(). So does a call to a method that the test has not replaced.

Threads: the service has an event loop in a thread of its own. The harness's methods return when it is idle again. They
are not awaited, in an async test either, but keep the servers on the test's own loop running.

Limits: the simulated clock is asyncio's; the modules `time` and `datetime` keep the real time. Roles, the result cache and
the limits of a node do not apply, except `max_concurrency`, the numbers of threads, and those of the store and of events.
"""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import math
import os
import pathlib
import tempfile
from typing import Any, Callable, Coroutine, Generator, Iterator, Mapping, TypeVar

from .base_service import BaseService
from .call_context import Caller
from .codec import to_send
from .facts import name_of
from .rpc_error import Errc, RpcError
from .testing_cache import method_settings
from .testing_calls import RecordedCall
from .testing_cluster import EmittedEvent, SimulatedCluster
from .testing_fleet import Fleet, Outcome
from .testing_health import verdict_of_check
from .testing_store import Store
from .testing_loop import ServiceFailure, SimulatedLoop
from .testing_node import LogLine, SimulatedNode, next_of
from .testing_source import config_from_vars, limits_in, load_service, rights_in, table_in, threads_in, use_legacy_rules

__all__ = ["Fleet", "LogLine", "Outcome", "RecordedCall", "RunningCall", "ServiceFailure", "ServiceHarness"]
__tracebackhide__ = True  # pytest leaves this file out of its reports
T = TypeVar("T")


class ServiceHarness:
    def __init__(
        self,
        service: str | os.PathLike[str] | type[BaseService],
        *,
        config: Mapping[str, Any] | None = None,
        vars: Mapping[str, str] | None = None,
        replace: Mapping[str, Any] | None = None,
        state: Any = None,
        store: Mapping[str, Any] | None = None,
        fleet: Fleet | None = None,
        epoch: int = 0,
        data_dir: str | os.PathLike[str] | None = None,
        node_id: str = "test-node",
        job_wait: float = 5.0,
        io_wait: float = 0.05,
    ) -> None:
        """`service` is a service's folder or class. `config` defaults to `[config]` of its service.toml, and `data_dir` to
        a temporary folder. `state` goes to take_over(). The harness waits for a background job in a thread or a child
        process until it has run for `job_wait` real seconds, and `io_wait` seconds for open sockets. `store` has the first
        values of the store; the `store` of another harness is shared instead. `vars` has the values of the variables
        that service.toml names."""
        if isinstance(service, type):
            folder = pathlib.Path(inspect.getfile(service)).resolve().parent
            service.SERVICE_NAME = service.SERVICE_NAME or folder.name
            self._kind, self._is_legacy = service, False
        else:
            folder = pathlib.Path(service).resolve()
            self._kind, self._is_legacy = load_service(folder)
        settings = to_send(table_in(folder, "config") if config is None else dict(config), "config")
        if config is None or vars is not None:
            settings.update(config_from_vars(folder, vars or {}))
        self._welcome = {"node": node_id, "generation": 1, "config": settings, "state": to_send(state, "state")}
        self._welcome.update(threads_in(folder))
        self._data_dir, self._waits = data_dir, (job_wait, io_wait)
        self._node = SimulatedNode(node_id, rights_in(folder, node_id), limits_in(folder))
        self._node.method_settings = method_settings(folder)
        self._loop: SimulatedLoop | None = None  # None unless the service runs
        self._undo = contextlib.ExitStack()
        self.calls: list[RecordedCall] = self._node.replacements.calls  # those that the service has made
        self.callers: list[Caller] = self._node.replacements.callers  # whose identity each of them had
        self.logs: list[LogLine] = self._node.logs
        self.progress: list[tuple[float, str]] = self._node.progress
        self.invalidations: list[dict[str, Any]] = self._node.invalidations  # of cached results
        self.store = store if isinstance(store, Store) else Store()
        if store is not self.store:
            self.store.update(store or {})
        self._folder = folder
        self._cluster = SimulatedCluster(self.store, node_id, self._service_name,
                                         lambda line: self.logs.append(LogLine("warn", line, {})))
        self.events: list[EmittedEvent] = self._cluster.events  # those that the service has emitted
        self.problems: dict[str, str] = self._cluster.problems  # the texts of those that are raised, by name
        self.fleet = fleet or Fleet()  # machines and runbooks; pass it to the harness of a successor
        self.replace("_node.epoch", epoch)
        for name, function in (self._cluster.methods() | self.fleet._methods_for(node_id)).items():
            self.replace(f"_node.{name}", function)
        for method, answer in (replace or {}).items():
            self.replace(method, answer)

    def _service_name(self) -> str:
        return name_of(self._node.service) if hasattr(self._node, "service") else self._kind.SERVICE_NAME or self._folder.name

    def replace(self, method: str, answer: Any, *, node: str = "") -> None:
        """Answers the service's calls to `method` ("prices.get"). `answer` is a result, an RpcError, or a function that gets
        the arguments; for a stream, a list or a generator function. A broadcast gets one answer for each `node`."""
        self._node.replacements.add(method, answer, node)

    def fail_store(self, reason: str, times: int = 1, applied: bool = True) -> None:
        """Fails the next `times` requests with "no_writer" or "not_placed", or the next writes with "outcome_unknown".
        `applied` says whether such a write takes effect."""
        self._cluster.fail_store(reason, times, applied)

    def subscribe(self, subscriber: str, event: str, answer: Any = None) -> None:
        """Makes `subscriber` receive the service's `event` ("sold"). It succeeds unless `answer` is an RpcError, or a
        function of `name` and `data` that raises one."""
        self._cluster.subscribe(subscriber, event, answer)

    def stop_subscriber(self, subscriber: str) -> None:
        """Makes it miss all events, like a subscriber that is down, until it subscribes again."""
        self._cluster.stop_subscriber(subscriber)

    def deliver(self, name: str, data: Any = None) -> None:
        """Calls the method that `events` in service.toml gives for `name`. "reset" calls all handlers of the node's events."""
        handlers = table_in(self._folder, "events")
        if name == "reset":
            events, data = [event for event in handlers if ":" in event], {}
        else:
            events = [name if name in handlers or ":" not in name else name.partition(":")[0] + ":*"]
        methods = sorted({handlers[event] for event in events if event in handlers})
        if not methods:
            raise ValueError(f"deliver: events in {self._folder / 'service.toml'} has no handler for {name}")
        for method in methods:
            self.call(method, name=name, data=data)

    def start(self) -> ServiceHarness:
        """Creates the service, and runs initialize() and the first run of its timers. Raises what initialize() raises. If
        it raises, the service does not run."""
        if self._loop:
            raise RuntimeError("the service is already running")
        folder = self._data_dir or self._undo.enter_context(tempfile.TemporaryDirectory(prefix="p2p-test-"))
        loop = self._loop = SimulatedLoop(*self._waits, self._node.add_failure)
        self._undo.callback(loop.end)
        self._undo.callback(lambda: loop.finish(self._node.close()))
        try:
            with self._step():
                loop.finish(self._node.start(loop, self._kind, {**to_send(self._welcome), "data_dir": os.fspath(folder)}))
                self._undo.callback(self._end_service, loop)
        except BaseException:
            self.stop()
            raise
        return self

    def stop(self) -> Any:
        """Ends timers and tasks, and runs cleanup(). Returns the result of hand_over(); None if the service did not run."""
        self._state = None
        if self._loop:
            with self._step():
                self._loop = None
                self._undo.close()
        return self._state

    def _end_service(self, loop: SimulatedLoop) -> None:
        self._state = loop.finish(self._node.stop())

    def __enter__(self) -> ServiceHarness:
        return self.start()

    def __exit__(self, *exception: object) -> None:
        self.stop()

    def call(self, method: str, /, **arguments: Any) -> Any:
        """Returns the result as a caller gets it; of a stream, the list of its items. If the method sleeps, the clock moves
        until it returns or its timeout has passed."""
        return self._finish(lambda: self._node.call(method, to_send(arguments)))

    def health(self) -> str:
        """Runs `health_check`, and returns what a node makes of it: "healthy", "warning" or "unhealthy"."""
        async def judge() -> str:
            try:
                return verdict_of_check(await self._node.call("health_check", {}))
            except RpcError:
                return "unhealthy"

        return str(self._finish(judge))

    def stream(self, method: str, /, **arguments: Any) -> Generator[Any, None, None]:
        """Yields the items of a stream one by one. Closing the generator cancels the call."""
        with self._step() as loop:
            if not self._node.is_stream(method):
                raise TypeError(f"the service has no method {method} with stream=True")
            items = self._node.items(method, to_send(arguments))

        async def close() -> None:
            await items.aclose()

        def read() -> Generator[Any, None, None]:
            try:
                while found := self._finish(lambda: next_of(items)):
                    yield found[0]
            finally:
                if self._loop is loop:  # failures wait for the next step: the garbage collector would ignore them
                    loop.finish(close())

        return read()

    def begin(self, method: str, /, **arguments: Any) -> RunningCall:
        """Runs a call until it waits, without moving the clock: for calls that overlap or are cancelled."""

        async def begin() -> RunningCall:
            return RunningCall(self, asyncio.create_task(self._node.call(method, to_send(arguments))))

        return self._finish(begin)

    def advance(self, seconds: float) -> None:
        """Moves the clock, and runs all timers and sleeps that become due, in order."""
        if not 0 <= seconds < math.inf:
            raise ValueError(f"advance: expected a finite number of seconds, 0 or more, got {seconds}")
        with self._step() as loop:
            loop.advance(seconds)

    def configure(self, config: Mapping[str, Any]) -> None:
        """Replaces `config` and runs config_changed(). If that raises, so does this, and the old settings stay."""
        self._finish(lambda: self._node.configure(to_send(dict(config), "config")))

    def call_as(self, user: str, role: str) -> None:
        """Sets the caller that `context()` shows in later calls; at first "test" with the role "admin"."""
        self._node.caller = Caller(user, role, self._node.caller.node)

    @property
    def metrics(self) -> dict[str, float]:
        """The service's counters and gauges by name."""
        if self._loop:
            self._finish(self._node.flush_metrics)
        return dict(self._node.metrics)

    @property
    def elapsed(self) -> float:
        """Simulated seconds since the start."""
        return round(self._running_loop().time(), 6)

    @property
    def service(self) -> Any:
        """The service object."""
        self._running_loop()
        return self._node.service

    def _running_loop(self) -> SimulatedLoop:
        if self._loop is None:
            raise RuntimeError("the service is not running; use `with ServiceHarness(...) as service:` or start()")
        return self._loop

    @contextlib.contextmanager
    def _step(self) -> Iterator[SimulatedLoop]:
        use_legacy_rules(self._is_legacy)
        try:
            yield self._running_loop()
        except RpcError as error:
            if isinstance(error.data, dict) and "traceback" in error.data:  # a node moves it to its log
                raise error.with_traceback(None) from _InService("\n" + error.data.pop("traceback"))
            raise
        finally:
            self._node.raise_failures()

    def _finish(self, work: Callable[[], Coroutine[Any, Any, T]]) -> T:
        with self._step() as loop:
            return loop.finish(work())


class RunningCall:
    """A call that ServiceHarness.begin has started. If it fails and result() is never called, stop() raises."""

    def __init__(self, harness: ServiceHarness, task: asyncio.Task[Any]) -> None:
        self._harness, self._task = harness, task

    def done(self) -> bool:
        return self._task.done()

    def result(self) -> Any:
        """Waits like ServiceHarness.call."""

        async def wait() -> Any:
            await asyncio.wait({self._task})
            if self._task.cancelled():
                raise RpcError(Errc.cancelled, "cancelled: caller")
            return self._task.result()

        return self._harness._finish(wait)

    def cancel(self) -> None:
        async def cancel() -> None:
            self._task.cancel()

        self._harness._finish(cancel)


class _InService(Exception):
    """Shows the traceback of a method in the test's report."""

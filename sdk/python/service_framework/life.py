"""Life: runs a service from initialize() to cleanup()."""

from __future__ import annotations

import inspect
import time
from typing import Any, Callable

from .base_service import BaseService
from .codec import to_send
from .declaration import MARK
from .facts import facts_of, info_of
from .failure import summary
from .hints import signature
from .method import Method, bound
from .node import Node, Params
from .runtime import Runtime
from .serving import Serving
from .status import ServiceStatus


class Life:
    def __init__(self, service: BaseService, methods: dict[str, Method], node: Node, welcome: Params) -> None:
        """`welcome` is the node's response to `hello`."""
        self._service = service
        self._facts = facts = facts_of(service)
        self._state = welcome.get("state")
        self._runtime = Runtime(node, welcome, self._log)
        self._serving = Serving(node, self._runtime.threads, self._runtime.stream_threads, methods, facts)
        self._set_config(welcome.get("config") or {})
        facts.node_id = info_of(service).node_id = welcome.get("node", "")
        facts.generation = welcome.get("generation", 0)
        facts.welcome = welcome
        facts.runtime = self._runtime

    def _log(self, message: str, error: BaseException) -> None:
        self._facts.logger.error("%s: %s", message, summary(error), exc_info=error)

    async def begin(self) -> None:
        for step in self._facts.when_started:
            step()
        if self._state is not None:
            await self._run("take_over", self._state)
        await self._run("initialize")
        self._set_status(ServiceStatus.RUNNING)

    def _set_status(self, status: ServiceStatus) -> None:
        self._facts.status = info_of(self._service).status = status

    def _set_config(self, config: Params) -> None:
        """A `config` of the service's own stays, unless service.toml has settings for it."""
        own = vars(self._service)
        if "config" in own and (config or self._facts.config):
            own["config"] = config
        self._facts.config = config

    async def change(self, config: Params) -> None:
        """Applies new settings. If config_changed() raises, restores the old ones and raises its exception."""
        own = vars(self._service)
        before, own_before = self._facts.config, own.get("config")
        self._set_config(config)
        try:
            await self._run("config_changed")
        except BaseException:
            self._facts.config = before
            if "config" in own:
                own["config"] = own_before
            raise

    def background_report(self) -> Params:
        return self._runtime.background.report()

    def hold_timers(self, done: Callable[[], None]) -> None:
        self._runtime.background.hold_timers(done)

    def resume_timers(self) -> None:
        self._runtime.background.resume_timers()

    async def end(self, seconds: float) -> Params:
        """Gives running calls up to `seconds` to end, and runs cleanup(). Returns the response to `shutdown`."""
        self._set_status(ServiceStatus.STOPPING)
        until = time.monotonic() + seconds
        await self._runtime.background.stop(seconds)
        await self._serving.finish(max(0.0, until - time.monotonic()))
        try:
            await self._run("cleanup")
        except Exception as error:
            self._log("cleanup() failed", error)
        try:
            response = {"state": to_send(await self._run("hand_over"), "state")}
        except Exception as error:
            self._log("hand_over() failed", error)
            response = {"state": None, "state_error": summary(error)}
        self._runtime.metrics.flush()
        return response

    async def _run(self, step: str, *arguments: Any) -> Any:
        """Runs a method of the life cycle, if the service has not used its name for something else. It may be an
        `async def` or a plain `def`."""
        method = _hook(self._service, step, arguments)
        if method is None:
            return None
        result = method(*arguments)
        return await result if inspect.isawaitable(result) else result


def overrides(service: BaseService, step: str) -> bool:
    """Whether the service has its own hand_over() or config_changed()."""
    method = _hook(service, step, ())
    return method is not None and getattr(method, "__func__", None) is not getattr(BaseService, step)


def _hook(service: BaseService, step: str, arguments: tuple[Any, ...]) -> Callable[..., Any] | None:
    method = vars(service).get(step)
    if not callable(method):
        method = bound(service, step)
    return method if callable(method) and not _is_for_callers(method, arguments) else None


def _is_for_callers(method: Callable[..., Any], arguments: tuple[Any, ...]) -> bool:
    """Whether it is a `@service_method` that needs other arguments: `cleanup(days)`."""
    if not hasattr(method, MARK):
        return False
    try:
        signature(method).bind(*arguments)
    except TypeError:
        return True
    return False

"""BaseService: the base class of every service.

Override the methods that you need, such as `initialize()` and `cleanup()`; call other services through
`self.proxy`. The constructor may set `self.info`, which describes the service to its callers.

A service may use every name here for an attribute or method of its own, but for the methods that the node calls.

Limits: the node is not available in the constructor. Start calls, timers and tasks in `initialize()`.
"""

from __future__ import annotations

import asyncio
import functools
import os
import sys
import time
from datetime import datetime, timezone
from typing import TYPE_CHECKING, Any, Callable, Coroutine, TypeVar

from .call_context import current
from .declaration import declared_methods, service_method
from .facts import Given, facts_of, info_of, name_of, runtime_of
from .metrics import Counter, Gauge

if TYPE_CHECKING:
    import logging
    import pathlib

    from .cached_results import CachedResults
    from .facts import ServiceInfo
    from .proxy import SimpleLocalProxy
    from .status import ServiceStatus

T = TypeVar("T")


class BaseService:
    SERVICE_NAME: str = ""  # default: the name of the folder

    if TYPE_CHECKING:
        service_name: str
        proxy: SimpleLocalProxy  # calls other services
        info: ServiceInfo
        logger: logging.Logger
        status: ServiceStatus  # "starting", then "running", then "stopping"
        config: dict[str, Any]  # `[config]` of service.toml; available from initialize() on
        node_id: str
        generation: int  # number of this version on this node: each reload increases it
        metrics: dict[str, Any]  # the numbers of its calls and errors
    else:
        service_name, proxy, info, logger, status = Given(), Given(), Given(), Given(), Given()
        config, node_id, generation, metrics = Given(), Given(), Given(), Given()

    def __init__(self, service_name: str = "", proxy_client: SimpleLocalProxy | None = None) -> None:
        facts = facts_of(self)
        facts.name_service(service_name or type(self).SERVICE_NAME)
        if proxy_client is not None:
            facts.proxy = proxy_client

    async def initialize(self) -> None:
        """Runs before the first call. If it raises, the service does not start, and the node retries later."""

    async def cleanup(self) -> None:
        """Runs after the last call, when timers and tasks have ended."""

    async def config_changed(self) -> None:
        """Runs when `config` has changed. If it raises, `config` is restored and the node reports the error."""

    def hand_over(self) -> Any:
        """Returns state for the next version. Runs after cleanup(). A service that defines it stops before its
        next version starts."""

    def take_over(self, state: Any) -> None:
        """Receives the state that the previous version returned from hand_over(). Runs before initialize(); not
        called when the state is None."""

    # Not `dict[str, Any]`: that has another JSON Schema, which callers would see.
    @service_method(
        description="Describes this service and its methods", public=True, role="viewer", idempotent=True
    )
    async def get_service_info(self) -> dict:  # type: ignore[type-arg]
        methods, info = declared_methods(type(self)).items(), info_of(self)
        return {
            "name": name_of(self),
            "version": info.version,
            "description": info.description,
            "status": facts_of(self).status,
            "exposed_methods": [name for name, options in methods if options.get("public")],
            "dependencies": info.dependencies,
            "domain": info.domain,
            "metadata": info.metadata,
        }

    @service_method(description="Checks whether this service is healthy", public=True, role="viewer", idempotent=True)
    async def health_check(self) -> dict:  # type: ignore[type-arg]
        return {
            "status": "healthy",
            "service": name_of(self),
            "uptime": time.monotonic() - runtime_of(self).started,
            "last_check": _now(),
        }

    def timestamp(self) -> str:
        """The current time: RFC 3339, UTC, with milliseconds."""
        return _now()

    @functools.cached_property
    def data_dir(self) -> pathlib.Path:
        """A folder for the service's own files; it is kept across reloads and restarts."""
        import pathlib

        folder = pathlib.Path(runtime_of(self).data_dir)
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        return folder

    def counter(self, name: str) -> Counter:
        """A counter in /metrics, labelled with the service's name: `self.counter("samples").add()`. Threads: any."""
        return Counter(runtime_of(self).metrics, name)

    def gauge(self, name: str) -> Gauge:
        """A metric whose value can go up and down: `self.gauge("queue").set(n)`. Threads: any."""
        return Gauge(runtime_of(self).metrics, name)

    @functools.cached_property  # not a property: a service may assign an attribute `cache` of its own
    def cache(self) -> CachedResults:
        """Invalidates cached results when the data behind them has changed: `self.cache.invalidate("prices/get")`."""
        return runtime_of(self).cache

    def every(self, seconds: float, tick: Callable[[], Any]) -> asyncio.Task[Any]:
        """Runs `tick` now, and again `seconds` after each run has ended. An exception is logged and does not stop
        the timer. A plain `def` runs in a thread. What it returns is awaited: `lambda: self.scan(path)`."""
        return runtime_of(self).background.every(seconds, tick)

    def spawn(self, work: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
        """Runs `work` in the background until it ends or the service stops. The returned task need not be kept."""
        caller = sys._getframe(1)
        return runtime_of(self).background.spawn(work, f"{os.path.basename(caller.f_code.co_filename)}:{caller.f_lineno}")

    async def run_blocking(self, function: Callable[..., T], /, *args: Any, **named: Any) -> T:
        """Runs a blocking `function` in a thread of the pool and returns its result. Raises RpcError `overloaded` when
        256 jobs are already waiting for a thread."""
        job = runtime_of(self).threads.run(function, *args, **named)
        try:
            return await asyncio.shield(job)  # a cancelled caller does not wait for the thread
        finally:
            job.cancel()

    def progress(self, value: float, text: str = "") -> None:
        """Reports the progress of the running call, from 0 to 1, to its caller, who gets the latest report.
        Threads: any."""
        call = current.get().parent
        if call is not None:
            runtime_of(self).progress.set(call, value, text)


def _now() -> str:
    return datetime.now(timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")

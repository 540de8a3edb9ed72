"""The package `layers` of the first implementation, for its services:

    from layers.service import BaseService, service_method        or from layers.service_framework

`self.context`, `self.metrics.increment()` and the other names here are for them alone. Other services use
`self.node_id`, `self.counter()` and `self.gauge()`.

A service that imports only `layers`, never `service_framework`, was written when a method could be called from outside
unless it had public=False, and under the name of its folder too. Both still hold for it.
"""

from __future__ import annotations

import functools
import importlib.abc
import importlib.machinery
import inspect
import sys
import time
import types
from typing import TYPE_CHECKING, Any, Callable

from . import base_service
from .declaration import declared_methods, service_method
from .facts import ServiceInfo, facts_of, name_of, runtime_of
from .legacy_advice import missing, missing_shared, replacement, warn_once
from .metrics_state import MetricsState, MetricType
from .status import ServiceStatus

if TYPE_CHECKING:
    from .proxy import SimpleLocalProxy


class _Config(types.SimpleNamespace):
    __slots__ = ("_service",)  # not among its vars(), which a service may return
    _name = "self.context.config"

    def __getattr__(self, attribute: str) -> Any:
        raise _lacks(self, attribute)


def _lacks(owner: Any, attribute: str) -> AttributeError:
    """Logs a warning as well, because hasattr() hides the error. Python and the SDK probe for names of their own."""
    asker = sys._getframe(2).f_globals.get("__name__", "")
    if attribute.startswith("_") or asker.startswith("service_framework."):
        return AttributeError(attribute)
    name = f"{owner._name}.{attribute}"
    message = missing(name, replacement(name))
    warn_once(owner._service, message)
    return AttributeError(message)


class NodeContext:
    """`self.context`: the node, and what the services in this process share."""

    _name = "self.context"

    def __init__(self, welcome: dict[str, Any], service: str = "") -> None:
        self.config = _Config(
            node_id=welcome.get("node", ""),
            coordinator_mode=welcome.get("role") == "coordinator",
            port=welcome.get("port"),
        )
        self._service = self.config._service = service
        self._shared: dict[str, Any] = {}

    def __getattr__(self, attribute: str) -> Any:
        raise _lacks(self, attribute)

    def get_shared(self, name: str, default: Any = None) -> Any:
        if name not in self._shared:
            warn_once(self._service, missing_shared(name))
        return self._shared.get(name, default)

    def set_shared(self, name: str, value: Any) -> None:
        self._shared[name] = value


class BaseService(base_service.BaseService):
    @functools.cached_property  # not a property: see facts.py
    def context(self) -> NodeContext:
        facts = facts_of(self)
        if facts.runtime is None:
            raise AttributeError("self.context is not available before initialize()")
        return NodeContext(facts.welcome, type(self).SERVICE_NAME)

    if TYPE_CHECKING:
        metrics: MetricsState
    else:

        @functools.cached_property
        def metrics(self):
            facts = facts_of(self)
            facts.metrics = MetricsState(facts.metrics, facts)
            return facts.metrics

    async def start(self) -> None:
        """The node runs initialize() and cleanup() itself. These two are for a service that starts itself anew."""
        result: Any = self.initialize()
        if inspect.isawaitable(result):
            await result

    async def stop(self) -> None:
        result: Any = self.cleanup()
        if inspect.isawaitable(result):
            await result

    def set_proxy(self, proxy_client: SimpleLocalProxy) -> bool:
        self.proxy = proxy_client
        return True

    def on_proxy_set(self, callback: Callable[[], Any]) -> None:
        """Runs `callback` as soon as `self.proxy` can be used."""

        async def run() -> None:
            result = callback()
            if inspect.isawaitable(result):
                await result

        facts = facts_of(self)
        if facts.runtime is None:
            facts.when_started.append(lambda: runtime_of(self).background.spawn(run()))
        else:
            facts.runtime.background.spawn(run())

    def metric(
        self, name: str, value: Any, metric_type: str | MetricType = MetricType.GAUGE, force_push: bool = False
    ) -> None:
        self.metrics.set(name, value, metric_type)

    def _get_uptime(self) -> float:
        runtime = facts_of(self).runtime
        return time.monotonic() - runtime.started if runtime else 0.0

    def get_health_report(self) -> dict[str, Any]:
        return {
            "service_name": name_of(self),
            "status": facts_of(self).status,
            "uptime_seconds": BaseService._get_uptime(self),
            "timestamp": time.time(),
        }

    @service_method(description="Checks whether this service responds", public=True, role="viewer", idempotent=True)
    async def ping(self) -> dict:  # type: ignore[type-arg]
        uptime = BaseService._get_uptime(self)
        return {"status": "alive", "service": name_of(self), "uptime": uptime, "timestamp": time.time()}


def get_global_service_manager() -> None:
    """There is none: the node manages the services. Its methods in `self.proxy.system` tell about them."""


def track_metrics(function: Any = None, **_options: Any) -> Any:
    """`@track_metrics` and `@track_metrics(...)` change nothing: all calls are counted."""
    return function if callable(function) else lambda decorated: decorated


def open_methods(service: type) -> list[str]:
    """Makes the methods public that do not say whether they are. Returns their names."""
    silent = {name: options for name, options in declared_methods(service).items() if "public" not in options}
    for options in silent.values():
        options["public"] = True
    return list(silent)


NAMES: dict[str, Any] = {
    "BaseService": BaseService,
    "MetricType": MetricType,
    "MetricsState": MetricsState,
    "ServiceInfo": ServiceInfo,
    "ServiceStatus": ServiceStatus,
    "get_global_service_manager": get_global_service_manager,
    "service_method": service_method,
    "track_metrics": track_metrics,
}


def import_gap(name: str) -> str:
    """The warning for an import such as `layers.network` or `layers.service.ServiceManager`; empty if it needs none."""
    package, module, member, *_ = *name.split("."), "", ""
    if package == "layers" and module in ("service", "service_framework"):
        return "" if member in ("", "*", *NAMES) else missing(name, replacement(member))
    if (package == "layers" and module not in ("", "*")) or (package == "methods" and module in ("system", "log_collector")):
        return missing(f"{package}.{module}", replacement(f"{package}.{module}"))
    return ""


class _Finder(importlib.abc.MetaPathFinder, importlib.abc.Loader):
    """Finds `layers` and its two modules, where the service has no package of that name itself."""

    def find_spec(self, name: str, path: Any, target: Any = None) -> importlib.machinery.ModuleSpec | None:
        if name not in ("layers", "layers.service", "layers.service_framework"):
            return None
        return importlib.machinery.ModuleSpec(name, self, is_package=name == "layers")

    def exec_module(self, module: types.ModuleType) -> None:
        if module.__name__ == "layers":
            vars(module)["service_framework"] = sys.modules["layers.service_framework"]
        else:
            vars(module).update(NAMES)


def provide() -> None:
    """Makes the package importable. `layers.service_framework` is always this one: a service may have brought a copy of
    the old one."""
    finder, name = _Finder(), "layers.service_framework"
    sys.meta_path.append(finder)
    sys.modules[name] = types.ModuleType(name)
    finder.exec_module(sys.modules[name])

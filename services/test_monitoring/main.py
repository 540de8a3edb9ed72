"""test_monitoring: the sample of a service that works by itself. It asks the coordinator, whichever node that is, for
its figures and keeps the last hundred of them."""

import time
from collections import deque
from typing import Literal

from service_framework import BaseService, Errc, RpcError, service_method

FIGURES = ("cpu_percent", "memory_percent", "response_ms")


class Run(BaseService):
    SERVICE_NAME = "test_monitoring"

    def __init__(self, service_name: str, proxy_client=None):
        super().__init__(service_name, proxy_client)
        self.info.description = "Watches the coordinator's CPU and memory"
        self.info.domain = "monitoring"
        self.info.dependencies = ["system"]
        self.running = True
        self.samples = self.errors = 0
        self.history = deque(maxlen=100)  # the oldest first

    async def initialize(self):
        self.interval = self.config.get("interval", 10)
        if not 1 <= self.interval <= 3600:
            raise ValueError("interval: must be 1 to 3600 seconds")
        self.every(self.interval, self.sample)  # until the service stops

    async def sample(self):
        if not self.running:
            return
        begin = time.perf_counter()
        try:
            seen = await self.proxy.system.coordinator.get_system_metrics()
        except RpcError as why:
            self.errors += 1
            self.logger.warning("cannot get the coordinator's metrics: %s", why)  # the log has equal ones once a minute
            return
        self.samples += 1
        sample = {
            "number": self.samples,
            "node_id": seen["node_id"],
            "cpu_percent": seen["cpu_percent"],
            "memory_percent": seen["memory_percent"],
            "response_ms": ms_since(begin),
            "timestamp": self.timestamp(),
        }
        self.history.append(sample)
        if self.samples % 5 == 0:
            self.logger.info(
                "Coordinator metrics #%d: CPU %.1f%%, Memory %.1f%%, Response: %.1fms",
                self.samples,
                *(sample[name] for name in FIGURES),
            )

    @service_method(description="Returns a summary of the samples so far, with averages", public=True, role="viewer")
    async def get_monitoring_stats(self) -> dict:
        count = max(1, len(self.history))
        return {
            "running": self.running,
            "interval": self.interval,
            "samples": self.samples,
            "errors": self.errors,
            "last_sample": self.history[-1]["timestamp"] if self.history else None,
            "average": {name: sum(one[name] for one in self.history) / count for name in FIGURES},
            "timestamp": self.timestamp(),
        }

    @service_method(description="Returns the latest samples, oldest first", public=True, role="viewer")
    async def get_recent_metrics(self, limit: int = 10) -> dict:
        if not 1 <= limit <= 100:
            raise RpcError(Errc.invalid_params, "limit: must be 1 to 100")
        return {"metrics": list(self.history)[-limit:], "total": len(self.history)}

    @service_method(description="Starts or stops monitoring", public=True)
    async def control_monitoring(self, action: Literal["start", "stop", "restart", "status"]) -> dict:
        before = self.running
        if action != "status":
            self.running = action != "stop"
        return {"running": self.running, "action": action, "changed": self.running != before or action == "restart"}

    @service_method(description="Clears the samples", public=True)
    async def clear_history(self) -> dict:
        cleared = len(self.history)
        self.history.clear()
        return {"cleared": cleared}

    @service_method(description="Makes one call in each style that the proxy supports", public=True)
    async def test_proxy_calls(self) -> dict:
        return {target: await self.ping(target) for target in ("local", "coordinator", "worker")}

    async def ping(self, target: str) -> dict:
        begin = time.perf_counter()
        node_id = error = None
        try:
            node_id = (await self.proxy.system[target].ping())["node_id"]
        except RpcError as why:
            error = why.message
        return {"success": error is None, "duration_ms": ms_since(begin), "node_id": node_id, "error": error}


def ms_since(begin: float) -> float:
    return round((time.perf_counter() - begin) * 1000, 3)

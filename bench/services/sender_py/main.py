"""Repeats a call, an event or a write to its store; for measurements."""
import asyncio
import statistics
import time

from service_framework import BaseService, cluster, service_method


class Run(BaseService):
    @service_method(public=True, description='`what` is "call", "emit" or "put"')
    async def many(self, what: str, seconds: float, in_flight: int) -> dict[str, float]:
        us: list[float] = []

        async def lane(key: str) -> None:
            version = None
            while (begun := time.perf_counter()) < start + seconds:
                if what == "emit":
                    await cluster.emit(self, "tick", {"n": 1}, require=["receiver_py"])
                elif what == "call":
                    await self.proxy.receiver_py.on_tick(name="sender_py.tick", data={"n": 1})
                else:
                    version = await cluster.store_put(self, key, "x" * 100, version)
                us.append((time.perf_counter() - begun) * 1e6)

        start = time.perf_counter()
        await asyncio.gather(*(self.spawn(lane(str(number))) for number in range(in_flight)))
        return {"succeeded": len(us), "seconds": time.perf_counter() - start, "min_us": min(us), "p50_us": statistics.median(us)}

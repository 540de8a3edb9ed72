"""Repeats a call, an event or a request to its store; for measurements."""
import asyncio
import itertools
import statistics
import time

from service_framework import BaseService, Errc, RpcError, cluster, service_method


class Run(BaseService):
    @service_method(public=True, description='`what` is "call", "emit", "get" or "put"')
    async def many(self, what: str, seconds: float, in_flight: int) -> dict[str, float]:
        us: list[float] = []

        async def lane(key: str) -> None:
            version = None
            while (begun := time.perf_counter()) < start + seconds:
                if what == "emit":
                    await cluster.emit(self, "tick", {"n": 1}, require=["receiver_py"])
                elif what == "call":
                    await self.proxy.receiver_py.on_tick(name="sender_py.tick", data={"n": 1})
                elif what == "get":
                    assert (await cluster.store_get(self, key)).value == "x" * 100
                else:
                    version = await cluster.store_put(self, key, "x" * 100, version)
                us.append((time.perf_counter() - begun) * 1e6)

        start = time.perf_counter()
        await asyncio.gather(*(self.spawn(lane(str(number))) for number in range(in_flight)))
        return {"succeeded": len(us), "seconds": time.perf_counter() - start, "min_us": min(us), "p50_us": statistics.median(us)}

    @service_method(public=True, timeout=300, description="Fills the store to 95%, and returns the number of keys")
    async def fill(self) -> int:
        numbers = itertools.count()
        keys: list[str] = []

        async def lane() -> None:
            try:
                for number in numbers:
                    await cluster.store_put(self, f"{number}/filler", "x" * 620)
                    keys.append(f"{number}/filler")
            except RpcError as error:
                if error.code != Errc.invalid_params:
                    raise

        await asyncio.gather(*(self.spawn(lane()) for _ in range(200)))
        for _ in range(len(keys) // 20):
            await cluster.store_delete(self, keys.pop())
        return len(keys)

"""The test checks this program with mypy, and runs it."""

import asyncio

import p2p_client
from p2p_client_stubs import AsyncCluster, Cluster


def without_stubs(cluster: p2p_client.Cluster, service: str) -> None:
    cluster.proxy[service].ping()
    cluster.call(service + ".ping")


async def right() -> None:
    with Cluster() as cluster:
        without_stubs(cluster, "system")
        assert cluster.proxy.shop.worker.timeout(30).sell(item="tea")["total"] > 2
        assert cluster.proxy.shop.sales(last=2)[0]["count"] == 2
        assert cluster.proxy.shop.all("role:worker").sell(item="tea").check()[0].result["total"] > 2
        assert cluster.call("shop.sell", {"item": "tea"}, target="worker")["total"] > 2
        assert [line["count"] for line in cluster.stream("shop/sales", {"last": 2})] == [2]
        assert cluster.broadcast("system.ping", role="worker").ok
    async with AsyncCluster() as other:
        assert (await other.proxy.shop.sell(item="tea"))["total"] > 2
        assert (await other.call("system.ping"))["pong"]
        assert [line["count"] async for line in other.stream("shop.sales", {"last": 2})] == [2]
        assert all(one.ok and one.result["pong"] for one in await other.proxy.system.all("role:worker").ping())


async def mistakes() -> None:
    with Cluster() as cluster:
        cluster.proxy.shpo.sell(item="tea")  # wrong
        cluster.proxy.shop.sel(item="tea")  # wrong
        cluster.proxy.shop.sell(item="tea", cuont=1)  # wrong
        cluster.proxy.shop["web-1"].sell(item=1)  # wrong
        cluster.proxy.shop.sell()  # wrong
        cluster.proxy.shop.sell(item="tea")["totl"]  # wrong
        cluster.proxy.shop.all().sell(item="tea").check()[0].result["totl"]  # wrong
        cluster.call("shop.sel", {"item": "tea"})  # wrong
        cluster.call("shop.sell", {"item": 1})  # wrong
        cluster.call("shop.sell")  # wrong
        cluster.broadcast("system.ping")[0].result["pong"]  # wrong
        cluster.broadcast("system.ping").check()[0].result["pnog"]  # wrong
        next(cluster.stream("shop.sales", {"last": 2}))["cuont"]  # wrong
    async with AsyncCluster() as other:
        await other.proxy.shpo.sell(item="tea")  # wrong
        await other.proxy.shop.sel(item="tea")  # wrong
        await other.proxy.shop.sell(item="tea", cuont=1)  # wrong
        await other.proxy.shop.sell(item=1)  # wrong
        await other.proxy.shop.sell()  # wrong
        other.proxy.shop.sell(item="tea")["total"]  # wrong
        (await other.call("shop.sell", {"item": "tea"}))["totl"]  # wrong
        [line["cuont"] async for line in other.stream("shop.sales", {"last": 2})]  # wrong


asyncio.run(right())

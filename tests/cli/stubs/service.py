"""The test checks this service with mypy, and runs its method `right`."""

import asyncio
import dataclasses
import datetime

from p2p_stubs import BaseService, ShopSellResult
from service_framework import NodeAnswer, SimpleLocalProxy, service_method


@dataclasses.dataclass
class Line:
    item: str


class Run(BaseService):
    @service_method(public=True)
    async def right(self) -> ShopSellResult:
        shop = self.proxy.shop
        receipt, pong = await asyncio.gather(shop.sell(item="tea", pay="card"), self.proxy.system.ping())
        assert pong["pong"] and receipt["total"] > 2 and receipt["lines"][0]["tags"] == []
        assert await shop.order(lines=receipt["lines"], tags={"a"}, at=datetime.datetime.now(), logo=b"x") == 1
        assert await asyncio.create_task(shop.order(lines=({"item": "a"}, Line("b")), tags=None)) == 2
        await self.proxy.as_service().shop.timeout(30).worker.idempotent().sell.timeout(30)(item="tea")
        await self.proxy["shop"]["role:worker"]["timeout"](anything=1)
        assert (await shop.sell.explain())["chosen"]
        assert [line["count"] + 1 async for line in shop.sales(last=2)] == [3]
        assert (await shop.sales(last=2))[0]["count"] == 2
        assert [one.result["total"] async for one in shop.sell.map(["tea"]) if one.success] == [2.5]
        assert [one.result[0]["count"] for one in await shop.all("role:worker").sales(last=2) if one.success] == [2]
        answers: list[NodeAnswer] = await shop.all().timeout(30).sell(item="tea")
        await shop[answers[0].node_id].health_check()
        assert (await self.proxy.for_call().shop.sell(item="tea"))["total"] > 2
        untyped: SimpleLocalProxy = self.proxy
        await untyped["SYSTEM".lower()].ping()
        return receipt

    async def mistakes(self) -> None:
        shop = self.proxy.shop
        await self.proxy.shpo.sell(item="tea")  # wrong
        await self.proxy["shpo"].sell(item="tea")  # wrong
        await shop.sel(item="tea")  # wrong
        await shop.internal()  # wrong
        await shop.sell(item="tea", cuont=1)  # wrong
        await shop.sell(item=1)  # wrong
        await shop.sell()  # wrong
        await shop.sell("tea")  # wrong
        await shop.sell(item="tea", pay="gold")  # wrong
        shop.sell(item="tea")  # wrong
        await shop.order(lines=[{"count": 1}])  # wrong
        await shop.order(lines=[], tags="a")  # wrong
        (await shop.sell(item="tea"))["totl"]  # wrong
        (await shop.sell(item="tea"))["note"].upper()  # wrong
        (await shop.sell(item="tea"))["lines"][0]["count"].upper()  # wrong
        (await self.proxy.system.get_system_metrics())["memory"]["total"].upper()  # wrong
        await shop.worker.sel(item="tea")  # wrong
        await shop["web-1"].timeout(2).sell(item=1)  # wrong
        await shop.all().sell(item=1)  # wrong
        await shop.all()["timeout"]()  # wrong
        (await shop.all().sell(item="tea"))[0].result["totl"]  # wrong
        [one.result["totl"] for one in await shop.all().sell(item="tea") if one.success]  # wrong
        [one.result["totl"] async for one in shop.sell.map(["tea"]) if one.success]  # wrong
        [one.result["total"] for one in await shop.all().sell(item="tea")]  # wrong
        [one.result["total"] async for one in shop.sell.map(["tea"])]  # wrong
        (await shop.sell(item="tea"))["coupon"].upper()  # wrong
        await self.proxy.for_call().shop.sell(item=1)  # wrong
        shop.for_call()  # wrong
        [line["cuont"] async for line in shop.sales(last=1)]  # wrong
        [line async for line in shop.sell(item="tea")]  # wrong

"""A queue whose items outlive any machine. Work may run twice, but each item gets exactly one result.

An item is `todo/HASH/NAME` in the store, until one write replaces that key with `done/NAME`, or with `failed/NAME`, which
keeps its data."""

import asyncio
import hashlib
import math
import random
import secrets
import time
from typing import Any

from service_framework import BaseService, Errc, RpcError, cluster, service_method

MAX_ATTEMPTS, MAX_ITEMS_PER_CALL, PAGE_SIZE = 5, 100, 16
# As long as a real claim, so that claiming needs no room in a full store.
UNCLAIMED = {"claim": "0" * 16, "deadline": 1_000_000_000, "attempts": 0}


class Run(BaseService):
    def __init__(self, service_name: str, proxy_client: Any = None) -> None:
        super().__init__(service_name, proxy_client)
        self.info.description = "A queue that all its copies work on"

    async def initialize(self) -> None:
        for _ in range(self.config["workers"]):
            self.every(random.uniform(0.5, 1.5), self.work_until_idle)
        self.every(10, self.report_failed)

    async def work(self, name: str, data: Any) -> Any:
        """Put your own work here. It must tolerate being repeated."""
        return len(data.split())

    @service_method(description="Adds items by name, except those that it knows", public=True, idempotent=True)
    async def add(self, items: dict[str, Any]) -> None:
        if len(items) > MAX_ITEMS_PER_CALL:
            raise RpcError(Errc.invalid_params, f"items: more than {MAX_ITEMS_PER_CALL}; use several calls")
        # The version "" requires all three keys to be absent, so that a repeated call adds nothing.
        writes = (self.write(new_item(name, data), cluster.Delete(f"done/{name}", ""), cluster.Delete(f"failed/{name}", ""))
                  for name, data in items.items())
        await asyncio.gather(*writes)

    @service_method(description="Returns a page of results; pass its `next` as `after`", public=True, idempotent=True)
    async def results(self, after: str = "") -> dict[str, Any]:
        page = await cluster.store_scan(self, "done/", after, limit=256)
        return {"results": {entry.key.removeprefix("done/"): entry.value for entry in page.entries}, "next": page.next}

    @service_method(description="Removes up to 256 results, to make room", public=True, idempotent=True)
    async def forget(self, names: list[str]) -> None:
        await cluster.store_write(self, [cluster.Delete(f"done/{name}") for name in set(names)])

    @service_method(description="Returns a page of failed items; pass its `next` as `after`", public=True, idempotent=True)
    async def failed(self, after: str = "") -> dict[str, Any]:
        page = await cluster.store_scan(self, "failed/", after, limit=256)
        return {"items": {entry.key.removeprefix("failed/"): entry.value["data"] for entry in page.entries}, "next": page.next}

    @service_method(description="Queues a failed item again", public=True)
    async def retry(self, name: str) -> None:
        entry = await cluster.store_get(self, f"failed/{name}")
        if not entry.version:
            raise RpcError(Errc.not_found, f"{name}: no such failed item; work_queue.failed lists them")
        await self.write(new_item(name, entry.value["data"]), cluster.Delete(f"failed/{name}", entry.version))

    @service_method(description="Deletes up to 256 failed items, with their data", public=True, idempotent=True)
    async def discard(self, names: list[str]) -> None:
        await cluster.store_write(self, [cluster.Delete(f"failed/{name}") for name in set(names)])

    async def report_failed(self) -> None:
        if (await cluster.store_scan(self, "failed/", "", 1)).entries:
            await cluster.raise_problem(self, "failed", "items have failed; list them with `failed`, then `retry` or `discard`")
        else:
            await cluster.clear_problem(self, "failed")

    async def work_until_idle(self) -> None:
        # Workers that all began at the first key would compete for it, so each begins at a random one.
        while free := await self.free_items(f"todo/{secrets.token_hex(4)}") or await self.free_items(""):
            for item in random.sample(free, len(free)):
                if not await self.take(item):
                    self.counter("lost_claims").add()
                    await asyncio.sleep(random.uniform(0, 0.05))
                    break  # another worker has this page too

    async def free_items(self, after: str) -> list[cluster.PageEntry]:
        while True:
            page = await cluster.store_scan(self, "todo/", after, PAGE_SIZE)
            free = [item for item in page.entries if item.value["deadline"] < time.time()]
            if free or page.next is None:
                return free
            after = page.next

    async def take(self, item: cluster.PageEntry) -> bool:
        """Claims an item and works on it. Returns False if another worker was faster."""
        name, attempts = item.key.split("/", 2)[2], item.value["attempts"] + 1
        if attempts > MAX_ATTEMPTS:
            failed = cluster.Put(f"failed/{name}", {"data": item.value["data"]})  # smaller, so it fits into a full store
            return bool(await self.write(cluster.Delete(item.key, item.version), failed))
        deadline = math.ceil(time.time() + self.config["claim_seconds"])
        version = await self.claim(item, {"claim": secrets.token_hex(8), "deadline": deadline, "attempts": attempts})
        if not version:
            return False
        try:
            result = await asyncio.wait_for(self.work(name, item.value["data"]), deadline - time.time())
            # After a conflict, this write has arrived before, or the item has a new owner. Nothing is left to do.
            await self.write(cluster.Delete(item.key, version), cluster.Put(f"done/{name}", {"result": result}))
        except Exception as error:
            self.logger.warning("%s: attempt %d has failed: %r", name, attempts, error)  # the claim expires
        return True

    async def claim(self, item: cluster.PageEntry, claim: dict[str, Any]) -> str:
        """Returns the item's new version, or "" if another worker has it."""
        if versions := await self.write(cluster.Put(item.key, item.value | claim, item.version)):
            return versions[0]
        entry = await cluster.store_get(self, item.key)  # a repeated write may have conflicted with itself
        return entry.version if entry.version and entry.value["claim"] == claim["claim"] else ""

    async def write(self, *changes: Any) -> list[str]:
        """Returns the new versions, or none after a conflict. Retrying is safe, because a change has a version."""
        while True:
            try:
                return await cluster.store_write(self, changes)
            except RpcError as error:
                if error.code == Errc.conflict:
                    return []
                if error.code not in (Errc.timeout, Errc.overloaded) and not is_writer_lost(error):
                    raise
                self.logger.warning("retrying a write: %s", error)
                await asyncio.sleep(random.uniform(0.1, 0.5))


def is_writer_lost(error: RpcError) -> bool:
    return (error.data or {}).get("reason") in ("no_writer", "outcome_unknown")


def new_item(name: str, data: Any) -> cluster.Put:
    return cluster.Put(f"todo/{hashlib.sha256(name.encode()).hexdigest()[:8]}/{name}", {"data": data, **UNCLAIMED}, "")

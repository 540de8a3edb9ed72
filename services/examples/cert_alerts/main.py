"""Collects the expiring certificates of all machines, and posts new ones to a webhook, with what a scanner could not read."""

import asyncio
import collections
import dataclasses
import hashlib
import json
import time
import urllib.request
from typing import Any

from service_framework import BaseService, Errc, RpcError, cluster, service_method


@dataclasses.dataclass
class Certificate:
    id: str
    subject: str
    path: str
    expires: int


@dataclasses.dataclass
class Report:
    node: str
    scanned: float
    certificates: list[Certificate]
    errors: list[str]


class Run(BaseService):
    async def initialize(self) -> None:
        # Several scanners may send the same report at once. Only one copy runs, so a lock in memory is enough.
        self.locks: dict[str, asyncio.Lock] = collections.defaultdict(asyncio.Lock)
        self.unsaved: dict[str, Any] = {}  # reports that the store has refused, for the page
        await self.config_changed()

    async def config_changed(self) -> None:
        if not self.config["webhook"].startswith(("https://", "http://")):
            raise ValueError("CERT_WEBHOOK must be an HTTP or HTTPS URL")

    @service_method(description="Receives the report of one machine", public=True, idempotent=True)
    async def on_expiring(self, name: str, data: Report) -> None:
        async with self.locks[data.node]:
            entry = await cluster.store_get(self, data.node)
            known = entry.value or {"scanned": 0, "reported": []}
            if data.scanned < known["scanned"] <= time.time():  # events can overtake each other, and clocks can be wrong
                return
            lines = lines_of(data)
            new = [key for key in lines if key not in known["reported"]]
            record = {**dataclasses.asdict(data), "reported": [key for key in known["reported"] if key in lines]}
            # Save first: the page then has the report while the webhook is down, and a replaced copy fails here.
            # `pending` reserves the room for the second write, so that a full store causes no repeated posts.
            try:
                version = await cluster.store_put(self, data.node, record | {"pending": new}, entry.version)
            except RpcError as error:
                self.unsaved[data.node] = record | {"errors": [*data.errors, f"not saved or posted: {error}"]}
                raise
            self.unsaved.pop(data.node, None)
            if new:
                text = "\n".join(lines[key] for key in new)
                await self.run_blocking(post, self.config["webhook"], text, await cluster.epoch(self))
                record["reported"] = list(lines)
                await cluster.store_put(self, data.node, record, version)

    @service_method(description="Returns the latest report of each machine", public=True, role="viewer", idempotent=True)
    async def reports(self) -> dict[str, Any]:
        keys, machines = await cluster.store_keys(self), {}
        for first in range(0, len(keys), 100):  # the store limits how many requests may wait
            entries = await asyncio.gather(*(cluster.store_get(self, key) for key in keys[first:first + 100]))
            machines.update({entry.value["node"]: entry.value for entry in entries if entry.version})
        return {"collector": self.node_id, "machines": list((machines | self.unsaved).values())}

    @service_method(description="Removes the report of a machine that no longer exists", public=True)
    async def forget(self, node: str) -> None:
        self.unsaved.pop(node, None)
        await cluster.store_delete(self, node)


def lines_of(report: Report) -> dict[str, str]:
    """What there is to post, by ids that stay the same from scan to scan."""
    lines = {each.id: message(report.node, each) for each in report.certificates}
    for error in report.errors:
        lines[hashlib.sha256(error.encode()).hexdigest()[:16]] = f"{report.node}: not checked: {error}"
    return lines


def message(node: str, certificate: Certificate) -> str:
    day = time.strftime("%Y-%m-%d", time.gmtime(certificate.expires))
    return f"{node}: {certificate.subject} expires on {day} ({certificate.path})"


def post(url: str, text: str, epoch: int) -> None:
    headers = {"Content-Type": "application/json", "X-Epoch": str(epoch)}
    try:
        urllib.request.urlopen(urllib.request.Request(url, json.dumps({"text": text}).encode(), headers), timeout=10).close()
    except Exception as error:
        why = error if isinstance(error, OSError) else type(error).__name__  # other messages may quote the secret URL
        raise RpcError(Errc.unavailable, f"the webhook failed: {why}") from None

"""Finds the TLS certificates of its machine, and announces those that expire soon.

Events are not queued. Each report therefore stays in the store until cert_alerts has confirmed it. All copies share the
store, so the report is delivered even if its machine has died meanwhile.
"""

import random
import time

import certificates
from service_framework import BaseService, Errc, RpcError, cluster, service_method

SCAN_SECONDS, RETRY_SECONDS = 3600, 30
MOST_LISTED = 20  # certificates, and errors, of one machine: the whole fleet shares one store
MOST_PROBLEM_BYTES = 450  # the node accepts 500


class Run(BaseService):
    async def initialize(self) -> None:
        self.seconds_to_scan = 0
        self.every(RETRY_SECONDS, self.tick)

    async def tick(self) -> None:
        self.seconds_to_scan -= RETRY_SECONDS
        try:
            if self.seconds_to_scan <= 0:
                await self.save_report()
        finally:  # a full store must still be emptied
            await self.send_reports()

    @service_method(description="Scans this machine now; returns how many certificates expire soon", public=True, timeout=300)
    async def scan(self) -> int:
        count = await self.save_report()
        await self.send_reports()
        return count

    async def save_report(self) -> int:
        now = time.time()
        found, errors = await self.run_blocking(certificates.find, self.config["folders"].split(":"))
        await self.report_errors(errors)
        expiring = [each for each in found if each["expires"] < now + self.config["warn_days"] * 86400]
        omitted = len(expiring[MOST_LISTED:]) + len(errors[MOST_LISTED:])
        errors = errors[:MOST_LISTED] + ([f"{omitted} more certificates or errors are not listed"] if omitted else [])
        report = {"node": self.node_id, "scanned": now, "certificates": expiring[:MOST_LISTED], "errors": errors}
        await cluster.store_put(self, f"outbox/{self.node_id}", report)
        self.seconds_to_scan = SCAN_SECONDS
        return len(expiring)

    async def report_errors(self, errors: list[str]) -> None:
        """An unreadable folder may hide a certificate that expires, so it is a problem in `status`."""
        if not errors:
            await cluster.clear_problem(self, "unreadable")
            return
        first = errors[0].encode()
        if len(first) > MOST_PROBLEM_BYTES:  # its end has the cause
            first = b"..." + first[-MOST_PROBLEM_BYTES:]
        more = f" (and {len(errors) - 1} more)" if len(errors) > 1 else ""
        await cluster.raise_problem(self, "unreadable", first.decode(errors="ignore") + more)

    async def send_reports(self) -> None:
        try:
            keys = await cluster.store_keys(self, "outbox/")
            random.shuffle(keys)  # so that copies share the work, and a refused report does not block the others
            for key in keys:
                await self.send(key)
        except RpcError as error:
            self.logger.warning("reports stay in the store for the next attempt: %s", error)

    async def send(self, key: str) -> None:
        entry = await cluster.store_get(self, key)
        if not entry.version:  # another copy has sent it
            return
        await cluster.emit(self, "expiring", entry.value, require=["cert_alerts"])
        try:
            await cluster.store_delete(self, key, entry.version)
        except RpcError as error:
            if error.code != Errc.conflict:  # a newer report must stay
                raise

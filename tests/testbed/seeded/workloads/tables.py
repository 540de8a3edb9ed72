"""Entries of the tables that a restore or `recover` takes back in time."""

import time

from testbed.seeded.entries import EntryWorkload
from testbed.seeded.host import Host
from testbed.seeded.ledger import Reply


class Runbooks(EntryWorkload):
    def put(self, via: Host, key: str, mark: str) -> Reply:
        return via.request("POST", "/runbooks", {"runbooks": [
            {"name": key, "description": mark, "job": {"command": "true", "select": {"nodes": ["web1"]}}}]})

    def remove(self, via: Host, key: str) -> Reply:
        return via.request("DELETE", f"/runbooks/{key}")

    def shown(self, via: Host) -> dict[str, str]:
        return {key: row["description"] for key, row in via.rows("/runbooks", "runbooks", "name").items()}


class PlainVariables(EntryWorkload):
    @staticmethod
    def change(via: Host, **request: object) -> Reply:
        for _ in range(3):  # the secret may be changing
            if (reply := via.request("POST", "/vars", {"nodes": ["web1"], **request})).status != 409:
                break
            time.sleep(1)
        return reply

    def put(self, via: Host, key: str, mark: str) -> Reply:
        return self.change(via, set=[{"name": key.upper(), "value": mark, "secret": False}])

    def remove(self, via: Host, key: str) -> Reply:
        return self.change(via, remove=[key.upper()])

    def shown(self, via: Host) -> dict[str, str]:
        return {key.lower(): row["value"] for key, row in via.rows("/vars", "vars", "name").items()}


class Receivers(EntryWorkload):
    """A URL is never shown, so the mark's number is also added to the delay, which is too long for any message to be sent."""
    DELAY_MS = 3_000_000

    def put(self, via: Host, key: str, mark: str) -> Reply:
        return via.request("POST", "/notify/receivers", {
            "name": key, "url": f"{self.world.receiver_url}/{mark}", "on": ["problem"],
            "after_ms": self.DELAY_MS + int(mark.split("-")[-1])})

    def remove(self, via: Host, key: str) -> Reply:
        return via.request("DELETE", f"/notify/receivers/{key}")

    def shown(self, via: Host) -> dict[str, str]:
        return {key: f"mark-Receivers-{row['after_ms'] - self.DELAY_MS}"
                for key, row in via.rows("/notify", "receivers", "name").items()}

"""Labels, and jobs that select by them."""

from testbed.seeded.host import Host
from testbed.seeded.ledger import Reply
from testbed.seeded.selection import SelectorWorkload

MARK = "mark-label-"


class Labels(SelectorWorkload):
    def change(self, via: Host, names: list[str], value: int) -> Reply:
        return via.request("POST", "/admin/labels", {"nodes": names, "set": {"wave": f"{MARK}{value}"}})

    def shown(self, via: Host) -> dict[str, int]:
        return {name: int(row.get("labels", {}).get("wave", "0").removeprefix(MARK))
                for name, row in via.rows("/cluster/nodes", "nodes").items()}

    def selector(self, value: int) -> dict[str, list[str]]:
        return {"labels": [f"wave={MARK}{value}"]}

    def final_values(self, name: str) -> set[int]:
        kept = [value for value, reply in self.changes[name].items()
                if reply.ok and not self.losses.was_warned_of(reply, f"{MARK}{value}")]
        return self.values_since(name, max(kept, default=0))

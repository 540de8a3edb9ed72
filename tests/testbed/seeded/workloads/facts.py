"""Facts, and jobs that select by them."""

from testbed.seeded.host import Host
from testbed.seeded.ledger import Reply
from testbed.seeded.selection import SelectorWorkload

KEY = "local.app.wave"


class Facts(SelectorWorkload):
    def change(self, via: Host, names: list[str], value: int) -> Reply:
        written = Reply(ok=True)
        for name in names:
            self.world.hosts[name].write("facts.d/app.json", f'{{"wave": {value}}}')
        via.command("facts", KEY, "--refresh", "--node", ",".join(names), "--timeout", "3s")
        return written

    def shown(self, via: Host) -> dict[str, int]:
        """Leaves out machines for which it says that it cannot reach the writer."""
        return {name: row["facts"].get(KEY, 0) for name, row in via.rows(f"/cluster/facts?keys={KEY}", "machines").items()
                if not row.get("error", "").startswith(("the coordinator did not answer", "no coordinator is reachable"))}

    def selector(self, value: int) -> dict[str, list[str]]:
        return {"where": [f"{KEY}={value}"]}

    def may_be_stale(self, via: Host, name: str) -> bool:
        """With fewer than three coordinators, a standby may lag, and a crash loses the reports that are not saved yet."""
        may_lag = "ctl3" not in self.world.hosts and (via.name == "ctl2" or self.ledger.had("kill full_disk", on="ctl"))
        return may_lag or super().may_be_stale(via, name)

    def final_values(self, name: str) -> set[int]:
        return {max(self.changes[name])}

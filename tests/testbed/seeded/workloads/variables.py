"""A secret for a service on two workers. In the end both use the version that the coordinators report, unless they say that a
coordinator has lost it. No other worker has it."""

from collections.abc import Iterator
from random import Random

from testbed.local.vars_kit import SHOP
from testbed.seeded.host import Host
from testbed.seeded.ledger import Reply, Span
from testbed.seeded.situations import Seen
from testbed.seeded.workload import SELECTED, Workload
from testbed.seeded.world import World

MARK, HIDDEN = "mark-secret-", "secrets are not shown"


def saved_on(host: Host) -> str:
    return "".join(file.read_text() for pattern in ("vars.json", "nodes/*/own-vars.json") for file in host.state.glob(pattern))


class Variables(Workload):
    def __init__(self, world: World) -> None:
        super().__init__(world)
        self.nodes = ["web1", "web3"]
        self.changes: dict[str, Reply] = {}  # by value
        self.stored: dict[str, Span] = {}  # from the request until a coordinator listed the value
        self.is_used = False
        for name in self.nodes:
            world.hosts[name].serve("shop", SHOP)

    def step(self, number: int, chance: Random) -> None:
        value = f"{MARK}{number:02}"
        self.changes[value] = self.world.coordinator(chance, for_change=True).request("POST", "/vars", {
            "set": [{"name": "PASSWORD", "value": value}], "nodes": self.nodes, "for": ["shop"], "healthy_for_ms": 500})

    def value_of(self, entry: dict[str, object]) -> str | None:
        """None if the request that set it got no reply."""
        return next((value for value, reply in self.changes.items() if reply.ok and entry["name"] == "PASSWORD" and
                     all(reply.json["vars"][0][key] == entry[key] for key in ("version", "set_at"))), None)

    def observe(self) -> None:
        for host in self.world.hosts.values():
            if host.role == "worker" and host.name not in self.nodes:
                self.ledger.require(MARK not in saved_on(host), SELECTED, f"the secret is on {host.name}")
        for via in self.world.members("coordinator"):
            listing = via.request("GET", f"/vars?node={self.nodes[0]}")
            self.ledger.require(MARK not in listing.text, HIDDEN, f"{via.name} lists it")
            for entry in listing.json.get("vars", ()):
                if value := self.value_of(entry):
                    self.stored.setdefault(value, Span(self.changes[value].begin, listing.end))

    def unsettled(self) -> Iterator[str]:
        order = list(self.changes)
        kept = [order.index(value) for value, span in self.stored.items() if not self.losses.was_warned_of(span, value)]
        for via in self.world.members("coordinator"):
            listing = via.request("GET", "/vars")
            is_listed = any(entry["name"] == "PASSWORD" for entry in listing.json.get("vars", ()))
            if not listing.ok or (listing.json["change"] or {}).get("status") == "running" or kept and not is_listed:
                yield f"{via.name}: the variable is lost or its change is unfinished: {listing.text}"
            for value in filter(None, map(self.value_of, listing.json.get("vars", ()))):
                if order.index(value) < max(kept, default=0):
                    yield f"{via.name} has returned to {value}"
                if self.ledger.had("restore recover") and "has lost a change" in via.request("GET", "/cluster/problems").text:
                    continue
                for host in (self.world.hosts[name] for name in self.nodes):
                    call = host.request("POST", "/rpc/shop/look", {"target": "local"}, quiet=True)
                    if (call.json.get("result") or {}).get("password") != value or value not in saved_on(host):
                        yield f"{host.name} does not use or has not saved {value}: {call.text}"
                    else:
                        self.is_used = True

    def check(self) -> None:
        self.ledger.saw(Seen.SECRET_USED, self.is_used)
        for host in self.world.hosts.values():
            self.ledger.require(MARK not in host.text(), HIDDEN, f"the log of {host.name} has it")

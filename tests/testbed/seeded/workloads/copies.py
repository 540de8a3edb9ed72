"""`cp`: a copy is whole or absent, and is there if the command says so."""

from random import Random

from testbed.seeded.ledger import Reply
from testbed.seeded.situations import Seen
from testbed.seeded.workload import SELECTED, TRUE, Workload
from testbed.seeded.world import World


class Copies(Workload):
    share = 0.4

    def __init__(self, world: World) -> None:
        super().__init__(world)
        self.copies: list[tuple[str, str, list[str], Reply]] = []

    def step(self, number: int, chance: Random) -> None:
        name, via, nodes = f"copy-{number}", self.world.coordinator(chance), self.world.some(chance)
        via.write(name, content := chance.randbytes(chance.choice((10, 500_000))).hex())
        self.copies.append((name, content, nodes, via.command("cp", f"/{name}", ":/home/", "--node", ",".join(nodes), "--yes")))

    def check(self) -> None:
        for name, content, nodes, reply in self.copies:
            reported = [row["node_id"] for row in reply.json.get("nodes", ()) if row["status"] in ("changed", "unchanged")]
            for host in self.world.hosts.values():
                if (copy := host.home / name).exists():
                    self.ledger.saw(Seen.COPIED)
                    self.ledger.require(host.name in nodes, SELECTED, f"{name} is on {host.name}")
                    self.ledger.require(copy.read_text() == content, TRUE, f"{name} is damaged on {host.name}")
                else:
                    self.ledger.require(host.name not in reported, TRUE, f"{name} is missing on {host.name}")

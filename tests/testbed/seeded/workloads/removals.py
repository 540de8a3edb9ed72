"""`forget --remove` of a worker that keeps running: no node that has confirmed it serves that machine again."""

from collections.abc import Iterator
from random import Random

from testbed.seeded.ledger import Reply
from testbed.seeded.situations import Seen
from testbed.seeded.workload import ENDED, Workload

NAME = "web2"


class Removals(Workload):
    share = 0.12
    removal = Reply()

    def step(self, number: int, chance: Random) -> None:
        if number > 6 and not self.removal.ok:  # until then it serves the other workloads
            self.world.removed.add(NAME)
            self.removal = self.world.coordinator(chance).command("forget", NAME, "--remove", "--yes", "--accept", "outage")

    def observe(self) -> None:
        for host in self.world.confirmers(self.removal):
            call = self.world.hosts[NAME].command("call", "system.ping", "--target", host.name, "--timeout", "1s", quiet=True)
            if not self.ledger.had("restore", self.removal.begin, self.removal.end, on=host.name):
                self.ledger.require("pong" not in call.text, ENDED, f"{host.name} serves the removed machine {NAME}")

    def check(self) -> None:
        self.ledger.saw(Seen.REMOVED, self.world.confirmers(self.removal))

    def unsettled(self) -> Iterator[str]:
        if any(host.role == "worker" for host in self.world.confirmers(self.removal)):
            for host in self.world.members("coordinator"):
                if host.rows("/cluster/nodes", "nodes").get(NAME, {}).get("status") == "alive":
                    yield f"{host.name} still sees the removed machine {NAME} alive"

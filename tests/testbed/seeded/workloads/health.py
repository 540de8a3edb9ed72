"""A service with two copies, which is unhealthy on one machine at a time. In the end exactly two are ready."""

from collections.abc import Iterator
from random import Random

from testbed.seeded.situations import Seen
from testbed.seeded.workload import TRUE, Workload
from testbed.seeded.world import World

SOURCE = """import os
from service_framework import BaseService

class Run(BaseService):
    async def health_check(self):
        if not os.path.exists("/sick"):
            return True
        with open("/traces/sick", "a") as file:
            print(os.uname().nodename, file=file)
        return {"status": "unhealthy", "reason": "feels sick"}
"""


class Health(Workload):
    share = 0.25

    def __init__(self, world: World) -> None:
        super().__init__(world)
        self.ledger.open_trace("sick")
        self.sick: str | None = None

    def prepare(self) -> None:
        self.world.deploy("patient", SOURCE, '[health]\ninterval = "1s"\n', "--copies", "2", "--replace-unhealthy", "5s")

    def holders(self) -> list[str]:
        return [host.name for host in self.world.members("worker") if (host.home / "services/patient").exists()]

    def heal(self) -> None:
        if self.sick:
            self.ledger.saw(Seen.REPLACED_UNHEALTHY, self.ledger.runs("sick")[self.sick] and self.sick not in self.holders())
            (self.world.hosts[self.sick].root / "sick").unlink()
            self.sick = None

    def step(self, number: int, chance: Random) -> None:
        self.heal()
        self.sick = chance.choice(self.holders() or ["web1"])
        self.world.hosts[self.sick].write("sick", "")
        self.ledger.note(f"the patient is sick on {self.sick}")

    def observe(self) -> None:
        for name, row in self.world.writer().rows("/deployments/patient", "nodes").items():
            if "feels sick" in (row["unready_reason"] or ""):
                self.ledger.saw(Seen.UNHEALTHY)
                self.ledger.require(self.ledger.runs("sick")[name], TRUE, f"the patient was never sick on {name}")

    def unsettled(self) -> Iterator[str]:
        self.heal()
        rows = self.world.writer().rows("/deployments/patient", "nodes")
        ready = [name for name, row in rows.items() if row["ready"]]
        if len(ready) != 2 or set(ready) - self.world.removed != set(self.holders()):
            yield f"the patient is installed on {self.holders()}, and reported as {rows}"

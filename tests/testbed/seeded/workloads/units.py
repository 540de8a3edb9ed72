"""Jobs that restart a unit of stand_ins/systemctl."""

from random import Random

from testbed.seeded.jobs import JobWorkload


class Units(JobWorkload):
    share = 0.4

    def step(self, number: int, chance: Random) -> None:
        name = f"unit-{number}"
        self.submit(self.world.coordinator(chance), name, self.world.some(chance), unit={"name": name, "action": "restart"},
                    batch=chance.choice((1, 64)), timeout_ms=30_000)

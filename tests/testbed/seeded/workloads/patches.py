"""Jobs that install updates with stand_ins/p2p_admin."""

from random import Random

from testbed.seeded.jobs import JobWorkload


class Patches(JobWorkload):
    share = 0.15

    def step(self, number: int, chance: Random) -> None:
        name = f"patch-{number}"
        self.submit(self.world.coordinator(chance), name, self.world.some(chance), patch={"check": f"true {name}"},
                    timeout_ms=60_000)

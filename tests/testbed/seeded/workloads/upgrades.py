"""Jobs that install a package with stand_ins/p2p_admin."""

from random import Random

from testbed.seeded.jobs import JobWorkload


class Upgrades(JobWorkload):
    share = 0.25

    def step(self, number: int, chance: Random) -> None:
        package = f"{number:064x}"
        self.submit(self.world.coordinator(chance), package, self.world.some(chance), upgrade={"packages": [package]})

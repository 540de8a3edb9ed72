"""A feature joins the test with one file in workloads/ that defines a subclass of Workload. copies.py is a short example.

Each workload has its own thread and random numbers, so a new one does not change what a seed draws for the others."""

from collections.abc import Iterator
from random import Random

from testbed.seeded.world import World

ONCE, SELECTED, TRUE = "nothing runs twice", "only selected machines", "reports are true"
KEPT, ENDED, CONVERGES = "nothing acknowledged is lost", "ended access stays ended", "everything converges"
AVAILABLE, WHOLE = "services stay up", "writes are all or nothing"


class Workload:
    share = 0.6  # of the phases in which it takes a step

    def __init__(self, world: World) -> None:
        self.world, self.ledger, self.losses = world, world.ledger, world.losses

    def prepare(self) -> None:
        """Sets up what must exist before the first fault."""

    def step(self, number: int, chance: Random) -> None:
        """Uses the feature once, and remembers the replies. Any request may fail, because faults come and go meanwhile."""
        raise NotImplementedError

    def observe(self) -> None:
        """Reads reports, in every phase."""

    def unsettled(self) -> Iterator[str]:
        """Names what has not converged. Polled after the last fault, until no workload names anything."""
        yield from ()

    def check(self) -> None:
        """Compares the reports with the ledger at the end, with `ledger.require`, and counts situations with `ledger.saw`."""

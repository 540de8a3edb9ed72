"""Paces the workloads, so that a round can place its faults between their steps."""

import concurrent.futures
import importlib
import pathlib
import time
from random import Random

from testbed.seeded.workload import Workload
from testbed.seeded.world import World, pause


def workload_classes() -> list[type[Workload]]:
    modules = [importlib.import_module(f"testbed.seeded.workloads.{file.stem}")
               for file in sorted(pathlib.Path(__file__).with_name("workloads").glob("*.py"))]
    return [each for module in modules for each in vars(module).values()
            if isinstance(each, type) and issubclass(each, Workload) and each.__module__ == module.__name__]


class Stage:
    def __init__(self, seed: int, sizes: tuple[int, ...]) -> None:
        self.seed, self.phases = seed, 0
        self.world = World(self.chance("topology"), sizes)
        self.ledger = self.world.ledger
        self.workloads = {each(self.world): concurrent.futures.ThreadPoolExecutor(1) for each in workload_classes()}
        self.steps: list[concurrent.futures.Future[None]] = []

    def chance(self, purpose: str) -> Random:
        return Random(f"{self.seed} {purpose}")

    def phase(self, seconds: float = 8, only: type[Workload] | None = None) -> None:
        """Gives each workload a turn, and waits at most that long. Steps that take longer meet the next fault halfway."""
        self.phases += 1
        steps = [thread.submit(self.take_step, workload, self.phases, 1 if only else workload.share)
                 for workload, thread in self.workloads.items() if isinstance(workload, only or Workload)]
        self.steps += steps
        pause(lambda: sum(not step.done() for step in steps) <= 1, seconds, every=0.2)

    def take_step(self, workload: Workload, number: int, share: float) -> None:
        chance = self.chance(f"{type(workload).__name__} {number}")
        time.sleep(chance.random())
        if chance.random() < share:
            workload.step(number, chance)
        if number == self.phases:  # otherwise its next turn is waiting
            workload.observe()

    def settle(self) -> None:
        pause(lambda: not any(self.world.unsettled()), 30)

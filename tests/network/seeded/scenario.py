"""Runs one seed, inside the namespaces that seeded_test.py has created."""

import concurrent.futures
import contextlib
import importlib
import os
import pathlib
import shutil
import signal
import sys
import threading
import time
import traceback
from collections.abc import Callable
from random import Random

from seeded import faults
from seeded.workload import CONVERGES, Workload
from seeded.world import World

ROUNDS = 2
SECONDS_TO_CONVERGE = 120  # only a failing seed waits that long


def workload_classes() -> list[type[Workload]]:
    modules = [importlib.import_module(f"seeded.workloads.{file.stem}")
               for file in sorted(pathlib.Path(__file__).with_name("workloads").glob("*.py"))]
    return [each for module in modules for each in vars(module).values()
            if isinstance(each, type) and issubclass(each, Workload) and each.__module__ == module.__name__]


class Scenario:
    def __init__(self, seed: int) -> None:
        self.seed, self.phases, self.is_over = seed, 0, threading.Event()
        self.world = World(self.chance("topology"))
        self.ledger = self.world.ledger
        self.workloads = {each(self.world): concurrent.futures.ThreadPoolExecutor(1) for each in workload_classes()}
        self.steps: list[concurrent.futures.Future[None]] = []

    def chance(self, purpose: str) -> Random:
        return Random(f"{self.seed} {purpose}")

    def phase(self, seconds: float = 10) -> None:
        """Gives each workload a turn, and waits at most that long. Steps that take longer meet the next fault halfway."""
        self.phases += 1
        steps = [thread.submit(self.take_step, workload, self.phases) for workload, thread in self.workloads.items()]
        self.steps += steps
        self.pause(lambda: sum(not step.done() for step in steps) <= 1, seconds)

    def take_step(self, workload: Workload, number: int) -> None:
        chance = self.chance(f"{type(workload).__name__} {number}")
        time.sleep(chance.random())
        if chance.random() < workload.share:
            workload.step(number, chance)
        workload.observe()

    @staticmethod
    def pause(is_enough: Callable[[], object], seconds: float) -> None:
        """Paces the scenario, so that a slow machine reaches the same states. No check depends on it."""
        limit = time.monotonic() + seconds
        while (left := limit - time.monotonic()) > 0 and not is_enough():
            time.sleep(min(left, 0.5))

    def round(self, number: int) -> None:
        """A fault of a coordinator, mostly the writer, and mostly during a fault of another machine."""
        world, chance = self.world, self.chance(f"round {number}")
        coordinators = world.members("coordinator")
        outer, inner = faults.draw(chance, len(coordinators), is_last=number == ROUNDS)
        is_long, hits_writer, hits_two = chance.random() < 0.7, chance.random() < 0.8, chance.random() < 0.2
        self.pause(lambda: not any(world.unsettled()), 30)
        self.phase()
        central = world.writer() if hits_writer else chance.choice(coordinators)
        others = [host for host in coordinators if hits_two and host is not central and inner is not faults.recover]
        other = chance.choice(others or [host for host in world.hosts.values() if host.role == "worker"])
        with faults.applied(outer, world, other, chance) if outer else contextlib.nullcontext():
            self.pause(lambda: outer not in faults.SILENCING or world.is_missed(other), 15)
            self.phase()
            self.phase(chance.uniform(0.2, 1.2))
            with faults.applied(inner, world, central, chance):
                self.pause(lambda: not is_long or inner not in faults.SILENCING or world.is_missed(central), 15)
                for _ in range(1 + is_long):
                    self.phase(10 if is_long else 1)
            self.pause(lambda: central.request("GET", "/cluster/facts/keys").ok, 15)
            self.phase()

    def supervise(self) -> None:
        while not self.is_over.wait(0.5):
            for host in self.world.hosts.values():
                host.supervise()

    def converge(self) -> None:
        self.ledger.note("all faults and steps have ended")
        limit = time.monotonic() + SECONDS_TO_CONVERGE
        while True:
            left = [*self.world.unsettled(), *(text for each in self.workloads for text in each.unsettled())]
            if not left or time.monotonic() > limit:
                break
            time.sleep(2)
        self.ledger.require(not left, CONVERGES, "\n    ".join(left))

    def run(self) -> None:
        self.world.start()
        threading.Thread(target=self.supervise, daemon=True).start()
        for number in range(1, ROUNDS + 1):
            self.round(number)
        self.pause(lambda: not any(self.world.unsettled()), 30)
        self.phase()
        for step in self.steps:
            step.result()
        self.converge()
        for workload in self.workloads:
            workload.observe()
            workload.check()

    def report(self, logs: pathlib.Path | None) -> None:
        history = "\n".join(self.ledger.history)
        if logs:
            logs.mkdir(parents=True, exist_ok=True)
            (logs / "history").write_text(history + "\n")
            for host in self.world.hosts.values():
                if host.started:
                    shutil.copy(host.log, logs / f"{host.name}.log")
        if self.ledger.violations:
            print(f"history of seed {self.seed}:\n{history}")
        for line in (f"{' '.join(self.world.hosts)}, of which {len(self.world.edges)} dial out; " +
                     ", ".join(f"{kind} {name}" for kind, name, _ in self.ledger.faults),
                     f"{time.monotonic() - self.ledger.began:.0f} s; checks: {dict(self.ledger.checked)}",
                     *(f"BROKEN {text}" for text in self.ledger.violations)):
            print(f"seed {self.seed}: {line}")


def main() -> int:
    assert os.environ.get("TMPDIR") == "/run" and not os.listdir("/run/netns"), "start this with seeded_test.py"
    os.umask(0o022)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # a seed that times out still prints its history
    scenario = Scenario(int(sys.argv[1]))
    with scenario.world.net:  # fails if a node has crashed
        try:
            scenario.run()
        except (Exception, KeyboardInterrupt):
            scenario.ledger.require(False, "the scenario runs to its end", traceback.format_exc())
        scenario.is_over.set()
        for step in scenario.steps:
            step.cancel()
        scenario.report(pathlib.Path(sys.argv[2]) if sys.argv[2:] else None)
        for host in scenario.world.hosts.values():
            host.switch_off(signal.SIGKILL)
    return 1 if scenario.ledger.violations else 0


if __name__ == "__main__":
    sys.exit(main())

"""Runs one seed, inside the namespaces that seeded_test.py has created."""

import json
import os
import pathlib
import shutil
import signal
import sys
import threading
import time
import traceback
from collections.abc import Callable
from functools import partial
from random import Random

from testbed.seeded import faults, rounds
from testbed.seeded.recoveries import recover, restore
from testbed.seeded.situations import SEEN_PREFIX, Seen
from testbed.seeded.stage import Stage
from testbed.seeded.workload import AVAILABLE, CONVERGES

SECONDS_TO_CONVERGE = 180  # a rebooted hub waits two minutes for a tunnel that does not return
# Consecutive seeds take these in turn, each with one of its numbers of coordinators.
MAIN_ROUNDS: list[tuple[Callable[[Stage, Random], None], tuple[int, ...]]] = [
    (partial(rounds.silent_holder, fault=faults.partition), (1, 2, 3)),
    (partial(restore, standby_off=True), (2,)),
    (rounds.silent_writer, (3,)),
    (restore, (2,)),
    (rounds.stalled_writer, (1, 2, 3)),
    (partial(recover, outdated=True), (2, 3)),
    (partial(rounds.silent_holder, fault=faults.freeze), (1, 2, 3)),
    (partial(restore, standby_off=True, times=2), (2,)),
    (rounds.lost_path, (2, 3)),
    (restore, (1,)),
    (rounds.power_cut, (1, 2, 3)),
    (rounds.silent_writer, (1, 2)),
    (recover, (3,)),
]


class Scenario(Stage):
    def __init__(self, seed: int) -> None:
        self.main_round, sizes = MAIN_ROUNDS[seed % len(MAIN_ROUNDS)]
        super().__init__(seed, sizes)
        self.is_over = threading.Event()

    def read_reports(self) -> None:
        for host in self.world.members("coordinator"):
            self.world.losses.read_reports(host)

    def play(self, faulty_round: Callable[[Stage, Random], None], chance: Random) -> None:
        writer = self.world.writer()
        faulty_round(self, chance)
        self.settle()
        self.ledger.saw(Seen.NEW_WRITER, writer.is_on and self.world.writer() is not writer)
        self.phase()
        self.read_reports()

    def supervise(self) -> None:
        while not self.is_over.wait(0.5):
            for host in self.world.hosts.values():
                host.supervise()

    def converge(self) -> None:
        self.ledger.note("all faults and steps have ended")
        limit = time.monotonic() + SECONDS_TO_CONVERGE
        parts = waiting = [self.world, *self.workloads]
        while True:
            self.read_reports()
            found = {part: texts for part in waiting if (texts := list(part.unsettled()))}
            if not found and waiting is parts or found and time.monotonic() > limit:
                break
            waiting = list(found) or parts  # asking all of them each time would keep the processors busy
            time.sleep(2 if found else 0)
        left = [text for texts in found.values() for text in texts]
        self.ledger.require(not left, CONVERGES, "\n    ".join(left))

    def run(self) -> None:
        self.world.start()
        threading.Thread(target=self.supervise, daemon=True).start()
        for prepared in [thread.submit(workload.prepare) for workload, thread in self.workloads.items()]:
            prepared.result()
        self.phase()
        order = [(self.main_round, self.chance("main round")), (rounds.short_faults, self.chance("short faults"))]
        for faulty_round, chance in reversed(order) if self.chance("order").random() < 0.3 else order:
            self.play(faulty_round, chance)
        for step in self.steps:
            step.result()
        self.converge()
        has_moved = faults.move_counter(self.world, self.chance("move"), 60)
        self.ledger.require(has_moved, AVAILABLE, "a drain does not move the counter")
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
        print(SEEN_PREFIX + json.dumps(self.ledger.seen))


def main() -> int:
    assert os.environ.get("TMPDIR") == "/run" and not os.listdir("/run/netns"), "start this with seeded_test.py"
    os.umask(0o022)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # a seed that times out still prints its history
    scenario = Scenario(int(sys.argv[1]))
    with scenario.world.net:  # fails if a node has crashed
        try:
            scenario.run()
        except (Exception, KeyboardInterrupt) as error:
            scenario.ledger.require(False, "the scenario runs to its end", f"{error!r}\n{traceback.format_exc()}")
        scenario.is_over.set()
        for step in scenario.steps:
            step.cancel()
        scenario.report(pathlib.Path(sys.argv[2]) if sys.argv[2:] else None)
        for host in scenario.world.hosts.values():
            host.switch_off(signal.SIGKILL)
    return 1 if scenario.ledger.violations else 0


if __name__ == "__main__":
    sys.exit(main())

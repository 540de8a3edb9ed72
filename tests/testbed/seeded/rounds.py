"""Rounds of short faults, and of faults that last longer than a lease. recoveries.py has those that go back in time."""

import contextlib
import signal
import time
from random import Random

from testbed.seeded import faults
from testbed.seeded.counting import LEASE_SECONDS, Line
from testbed.seeded.faults import Fault, applied
from testbed.seeded.situations import Seen
from testbed.seeded.stage import Stage
from testbed.seeded.workload import AVAILABLE
from testbed.seeded.world import pause


def short_faults(stage: Stage, chance: Random) -> None:
    """A fault of a coordinator, mostly the writer, and mostly during a fault of another machine."""
    world, coordinators = stage.world, stage.world.members("coordinator")
    outer, inner = faults.draw(stage.seed, chance)
    is_noticed, hits_writer, hits_two = chance.random() < 0.7, chance.random() < 0.8, chance.random() < 0.2
    central = world.writer() if hits_writer else chance.choice(coordinators)
    others = [host for host in coordinators if hits_two and host is not central]
    other = chance.choice(others or world.members("worker"))
    with applied(outer, world, other, chance) if outer else contextlib.nullcontext():
        pause(lambda: outer not in faults.SILENCING or world.is_missed(other), 15)
        stage.phase()
        stage.phase(chance.uniform(0.2, 1.2))
        with applied(inner, world, central, chance):
            pause(lambda: not is_noticed or inner not in faults.SILENCING or world.is_missed(central), 15)
            stage.phase(8 if is_noticed else 1)
        pause(lambda: central.request("GET", "/cluster/facts/keys").ok, 15)
        stage.phase()


def running_copy(stage: Stage) -> Line:
    pause(stage.ledger.counter.is_counting, 50)
    return stage.ledger.counter.last()


def outlasts_lease(stage: Stage, copy: Line) -> bool:
    """Lets more time pass than a lease has. Whether that copy still runs then."""
    end = time.monotonic() + LEASE_SECONDS + 3
    stage.phase()
    time.sleep(max(0, end - time.monotonic()))
    return pause(lambda: stage.ledger.counter.has_run_since(copy, end), 3)


def expect_survival(stage: Stage, copy: Line, situation: Seen) -> None:
    ledger = stage.ledger
    ledger.saw(situation, has_survived := outlasts_lease(stage, copy))
    if not (ledger.counter.has_stopped(copy) or ledger.had("reboot", copy.at) or copy.machine in stage.world.removed):
        ledger.require(has_survived, AVAILABLE, f"expected that {situation.value}, but the counter on {copy.machine} was killed")


def expect_expiry(stage: Stage, copy: Line) -> None:
    ledger = stage.ledger
    ledger.require(not outlasts_lease(stage, copy), "no copy outlives its lease", f"the counter still runs on {copy.machine}")
    ledger.saw(Seen.LEASE_EXPIRED, ledger.counter.has_run_since(copy, copy.at + LEASE_SECONDS / 2) and
               not ledger.counter.has_stopped(copy))


def silent_holder(stage: Stage, chance: Random, fault: Fault) -> None:
    world, counter = stage.world, stage.ledger.counter
    if running_copy(stage).machine == world.hub.name:  # its successor might be behind it
        faults.move_counter(world, chance)
    copy = running_copy(stage)
    with applied(fault, world, world.hosts[copy.machine], chance):
        expect_expiry(stage, copy)
        stage.ledger.saw(Seen.FAILED_OVER, has_left := pause(lambda: counter.has_left(copy), 25))
        stage.ledger.saw(Seen.WOKE_REPLACED, has_left and fault is faults.freeze and not counter.has_stopped(copy))
        stage.phase(1)


def silent_writer(stage: Stage, chance: Random) -> None:
    world, copy = stage.world, running_copy(stage)
    stage.phase(chance.uniform(0.2, 1.2))
    with applied(chance.choice((faults.kill, faults.partition, faults.freeze)), world, world.writer(), chance):
        if len(world.members("coordinator")) == 3:
            expect_survival(stage, copy, Seen.OUTLASTED_WRITER)
        else:
            expect_expiry(stage, copy)
        stage.phase(1)


def lost_path(stage: Stage, chance: Random) -> None:
    """Between the writer and the counter's machine, or its hub."""
    world, copy = stage.world, running_copy(stage)
    with applied(faults.broken_path, world, world.hub if copy.machine in world.edges else world.hosts[copy.machine], chance):
        expect_survival(stage, copy, Seen.OUTLASTED_PATH)


def stalled_writer(stage: Stage, chance: Random) -> None:
    world, copy = stage.world, running_copy(stage)
    with applied(faults.stalled_disk, world, writer := world.writer(), chance):
        expect_survival(stage, copy, Seen.OUTLASTED_STALL)
        call = writer.request("POST", "/rpc/system/ping", {})
        stage.ledger.require(call.ok, AVAILABLE, f"{writer.name} serves no calls while its disk stalls: {call.text}")


def power_cut(stage: Stage, chance: Random) -> None:
    """All machines stop at once, and return in any order. Their disks keep what was written but not synced."""
    world = stage.world
    running_copy(stage)
    stage.phase(chance.uniform(0.5, 1.5))
    hosts = chance.sample(list(world.hosts.values()), len(world.hosts))
    with contextlib.ExitStack() as outage:
        for host in hosts:
            host.send_to_all(signal.SIGSTOP)
        for host in hosts:
            outage.callback(time.sleep, chance.uniform(0, 2))
            outage.enter_context(applied(faults.kill, world, host, chance))
        stage.ledger.saw(Seen.POWER_CUT, all(node.poll() is not None for host in hosts for node in host.started))
    stage.phase()

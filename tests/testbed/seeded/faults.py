"""Each fault is a generator that breaks something, yields while the workload continues, and then removes the cause."""

import contextlib
import datetime
import re
import shutil
import signal
from collections.abc import Callable, Iterator
from random import Random

from testbed.network.dial_out import ROUTER
from testbed.network.machines import done
from testbed.seeded.host import DISK_SIZE, Host
from testbed.seeded.ledger import Span
from testbed.seeded.outages import expect_announcement
from testbed.seeded.situations import Seen
from testbed.seeded.workload import TRUE
from testbed.seeded.world import World, pause, slowly
from testbed.wire import until

Fault = Callable[[World, Host, Random], Iterator[None]]


def kill(world: World, host: Host, chance: Random) -> Iterator[None]:
    host.switch_off(signal.SIGKILL)
    yield
    host.boot()


def restart(world: World, host: Host, chance: Random) -> Iterator[None]:
    host.switch_off(signal.SIGTERM)
    yield
    host.boot()


def partition(world: World, host: Host, chance: Random) -> Iterator[None]:
    with world.net.dropping(host.space, "input", "iifname eth0"), host.output_rule("oifname eth0 drop"):
        yield


def freeze(world: World, host: Host, chance: Random) -> Iterator[None]:
    """Like a suspended machine: its processes stand still, and its clocks continue."""
    host.freeze(True)
    yield
    world.ledger.saw(Seen.FREEZE, world.is_reported_missing(host))
    host.freeze(False)


def broken_path(world: World, host: Host, chance: Random) -> Iterator[None]:
    """Its packets to one machine vanish: to the writer if it has a direct path to that, and otherwise to any neighbour."""
    peer = world.hub if host.name in world.edges else world.writer()
    if peer is host:
        peer = chance.choice([each for each in world.members() if each is not host])
    world.ledger.note(f"{host.name} cannot reach {peer.name}")
    with host.output_rule(f"ip daddr {ROUTER if peer.name in world.edges else peer.address} counter drop") as has_dropped:
        yield
        world.ledger.saw(Seen.BROKEN_PATH, pause(has_dropped, 10))


def stalled_disk(world: World, host: Host, chance: Random) -> Iterator[None]:
    """Syncs do not return, except those of etcd, which does not use the C library for them."""
    before = host.sleeping_threads()
    host.write("run/stall", "")
    yield
    world.ledger.saw(Seen.STALL, host.sleeping_threads() > before)
    (host.root / "run/stall").unlink()


def drain(world: World, host: Host, chance: Random) -> Iterator[None]:
    path = f"/admin/nodes/{host.name}"
    accepted = ""
    if host.request("POST", f"{path}/drain").status == 409:  # some workloads have one copy, which cannot move
        accepted = "&accept=outage"
        host.request("POST", f"{path}/drain?wait=0s{accepted}")
    yield
    copies = host.request("POST", f"{path}/drain?wait=8s{accepted}").json.get("copies", ())
    moved = [row["service"] for row in copies if row["state"] == "moved"]
    world.ledger.saw(Seen.DRAINED, moved)
    if "counter" in moved:
        world.ledger.require(pause(lambda: world.ledger.counter.last().machine != host.name, 5), TRUE,
                             f"the drain has not moved the counter from {host.name}")
    until(slowly(lambda: host.request("POST", f"{path}/resume").ok or host.name in world.removed), f"{host.name} resumes", 90)


def full_disk(world: World, host: Host, chance: Random) -> Iterator[None]:
    logged = len(host.text())
    with contextlib.suppress(OSError):  # shrinking only saves memory, and fails if the node has just written much
        done("mount", "-o", f"remount,size={shutil.disk_usage(host.home).used + 2**22}", host.home)
    with contextlib.suppress(OSError), (host.home / "filler").open("wb", buffering=0) as filler:
        while filler.write(bytes(2**20)):
            pass
    yield
    world.ledger.saw(Seen.FULL_DISK, pause(lambda: re.search("No space left|disk full|low on space", host.text()[logged:]), 10))
    (host.home / "filler").unlink()
    done("mount", "-o", f"remount,size={DISK_SIZE}", host.home)


def clock_step(world: World, host: Host, chance: Random) -> Iterator[None]:
    days = chance.choice((-2, 1, 15))
    world.ledger.note(f"the clock of {host.name} is off by {days} days")
    host.write("days_ahead", str(days))
    yield

    def shows_other_day() -> bool:
        today = str(datetime.datetime.now(datetime.UTC).date())
        return not host.request("GET", "/health").json.get("timestamp", today).startswith(today)
    world.ledger.saw(Seen.CLOCK_STEP, pause(shows_other_day, 10))
    host.write("days_ahead", "0")


def rotate_ca(world: World, host: Host, chance: Random) -> Iterator[None]:
    """Finishes only if that cuts off no machine, which would then need help."""
    start = Span(begin=min(span.begin for kind, _, span in world.ledger.faults if kind == "rotate_ca"))
    host.command("keys", "rotate", "ca", "--yes")
    start.close()
    yield
    finish = host.command("keys", "rotate", "ca", "--finish")
    if "would be cut off" in finish.text and "  machine " not in finish.text:
        finish = host.command("keys", "rotate", "ca", "--finish", "--yes")
    world.ledger.ended_cas.append((start, finish))
    world.ledger.saw(Seen.NEW_CA, finish.ok)


SILENCING: list[Fault] = [kill, restart, restart, partition, freeze]
COMMON: list[Fault] = [*SILENCING, full_disk, clock_step, broken_path, stalled_disk]
CENTRAL: list[Fault] = [*COMMON, rotate_ca, rotate_ca]


def draw(seed: int, chance: Random) -> tuple[Fault | None, Fault]:
    """The faults of a round: one for any machine, and one for a coordinator, which consecutive seeds take in turn."""
    outer, inner = chance.choice([*COMMON, *SILENCING, drain, drain]), CENTRAL[seed % len(CENTRAL)]
    return outer if chance.random() < (0.4 if inner is rotate_ca else 0.9) else None, inner


@contextlib.contextmanager
def applied(fault: Fault, world: World, host: Host, chance: Random) -> Iterator[None]:
    span = Span()
    world.ledger.faults.append((fault.__name__, host.name, span))
    world.ledger.note(f"FAULT {fault.__name__} of {host.name} begins")
    with contextlib.contextmanager(fault)(world, host, chance):
        yield
        world.ledger.saw(Seen.MISSED, fault in SILENCING and world.is_reported_missing(host))
        if fault in SILENCING:
            expect_announcement(world, host, span)
    span.close()
    world.ledger.note(f"FAULT {fault.__name__} of {host.name} has ended")


def move_counter(world: World, chance: Random, seconds: float = 15) -> bool:
    copy = world.ledger.counter.last()
    with applied(drain, world, world.hosts[copy.machine], chance):
        return pause(lambda: world.ledger.counter.has_left(copy), seconds)

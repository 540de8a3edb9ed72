"""Each fault is a generator that breaks something, yields while the workload continues, and then removes the cause."""

import contextlib
import shutil
import signal
from collections.abc import Callable, Iterator
from random import Random

from machines import done
from seeded.host import DISK_SIZE, Host
from seeded.ledger import Span
from seeded.world import World, slowly
from wire import until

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


def full_disk(world: World, host: Host, chance: Random) -> Iterator[None]:
    with contextlib.suppress(OSError):  # shrinking only saves memory, and fails if the node has just written much
        done("mount", "-o", f"remount,size={shutil.disk_usage(host.home).used + 2**22}", host.home)
    with contextlib.suppress(OSError), (host.home / "filler").open("wb", buffering=0) as filler:
        while filler.write(bytes(2**20)):
            pass
    yield
    (host.home / "filler").unlink()
    done("mount", "-o", f"remount,size={DISK_SIZE}", host.home)


def clock_step(world: World, host: Host, chance: Random) -> Iterator[None]:
    days = chance.choice((-2, 1, 15))
    world.ledger.note(f"the clock of {host.name} is off by {days} days")
    host.write("days_ahead", str(days))
    yield
    host.write("days_ahead", "0")


def restore(world: World, host: Host, chance: Random) -> Iterator[None]:
    until(lambda: host.command("backup", "/tmp/backup.tar.gz", "--force").ok, "a backup")
    yield
    host.switch_off(signal.SIGKILL)
    host.run("restore", "/tmp/backup.tar.gz")
    host.boot()


def recover(world: World, host: Host, chance: Random) -> Iterator[None]:
    """All coordinators but one are lost for good, among them the writer."""
    writer = world.writer()
    survivor = chance.choice([each for each in world.members("coordinator") if each is not writer])
    for each in world.members("coordinator"):
        if each is not survivor:
            world.removed.add(each.name)
            each.switch_off(signal.SIGKILL)
    yield

    def is_alone() -> bool:
        survivor.command("coordinators", "recover", "--yes")
        return list(survivor.rows("/cluster/coordinators", "coordinators")) == [survivor.name]
    until(slowly(is_alone), f"{survivor.name} recovers", 90)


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


SILENCING: list[Fault] = [kill, restart, restart, partition]


def draw(chance: Random, coordinators: int, is_last: bool) -> tuple[Fault | None, Fault]:
    """The faults of a round: one for any machine, and one for a coordinator."""
    common: list[Fault] = [*SILENCING, full_disk, clock_step]
    disasters: list[Fault] = [restore] if coordinators == 1 else [recover] if is_last else []
    outer, inner = chance.choice(common + SILENCING), chance.choice([*common, rotate_ca, *disasters * (5 - coordinators)])
    return outer if chance.random() < (0.4 if inner is rotate_ca else 0.9) else None, inner


@contextlib.contextmanager
def applied(fault: Fault, world: World, host: Host, chance: Random) -> Iterator[None]:
    span = Span()
    world.ledger.faults.append((fault.__name__, host.name, span))
    world.ledger.note(f"FAULT {fault.__name__} of {host.name} begins")
    with contextlib.contextmanager(fault)(world, host, chance):
        yield
    span.close()
    world.ledger.note(f"FAULT {fault.__name__} of {host.name} has ended")

"""The receiver must hear of every machine that is silent for long, unless a job may be restarting it."""

import time

from testbed.seeded.host import Host
from testbed.seeded.ledger import Span
from testbed.seeded.situations import Seen
from testbed.seeded.world import World, pause

AFTER_SECONDS = 20  # of the receiver
LONG_SECONDS = 30
SECONDS_TO_TELL = 120  # for gossip, an election, the wait for younger problems and a retry, on a loaded machine


def is_announced(world: World, host: Host, outage: Span) -> bool:
    """During the outage, or earlier without a `resolved` since."""
    accepted = {message["id"] for message in world.receiver.messages}
    told = [(at, event["event"]) for at, message in world.receiver.attempts if message["id"] in accepted
            for event in message["events"] if event.get("kind") == "missing" and host.name in event["nodes"]]
    return any(event == "problem" and (at >= outage.begin or (at, event) == told[-1]) for at, event in told)


def may_be_planned(world: World, host: Host, outage: Span) -> bool:
    """A coordinator that falls silent during its own job has ten minutes to return, however the job ends."""
    machines = [host, world.hub] if host.name in world.edges else [host]
    onset = Span(outage.begin - 5, outage.begin + 5)
    return any(span.overlaps(Span()) or machine.role == "coordinator" and span.overlaps(onset)
               for machine in machines for name, span in world.ledger.restarts if name == machine.name)


def expect_announcement(world: World, host: Host, outage: Span) -> None:
    """Call it before the outage ends. It prolongs a long one until the message arrives."""
    has_witness = any(each.is_on and each is not host for each in world.members("coordinator"))
    if time.monotonic() - outage.begin < LONG_SECONDS or not has_witness:
        return
    is_told = pause(lambda: is_announced(world, host, outage) or host.name in world.removed, SECONDS_TO_TELL)
    world.ledger.require(is_told or may_be_planned(world, host, outage), "long outages are announced",
                         f"not that of {host.name}:\n{world.receiver.texts()}")
    world.ledger.saw(Seen.TOLD_OUTAGE, is_announced(world, host, outage))

"""Rounds that go back in time. Each records what the surviving copies held and what the product said; see losses.py."""

import contextlib
import signal
from random import Random

from testbed.seeded import faults
from testbed.seeded.entries import EntryWorkload
from testbed.seeded.faults import applied
from testbed.seeded.host import Host
from testbed.seeded.ledger import Span
from testbed.seeded.losses import Recovery, marks_on, marks_on_trial
from testbed.seeded.situations import Seen
from testbed.seeded.stage import Stage
from testbed.seeded.world import pause, slowly
from testbed.wire import until

ARCHIVE = "/tmp/backup.tar.gz"
UNPACK = f"cd .local/state && rm -r p2p_admin && mkdir -m 700 p2p_admin && tar -xzf {ARCHIVE} -C p2p_admin --strip-components 1"


def go_back(stage: Stage, writer: Host, since_backup: Span, by_hand: bool) -> Recovery:
    world, ledger = stage.world, stage.ledger
    world.losses.read_reports(writer)
    writer.switch_off(signal.SIGKILL)
    before = marks_on(writer)
    status, printed = writer.tool("sh", "-c", UNPACK) if by_hand else writer.tool(writer.program, "restore", ARCHIVE)
    assert status == 0, printed
    ledger.note(f"FAULT {writer.name} is restored: {printed or 'by hand'}")
    since_backup.close()
    on_standby = {mark for host in world.members("coordinator") if host is not writer for mark in marks_on(host)}
    on_trial = marks_on_trial(world.members("coordinator"))
    recovery = Recovery("restore", since_backup, on_standby, marks_on(writer), on_trial, printed=printed)
    world.losses.recoveries.append(recovery)
    ledger.saw(Seen.BY_HAND if by_hand else Seen.BY_COMMAND, before - recovery.in_backup)
    writer.boot()
    until(slowly(lambda: world.losses.read_reports(writer)), f"{writer.name} responds after the restore", 90)
    return recovery


def restore(stage: Stage, chance: Random, standby_off: bool = False, times: int = 1) -> None:
    """Of two restores, the first always meets the standby, which then has changes from both earlier histories."""
    world, ledger, writer = stage.world, stage.ledger, stage.world.writer()
    standbys = [host for host in world.members("coordinator") if host is not writer]
    stage.phase(only=EntryWorkload)
    backup = Span()
    until(slowly(lambda: writer.command("backup", ARCHIVE, "--force").ok), "a backup")
    faults.move_counter(world, chance)  # to an epoch that the backup does not know
    for number in range(1, times + 1):
        ledger.faults.append(("restore", writer.name, since_backup := Span(backup.begin)))
        stage.phase()
        stage.phase(only=EntryWorkload)
        is_apart = standby_off and number == times
        with applied(faults.kill, world, standbys[0], chance) if is_apart else contextlib.nullcontext():
            stage.phase(chance.uniform(0.2, 1.5))
            recovery = go_back(stage, writer, since_backup, by_hand=stage.seed % 2 == 0)
            if is_apart:
                stage.phase()
                stage.phase(only=EntryWorkload)
                recovery.apart = Span(since_backup.end)
                recovery.apart.close()
        stage.settle()
        ledger.saw(Seen.RESTORED_ALONE, not standbys)
        ledger.saw(Seen.STANDBY_RETURNED if is_apart else Seen.STANDBY_RUNNING, recovery.only_on_standby)
        ledger.saw(Seen.TWICE, number == 2)


def recover(stage: Stage, chance: Random, outdated: bool = False) -> None:
    """All coordinators but one are lost for good, among them the writer."""
    world, ledger, writer = stage.world, stage.ledger, stage.world.writer()
    survivor = chance.choice([host for host in world.members("coordinator") if host is not writer])
    absence = applied(chance.choice((faults.kill, faults.partition)), world, survivor, chance)
    with absence if outdated else contextlib.nullcontext():
        stage.phase()
        stage.phase(only=EntryWorkload)
        stage.phase(chance.uniform(0.2, 1.5))
        ledger.faults.append(("recover", survivor.name, span := Span()))
        ledger.note(f"FAULT all coordinators but {survivor.name} are lost")
        for host in world.members("coordinator"):
            if host is not survivor:
                world.removed.add(host.name)
                host.switch_off(signal.SIGKILL)
    recovery = Recovery("recover", Span(0), marks_on(survivor), on_trial=marks_on_trial([survivor]))
    ledger.note(f"on trial on {survivor.name}: {sorted(recovery.on_trial)}")
    world.losses.recoveries.append(recovery)
    recovery.at_risk.close()
    pause(lambda: world.is_missed(writer), 15)
    stage.phase(1)

    def is_alone() -> bool:
        accept = ("--accept", "data") if recovery.was_refused else ()
        recovery.printed += survivor.tool(survivor.program, "coordinators", "recover", "--yes", *accept)[1]
        return list(survivor.rows("/cluster/coordinators", "coordinators")) == [survivor.name]
    until(slowly(is_alone), lambda: f"{survivor.name} recovers: {recovery.printed}", 90)
    span.close()
    ledger.note(f"FAULT {survivor.name} has recovered: {recovery.printed}")
    until(slowly(lambda: world.losses.read_reports(survivor)), f"{survivor.name} responds after `recover`", 90)
    ledger.saw(Seen.RECOVERED)
    ledger.saw(Seen.RECOVERED_OUTDATED, outdated and marks_on(writer) - recovery.copied)

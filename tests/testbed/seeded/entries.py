"""The base of workloads that set and remove the entries of a table. Each entry must end with its last acknowledged change.

Only the newest entries are changed, so that later steps do not hide what a fault has done to the older ones."""

import collections
import dataclasses
from collections.abc import Iterator
from random import Random

from testbed.seeded.host import Host
from testbed.seeded.ledger import Reply
from testbed.seeded.situations import Seen
from testbed.seeded.workload import Workload
from testbed.seeded.world import World

REFUSALS = (404, 409)


@dataclasses.dataclass
class Change:
    mark: str | None  # None removes the entry
    reply: Reply


class EntryWorkload(Workload):
    share = 0.4

    def __init__(self, world: World) -> None:
        super().__init__(world)
        self.changes: dict[str, list[Change]] = collections.defaultdict(list)
        self.final: dict[str, str] = {}

    def put(self, via: Host, key: str, mark: str) -> Reply:
        raise NotImplementedError

    def remove(self, via: Host, key: str) -> Reply:
        raise NotImplementedError

    def shown(self, via: Host) -> dict[str, str]:
        """The marks, by key."""
        raise NotImplementedError

    def step(self, number: int, chance: Random) -> None:
        via = self.world.coordinator(chance, for_change=True)
        earlier = list(self.changes)[-3:]
        for index, key in enumerate([f"entry{number}", *chance.sample(earlier, min(1, len(earlier)))]):
            mark = None if index and chance.random() < 0.3 else f"mark-{type(self).__name__}-{number}{index}"
            reply = self.put(via, key, mark) if mark else self.remove(via, key)
            if not reply.is_refused and reply.status not in REFUSALS:
                self.changes[key].append(Change(mark, reply))

    def possible(self, changes: list[Change]) -> set[str | None]:
        marks = {change.mark for change in changes if not change.reply.ok}
        for change in reversed(changes):
            marks.add(change.mark)
            if change.reply.ok and not self.was_warned_of(change, changes):
                return marks
        return marks | {None}

    def was_warned_of(self, change: Change, changes: list[Change]) -> bool:
        """A removal has reached the standby if that had none of the entry's values."""
        if change.mark:
            return self.losses.was_warned_of(change.reply, change.mark)
        held = (each.on_survivors or each.in_backup for each in self.losses.endangering(change.reply) if each.has_warned())
        return any(earlier.mark in marks for marks in held for earlier in changes)

    def overruled(self) -> set[str]:
        """The standby's newer values of entries that the restored writer changed before the two met."""
        return {change.mark for recovery in self.losses.recoveries if recovery.apart for changes in self.changes.values()
                if any(each.reply.ok and recovery.apart.contains(each.reply) for each in changes)
                for change in changes if change.mark in recovery.only_on_standby}

    def unsettled(self) -> Iterator[str]:
        views = {via.name: self.shown(via) for via in self.world.members("coordinator")}
        self.final = next(iter(views.values()))
        for key, changes in self.changes.items():
            shown, wanted = {via: view.get(key) for via, view in views.items()}, self.possible(changes)
            if len(set(shown.values())) > 1 or not set(shown.values()) <= wanted:
                yield f"{type(self).__name__}: {key} is {shown} instead of one of {wanted}"
        if silent := self.overruled() - self.losses.superseded:
            yield f"{silent} lost against later changes, but are not reported as superseded"

    def check(self) -> None:
        last = {changes[-1].mark for changes in self.changes.values() if changes[-1].reply.ok and changes[-1].mark}
        present = set(self.final.values())
        self.losses.count(last - present | self.overruled())
        self.ledger.saw(Seen.TAKEN_BACK, any(present & each.only_on_standby for each in self.losses.recoveries))

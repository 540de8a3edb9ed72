"""The base of workloads that give machines a value, and select by it. The values of a machine are increasing numbers."""

from collections.abc import Iterator
from random import Random

from testbed.seeded.host import Host
from testbed.seeded.jobs import JobWorkload
from testbed.seeded.ledger import Reply
from testbed.seeded.workload import KEPT, SELECTED
from testbed.seeded.world import World


class SelectorWorkload(JobWorkload):
    share = 1.0

    def __init__(self, world: World) -> None:
        super().__init__(world)
        self.changes: dict[str, dict[int, Reply]] = {name: {0: Reply(ok=True)} for name in world.hosts}  # 0: no value
        self.shared = dict.fromkeys(world.hosts, 0)  # the newest value that all coordinators have shown

    def change(self, via: Host, names: list[str], value: int) -> Reply:
        raise NotImplementedError

    def shown(self, via: Host) -> dict[str, int]:
        raise NotImplementedError

    def selector(self, value: int) -> dict[str, list[str]]:
        raise NotImplementedError

    def final_values(self, name: str) -> set[int]:
        raise NotImplementedError

    def may_be_stale(self, via: Host, name: str) -> bool:
        return self.ledger.had("restore recover", self.changes[name][self.shared[name]].begin)

    def values_since(self, name: str, oldest: int) -> set[int]:
        return {value for value, reply in self.changes[name].items() if value >= oldest and not reply.is_refused}

    def possible(self, via: Host, name: str) -> set[int]:
        late = {value for value, reply in self.changes[name].items() if not reply.ok and not reply.is_refused}
        return late | self.values_since(name, 0 if self.may_be_stale(via, name) else self.shared[name])

    def step(self, number: int, chance: Random) -> None:
        via = self.world.coordinator(chance)
        if number > 1:
            self.select(via, f"{type(self).__name__}-{number}", chance.choice(list(self.shared.values())) or 1)
        if number == 1 or chance.random() < 0.5:
            names = list(self.world.hosts) if number == 1 else self.world.some(chance)
            reply = self.change(via, names, number)
            for name in names:
                self.changes[name][number] = reply

    def observe(self) -> None:
        super().observe()
        views = {via: self.shown(via) for via in self.world.members("coordinator")}
        for via, view in views.items():
            for name in view.keys() - self.world.removed:
                self.ledger.require(view[name] in self.possible(via, name), KEPT, f"{type(self).__name__}: {via.name} shows "
                                    f"{view[name]} for {name}, after all coordinators have shown {self.shared[name]}")
        for name in self.shared:
            self.shared[name] = max(self.shared[name], min(view.get(name, 0) for view in views.values()))

    def select(self, via: Host, name: str, value: int) -> None:
        work = self.submit(via, name, list(self.world.hosts), command=f"trace {name}", select=self.selector(value))
        reply = work.attempts[0]
        if not reply.ok and reply.json.get("code") != "node_not_found":
            return
        work.selected = [row["node_id"] for row in reply.json["nodes"]] if reply.ok else []
        for host in self.world.members():
            possible = self.possible(via, host.name)
            evidence = f"{name}: {via.name} selected {work.selected} by {self.selector(value)}; {host.name} has one of {possible}"
            if host.name in work.selected:
                self.ledger.require(value in possible, SELECTED, evidence)
            else:
                self.ledger.require(possible != {value}, KEPT, evidence)

    def unsettled(self) -> Iterator[str]:
        yield from super().unsettled()
        views = {host.name: self.shown(host) for host in self.world.members("coordinator")}
        for host in self.world.members():
            shown, wanted = {via: view.get(host.name) for via, view in views.items()}, self.final_values(host.name)
            if len(set(shown.values())) > 1 or not set(shown.values()) <= wanted:
                yield f"{type(self).__name__} of {host.name}: {shown} instead of one of {wanted}"

"""Users are added, get a rule, start a command that never ends, and lose their access by `user rm` or with the old CA."""

import dataclasses
import re
from collections.abc import Iterator
from random import Random

from testbed.seeded.access import AccessWorkload
from testbed.seeded.host import Host
from testbed.seeded.ledger import Reply
from testbed.seeded.situations import Seen
from testbed.seeded.workload import ENDED, SELECTED
from testbed.seeded.world import World

NOT_FOUND = 5


@dataclasses.dataclass
class User:
    name: str
    machine: str  # that the rule covers
    added: Reply
    granted: Reply = dataclasses.field(default_factory=Reply)
    token: str = ""
    removals: list[Reply] = dataclasses.field(default_factory=list)


class Users(AccessWorkload):
    share = 0.9

    def __init__(self, world: World) -> None:
        super().__init__(world)
        self.users: list[User] = []

    def step(self, number: int, chance: Random) -> None:
        via, machine = self.world.coordinator(chance), chance.choice(list(self.world.hosts))
        present = [user for user in self.users
                   if user.added.ok and not self.endings(user) and all(each.status != NOT_FOUND for each in user.removals)]
        if len(present) > chance.randrange(1, 3):
            leaving = chance.choice(present)
            leaving.removals.append(via.command("user", "rm", leaving.name, "--yes"))
        name = f"user-{number:02}"
        self.ledger.open_trace(name)
        self.users.append(user := User(name, machine, via.command("user", "add", name, "--role", "viewer", "--api-key")))
        if user.added.ok:
            user.granted = via.command("allow", name, "run", "--node", machine, "--as", "nobody")
            user.token = self.log_in(via, user).json.get("access_token", "")
        for target in sorted({machine, "web1"}) if user.token else ():
            via.request("POST", "/jobs", {"command": f"trace {name}; exec tail -f /traces/{name}", "as": "nobody",
                                          "select": {"nodes": [target]}}, user.token)

    def endings(self, user: User) -> list[Reply]:
        with_ca = [finish for start, finish in self.ledger.ended_cas if user.added.ok and user.added.end < start.begin]
        return [reply for reply in user.removals + with_ca if reply.ok]

    @staticmethod
    def log_in(host: Host, user: User) -> Reply:
        return host.request("POST", "/auth/token", {"node_id": user.name}, user.added.json["api_key"], quiet=True)

    def accepts(self, host: Host, user: User) -> bool:
        return (host.role == "coordinator" and self.log_in(host, user).ok or
                bool(user.token) and host.request("GET", "/auth/rules", token=user.token).ok)

    def observe(self) -> None:
        for user in self.users:
            for ending in self.endings(user):
                for host in self.world.confirmers(ending):
                    is_refused = not self.accepts(host, user)
                    if not is_refused and self.ledger.had("restore", ending.begin, ending.end, on=host.name):
                        status = host.command("status")  # it may serve with an unchecked table, but must say so
                        if ending.json["unreachable"] or not status.ok or re.search("restore|backup|unchecked", status.text):
                            continue
                        is_refused = not self.accepts(host, user)
                    self.ledger.require(is_refused, ENDED, f"{host.name} accepts {user.name}")

    def unsettled(self) -> Iterator[str]:
        for host in self.world.members("coordinator"):
            listed, rules = host.rows("/admin/users", "users", "name"), host.rows("/admin/rules", "rules", "user")
            for user in self.users:
                if not user.removals and self.is_kept(user.added) and user.name not in listed:
                    yield f"{host.name} has lost {user.name}"
                has_rule = user.granted.ok and not self.losses.was_warned_of(user.granted)
                if not user.removals and has_rule and user.name not in rules:
                    yield f"{host.name} has lost the rule of {user.name}"
                if any(map(self.is_kept, user.removals)) and user.name in listed:
                    yield f"{host.name} still lists {user.name}"
        for host in self.world.members():
            commands = b" ".join(host.processes().values())
            for user in self.users:
                if any(map(self.is_kept, self.endings(user))):
                    if f"/traces/{user.name}".encode() in commands:
                        yield f"the command of {user.name}, whose access has ended, still runs on {host.name}"
                    if self.accepts(host, user):
                        yield f"{host.name} still accepts {user.name}"

    def check(self) -> None:
        for user in self.users:
            self.ledger.saw(Seen.ACCESS_ENDED, user.token and any(map(self.is_kept, self.endings(user))))
            runs = self.ledger.runs(user.name)
            allowed = {} if user.granted.is_refused else {user.machine: 1}
            self.ledger.require(dict(runs) in ({}, allowed), SELECTED, f"{user.name} may use {allowed}, and has used {runs}")

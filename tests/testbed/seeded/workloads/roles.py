"""Users with two devices start a command that never ends. Later, each gets another role or loses one of the devices."""

import dataclasses
from collections.abc import Iterator
from random import Random

from testbed.seeded.access import AccessWorkload, Device, LoginKey
from testbed.seeded.host import ANONYMOUS, Host
from testbed.seeded.ledger import Reply
from testbed.seeded.situations import Seen
from testbed.seeded.workload import KEPT
from testbed.seeded.world import World

UNAUTHENTICATED = 401


@dataclasses.dataclass
class Person:
    name: str
    role: str
    devices: list[Device]
    new_role: str | None = None  # None: the change removes the first device
    change: Reply | None = None


class Roles(AccessWorkload):
    share = 0.8

    def __init__(self, world: World) -> None:
        super().__init__(world)
        self.people: list[Person] = []

    def prepare(self) -> None:
        """A backup has these, so a restore could undo their changes."""
        for number, role in enumerate(("admin", "viewer", "admin")):
            self.add(self.world.writer(), f"role-first{number}", role, f"web{number + 1}")

    def add(self, via: Host, name: str, role: str, machine: str) -> None:
        devices = [Device(LoginKey(device), "key") for device in ("laptop", "phone")]
        for device in devices:
            if claim := via.command("user", "add", name, "--role", role, quiet=True).json.get("claim"):
                device.login = via.request("POST", "/auth/claim", device.key.claim(claim), ANONYMOUS)
        if all(device.login.ok for device in devices):
            self.people.append(Person(name, role, devices))
            self.start_command(via, devices[0], name, machine)  # which only an administrator may

    def step(self, number: int, chance: Random) -> None:
        via = self.world.coordinator(chance, for_change=True)
        if unchanged := [person for person in self.people if person.change is None]:
            person = chance.choice(unchanged)
            if chance.random() < 0.6:
                person.new_role = "operator"
                person.change = via.command("user", "set", person.name, "--role", person.new_role, "--yes")
            else:
                person.change = self.revoke(via, person.name, person.devices[0])
        if len(unchanged) < 4:
            self.add(via, f"role-{number:02}", chance.choice(("admin", "viewer")), chance.choice(list(self.world.hosts)))

    def is_changed(self, person: Person) -> bool:
        return person.change is not None and self.is_kept(person.change)

    def has_lost_rights(self, person: Person) -> bool:
        return self.is_changed(person) and (person.new_role is None or person.role == "admin")

    def is_valid(self, device: Device) -> bool:
        """The end of a rotation of the CA cuts these devices off."""
        return self.is_kept(device.login) and not self.ledger.ended_cas

    def possible_roles(self, person: Person) -> set[str]:
        return {person.new_role or person.role} | (set() if self.is_changed(person) else {person.role})

    def unsettled(self) -> Iterator[str]:
        for host in self.world.members("coordinator"):
            listed = host.rows("/admin/users", "users", "name")
            for person in self.people:
                role, (first, second) = listed.get(person.name, {}).get("role"), person.devices
                if (role or self.is_kept(second.login)) and role not in self.possible_roles(person):
                    yield f"{host.name} gives {person.name} the role {role} instead of {self.possible_roles(person)}"
                is_removed = person.change is not None and person.new_role is None
                if is_removed and self.is_changed(person) and first.token_from(host).status != UNAUTHENTICATED:
                    yield f"{host.name} does not refuse the removed device of {person.name}"
                for device in [second] if is_removed else person.devices:
                    if self.is_valid(device) and not device.token_from(host).ok:
                        yield f"{host.name} refuses the {device.key.device} of {person.name}"
        for person in filter(self.has_lost_rights, self.people):
            if machines := self.machines_running(person.name):
                yield f"the command of {person.name}, who has lost rights, still runs on {machines}"

    def check(self) -> None:
        writer = self.world.writer()
        for person in filter(self.is_changed, self.people):
            assert person.change is not None
            if not self.is_valid(person.devices[1]):
                continue
            token = person.devices[1].token_from(writer).json.get("access_token", ANONYMOUS)
            role = writer.request("GET", "/auth/session", token=token).json.get("role")
            self.ledger.require(role in self.possible_roles(person), KEPT, f"a token of {person.name} has the role {role}")
            self.ledger.saw(Seen.PROMOTED, person.new_role and person.role == "viewer")
            self.ledger.saw(Seen.DEMOTED, person.new_role and self.ledger.runs(person.name))
            self.ledger.saw(Seen.DEVICE_REMOVED, not person.new_role)
            self.ledger.saw(Seen.RIGHTS_OUTLASTED, self.ledger.had("restore", person.change.begin, person.change.end))

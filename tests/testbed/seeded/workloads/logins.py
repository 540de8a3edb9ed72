"""People log in at an identity provider, and start a command that never ends by the rule of their group. Later, some are removed,
lose their device, or log in again without the group."""

import dataclasses
from collections.abc import Iterator
from random import Random

from testbed.network.machines import IP, done
from testbed.seeded.access import AccessWorkload, Device, LoginKey
from testbed.seeded.host import ANONYMOUS, Host
from testbed.seeded.ledger import Reply
from testbed.seeded.situations import Seen
from testbed.seeded.workload import ENDED, SELECTED
from testbed.seeded.world import World
from testbed.sso.provider import Provider

ALLOWED = ("web1", "web2")  # the machines of the group's rule
UNAUTHENTICATED = 401


@dataclasses.dataclass
class Member:
    account: str
    device: Device
    fate: str | None = None  # removed, device or group
    ending: Reply = dataclasses.field(default_factory=Reply)

    @property
    def name(self) -> str:
        return f"{self.account}@example.com"


class Logins(AccessWorkload):
    share = 0.8

    def __init__(self, world: World) -> None:
        super().__init__(world)
        self.members: list[Member] = []
        done(IP, "link", "set", "lo", "up")  # of the seed's own network
        self.provider = Provider(world.members("coordinator"))  # it ends with the seed's namespaces

    def prepare(self) -> None:
        for words in (("sso", "set", *self.provider.options()), ("user", "add", "group:ops", "--role", "viewer"),
                      ("allow", "group:ops", "run", "--node", ",".join(ALLOWED), "--as", "nobody")):
            self.world.insist(lambda via, words=words: via.command(*words))
        for number in range(3):  # a backup has these, so a restore could undo their endings
            self.add(self.world.writer(), f"sso-first{number}", f"web{number + 1}")

    def log_in(self, via: Host, account: str) -> Device:
        device = Device(LoginKey("browser"), "sso")
        if (started := via.request("POST", "/auth/sso/start", device.key.start(), ANONYMOUS)).ok:
            address = self.provider.walk(started.json["authorization_url"], account)
            device.login = via.request("POST", "/auth/sso/finish", device.key.finish(address), ANONYMOUS)
        return device

    def add(self, via: Host, account: str, machine: str) -> None:
        self.provider.account(account, groups=["ops"])
        if (device := self.log_in(via, account)).login.ok:
            self.members.append(Member(account, device))
            self.start_command(via, device, account, machine)

    def step(self, number: int, chance: Random) -> None:
        via = self.world.coordinator(chance, for_change=True)
        if len(present := [member for member in self.members if not member.fate]) > 2:
            member, fate = chance.choice(present), chance.choice(("removed", "device", "group"))
            member.fate = fate
            if fate == "removed":
                member.ending = via.command("user", "rm", member.name, "--yes")
            elif fate == "device":
                member.ending = self.revoke(via, member.name, member.device)
            else:
                self.provider.account(member.account, groups=[])
                member.ending = self.log_in(via, member.account).login
                self.ledger.require(not member.ending.ok, ENDED, f"{member.name} has logged in without a group")
        self.add(via, f"sso-{number:02}", chance.choice(list(self.world.hosts)))

    def has_ended(self, member: Member) -> bool:
        if member.fate == "group":  # a refusal does not say which machines have confirmed it
            return "has no access" in member.ending.text and not self.losses.endangering(member.ending)
        return self.is_kept(member.ending)

    def is_valid(self, member: Member) -> bool:
        """Only coordinators have a login, so a restore or `recover` may lose it."""
        return not member.fate and not self.losses.was_warned_of(member.device.login)

    def unsettled(self) -> Iterator[str]:
        for member in self.members:
            for host in self.world.members("coordinator"):
                if self.is_valid(member) and not (reply := member.device.token_from(host)).ok:
                    yield f"{host.name} refuses the login of {member.name}: {reply.text}"
                if self.has_ended(member) and member.device.token_from(host).status != UNAUTHENTICATED:
                    yield f"{host.name} does not refuse the ended login of {member.name} ({member.fate})"
            if self.has_ended(member) and (machines := self.machines_running(member.account)):
                yield f"the command of {member.name} ({member.fate}) still runs on {machines}"

    def check(self) -> None:
        for member in self.members:
            runs, login = self.ledger.runs(member.account), member.device.login
            self.ledger.require(set(runs) <= set(ALLOWED) and runs.total() <= 1, SELECTED, f"{member.name} has used {runs}")
            self.ledger.saw(Seen.LOGGED_IN, runs)
            issuer = login.json["audience"].rpartition("/")[2]
            self.ledger.saw(Seen.LOGIN_OUTLASTED, self.is_valid(member) and
                            self.ledger.had("kill restart freeze partition", login.end, on=issuer))
            if not self.has_ended(member):
                continue
            self.ledger.saw(Seen.LOGIN_ENDED)
            self.ledger.saw(Seen.GROUP_LOST, member.fate == "group" and runs)
            if member.fate == "removed":
                again = self.log_in(self.world.writer(), member.account).login
                self.ledger.require(not again.ok, ENDED, f"{member.name} was removed, and has logged in again")
                self.ledger.saw(Seen.BLOCKED, "was removed" in again.text)

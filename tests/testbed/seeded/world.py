"""The cluster of a seed: one to three coordinators, and three workers that connect directly or dial out to a hub."""

import time
import unittest
from collections.abc import Callable, Iterator
from random import Random

from testbed.local.notify_kit import Receiver
from testbed.network.dial_out import HUB_RULES, HubNetwork
from testbed.network.machines import network_of
from testbed.seeded.host import Host
from testbed.seeded.ledger import Ledger, Reply
from testbed.seeded.losses import Losses
from testbed.wire import until


def slowly(condition: Callable[[], object]) -> Callable[[], object]:
    """For `until`, whose own pace would take the processors from the nodes."""
    def after_a_pause() -> object:
        time.sleep(0.5)
        return condition()
    return after_a_pause


def pause(is_enough: Callable[[], object], seconds: float, every: float = 1) -> bool:
    """Paces the scenario, so that a slow machine reaches the same states. False if the time has run out."""
    limit = time.monotonic() + seconds
    while not is_enough():
        if (left := limit - time.monotonic()) <= 0:
            return False
        time.sleep(min(left, every))
    return True


class World:
    def __init__(self, chance: Random, sizes: tuple[int, ...]) -> None:
        coordinators = ["ctl", "ctl2", "ctl3"][:chance.choice(sizes)]
        workers = ["web1", "web2", "web3"]
        direct = workers[:chance.randint(len(coordinators) > 1, 3)]  # a hub that is a coordinator could be lost with `recover`
        self.edges = workers[len(direct):]
        self.net = HubNetwork((), self.edges, [*coordinators[1:], *direct])
        self.ledger = Ledger(self.net.folder / "traces")
        self.hosts = {name: Host(plain, "coordinator" if name in coordinators else "worker", self.ledger)
                      for name, plain in self.net.all.items()}
        self.net.all, self.net.ctl = self.hosts, self.hosts["ctl"]
        self.hub = self.hosts["web1" if direct else "ctl"]
        self.removed: set[str] = set()  # from the first attempt to remove them
        self.losses, self.receiver = Losses(self.ledger), Receiver(unittest.TestCase())
        for host in self.members("coordinator"):
            with network_of(host):
                self.receiver_url = self.receiver.listen(9001)

    def members(self, role: str | None = None) -> list[Host]:
        return [host for host in self.hosts.values() if host.name not in self.removed and role in (None, host.role)]

    def coordinator(self, chance: Random, for_change: bool = False) -> Host:
        """One that is on, if there is any. A standby would refuse a change."""
        if for_change and len(self.members("coordinator")) == 2:
            return self.writer()
        return max(self.members("coordinator"), key=lambda host: (host.is_on, chance.random()))

    def some(self, chance: Random) -> list[str]:
        return sorted(chance.sample(list(self.hosts), chance.randint(1, len(self.hosts) - 1)))

    def writer(self) -> Host:
        for host in self.members("coordinator"):
            for name, row in host.rows("/cluster/coordinators", "coordinators").items():
                if row["role"] == "writer":
                    return self.hosts[name]
        return self.members("coordinator")[0]

    def is_missed(self, host: Host) -> bool:
        return all(each.rows("/cluster/nodes", "nodes").get(host.name, {}).get("status") not in ("alive", "suspected")
                   for each in self.members("coordinator") if each is not host)

    def is_reported_missing(self, host: Host) -> bool:
        witness = next((each for each in self.members() if each.is_on and each is not host), host)
        return witness.rows("/cluster/nodes", "nodes").get(host.name, {}).get("status") in ("dead", "left")

    def insist(self, change: Callable[[Host], Reply]) -> None:
        assert pause(lambda: change(self.writer()).ok, 120, every=4), "the writer accepts no change"

    def deploy(self, service: str, source: str, settings: str, *options: str) -> None:
        for host in self.members("coordinator"):
            host.write(f"{service}/main.py", source)
            host.write(f"{service}/service.toml", settings)
        self.insist(lambda via: via.command("deploy", f"/{service}", "--node", "web1,web2,web3", "--replace-after", "10s",
                                            "--healthy-for", "0s", *options))

    def confirmers(self, change: Reply) -> list[Host]:
        return [host for host in self.members() if change.ok and host.name not in change.json["unreachable"]]

    def start(self) -> None:
        first = self.hosts["ctl"]
        for name, host in self.hosts.items():
            if host is first:
                host.boot("--listen", "0.0.0.0", "--node-id", name)
            elif name in self.edges:
                if name == self.edges[0]:
                    self.net.nft(self.hub.space, HUB_RULES)
                    add = ("hub", "add", self.hub.name, "--address", f"{self.hub.address}:443")
                    until(slowly(lambda: first.command(*add).ok), first.text, 90)
                host.boot("--hub", f"{self.hub.address}:443", "--join-token", self.join_token("--dial-out"))
            else:
                host.boot("--coord", first.at, "--join-token", self.join_token(*["--coordinator"] * (host.role == "coordinator")))
            until(slowly(host.is_ready), host.text, 90)
        until(slowly(lambda: not any(self.unsettled())), lambda: list(self.unsettled()), 120)

    def join_token(self, *options: str) -> str:
        first = self.hosts["ctl"]
        return str(until(lambda: first.run("token", "join", "-q", *options), first.text, 90)).strip()

    def unsettled(self) -> Iterator[str]:
        coordinators, writers = self.members("coordinator"), set()
        for host in coordinators:
            nodes = host.rows("/cluster/nodes", "nodes")
            if missing := [each.name for each in self.members() if nodes.get(each.name, {}).get("status") != "alive"]:
                yield f"{host.name} does not see {missing} alive"
            report = host.request("GET", "/cluster/coordinators").json
            writers.add(tuple(row["node_id"] for row in report.get("coordinators", ()) if row["role"] == "writer"))
            if len(coordinators) == 3 and [report.get("quorum", {}).get(key) for key in ("state", "voters")] != ["ok", 3]:
                yield f"{host.name} reports {report}"
        if [len(names) for names in writers] != [1]:
            yield f"the writers are {writers}"

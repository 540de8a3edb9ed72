"""Versions of a service for two workers. In the end they run what the coordinators report, and no other machine has it."""

from collections.abc import Iterator
from random import Random

from testbed.local.deployed_service import SOURCE
from testbed.seeded.ledger import Reply
from testbed.seeded.situations import Seen
from testbed.seeded.workload import SELECTED, Workload
from testbed.seeded.world import World


class Deployments(Workload):
    share = 0.2

    def __init__(self, world: World) -> None:
        super().__init__(world)
        self.nodes = ["web1", "web3"]
        self.versions: dict[str, Reply] = {}

    def step(self, number: int, chance: Random) -> None:
        via, word = self.world.coordinator(chance), f"version-{number}."
        via.write("greeter/main.py", SOURCE.format(word=word))
        self.versions[word] = via.command("deploy", "/greeter", "--node", ",".join(self.nodes), "--healthy-for", "1s", "--detach")

    def observe(self) -> None:
        for name, host in self.world.hosts.items():
            self.ledger.require(name in self.nodes or not (host.home / "services/greeter").exists(), SELECTED,
                                f"greeter is on {name}")

    def check(self) -> None:
        self.ledger.saw(Seen.DEPLOYED, any((self.world.hosts[name].home / "services/greeter").exists() for name in self.nodes))

    def unsettled(self) -> Iterator[str]:
        words = {reply.json["package"]: word for word, reply in self.versions.items() if reply.ok}
        kept = [reply.json["package"] for reply in self.versions.values()
                if reply.ok and not self.losses.is_reported(reply, reply.json["package"])]
        outdated = [None, *list(words)[:list(words).index(kept[-1])]] if kept else []
        for via in self.world.members("coordinator"):
            report = via.request("GET", "/deployments/greeter").json
            rollout = report.get("rollout") or {}
            if rollout.get("package") in outdated or rollout.get("status") == "running":
                yield f"{via.name}: the deployment is lost or unfinished: {report}"
            for row in report.get("nodes", ()):
                if row["node_id"] in self.world.removed or self.ledger.had("restore recover") and row["error"]:
                    continue  # the only copy of a package may be lost
                source = self.world.hosts[row["node_id"]].home / "services/greeter/main.py"
                try:
                    is_true = row["running"] not in words or words[row["running"]] in source.read_text()
                except FileNotFoundError:
                    is_true = False
                if row["wanted"] != row["running"] or not is_true:
                    yield f"{via.name}: the wanted version is not installed: {row}"

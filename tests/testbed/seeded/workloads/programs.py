"""A program with two copies, which is updated, broken and killed. In the end the endpoints are the copies that respond."""

import contextlib
import os
import signal
from collections.abc import Iterator
from random import Random
from typing import Any

from testbed.local.programs import program_files
from testbed.local.requester import request
from testbed.network.machines import network_of
from testbed.seeded.host import Host
from testbed.seeded.ledger import Reply
from testbed.seeded.situations import Seen
from testbed.seeded.workload import SELECTED, TRUE, Workload
from testbed.seeded.world import World


class Programs(Workload):
    share = 0.5

    def __init__(self, world: World) -> None:
        super().__init__(world)
        self.killed: set[tuple[str, str]] = set()  # machines and versions
        self.serving: dict[str, dict[str, Any]] = {}  # the last response of each machine
        self.first: list[str] = []
        self.bad_packages: set[str] = set()

    def deploy(self, via: Host, version: str, *options: str) -> Reply:
        files = program_files(top='timeouts.start = "5s"', version=version, status=500) if version == "bad" else \
            program_files(version=version)
        for name, text in files.items():
            via.write(f"kiosk/{name}", text)
        return via.command("deploy", "/kiosk", "--copies", "2", "--node", "web1,web2,web3", "--replace-after", "10s",
                           "--healthy-for", "0s", *options)

    def prepare(self) -> None:
        self.world.insist(lambda via: self.deploy(via, "first"))
        self.first = [host.name for host in self.world.members() if self.pids(host)]
        self.observe()

    def pids(self, host: Host) -> list[int]:
        return [pid for pid, line in host.processes().items() if b"\0web.py\0" in line]

    def step(self, number: int, chance: Random) -> None:
        action, via = chance.choice(("update", "break", "kill")), self.world.coordinator(chance, for_change=True)
        if action != "kill":
            reply = self.deploy(via, "bad" if action == "break" else f"v{number}", "--detach")
            if reply.ok and action == "break":
                self.bad_packages.add(reply.json["package"])
        elif self.serving:
            name, response = chance.choice(list(self.serving.items()))
            if response["pid"] in self.pids(self.world.hosts[name]):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(response["pid"], signal.SIGKILL)
                    self.killed.add((name, response["version"]))
                    self.ledger.note(f"the kiosk is killed on {name}")

    def listed(self, via: Host) -> dict[str, dict[str, Any]]:
        """The responses of the copies that this node lists."""
        rows = via.rows("/endpoints?service=kiosk", "endpoints", "node")
        with network_of(via):
            return {name: request(f"http://{row['address']}:{row['port']}/", seconds=1)
                    for name, row in rows.items() if row["listed"]}

    def observe(self) -> None:
        for name, response in self.listed(writer := self.world.writer()).items():
            self.ledger.require(name.startswith("web") and name not in self.world.edges, SELECTED, f"{name} is an endpoint")
            self.ledger.require(response.get("version") != "bad", TRUE, f"a version that never passed is listed on {name}")
            if response["status"] != 200 or response["pid"] == self.serving.get(name, {}).get("pid"):
                continue
            self.ledger.saw(Seen.PROGRAM_UPDATED, response["version"] != self.serving.get(name, response)["version"])
            self.ledger.saw(Seen.PROGRAM_RESTARTED, (name, response["version"]) in self.killed)
            self.ledger.saw(Seen.PROGRAM_MOVED, name not in self.first and name not in self.serving)
            self.serving[name] = response
        rollout = writer.request("GET", "/deployments/kiosk").json.get("rollout", {})
        self.ledger.saw(Seen.PROGRAM_ROLLED_BACK, rollout.get("status") == "rolled_back" and "500" in rollout["error"])

    def unsettled(self) -> Iterator[str]:
        report = self.world.writer().request("GET", "/deployments/kiosk").json
        rows = [row for row in report.get("nodes", ()) if row["node_id"] not in self.world.removed]
        # A version that no live machine could try is accepted, and the only copy of a package may be lost.
        if report.get("package") in self.bad_packages or self.ledger.had("restore recover") and any(row["error"] for row in rows):
            return
        workers = {host.name for host in self.world.members("worker")}
        ready = {row["node_id"] for row in rows if row["ready"]}
        running = [host.name for host in self.world.members() for _ in self.pids(host)]
        if running != sorted(ready) or not min(2, len(workers - set(self.world.edges) or workers)) <= len(ready) <= 2:
            yield f"the kiosk runs on {running}, and is reported as {rows}"
        for via in self.world.members("coordinator"):
            statuses = {name: response["status"] for name, response in self.listed(via).items()}
            if statuses != dict.fromkeys(ready - set(self.world.edges), 200):
                yield f"{via.name} lists the kiosk as {statuses}, but it is ready on {ready}"

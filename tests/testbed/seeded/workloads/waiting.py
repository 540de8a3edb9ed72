"""Jobs that wait for machines that are off, and the output that they have stored meanwhile."""

from collections.abc import Iterator
from random import Random

from testbed.seeded.host import Host
from testbed.seeded.jobs import JobWorkload
from testbed.seeded.ledger import Span
from testbed.seeded.world import World

WEEK_MS = 7 * 86_400_000  # less than the largest step of a clock


class Waiting(JobWorkload):
    share = 1.0

    def __init__(self, world: World) -> None:
        super().__init__(world)
        self.stored: dict[str, set[str]] = {}  # by job id: the machines whose output has been read

    def step(self, number: int, chance: Random) -> None:
        off = [host.name for host in self.world.members() if not host.is_on]
        for via in dict.fromkeys([self.world.writer(), self.world.coordinator(chance)]):
            for kind, nodes in (("off", off), ("mixed", sorted({*off, *self.world.some(chance)}))):
                if via.is_on and nodes and (off or chance.random() < 0.4):
                    name = f"waiting-{number}-{via.name}-{kind}"
                    self.submit(via, name, nodes, command=f"trace {name}; echo result", wait_offline_ms=WEEK_MS)

    @staticmethod
    def output(host: Host, job_id: str) -> set[str]:
        rows = host.request("GET", f"/jobs/{job_id}/output").json.get("output", ())
        return {row["node_id"] for row in rows if row.get("text") == "result"}

    def observe(self) -> None:
        for job_id, job in self.latest.items():
            if job["status"] == "running":
                self.stored.setdefault(job_id, set()).update(self.output(self.world.hosts[job["node_id"]], job_id))
        super().observe()

    def unsettled(self) -> Iterator[str]:
        yield from super().unsettled()
        for work, job_id, started in self.acknowledged():
            owner = self.world.hosts[started.json["node_id"]]
            if self.losses.was_warned_of(Span(started.begin)) or any(
                    self.ledger.had("kill full_disk", started.begin, on=host.name) for host in self.world.members("coordinator")):
                continue  # see "When output can be lost" in docs/guide/run-commands.md
            if lost := self.stored.get(job_id, set()) - self.output(owner, job_id):
                yield f"the job {job_id} ({work.name}) has lost the stored output of {sorted(lost)}"

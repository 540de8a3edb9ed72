"""A receiver that sometimes refuses messages. It must hear of each job that has failed, and of none that has succeeded."""

import re
import time
from collections.abc import Iterator
from random import Random

from testbed.seeded.jobs import JobWorkload
from testbed.seeded.ledger import Span
from testbed.seeded.outages import AFTER_SECONDS
from testbed.seeded.situations import Seen
from testbed.seeded.workload import TRUE


class Notifications(JobWorkload):
    share = 0.5

    def prepare(self) -> None:
        self.world.insist(lambda via: via.request("POST", "/notify/receivers", {
            "name": "ops", "url": self.world.receiver_url, "after_ms": AFTER_SECONDS * 1000}))

    def step(self, number: int, chance: Random) -> None:
        name, via = f"notified-{number}", self.world.coordinator(chance)
        self.submit(via, name, [via.name], command=f"trace {name}; exit {chance.choice((0, 1, 1))}")
        if chance.random() < 0.3:
            self.world.receiver.status = 502
            time.sleep(2)
            self.world.receiver.status = 200

    def unsettled(self) -> Iterator[str]:
        yield from super().unsettled()
        for work, job_id, started in self.acknowledged():
            is_due = self.latest[job_id]["status"] == "failed" and not self.losses.was_warned_of(Span(started.begin))
            if is_due and not self.world.receiver.events("failed", job_id=job_id):
                yield f"the receiver was not told that {job_id} ({work.name}) has failed"

    def check(self) -> None:
        super().check()
        receiver = self.world.receiver
        for _, job_id, _ in self.acknowledged():
            if receiver.events("failed", job_id=job_id):
                self.ledger.saw(Seen.TOLD_FAILURE)
                self.ledger.require(self.latest[job_id]["status"] != "done", TRUE, f"{job_id} is done, but was sent as failed")
        for message in receiver.messages:
            attempts = [body for _, body in receiver.attempts if body["id"] == message["id"]]
            # Both sides of a partition may compose one message, each with links to itself.
            bodies = {re.sub(r"https://[\d.:]+/ui/", "", str(body)) for body in attempts}
            self.ledger.require(len(bodies) == 1, TRUE, f"messages share an id: {attempts}")
            self.ledger.saw(Seen.TOLD_AGAIN, len(attempts) > receiver.messages.count(message))
        self.ledger.saw(Seen.TOLD_PROBLEM, receiver.events("problem"))

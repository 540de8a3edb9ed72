"""Commands and scripts that fail on one machine, and their retries."""

from random import Random

from testbed.seeded.jobs import JobWorkload, Work


class Commands(JobWorkload):
    share = 0.9

    def step(self, number: int, chance: Random) -> None:
        name, via, nodes = f"command-{number}", self.world.coordinator(chance), self.world.some(chance)
        self.ledger.open_trace(f"{name}-ended")
        failing = chance.choice(list(self.world.hosts))
        line = f"trace {name}; sleep {chance.choice((0, 1, 3))}; [ $(uname -n) != {failing} ] && trace {name}-ended"
        request: dict[str, object] = {chance.choice(("command", "script")): line}
        for option, value in {"as": "root", "batch": 1, "max_failures": 9, "env": {"WORD": "secret"}}.items():
            if chance.random() < 0.4:
                request[option] = value
        if earlier := self.acknowledged():
            work, job_id, started = chance.choice(earlier)
            env = {"env": {"WORD": "secret"}} if started.json.get("env") else {}
            if (reply := via.request("POST", f"/jobs/{job_id}/retry", env)).status not in (404, 409):
                self.attempt(work, reply)
        self.submit(via, name, nodes, **request)

    def has_succeeded(self, work: Work, machine: str) -> bool:
        return self.ledger.runs(f"{work.name}-ended")[machine] > 0

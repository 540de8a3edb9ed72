"""Jobs that reboot a worker, through stand_ins/systemctl."""

from random import Random

from testbed.seeded.jobs import JobWorkload, Work


class Reboots(JobWorkload):
    share = 0.15

    def step(self, number: int, chance: Random) -> None:
        name = f"reboot-{number}"
        self.submit(self.world.coordinator(chance), name, [chance.choice(self.world.members("worker")).name],
                    reboot={"check": f"true {name}"}, timeout_ms=90_000, accept=["outage"])  # other workloads have single copies

    def has_succeeded(self, work: Work, machine: str) -> bool:
        """A fault may have rebooted the machine just before the job did."""
        return self.world.hosts[machine].booted > work.attempts[0].begin

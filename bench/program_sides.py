"""The two sides of program_tables.py. Each has its own machines: `ctl`, which also runs nginx, and three workers.

Nomad runs only inside them, with the configuration in contenders/nomad. It uses raw_exec, its lightest driver, without TLS
or ACLs, and finds the program already on each machine. p2p_admin distributes it, and gives it an account.
"""
import os
import re
from typing import NamedTuple

from harness import BUILD, HERE

os.environ.setdefault("P2P_TREE", str(BUILD))
from testbed.systemd.machines import Machine, Machines, wait_for
from testbed.conda import conda_program
from testbed.local.programs import WEB_PROGRAM
from testbed.systemd.proxied import location, start_nginx, write_program
from testbed.systemd.upgrades import package, version_of

NOMAD = HERE / "contenders/nomad"


class Waits(NamedTuple):
    """In seconds."""
    healthy: int
    linger: int
    deadline: int   # for a new version to become healthy


class Ours:
    name, executables = "p2p_admin", "p2p_"

    def __init__(self, waits: Waits, machines: Machines) -> None:
        self.waits, self.machines, self.version = waits, machines, 0
        self.ctl, *self.workers = machines.cluster(workers=3)
        self.ctl.put("/root/next.deb", package("99.0"))
        self.change_secret("first-secret")
        start_nginx(self.ctl, self.ctl, "shop")

    def prepare(self, name: str = "shop", status: int = 200, only_on: Machine | None = None, is_first: bool = False) -> str:
        """Writes the next version, and returns the command that deploys it. Nomad starts all first copies at once."""
        self.version += 1
        write_program(self.ctl, f"/root/{name}", f'port = "auto"\ncheck = "/health"\nlinger = "{self.waits.linger}s"',
                      f'vars = {{ KEY = "KEY" }}\ntimeouts.start = "{self.waits.deadline}s"', version=self.version, status=status)
        where = f"--node {only_on.name}" if only_on else "--copies 2 --role worker"
        return f"p2p_admin deploy /root/{name} {where} --batch {2 if is_first else 1} --healthy-for {self.waits.healthy}s --yes"

    def remove(self) -> None:
        self.ctl.run("p2p_admin deploy rm shop --yes")

    def change_secret(self, value: str) -> None:
        self.ctl.run(f"p2p_admin var set KEY --node '*' --for shop,second,third --healthy-for {self.waits.healthy}s", value)

    def drain(self, worker: Machine) -> None:
        self.ctl.run(f"p2p_admin drain {worker.name} --wait --yes --timeout 2m")

    def upgrade(self, worker: Machine) -> None:
        self.ctl.run(f"p2p_admin upgrade /root/next.deb --node {worker.name} --healthy-for 2s --yes", seconds=300)
        assert version_of(worker) == "99.0"


class Nomad:
    name, executables = "Nomad", "nomad"

    def __init__(self, waits: Waits, machines: Machines) -> None:
        self.waits, self.machines, self.version = waits, machines, 0
        self.restart = ""   # the job's block of that name
        self.program = conda_program(BUILD, "nomad", "1.11")
        self.ctl, *self.workers = machines.add("ctl", "web-1", "web-2", "web-3", install=False)
        self.ctl.put("/etc/nomad.d/server.hcl", "server {\n  enabled = true\n  bootstrap_expect = 1\n}\n")
        for machine in self.ctl, *self.workers:
            machine.put("/etc/nomad.d/agent.hcl", (NOMAD / "agent.hcl").read_text())
            machine.put("/etc/nomad.d/join.hcl", f'client {{ servers = ["{self.ctl.address}"] }}\n')
            machine.put("/etc/systemd/system/nomad.service", (NOMAD / "nomad.service").read_text())
            machine.put("/srv/web.py", WEB_PROGRAM)
            self.upgrade(machine)
        self.ctl.run(self.command("var put nomad/jobs KEY=first-secret"))
        self.ctl.run(self.job("nginx.hcl", location=location("shop")))

    @staticmethod
    def command(words: str) -> str:
        return f"CHECKPOINT_DISABLE=1 nomad {words}"

    def job(self, file: str, **values: object) -> str:
        self.ctl.put(f"/root/{file}", re.sub(r"@(\w+)@", lambda word: str(values[word[1]]), (NOMAD / file).read_text()))
        return self.command(f"job run /root/{file}")

    def prepare(self, name: str = "shop", status: int = 200, only_on: Machine | None = None, is_first: bool = False) -> str:
        self.version += 1
        return self.job("program.hcl", name=name, status=status, version=self.version, restart=self.restart,
                        nodes=only_on.name if only_on else "web-", copies=1 if only_on else 2, **self.waits._asdict())

    def remove(self) -> None:
        self.ctl.run(self.command("job stop -purge -detach shop"))

    def change_secret(self, value: str) -> None:
        self.ctl.run(self.command(f"var put -force nomad/jobs KEY={value}"))
        self.ctl.run(self.prepare())

    def drain(self, worker: Machine) -> None:
        worker.run(self.command("node drain -self -enable -yes"))

    def upgrade(self, worker: Machine) -> None:
        worker.put("/usr/local/bin/nomad", self.program.read_bytes(), 0o755)
        worker.run("systemctl restart nomad")
        wait_for(f"Nomad on {worker.name}", lambda: worker.run("sleep 1; " + self.command("node status -self | grep '= ready'")))

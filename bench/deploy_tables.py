"""A program that carries Boost's headers, deployed from a laptop to two workers, in turns with `rsync -az` over SSH.

The machines have a real systemd. Both tools open new connections, and serve both workers at once. The time of `deploy` is that
of the whole command: it ends when both new copies are healthy and the old ones have ended. rsync starts nothing, and does not
wait for the disk. After every turn, the files are compared with the laptop's. Bytes are those of the network interfaces."""
import contextlib
import re
import shutil
import statistics
import subprocess
import time
from collections import defaultdict
from pathlib import Path
from typing import Any, NamedTuple

from harness import BUILD, CORES, HERE, chosen_rows, goal, process
from program_sides import Machine, Machines, wait_for, write_program

from testbed.systemd import images

BOOST, FOLDER, MIB = Path("/usr/include/boost"), "/root/shop", 1024 * 1024
UPDATES, EDIT_CHECK_SECONDS = 10, 5
FIRST, UPDATE = "first deployment", "one changed line"
DIGEST = "find . -type f ! -name .deployed -print0 | LC_ALL=C sort -z | xargs -0 cksum | sha256sum"


class Variant(NamedTuple):
    title: str
    isolation: str = "account"
    round_trip_ms: int = 0
    trees: int = 1   # copies of the headers, each with other names in its code


VARIANTS = {"account": Variant("with its own account"),
            "shared": Variant("under the node's account", isolation="process"),
            "far": Variant("with its own account, from a laptop 100 ms away", round_trip_ms=100),
            "large": Variant("with its own account, at the limit of a package", trees=6)}


class Cost(NamedTuple):
    seconds: float
    cpu_seconds: float   # of all machines, until they are idle again
    laptop_mib: float    # sent
    worker_mib: float    # received by the worker that got more


class Trial:
    def __init__(self, stack: contextlib.ExitStack, variant: Variant) -> None:
        self.machines = stack.enter_context(contextlib.closing(Machines(lambda: images.base("rsync"))))
        self.ctl, *self.workers = self.machines.cluster(workers=2)
        self.laptop, = self.machines.add("laptop")
        self.costs: dict[tuple[str, str], list[Cost]] = defaultdict(list)
        self.changes, self.deployed_at = 0, 0.0
        self.log_in()
        self.disk_at_start = self.worker_disk_bytes()
        self.write_application(variant)
        if variant.round_trip_ms:
            self.move_laptop_away(stack, variant.round_trip_ms)

    def log_in(self) -> None:
        invitation = self.ctl.run("p2p_admin user add developer --role admin").out
        self.laptop.run(invitation[invitation.index("p2p_admin login"):].splitlines()[0])
        key = self.laptop.run("mkdir -p ~/.ssh && ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519 && cat ~/.ssh/*.pub").out
        self.laptop.put("/root/.ssh/config", "StrictHostKeyChecking accept-new\n")
        for worker in self.workers:
            worker.put("/root/.ssh/authorized_keys", key, 0o600)
            worker.run("systemctl start ssh")

    def write_application(self, variant: Variant) -> None:
        write_program(self.laptop, FOLDER, 'port = "auto"\ncheck = "/health"\nlinger = "0s"',
                      f'isolation = "{variant.isolation}"')
        headers = subprocess.check_output(["tar", "-c", "-C", BOOST, "."])
        for number in range(variant.trees):
            distinct = re.sub(rb"(?<=[ <(:])boost(?=[:/])|BOOST", b"tree%d" % number, headers) if number else headers
            self.laptop.run(f"mkdir {FOLDER}/{number} && tar -x -C {FOLDER}/{number}", distinct)
        if variant.trees > 1:
            self.laptop.run(f"rm -r {FOLDER}/1/spirit")   # to stay below 100,000 entries

    def move_laptop_away(self, stack: contextlib.ExitStack, round_trip_ms: int) -> None:
        # The tree that is measured may be older than this program.
        program = shutil.which("p2p_bench_delay_line", path=f"{BUILD}:{HERE.parent}/build/release") or "p2p_bench_delay_line"
        network, bridge = self.laptop.network, self.machines.bridge
        line = stack.enter_context(process(["nice", "-n", "-10", *network.enter, program, round_trip_ms // 2], CORES,
                                           stdout=subprocess.PIPE))
        assert line.stdout.readline(), f"{program} did not start"
        network.ip("link delete eth0", "link set near name eth0 txqueuelen 10000 up",
                   f"address add {self.laptop.address}/24 dev eth0", f"link set far txqueuelen 10000 netns {bridge.holder.pid}")
        bridge.ip("link set far master br0 up")

    def counters(self) -> list[float]:
        def mib(machine: Machine, column: int) -> float:
            lines = Path(f"/proc/{machine.network.holder.pid}/net/dev").read_text().splitlines()
            return next(int(line.split(":")[1].split()[column]) for line in lines if "eth0:" in line) / MIB
        cpu_seconds = int((self.machines.cgroup / "cpu.stat").read_text().split()[1]) / 1e6
        return [time.monotonic(), cpu_seconds, mib(self.laptop, 8), *(mib(worker, 0) for worker in self.workers)]

    def wait_until_idle(self) -> None:
        """No turn pays for what the one before has left to do, such as the check for edits that follows an installation."""
        def is_idle() -> bool:
            before = self.counters()[1]
            time.sleep(1)
            return self.counters()[1] - before < 0.15
        time.sleep(max(0, self.deployed_at + EDIT_CHECK_SECONDS - time.monotonic()))
        wait_for("idle machines", is_idle, 600)
        self.laptop.run("sync -f /root", seconds=600)

    def timed(self, work: str, tool: str, command: str) -> None:
        self.wait_until_idle()
        before = self.counters()
        self.laptop.run(command, seconds=1800)
        seconds, _, sent, *received = (after - first for after, first in zip(self.counters(), before))
        if tool == "p2p_admin":
            self.deployed_at = time.monotonic()
        self.wait_until_idle()
        self.costs[work, tool].append(Cost(seconds, self.counters()[1] - before[1], sent, max(received)))

    def turn(self, work: str) -> None:
        self.timed(work, "p2p_admin", f"p2p_admin deploy {FOLDER} --role worker --batch 100% --healthy-for 0s --yes")
        addresses = " ".join(worker.address for worker in self.workers)
        self.timed(work, "rsync", f"printf '%s:/srv ' {addresses} | xargs -n 1 -P 2 rsync -az --delete {FOLDER}")
        expected = self.laptop.run(f"cd {FOLDER} && {DIGEST}", seconds=600).out
        for worker in self.workers:
            pid, = worker.run("pgrep -f '^[^ ]*python3 web.py'").out.split()
            for folder in f"/proc/{pid}/cwd", "/srv/shop":
                assert worker.run(f"cd {folder} && {DIGEST}", seconds=600).out == expected, f"{worker.name}: {folder} differs"

    def first_deployment(self) -> None:
        if self.costs:
            self.laptop.run("p2p_admin deploy rm shop --yes", seconds=600)
            self.wait_until_idle()
            for machine in self.ctl, *self.workers:
                machine.run("rm -rf /srv/shop /var/lib/p2p_admin/packages/*", seconds=600)
        self.turn(FIRST)

    def update(self) -> None:
        self.changes += 1
        self.laptop.run(f"sed -i '1i // change {self.changes}' $(ls {FOLDER}/0/*.hpp | sed -n {self.changes * 13}p)")
        self.turn(UPDATE)

    def worker_disk_bytes(self) -> int:
        """All that the first worker has written, but for rsync's copy. Files that are open but have no name count too."""
        worker = self.workers[0]
        disk = self.machines.folder / worker.name / "disk"
        named = subprocess.check_output(["du", "-s", "-B1", f"--exclude={disk}/srv/shop", disk])
        unnamed = worker.run("find /proc/[0-9]*/fd -lname '*.archive-* (deleted)' -exec stat -L -c '%i %s' {} +", code=None).out
        return int(named.split()[0]) + sum(int(line.split()[1]) for line in set(unnamed.splitlines()))

    def disk_in_folders(self) -> float:
        self.wait_until_idle()
        return (self.worker_disk_bytes() - self.disk_at_start) / int(self.laptop.run(f"du -s -B1 {FOLDER}").out.split()[0])


def report(trial: Trial, variant: Variant) -> dict[str, Any]:
    def times_rsync(work: str) -> float:
        pairs = zip(trial.costs[work, "p2p_admin"], trial.costs[work, "rsync"])
        return statistics.median(ours.seconds / theirs.seconds for ours, theirs in pairs)

    rows = {f"{work}, {tool}": Cost(*map(statistics.median, zip(*costs))) for (work, tool), costs in trial.costs.items()}
    print(f"  {'medians':<32}{'s':>8}{'CPU s':>8}{'MiB from the laptop':>22}{'MiB to a worker':>18}")
    for name, cost in rows.items():
        print(f"  {name:<32}{cost.seconds:>8.2f}{cost.cpu_seconds:>8.2f}{cost.laptop_mib:>22.2f}{cost.worker_mib:>18.2f}")
    ours = rows[f"{UPDATE}, p2p_admin"]
    goals = [goal(f"{UPDATE}, {variant.title}: from the laptop", ours.laptop_mib, 1, " MiB"),
             goal(f"{UPDATE}, {variant.title}: to a worker", ours.worker_mib, 1, " MiB"),
             goal(f"{UPDATE}, {variant.title}, beside rsync", times_rsync(UPDATE), 3, "x"),
             goal(f"{FIRST}, {variant.title}, beside rsync", times_rsync(FIRST), 2, "x"),
             goal(f"a worker's disk after {trial.changes} updates, {variant.title}", trial.disk_in_folders(), 6, " folders")]
    return {"case": f"deploy {variant.title}", "rows": {name: cost._asdict() for name, cost in rows.items()}, "goals": goals}


def measure(variant: Variant, full: bool) -> dict[str, Any]:
    with contextlib.ExitStack() as stack:
        trial = Trial(stack, variant)
        files = trial.laptop.run(f"find {FOLDER} -type f | wc -l; du -sm {FOLDER}").out.split()
        print(f"\ndeploy: {int(files[0]):,} files and {files[1]} MiB, {variant.title}", flush=True)
        for _ in range(3 if full else 1):
            trial.first_deployment()
        for _ in range(UPDATES if full else 3):
            trial.update()
        return report(trial, variant)


def deploy_tables(place: Path, full: bool) -> list[dict[str, Any]]:
    if images.obstacle():
        print(f"\ndeploy: skipped, {images.obstacle()}")
        return []
    return [measure(variant, full) for variant in chosen_rows(VARIANTS)]

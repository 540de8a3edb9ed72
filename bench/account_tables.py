"""What a service's own account costs, with the installed package on a machine with systemd (tests/testbed/systemd).

A service inside the node calls an empty method, one call at a time, so no HTTP dilutes the difference. A second plain process
shows the noise. The node restarts between series, because the speed of a process depends on its memory layout.
"""
import contextlib
import os
import statistics
import sys
from pathlib import Path
from typing import Any

from harness import BUILD, CORES, HERE, cpu_ns, goal, status_kib

os.environ.setdefault("P2P_TREE", str(BUILD))
from testbed.systemd import images
from testbed.systemd.lending import lend
from testbed.systemd.machines import Machine, Machines, wait_for

LANGUAGES = {"cpp": "pinged/main.cpp", "python": "pinged_py/main.py"}
ISOLATIONS = {"plain": "process", "control": "process", "account": "account"}
INSIDE = "cpp_inside"   # runs in the node, as a C++ service does in a checkout
CALLS, CALLS_INSIDE, ROUNDS = 4000, 400_000, 6


def deploy(machine: Machine, name: str, source: str, isolation: str) -> None:
    machine.put(f"/srv/{name}/{Path(source).name}", (HERE / "services" / source).read_bytes())
    machine.put(f"/srv/{name}/service.toml", f'isolation = "{isolation}"\n')
    machine.run(f"p2p_admin deploy /srv/{name} --healthy-for 1s", seconds=600)


def prepare(machine: Machine) -> None:
    lend(machine, "clang-19", "lld-19")
    machine.run("dpkg-deb --extract /dev/stdin /", next(images.package().parent.glob("p2p-admin-dev_*.deb")).read_bytes())
    machine.run("p2p_admin setup coordinator")
    deploy(machine, "caller", "caller/main.cpp", "in_process")
    deploy(machine, INSIDE, LANGUAGES["cpp"], "in_process")
    for language, source in LANGUAGES.items():
        for kind, isolation in ISOLATIONS.items():
            deploy(machine, f"{language}_{kind}", source, isolation)


def processes(machines: Machines, word: str) -> list[int]:
    """The host's pids of our units' processes with `word` in their command line or unit."""
    found = []
    for listing in machines.cgroup.rglob("p2p-admin*.service/cgroup.procs"):
        with contextlib.suppress(OSError):   # its unit has just ended
            found += [int(pid) for pid in listing.read_text().split()
                      if word in listing.parent.name + Path(f"/proc/{pid}/cmdline").read_text()]
    if not found:
        sys.exit(f"accounts: found no process of {word}")
    return found


def cpu_us_per_call(machines: Machines, machine: Machine, service: str) -> float:
    """All share one core: waking another one costs more than the call, and varies more."""
    pids = processes(machines, "bin/p2p_admin\0") + ([] if service == INSIDE else processes(machines, service))
    calls = CALLS_INSIDE if service == INSIDE else CALLS
    for pid in pids:
        os.sched_setaffinity(pid, CORES[:1])
    before = sum(map(cpu_ns, pids))
    machine.run(f"p2p_admin call caller.many service={service} times={calls}")
    return float(sum(map(cpu_ns, pids)) - before) / calls / 1000


def series(machines: Machines, machine: Machine) -> list[dict[str, float]]:
    names = [INSIDE, *(f"{language}_{kind}" for language in LANGUAGES for kind in ISOLATIONS)]
    machine.run("systemctl reset-failed 'p2p-admin@*' && systemctl restart 'p2p-admin@*'")
    for name in names:
        wait_for(name, lambda: machine.run(f"p2p_admin call {name}.ping && p2p_admin call caller.many service={name}"))
    return [{name: cpu_us_per_call(machines, machine, name) for name in (reversed(names) if turn % 2 else names)}
            for turn in range(ROUNDS)]


def row_of(runs: list[dict[str, float]], language: str, kind: str) -> dict[str, Any]:
    name = f"{language}_{kind}"
    cpu = statistics.median(run[name] for run in runs)
    low, ratio, high = statistics.quantiles(run[name] / run[f"{language}_plain"] for run in runs)
    print(f"  {name:<18}{cpu:>9.1f}{ratio:>10.3f}   {low:.3f} to {high:.3f}")
    return {"service": name, "cpu_us": cpu, "cpu_ratio": ratio, "quartiles": [low, high]}


def account_tables(place: Path, full: bool) -> list[dict[str, Any]]:
    if images.obstacle():
        print(f"\naccounts: skipped, {images.obstacle()}")
        return []
    with contextlib.closing(Machines()) as machines:
        machine, = machines.add("ctl")
        prepare(machine)
        controllers = machine.read("/sys/fs/cgroup/cgroup.controllers").strip() or "none"
        runs = [run for _ in range(12 if full else 4) for run in series(machines, machine)]
        private = max(sum(status_kib(pid, "Private_Clean", "Private_Dirty", file="smaps_rollup"))
                      for pid in processes(machines, "/p2p_runner\0"))
    print(f"\nCPU of node, service and runner per call: {len(runs)} rounds in turns; cgroup controllers: {controllers}")
    print(f"  {'':<18}{'CPU us':>9}{'to plain':>10}   quartiles")
    rows = [row_of(runs, "cpp", "inside"), *(row_of(runs, language, kind) for language in LANGUAGES for kind in ISOLATIONS)]
    goals = [goal(f"{row['service']}, CPU relative to a plain process", row["cpu_ratio"], 1.05, "x")
             for row in rows if row["service"].endswith("account")]
    goals.append(goal("private memory of a runner", private / 1024, 3, " MiB"))
    return [{"case": "accounts", "rows": rows, "goals": goals}]

"""What an unchanged `apply --check` costs. It needs root.

One coordinator is real. The other machines are written into its inventory and are off, so they send no reports about their
services and settings. The file labels all of them, and has a setting, a variable and 100 deployments, each of which selects a
tenth of the machines by label."""
import json
import os
import pathlib
import resource
import statistics
from typing import Any

from harness import HERE, goal, wait_until
from inventory_tables import PROGRAM, coordinators, cost_of

SIZES, DEPLOYMENTS, TEAMS = (250, 500, 1000), 100, 10
SOME_ARE_OFF = 7   # the exit status


def cluster_file(machines: int, deployments: int) -> str:
    lines = ["format = 1", "[labels]", *(f'web-{n} = {{ env = "prod", team = "t{n % TEAMS}" }}' for n in range(machines)),
             "[[settings]]", 'select = { nodes = ["*"] }', 'config = { "log.level" = "warning" }',
             "[[vars.DB_HOST]]", 'labels = ["env=prod"]', 'for = ["app0"]', 'value = "db-1"']
    for n in range(deployments):
        lines += [f"[deployments.app{n}]", 'folder = "app"', f'select = {{ labels = ["team=t{n % TEAMS}"] }}']
    return "\n".join(lines) + "\n"


def command_cpu_ms() -> float:
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return (used.ru_utime + used.ru_stime) * 1e3


def check_cost(place: pathlib.Path, machines: int) -> list[float]:
    """The medians of milliseconds, and of the node's and the command's milliseconds of CPU."""
    with coordinators(place, 1, machines) as (host,):
        file = place / "cluster.toml"
        (place / "app").mkdir()
        (place / "app/main.py").write_text((HERE / "services/pinged_py/main.py").read_text())
        (place / "app").chmod(0o755)
        (place / "app/main.py").chmod(0o644)

        def apply(option: str) -> Any:
            ran = host.run(PROGRAM, "apply", file, option, "-o", "json", check=False)
            assert ran.returncode == SOME_ARE_OFF and "steps" in ran.stdout, ran.stdout[:2000] + ran.stderr[-2000:]
            return json.loads(ran.stdout)
        file.write_text(cluster_file(machines, 1))
        apply("--yes")
        host.connect()
        package = host.request("/deployments/app0")["package"]
        for n in range(1, DEPLOYMENTS):   # `apply` would await each rollout
            host.request("/deployments", {"service": f"app{n}", "package": package, "select": {"labels": [f"team=t{n % TEAMS}"]}})

        def have_ended() -> bool:
            return all(each["rollout"]["status"] == "done" for each in host.request("/deployments?brief=1")["deployments"])
        wait_until("the rollouts", have_ended, 120, 1)
        file.write_text(cluster_file(machines, DEPLOYMENTS))

        def check() -> None:
            plan = apply("--check")
            assert not plan["steps"] and len({each["object"] for each in plan["remaining"]}) == machines

        def measure() -> list[float]:
            before = command_cpu_ms()
            return [*cost_of([host], check)[:2], command_cpu_ms() - before]
        return [statistics.median(column) for column in zip(*(measure() for _ in range(5)))]


def apply_tables(place: pathlib.Path, full: bool) -> list[dict[str, Any]]:
    if os.geteuid() != 0:
        print("\napply: not measured, because it needs root")
        return []
    print(f"\n{f'apply --check, {DEPLOYMENTS} deployments':<36}{'ms':>9}{'node CPU':>12}{'command CPU':>14}", flush=True)
    rows = {}
    for machines in SIZES:
        wall, node, command = rows[machines] = check_cost(place / str(machines), machines)
        print(f"  {f'{machines:,} machines that are off':<34}{wall:>9.0f}{node:>12.0f}{command:>14.0f}", flush=True)
    growth = sum(rows[1000][1:]) / sum(rows[250][1:])
    return [{"case": "apply --check", "rows": rows,
             "goals": [goal("apply --check with 1,000 machines", rows[1000][0] / 1e3, 3, " s"),
                       goal("apply --check: CPU with four times the machines", growth, 5, "x")]}]

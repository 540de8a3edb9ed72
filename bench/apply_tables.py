"""What `apply` costs. It needs root. One coordinator is real. The other machines are written into its inventory and are off, so
they send no reports about their services and settings. P2P_BENCH_ROWS selects among:

check    An unchanged `apply --check`. The file labels up to 1,000 machines, and has a setting, a variable and 100 deployments,
         each of which selects a tenth of the machines by label.
entries  The node's CPU for the first `apply` and for an unchanged one, with 90 and 900 entries of each kind in KINDS. A cluster
         has at most 500 runbooks and 100 schedules, and each deployment starts a process, so these have fewer. Receivers (16)
         and settings are too few to measure. P2P_BENCH_KINDS=users,rules selects kinds."""
import json
import os
import pathlib
import resource
import statistics
from collections.abc import Callable
from typing import Any, NamedTuple

from harness import HERE, chosen_rows, goal, wait_until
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


def write_service(folder: pathlib.Path) -> None:
    folder.mkdir()
    (folder / "main.py").write_text((HERE / "services/pinged_py/main.py").read_text())
    folder.chmod(0o755)
    (folder / "main.py").chmod(0o644)


def check_cost(place: pathlib.Path, machines: int) -> list[float]:
    """The medians of milliseconds, and of the node's and the command's milliseconds of CPU."""
    with coordinators(place, 1, machines) as (host,):
        file = place / "cluster.toml"
        write_service(place / "app")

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


def check_table(place: pathlib.Path) -> dict[str, Any]:
    print(f"\n{f'apply --check, {DEPLOYMENTS} deployments':<36}{'ms':>9}{'node CPU':>12}{'command CPU':>14}", flush=True)
    rows = {}
    for machines in SIZES:
        wall, node, command = rows[machines] = check_cost(place / str(machines), machines)
        print(f"  {f'{machines:,} machines that are off':<34}{wall:>9.0f}{node:>12.0f}{command:>14.0f}", flush=True)
    growth = sum(rows[1000][1:]) / sum(rows[250][1:])
    return {"case": "apply --check", "rows": rows,
            "goals": [goal("apply --check with 1,000 machines", rows[1000][0] / 1e3, 3, " s"),
                      goal("apply --check: CPU with four times the machines", growth, 5, "x")]}


def variables(count: int) -> list[str]:
    """Ten for each service."""
    return [f'[[vars.VAR_{n}]]\nnodes = ["*"]\nfor = ["app{n // 10}"]\nvalue = "value-{n}"' for n in range(count)]


def shared_variables(count: int) -> list[str]:
    return [f'[[vars.VAR_{n}]]\nnodes = ["*"]\nfor = ["app"]\nvalue = "value-{n}"' for n in range(count)]


def secrets(count: int) -> list[str]:
    """They are already set, and the file gives ten to each service."""
    return [f'[[vars.KEY_{n}]]\nnodes = ["*"]\nfor = ["app{n // 10}"]\nsecret = true' for n in range(count)]


def users(count: int) -> list[str]:
    return [f'[users.user{n}]\nrole = "viewer"' for n in range(count)]


def rules(count: int) -> list[str]:
    """Ten for each user."""
    own = ", ".join(f'{{ action = "unit:app{n}", nodes = ["*"] }}' for n in range(10))
    return [f'[users.owner{n}]\nrole = "viewer"\nrules = [{own}]' for n in range(count // 10)]


def runbooks(count: int) -> list[str]:
    return [f'[runbooks.book{n}]\njob = {{ command = "echo {n}", select = {{ nodes = ["*"] }} }}' for n in range(count)]


def schedules(count: int) -> list[str]:
    return [runbook + '\nschedule = { cron = "30 2 1 1 *" }' for runbook in runbooks(count)]


def labels(count: int) -> list[str]:
    """No two machines have the same."""
    return ["[labels]", *(f'web-{n} = {{ env = "prod", slot = "s{n}" }}' for n in range(count))]


def deployments(count: int) -> list[str]:
    """Each runs on the coordinator."""
    return [f'[deployments.app{n}]\nfolder = "app"\nselect = {{ nodes = ["ctl1"] }}\nhealthy_for_ms = 0' for n in range(count)]


def mixed(count: int) -> list[str]:
    return [line for kind in (variables, users, rules) for line in kind(count // 9 * 2)] + runbooks(count // 3)


class Kind(NamedTuple):
    lines: Callable[[int], list[str]]
    few: int = 90


KINDS = {"variables": Kind(variables), "shared_variables": Kind(shared_variables), "secrets": Kind(secrets), "users": Kind(users),
         "rules": Kind(rules), "runbooks": Kind(runbooks, 45), "schedules": Kind(schedules, 9), "labels": Kind(labels),
         "deployments": Kind(deployments, 9), "mixed": Kind(mixed)}


def entry_cost(place: pathlib.Path, kind: str, count: int) -> list[float]:
    """The node's milliseconds of CPU for the first `apply`, and the median for an unchanged one."""
    with coordinators(place, 1, count if kind == "labels" else 0) as (host,):
        file = place / "cluster.toml"
        file.write_text("\n".join(["format = 1", *KINDS[kind].lines(count), ""]))
        write_service(place / "app")
        for first in range(0, count if kind == "secrets" else 0, 90):
            (place / "secrets.env").write_text("".join(f"KEY_{n}=secret-value-{n}\n" for n in range(first, first + 90)))
            host.admin("var", "import", place / "secrets.env", "--for", "other", "--node", "*")

        def apply(changes: bool) -> float:
            def run() -> None:
                ran = host.run(PROGRAM, "apply", file, "--yes", "-o", "json", check=False)
                assert ran.returncode == (SOME_ARE_OFF if kind == "labels" else 0), ran.stdout[:2000] + ran.stderr[-2000:]
                steps = json.loads(ran.stdout)["steps"]
                assert bool(steps) == changes, steps[:3]
            return cost_of([host], run)[1]
        return [apply(True), statistics.median(apply(False) for _ in range(3))]


def entries_table(place: pathlib.Path) -> dict[str, Any]:
    columns = "".join(f"{title:>11}{'ten times':>11}{'ratio':>7}" for title in ("first", "unchanged"))
    print(f"\n{'apply: ms of node CPU':<32}{columns}", flush=True)
    rows = {}
    for kind in os.environ.get("P2P_BENCH_KINDS", ",".join(KINDS)).split(","):
        few = KINDS[kind].few
        rows[kind] = list(zip(*(entry_cost(place / f"{kind}-{count}", kind, count) for count in (few, few * 10))))
        print(f"  {f'{kind}, {few} to {few * 10}':<30}"
              + "".join(f"{small:>11.1f}{large:>11.1f}{large / small:>7.1f}" for small, large in rows[kind]), flush=True)
    return {"case": "apply with ten times the entries", "rows": rows,
            "goals": [goal(f"{which} apply: CPU with ten times the {kind}", large / small, 11, "x")
                      for kind, row in rows.items() for which, (small, large) in zip(("first", "unchanged"), row)]}


def apply_tables(place: pathlib.Path, full: bool) -> list[dict[str, Any]]:
    if os.geteuid() != 0:
        print("\napply: not measured, because it needs root")
        return []
    return [table(place) for table in chosen_rows({"check": check_table, "entries": entries_table})]

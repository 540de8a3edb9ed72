"""One attempt to replace the installed version. A unit of its own does the work, with a copy of this program, so it needs
neither the job nor the new version. The unit also starts at boot, and then undoes an attempt that was interrupted.

    HOME/attempt/     plan.json, log, the folders new, old and program, and the marks `begun` and `succeeded`
    HOME/previous/    the packages that the last upgrade has replaced, and upgrade.json
"""

from __future__ import annotations

import json
import os
import shutil
import sys
import time
from dataclasses import asdict, dataclass
from pathlib import Path

import system
from installed import FORMAT
from nodes import Health, Node, check_next_upgrade, running
from packages import INSTALL_SECONDS, Package
from system import HOME, Failure, say, try_run, write_durably

ATTEMPT, PREVIOUS = HOME / "attempt", HOME / "previous"
PLAN, LOG, BEGUN, SUCCEEDED = (ATTEMPT / name for name in ("plan.json", "log", "begun", "succeeded"))
UNIT = Path("/etc/systemd/system/p2p-admin-upgrade.service")
UNIT_TEXT = f"""# Exists only while `p2p_admin upgrade` works on this machine.
[Unit]
Description=Upgrade of p2p_admin
StartLimitIntervalSec=1d
StartLimitBurst=5

[Service]
Type=exec
ExecStart={sys.executable} -I -B {ATTEMPT}/program work
Restart=on-abnormal
RestartSec=5

[Install]
WantedBy=multi-user.target
"""


@dataclass(frozen=True)
class Upgrade:
    version: str
    hashes: list[str]


@dataclass(frozen=True)
class Plan:
    """It exists until the machine has a version that is known to work."""

    old_version: str
    upgrade: Upgrade
    before: dict[str, Health]  # by unit
    healthy_for: int
    timeout: int
    keeps_old: bool

    @staticmethod
    def read() -> Plan:
        saved = json.loads(PLAN.read_text(encoding="utf-8"))
        before = {unit: Health(**health) for unit, health in saved["before"].items()}
        return Plan(**saved | {"upgrade": Upgrade(**saved["upgrade"]), "before": before})


def latest_upgrade() -> Upgrade | None:
    path = PREVIOUS / "upgrade.json"
    return Upgrade(**json.loads(path.read_text(encoding="utf-8"))) if path.exists() else None


# ---------------------------------------------------------------- in the job


def _is_working() -> bool:
    state = system.run("systemctl", "show", "--value", "--property=ActiveState", UNIT.name).strip()
    return state not in ("inactive", "failed")


def await_earlier() -> None:
    while _is_working():
        time.sleep(1)
    if PLAN.exists() and BEGUN.exists():
        raise Failure(f"an earlier upgrade could not be undone; see {LOG}, and try again with: systemctl start {UNIT.name}")


def run(new: list[Package], old: Path, healthy_for: int, timeout: int, keeps_old: bool) -> bool:
    """Moves away the folder `old`, which has the installed version. Raises only before anything has changed."""
    before = {node.unit: node.health() for node in running()}
    shutil.rmtree(ATTEMPT, ignore_errors=True)
    shutil.copytree(Path(__file__).parent, ATTEMPT / "program")
    old.rename(ATTEMPT / "old")
    (ATTEMPT / "new").mkdir()
    for package in new:
        shutil.copy(package.path, ATTEMPT / "new")
    LOG.touch()
    upgrade = Upgrade(new[0].version, [package.path.stem for package in new])
    write_durably(PLAN, json.dumps(asdict(Plan(FORMAT.installed_version(), upgrade, before, healthy_for, timeout, keeps_old))))
    write_durably(UNIT, UNIT_TEXT)
    try:
        system.run("systemctl", "enable", UNIT.name)
        system.run("sync", "--file-system", UNIT, seconds=600)
        try_run("systemctl", "reset-failed", UNIT.name)
        system.run("systemctl", "start", UNIT.name)
    except BaseException:
        if not _is_working():  # it must not begin at the next boot
            _end()
        raise
    return _follow()


def _follow() -> bool:
    try:
        with open(LOG, encoding="utf-8") as log:
            for is_working in iter(_is_working, None):
                print(log.read(), end="", flush=True)
                if not is_working:
                    break
                time.sleep(0.3)
    except (Failure, OSError, SystemExit):
        say(f"the upgrade of this machine continues by itself; see {LOG}")
        return False
    return SUCCEEDED.exists()


# ---------------------------------------------------------------- in the unit


def _report(text: str) -> None:
    say(text)
    try:
        with open(LOG, "a", encoding="utf-8") as log:
            print(text, file=log)
    except OSError:
        pass  # the journal has it, and a full disk must not keep the old version from returning


def _problem(node: Node, before: Health) -> str:
    try:
        lack = node.health().lack(before) or ("" if node.runs_installed_program() else "it runs another program")
    except Failure as failure:
        lack = str(failure)
    return f"{node.unit}: {lack}" if lack else ""


def _watch(plan: Plan, healthy_for: int | None) -> None:
    """Returns when the nodes have been healthy for that long without a break. With None they may still be starting."""
    nodes = [Node(unit) for unit in plan.before]
    starts = [node.show("InvocationID") for node in nodes]
    since = time.monotonic()
    deadline = since + plan.timeout
    while True:
        problem = "; ".join(filter(None, (_problem(node, plan.before[node.unit]) for node in nodes)))
        for node, start in zip(nodes, starts):
            if healthy_for is not None and (node.show("InvocationID") != start or node.show("ActiveState") != "active"):
                raise Failure(f"{node.unit} has crashed or was restarted; see: journalctl -u {node.unit}")
        if problem:
            if (since := time.monotonic()) >= deadline:
                raise Failure(problem)
        elif time.monotonic() - since >= (healthy_for or 0):
            return
        time.sleep(1)


def _install(plan: Plan) -> None:
    write_durably(BEGUN, "")
    _report(f"installing {plan.upgrade.version} in place of {plan.old_version}")
    program = os.stat(FORMAT.program)
    try:
        FORMAT.install(FORMAT.in_folder(ATTEMPT / "new"))
    except Failure:
        if FORMAT.is_complete() and os.path.samestat(program, os.stat(FORMAT.program)):
            BEGUN.unlink()  # it was refused, or got no lock, so the nodes need not be stopped
        raise
    for unit in plan.before:
        if not Node(unit).runs_installed_program():  # policy-rc.d has kept the package from restarting it
            system.run("systemctl", "restart", unit, seconds=INSTALL_SECONDS)
    _report(f"installed; it must now run for {plan.healthy_for} s")
    _watch(plan, plan.healthy_for)
    check_next_upgrade()
    write_durably(SUCCEEDED, "")


def _keep_old(plan: Plan) -> None:
    """May be repeated after an interruption."""
    if (ATTEMPT / "old").exists():
        shutil.rmtree(PREVIOUS, ignore_errors=True)
        if plan.keeps_old:
            write_durably(ATTEMPT / "old/upgrade.json", json.dumps(asdict(plan.upgrade)))
            (ATTEMPT / "old").rename(PREVIOUS)


def _restore(plan: Plan, cause: str) -> bool:
    """Whether the old version is installed again."""
    _report(f"{cause}; returning to {plan.old_version}")
    try:
        shutil.rmtree(ATTEMPT / "new", ignore_errors=True)  # the disk may be full
        try_run("systemctl", "stop", *plan.before, seconds=INSTALL_SECONDS)
        FORMAT.restore(FORMAT.in_folder(ATTEMPT / "old"))
    except (Failure, OSError) as failure:
        _report(f"{plan.old_version} could not be restored: {failure}; try again with: systemctl start {UNIT.name}")
        return False
    finally:
        try_run("systemctl", "reset-failed", *plan.before)
        try_run("systemctl", "start", "--no-block", *plan.before)
    try:
        _watch(plan, None)
        _report(f"rolled back to {plan.old_version}, because {cause}")
    except Failure as failure:
        _report(f"rolled back to {plan.old_version}, which has a problem too: {failure}")
    return True


def _end() -> None:
    try_run("sync", seconds=600)
    PLAN.unlink(missing_ok=True)
    for folder in ("new", "old"):
        shutil.rmtree(ATTEMPT / folder, ignore_errors=True)
    try_run("systemctl", "disable", "--no-reload", UNIT.name)
    UNIT.unlink(missing_ok=True)


def work() -> int:
    if PLAN.exists():
        plan, cause = Plan.read(), "the upgrade was interrupted"
        if not BEGUN.exists():
            try:
                _install(plan)
            except Exception as failure:  # whatever it is, the old version must return
                cause = f"{plan.upgrade.version} does not work: {failure}"
                if details := getattr(failure, "details", ""):
                    _report(details.rstrip())
        if SUCCEEDED.exists():
            _keep_old(plan)
            _report(f"runs {plan.upgrade.version}")
        elif not BEGUN.exists():
            _report(f"{cause}; nothing was changed")
        elif FORMAT.is_complete() and FORMAT.installed_version() not in (plan.old_version, plan.upgrade.version):
            _report(f"{FORMAT.installed_version()} was installed by hand since then, and is kept")
        elif not _restore(plan, cause):
            return 1
    _end()
    return 0

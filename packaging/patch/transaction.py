"""The installation runs in a unit of its own, so that neither a cancel nor a restart of the node interrupts dpkg or rpm.

The job calls `start` and `follow`, and the unit calls `work`. They communicate through files.
"""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import IO, NamedTuple

import report
from manager import ENVIRONMENT, HOME, Manager, Plan, Ran
from output import INCOMPLETE, Failure, Follower, say

UNIT = "p2p-admin-patch.service"
LOG, LOG_BYTES = Path("/var/log/p2p_admin-patch.log"), 8 * 2**20
PLAN, RESULT = HOME / "plan.json", HOME / "result.json"
SIGNALS = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP)
HAS_SYSTEMD = Path("/run/systemd/system").is_dir()
# A shutdown waits for the transaction, and a daemon that a package's script has started outlives the unit.
PROPERTIES = ("KillMode=process", "TimeoutStopSec=15min", "After=network.target dbus.service")


class Result(NamedTuple):
    lines: list[str]  # the packages, and then the summary
    outcome: str  # ok, failed, or locked if another program took a lock first
    output_end: int  # in the log


def _systemd(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(words, env=ENVIRONMENT, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)


def is_running() -> bool:
    """Also while systemd does not answer, as during its own update."""
    return HAS_SYSTEMD and _systemd("systemctl", "is-active", UNIT).stdout.strip() not in ("inactive", "failed", "unknown")


def open_log() -> IO[bytes]:
    return open(os.open(LOG, os.O_RDWR | os.O_APPEND | os.O_CREAT, 0o600), "a+b", buffering=0)


def rotate_log() -> None:
    if LOG.exists() and LOG.stat().st_size > LOG_BYTES:
        LOG.replace(f"{LOG}.1")


def start(plan: Plan) -> Callable[[], bool]:
    """Returns a function that tells whether the transaction is still running."""
    PLAN.write_text(json.dumps([*plan, ENVIRONMENT]))
    program = (sys.executable, "-I", "-B", str(Path(__file__).resolve().parent), "--work")
    if not HAS_SYSTEMD:
        say(f"installing without systemd, so a cancel can interrupt it; the log is {LOG}")
        process = subprocess.Popen(program, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                                   start_new_session=True)
        return lambda: process.poll() is None
    words = ("systemd-run", "--quiet", "--collect", f"--unit={UNIT}", "--description=p2p_admin installing updates",
             *(f"--property={setting}" for setting in PROPERTIES))
    ran = _systemd(*words, "--property=OOMPolicy=continue", *program)
    if "OOMPolicy" in ran.stderr:  # unknown before systemd 243
        ran = _systemd(*words, *program)
    if ran.returncode != 0:
        raise Failure(f"{UNIT} could not be started: {ran.stderr.strip()}")
    say(f"installing in {UNIT}, which continues if this job ends; the log is {LOG}")
    return is_running


def take_result() -> Result | None:
    """Each result is reported once: by its own job or, if that has ended first, by the next one."""
    if not RESULT.exists():
        return None
    text = RESULT.read_text()
    RESULT.unlink()
    return Result(*json.loads(text)) if text else None


def follow(follower: Follower, is_alive: Callable[[], bool]) -> Result:
    while True:
        time.sleep(0.25)
        has_ended, size = not is_alive(), follower.size()  # in this order: the log gets the report after RESULT exists
        result = Result(*json.loads(RESULT.read_text())) if RESULT.exists() else None
        follower.show(result.output_end if result else size, has_ended)
        if has_ended:
            lost = f"{INCOMPLETE}the installation ended without a result; see {LOG} and journalctl -u {UNIT}"
            return take_result() or Result([lost], "failed", 0)


def work(manager: Manager) -> None:
    for number in SIGNALS:
        signal.signal(number, lambda *_: None)  # the packages' scripts would inherit SIG_IGN
    signal.pthread_sigmask(signal.SIG_UNBLOCK, SIGNALS)
    rows, command, environment = json.loads(PLAN.read_text())
    before = manager.installed()
    with open_log() as log:
        log.write(f"{time.strftime('%F %T %z')}: starting {manager.name}\n".encode())
        begin = log.tell()
        process = subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        was_queued = False
        while process.poll() is None:
            time.sleep(0.1)
            was_queued = manager.kill_if_queued(process)
        end = os.fstat(log.fileno()).st_size
        ran = Ran(process.wait(), "", os.pread(log.fileno(), max(0, end - begin), begin).decode(errors="replace"), was_queued)
        result = Result(*_judge(manager, before, [report.Row(*row) for row in rows], ran), end)
        partial = RESULT.with_suffix(".new")
        partial.write_text(json.dumps(result))
        partial.replace(RESULT)
        log.write("".join(f"{line}\n" for line in result.lines).encode())


def _judge(manager: Manager, before: report.Versions, plan: list[report.Row], ran: Ran) -> tuple[list[str], str]:
    after = manager.installed()
    if ran.was_queued or (after == before and manager.has_lost_lock(ran)):
        return [], "locked"
    broken = manager.unfinished(ran.messages)
    rows = report.changes(before, after, plan, broken)
    missing = {row.name: row.note for row in rows if row.state == "failed"}
    causes = []
    if missing:
        causes.append(report.name_some(broken or missing))
    if broken:
        causes.append(manager.repair_advice)
    elif ran.status != 0:
        causes.append(manager.cause(ran))
    last = f"the installation failed: {'; '.join(causes)}" if causes else report.summary(rows)
    return [*map(str, rows), last], "failed" if causes else "ok"

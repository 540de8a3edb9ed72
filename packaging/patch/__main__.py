"""Installs this machine's updates. The jobs of `p2p_admin patch` run it as root (docs/guide/patch.md).

It exits with status 0 if everything wanted is installed and configured. The last line is the summary or the cause of the
failure. Example: p2p_admin __patch --security --preview
"""

import argparse
import fcntl
import os
import re
import shutil
import signal
import sys
from pathlib import Path

import automatic
import left_out
import report
import transaction
from locks import Waiting, holder
from manager import ENVIRONMENT, HOME, OWN, Manager, Plan
from output import INCOMPLETE, REPORT_BYTES, Failure, Follower, say
from with_apt import Apt
from with_dnf import Dnf

UNCHANGED = "nothing was installed"


def on_cancel(consequence: str) -> None:
    def stop(*_: object) -> None:
        say(f"{'' if consequence == UNCHANGED else INCOMPLETE}stopped; {consequence}", None)
        sys.exit(1)
    for number in transaction.SIGNALS:
        signal.signal(number, stop)


def choose_manager(waiting: Waiting) -> Manager:
    """Either tool can be installed on the other's distribution, to build packages or images."""
    has_apt, has_dnf = (shutil.which(name, path=ENVIRONMENT["PATH"]) for name in ("apt-get", "dnf"))
    release = Path("/etc/os-release")
    uses_rpm = release.exists() and re.search(rb"(?m)^ID(_LIKE)?=.*\b(rhel|fedora|centos|suse)\b", release.read_bytes())
    if has_apt and not uses_rpm:
        apt = Apt(waiting)
        if not has_dnf or "dpkg" in apt.installed():
            return apt
    if not has_dnf:
        raise Failure("this machine is managed by neither apt nor dnf")
    return Dnf(waiting)


def wait_for_other_runs(waiting: Waiting) -> None:
    lock = os.open(HOME / "lock", os.O_RDWR | os.O_CREAT, 0o600)  # held until this process ends

    def take() -> str:
        try:
            fcntl.lockf(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except (BlockingIOError, PermissionError):
            return f"another patch job: {holder(HOME / 'lock')}"
        return f"an earlier installation in {transaction.UNIT}" if transaction.is_running() else ""
    waiting.until_free(take)


def prepare(manager: Manager, security: bool) -> tuple[Plan, str]:
    """Also returns a remark for the summary."""
    manager.wait_for_locks()
    if broken := manager.unfinished():
        installed = manager.installed()
        for row in report.changes(installed, installed, [], broken):
            say(str(row), REPORT_BYTES)
        raise Failure(f"an earlier installation is unfinished: {report.name_some(broken)}; {manager.repair_advice}")
    manager.refresh()
    manager.wait_for_locks()
    lacks_data = security and not manager.has_security_data()
    plan = manager.plan(security and not lacks_data)
    pending = {row.name for row in plan.rows if row.state == "pending"}
    if lacks_data and pending:
        raise Failure("no repository has security data, so the waiting updates cannot be classified; patch without --security")
    if security and (others := {row.name for row in manager.plan(False).rows if row.state == "pending"} - pending):
        say(f"{len(others)} left out, because no repository marks them as security updates: {', '.join(sorted(others))}")
    if own := pending.intersection(OWN):
        raise Failure(f"{manager.name} would change {min(own)}; run p2p_admin upgrade first")
    return plan, "; no repository has security data" if lacks_data else ""


def install(plan: Plan) -> transaction.Result:
    transaction.rotate_log()
    with transaction.open_log() as log:
        follower = Follower(log, "installing")
        signal.pthread_sigmask(signal.SIG_BLOCK, transaction.SIGNALS)  # until it is known whether the unit runs
        is_alive = transaction.start(plan)
        fate = f"continues in {transaction.UNIT}" if transaction.HAS_SYSTEMD else "may be interrupted"
        on_cancel(f"the installation {fate}; see {transaction.LOG}")
        signal.pthread_sigmask(signal.SIG_UNBLOCK, transaction.SIGNALS)
        return transaction.follow(follower, is_alive)


def patch(manager: Manager, security: bool, preview: bool) -> tuple[list[str], bool]:
    """Returns the report, and whether it is a success."""
    if not preview and (earlier := transaction.take_result()) and earlier.lines:
        say("an installation has ended after its job did:")
        if earlier.outcome != "ok":
            return earlier.lines, False
        for line in earlier.lines[:-1]:
            if not line.startswith("held "):
                say(f"{line} (by an earlier job)", REPORT_BYTES)
    while True:
        plan, remark = prepare(manager, security)
        plan, warning = automatic.mark(manager, plan)
        if warning:
            remark += f"; {warning}"
        if not preview:
            left_out.record(manager, plan, security)
        if preview or all(row.state == "held" for row in plan.rows):
            return [*map(str, plan.rows), report.summary(plan.rows) + remark], True
        if warning:
            say(f"warning: {warning}")
        manager.run(*plan.command, manager.download_option, activity="downloading")
        manager.wait_for_locks()
        result = install(plan)
        if result.outcome == "ok":
            return [*result.lines[:-1], result.lines[-1] + remark], True
        if result.outcome != "locked":
            return result.lines, False
        on_cancel(UNCHANGED)
        manager.wait_after_lost_lock()


def main() -> int:
    os.dup2(1, 2)
    on_cancel(UNCHANGED)
    parser = argparse.ArgumentParser(prog="p2p_admin __patch", description=__doc__, allow_abbrev=False)
    parser.add_argument("--security", action="store_true", help="install only security updates and what they need")
    parser.add_argument("--preview", action="store_true", help="refresh the lists, and print what would be installed")
    parser.add_argument("--lock-timeout", type=int, default=600, metavar="SECONDS", help="limit the total wait for locks")
    parser.add_argument("--work", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    waiting = Waiting(options.lock_timeout)
    try:
        if os.geteuid() != 0:
            raise Failure("patching requires root")
        os.umask(0o022)
        HOME.mkdir(mode=0o700, exist_ok=True)
        manager = choose_manager(waiting)
        if options.work:
            transaction.work(manager)
            return 0
        wait_for_other_runs(waiting)
        lines, is_ok = patch(manager, options.security, options.preview)
    except Failure as failure:
        lines, is_ok = [str(failure) if options.work else f"{failure}; {UNCHANGED}"], False
    except OSError as error:
        lines, is_ok = [f"patching failed: {error}"], False
    for line in lines[:-1]:
        say(line, REPORT_BYTES)
    say(lines[-1], None)
    return 0 if is_ok else 1


if __name__ == "__main__":
    sys.exit(main())

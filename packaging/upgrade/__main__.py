"""Upgrades p2p_admin on this machine. The jobs of `p2p_admin upgrade` run it as root (docs/guide/upgrade.md).

    check HASH...      refuses what cannot work, and changes nothing; prints nothing if there is nothing to do
    install HASH...    installs the packages, and returns to the old ones unless the nodes run well
    rollback HASH...   returns to the version that these packages have replaced
    finish             deletes the version that was kept for that, and lets the nodes write files that it cannot read
    preview HASH...    prints what forbids that rollback, and what the earlier version would ignore
    work               what the unit p2p-admin-upgrade runs

Later releases call the first four in the same way.
"""

import argparse
import fcntl
import os
import shutil
import signal
import sys
import tempfile
from pathlib import Path

import attempt
import nodes
from downgrade import Downgrade
from installed import FORMAT
from packages import Package
from system import HOME, Failure, say


def refuse_without_room(new: list[Package]) -> None:
    """Both versions exist while the new one is unpacked, and the old one is packed as well."""
    needed = 2 * sum(package.installed_bytes for package in new) + 32 * 2**20
    for folder in (*FORMAT.folders, str(HOME)):
        if (free := shutil.disk_usage(folder).free) < needed:
            raise Failure(f"{folder} has {free >> 20} MiB free, and the upgrade needs {needed >> 20} MiB; free some space")


def fetch(hashes: list[str], keep_seconds: int, folder: Path) -> list[Package]:
    node = nodes.running()[0]
    return [package for digest in hashes for package in FORMAT.take(node.fetch(digest, keep_seconds), digest, folder)]


def make_ready(new: list[Package], folder: Path, previous: list[Package]) -> None:
    """Checks that `new` can be installed, and packs the installed version into `folder`/old."""
    refuse_without_room(new)
    FORMAT.simulate(new)
    (folder / "old").mkdir()
    for package in new:
        FORMAT.pack_installed(package.name, folder / "old", previous)


def prepare(options: argparse.Namespace, folder: Path) -> list[Package]:
    """Fetches the packages into `folder`, and returns those that this machine has to install."""
    refuse_without_room([])
    new = FORMAT.choose(fetch(options.hashes, options.keep, folder))
    if new:
        make_ready(new, folder, fetch(options.previous, options.keep, folder))
    return new


def check(options: argparse.Namespace, folder: Path) -> bool:
    if new := prepare(options, folder):
        say(f"can be upgraded from {FORMAT.installed_version()} to {new[0].version}")
    return True


def install(options: argparse.Namespace, folder: Path) -> bool:
    if new := prepare(options, folder):
        return attempt.run(new, folder / "old", options.healthy_for, options.timeout, keeps_old=True)
    nodes.check_running_version()
    say(f"{FORMAT.installed_version()} is already installed")
    return True


def replaced_by(hashes: list[str]) -> list[Package]:
    """The packages to which a rollback returns; none if there is nothing to undo."""
    latest = attempt.latest_upgrade()
    if latest is None or not set(latest.hashes) & set(hashes):
        return []
    if latest.version != FORMAT.installed_version():
        raise Failure(f"{FORMAT.installed_version()} was installed by hand after that upgrade; go back by hand too")
    old = FORMAT.in_folder(attempt.PREVIOUS)
    if not old:
        raise Failure("the earlier version was deleted by `upgrade finish`")
    return old


def check_downgrade(old: Package) -> None:
    """Prints what the earlier version ignores, and raises if it cannot take over."""
    services = {folder: runs for node in nodes.running() for folder, runs in node.services().items()}
    downgrade = Downgrade(old.version, FORMAT.state_check(old), nodes.STATE, services)
    with nodes.as_owner():
        for loss in downgrade.losses():
            say(loss)
        if obstacles := downgrade.obstacles():
            raise Failure("; ".join(obstacles))


def preview(hashes: list[str]) -> int:
    """Takes no lock, because the upgrade that is to be undone may still hold it."""
    try:
        if old := replaced_by(hashes):
            check_downgrade(old[0])
    except (Failure, OSError) as failure:
        say(f"cannot be rolled back: {failure}")
    return 0


def rollback(options: argparse.Namespace, folder: Path) -> bool:
    if not (old := replaced_by(options.hashes)):
        say(f"these packages were not installed here, or were rolled back before; it stays at {FORMAT.installed_version()}")
        return True
    check_downgrade(old[0])
    make_ready(old, folder, [])
    return attempt.run(old, folder / "old", options.healthy_for, options.timeout, keeps_old=False)


def finish(_options: argparse.Namespace, _folder: Path) -> bool:
    old = FORMAT.in_folder(attempt.PREVIOUS)
    nodes.allow_new_format()
    for package in old:
        package.path.unlink()
    say(f"deleted {old[0].version}" if old else "no earlier version was kept")
    return True


def main() -> int:
    actions = {action.__name__: action for action in (check, install, rollback, finish)}
    parser = argparse.ArgumentParser(prog="upgrade", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("action", choices=[*actions, "preview", "work"])
    parser.add_argument("hashes", nargs="*", metavar="HASH")
    parser.add_argument("--previous", action="append", default=[], metavar="HASH")
    for name, seconds in (("--healthy-for", 60), ("--timeout", 300), ("--keep", 3600)):
        parser.add_argument(name, type=int, default=seconds, metavar="SECONDS")
    options = parser.parse_args()
    os.umask(0o022)  # apt reads the packages as another user
    if options.action == "work":
        return attempt.work()
    if options.action == "preview":
        return preview(options.hashes)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("cancelled"))
    try:
        HOME.mkdir(exist_ok=True)
        with open(HOME / "lock", "w", encoding="utf-8") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)  # a machine may have several nodes, and several jobs may wait for it
            attempt.await_earlier()
            with tempfile.TemporaryDirectory(dir=HOME) as folder:
                os.chmod(folder, 0o755)
                return 0 if actions[options.action](options, Path(folder)) else 1
    except (Failure, OSError) as failure:
        say(f"{getattr(failure, 'details', '')}{failure}; nothing was changed")
        return 1


sys.exit(main())

"""Upgrades p2p_admin on this machine. The jobs of `p2p_admin upgrade` run it as root (docs/guide/upgrade.md).

    check HASH...      refuses what cannot work, and changes nothing; prints nothing if there is nothing to do
    install HASH...    installs the packages, and returns to the old ones unless the nodes run well
    rollback HASH...   returns to the version that these packages have replaced
    finish             deletes the version that was kept for that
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
import debs
import nodes
from system import Failure, say


def refuse_without_room(new: list[debs.Deb]) -> None:
    """dpkg keeps both versions while it unpacks, and the old one is packed as well."""
    needed = 2 * sum(deb.installed_bytes for deb in new) + 32 * 2**20
    for folder in ("/usr", "/var/lib/dpkg", str(attempt.HOME)):
        if (free := shutil.disk_usage(folder).free) < needed:
            raise Failure(f"{folder} has {free >> 20} MiB free, and the upgrade needs {needed >> 20} MiB")


def prepare(options: argparse.Namespace, folder: Path) -> list[debs.Deb]:
    """Fetches the packages into `folder`, and returns those that this machine has to install."""
    refuse_without_room([])
    node = nodes.running()[0]
    offered = [debs.Deb.copy(node.fetch(digest, options.keep), digest, folder) for digest in options.hashes]
    new = debs.choose(offered)
    if new:
        refuse_without_room(new)
        debs.simulate(new)
    return new


def check(options: argparse.Namespace, folder: Path) -> bool:
    if new := prepare(options, folder):
        say(f"can be upgraded from {debs.installed_version()} to {new[0].version}")
    return True


def install(options: argparse.Namespace, folder: Path) -> bool:
    if new := prepare(options, folder):
        return attempt.run(new, options.healthy_for, options.timeout, keeps_old=True)
    nodes.check_running_version()
    say(f"{debs.installed_version()} is already installed")
    return True


def rollback(options: argparse.Namespace, _folder: Path) -> bool:
    latest = attempt.latest_upgrade()
    if latest is None or not set(latest.hashes) & set(options.hashes):
        say(f"these packages were not installed here, or were rolled back before; it stays at {debs.installed_version()}")
        return True
    if latest.version != debs.installed_version():
        raise Failure(f"{debs.installed_version()} was installed after that upgrade, in another way")
    old = debs.in_folder(attempt.PREVIOUS)
    if not old:
        raise Failure("the earlier version was deleted by `upgrade finish`")
    refuse_without_room(old)
    debs.simulate(old)
    return attempt.run(old, options.healthy_for, options.timeout, keeps_old=False)


def finish(_options: argparse.Namespace, _folder: Path) -> bool:
    old = debs.in_folder(attempt.PREVIOUS)
    for deb in old:
        deb.path.unlink()
    say(f"deleted {old[0].version}" if old else "no earlier version was kept")
    return True


def main() -> int:
    actions = {action.__name__: action for action in (check, install, rollback, finish)}
    parser = argparse.ArgumentParser(prog="upgrade", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("action", choices=[*actions, "work"])
    parser.add_argument("hashes", nargs="*", metavar="HASH")
    for name, seconds in (("--healthy-for", 60), ("--timeout", 300), ("--keep", 3600)):
        parser.add_argument(name, type=int, default=seconds, metavar="SECONDS")
    options = parser.parse_args()
    os.umask(0o022)  # apt reads the packages as another user
    if options.action == "work":
        return attempt.work()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("cancelled"))
    try:
        attempt.HOME.mkdir(exist_ok=True)
        with open(attempt.HOME / "lock", "w", encoding="utf-8") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)  # a machine may have several nodes, and several jobs may wait for it
            attempt.await_earlier()
            with tempfile.TemporaryDirectory(dir=attempt.HOME) as folder:
                os.chmod(folder, 0o755)
                return 0 if actions[options.action](options, Path(folder)) else 1
    except (Failure, OSError) as failure:
        say(f"{getattr(failure, 'details', '')}{failure}; nothing was changed")
        return 1


sys.exit(main())

"""Packages from npm for a test: what its folder's package-lock.json names, installed in the build tree.

    folder = npm_packages.install(HERE)          a copy of HERE with node_modules; skips the test where npm is missing

Exact versions and their digests are in the lock file, which names no registry: npm's own setting chooses it. No script
of a package runs.
"""

import fcntl
import hashlib
import pathlib
import shutil
import subprocess
import unittest

from testbed.local.node import PROGRAM

NO_REGISTRY = ("ENOTCACHED", "ENOTFOUND", "EAI_AGAIN", "ECONNREFUSED", "ECONNRESET", "ETIMEDOUT", "ENETUNREACH")


def install(folder):
    folder = pathlib.Path(folder)
    for program in ("node", "npm"):
        if shutil.which(program) is None:
            raise unittest.SkipTest(f"{program} is not installed (apt install nodejs npm)")
    place = PROGRAM.parent / "npm" / folder.name
    place.mkdir(parents=True, exist_ok=True)
    with open(place / "lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        copy(folder, place)
        wanted = hashlib.sha256((folder / "package-lock.json").read_bytes()).hexdigest()
        installed = place / "installed"
        if not installed.exists() or installed.read_text() != wanted:
            installed.unlink(missing_ok=True)
            run_npm(place)
            installed.write_text(wanted)
    return place


def copy(folder, place):
    """Programs find their packages in node_modules beside them. Another test may be reading an unchanged file."""
    for file in folder.iterdir():
        target = place / file.name
        if file.is_file() and not (target.exists() and target.read_bytes() == file.read_bytes()):
            shutil.copy(file, target)


def run_npm(place):
    done = subprocess.run(
        ["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"],
        cwd=place,
        capture_output=True,
        text=True,
        timeout=600,
        check=False,
    )
    if done.returncode != 0 and any(word in done.stderr for word in NO_REGISTRY):
        raise unittest.SkipTest(f"npm reaches no registry: {done.stderr[:300]}")
    if done.returncode != 0:
        raise AssertionError(f"npm ci in {place}: {done.stderr[-2000:]}")

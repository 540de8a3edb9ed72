"""Asks git about a service's folder. As for the command line's git_command.cpp, git runs none of the programs that a
repository's configuration names, and writes nothing."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

_GIT_SECONDS = 30


class GitFailed(Exception):
    pass


GIT_ERRORS = (GitFailed, OSError, subprocess.TimeoutExpired)


def git(folder: Path, *words: str) -> str:
    """Exit status 1 is no error: it means that a query has found nothing."""
    # A hook of git passes on variables such as GIT_DIR, which name its own repository and not the folder's.
    environment = {name: value for name, value in os.environ.items()
                   if not name.startswith("GIT_") or name.startswith("GIT_CONFIG_")}
    # A partial clone would fetch missing objects, with a command that its configuration chooses.
    environment |= {"GIT_OPTIONAL_LOCKS": "0", "GIT_NO_LAZY_FETCH": "1", "GIT_ALLOW_PROTOCOL": "none"}
    ran = subprocess.run(["git", "-C", str(folder), "-c", "core.fsmonitor=", "-c", f"core.hooksPath={os.devnull}", *words],
                         env=environment, stdin=subprocess.DEVNULL, capture_output=True, timeout=_GIT_SECONDS, check=False)
    if ran.returncode not in (0, 1):
        raise GitFailed("git has failed: " + ran.stderr[:300].decode(errors="replace").partition("\n")[0])
    return os.fsdecode(ran.stdout)


def is_below_checkout(folder: Path) -> bool:
    """`folder` is a real path."""
    return any((each / ".git").exists() for each in (folder, *folder.parents))

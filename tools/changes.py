"""What a change consists of. check_tidy.py and choose_tests.py compare the working tree with the same commit."""
import os
import subprocess
from typing import NamedTuple

RECENT_COMMITS = 40   # more than one push has; clang-tidy reads all that they have changed


class Base(NamedTuple):
    commit: str   # empty when there is nothing to compare with
    is_known: bool   # otherwise the change may have begun earlier


def git(*words: str) -> str:
    """Empty when the command fails."""
    command = ["git", "-c", "core.quotePath=false", *words]
    done = subprocess.run(command, capture_output=True, text=True, errors="replace", check=False)
    return done.stdout.strip() if done.returncode == 0 else ""


def commit_of(name: str) -> str:
    return git("rev-parse", "--verify", "-q", name + "^{commit}")


def default_base() -> Base:
    """The first that exists: the commit in P2P_CI_BASE, where the branch left origin/main, the start of the recent commits."""
    if named := commit_of(os.environ.get("P2P_CI_BASE", "")):
        return Base(named, True)
    fork = git("merge-base", "HEAD", "origin/main")
    if fork and git("diff", "--name-only", fork, "--"):   # in a fresh clone it is HEAD itself
        return Base(fork, True)
    earlier = git("rev-list", "--first-parent", "--skip=1", f"--max-count={RECENT_COMMITS}", "HEAD").split()
    return Base(earlier[-1] if earlier else "", False)


def changed_files(base: str) -> list[str]:
    """Includes deleted and untracked files, and both names of a renamed one."""
    tracked = git("diff", "--name-only", "--no-renames", base, "--")
    return tracked.splitlines() + git("ls-files", "--others", "--exclude-standard").splitlines()

"""What a change consists of. check_tidy.py and choose_tests.py compare the working tree with the same commit."""
import pathlib
import subprocess
from typing import NamedTuple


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
    """The first that exists: where the branch left origin/main, the commit in .ci/base, the parent of the last commit."""
    fork = git("merge-base", "HEAD", "origin/main")
    if fork and git("diff", "--name-only", fork, "--"):   # in a fresh clone it is HEAD itself
        return Base(fork, True)
    recorded = pathlib.Path(git("rev-parse", "--show-toplevel"), ".ci/base")
    if recorded.exists() and (commit := commit_of(recorded.read_text().strip())):
        return Base(commit, True)
    return Base(commit_of("HEAD~1"), False)


def changed_files(base: str) -> list[str]:
    """Includes deleted and untracked files, and both names of a renamed one."""
    tracked = git("diff", "--name-only", "--no-renames", base, "--")
    return tracked.splitlines() + git("ls-files", "--others", "--exclude-standard").splitlines()

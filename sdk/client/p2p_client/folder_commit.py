"""The git commit that a package was made from. The rules are those of the command line's folder_commit.cpp."""

from __future__ import annotations

import logging
import re
from pathlib import Path

from .documents import Document
from .git_command import GIT_ERRORS, GitFailed, git, is_below_checkout

_MAX_SUBMODULE_DEPTH = 8


def _records(folder: Path, *words: str) -> list[str]:
    return [record for record in git(folder, *words).split("\0") if record]


def _is_left_out(left_out: set[str], path: str) -> bool:
    whole = path + "/"
    return path in left_out or any(whole[:end + 1] in left_out for end, letter in enumerate(whole) if letter == "/")


def _has_uncommitted_files(folder: Path, inner: str, left_out: set[str], depth: int = 0) -> bool:
    """Of `folder / inner`. `inner` is empty, or the path of a submodule with a final "/"."""
    if depth > _MAX_SUBMODULE_DEPTH:
        raise GitFailed("its submodules are nested too deeply")
    here = folder / inner
    path_start = len(git(here, "rev-parse", "--show-prefix")) + 2  # "XY ", and the prefix without its newline
    # `git status` would pass changed files through the commands of filters. A submodule has its own, so it is read below.
    filters = _records(here, "config", "-z", "--name-only", "--get-regexp", r"^filter\.")
    if any("=" in key for key in filters):
        raise GitFailed("git has a filter with '=' in its name")
    changes = _records(here, *(word for key in filters for word in ("-c", key + "=")), "status", "--porcelain", "-z",
                       "--no-renames", "--untracked-files=all", "--ignore-submodules=dirty", "--", ".")
    if any(not _is_left_out(left_out, inner + change[path_start:]) for change in changes):
        return True
    for file in _records(here, "ls-files", "-z", "-v", "--stage"):  # "H MODE HASH STAGE\tPATH"
        is_watched, is_submodule = file.startswith("H "), file[1:].startswith(" 160000 ")
        path = inner + file.partition("\t")[2]
        if (is_watched and not is_submodule) or _is_left_out(left_out, path):
            continue
        if not is_watched:  # after --assume-unchanged or --skip-worktree, git hides its changes
            return True
        if (folder / path / ".git").exists() and _has_uncommitted_files(folder, path + "/", left_out, depth + 1):
            return True
    return False


def commit_members(root: str, left_out: list[str], file: str | None) -> Document:
    """The members for a deployment's request; none if the folder has no commit, or git cannot tell. `root` is a real path."""
    folder = Path(root)
    # The settings file is packed even if .deployignore lists it or its folder.
    ignored = {path for path in left_out if path != file and not (file and path.endswith("/") and file.startswith(path))}
    try:
        if not is_below_checkout(folder):
            return {}
        commit = git(folder, "rev-parse", "--verify", "--quiet", "HEAD^{commit}").strip()
        if not re.fullmatch(r"[0-9a-f]{40}|[0-9a-f]{64}", commit) or not git(folder, "ls-tree", "--name-only", commit):
            return {}
        return {"commit": commit, "commit_is_dirty": _has_uncommitted_files(folder, "", ignored)}
    except GIT_ERRORS as error:
        # No warning, because a program that turns warnings into errors must be able to deploy without git.
        logging.getLogger("p2p_client").warning("%s: its git commit is not recorded: %s", root, error)
        return {}

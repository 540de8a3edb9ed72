"""Runs programs and writes files that survive a power cut."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

HOME = Path("/var/lib/p2p_admin-upgrade")
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C.UTF-8", "DEBIAN_FRONTEND": "noninteractive",
               "NEEDRESTART_SUSPEND": "1"}


class Failure(Exception):
    """Its text is for the administrator. `details` are lines of a program's output."""

    def __init__(self, text: str, details: str = "") -> None:
        super().__init__(text)
        self.details = details


def say(text: str) -> None:
    print(text, flush=True)


def try_run(*words: str | Path, seconds: float = 120) -> subprocess.CompletedProcess[str]:
    try:
        return subprocess.run(words, env=ENVIRONMENT, stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8",
                              errors="replace", timeout=seconds, check=False)
    except subprocess.TimeoutExpired:
        raise Failure(f"{words[0]} did not finish within {seconds:.0f} s") from None


def run(*words: str | Path, seconds: float = 120) -> str:
    """Returns the output. A failure has the last lines of the program's."""
    ran = try_run(*words, seconds=seconds)
    if ran.returncode != 0:
        lines = [line.strip() for line in (ran.stdout + ran.stderr).splitlines() if line.strip()] or [f"status {ran.returncode}"]
        raise Failure(f"{words[0]} failed: {lines[-1]}", "".join(f"  {line}\n" for line in lines[-12:-1]))
    return ran.stdout


def write_durably(path: Path, text: str) -> None:
    """Everything that was written to this file system before is on disk first."""
    partial = path.with_suffix(".new")
    partial.write_text(text, encoding="utf-8")
    run("sync", "--file-system", partial, seconds=600)
    partial.replace(path)
    folder = os.open(path.parent, os.O_RDONLY)
    try:
        os.fsync(folder)
    finally:
        os.close(folder)

"""Finds the holders of locks without taking them, and waits for them."""

import fcntl
import re
import struct
import time
from collections.abc import Callable
from pathlib import Path

from output import QUIET_SECONDS, Failure, say

FLOCK = struct.Struct("hhqqi4x")


def holder(path: Path) -> str:
    """Empty if the lock is free. dnf writes its pid into a file; the other programs use fcntl."""
    try:
        with path.open("rb") as file:
            if path.suffix == ".pid":
                pid = int(file.read(32))
                if not Path(f"/proc/{pid}").exists():
                    return ""
            else:
                kind, _, _, _, pid = FLOCK.unpack(fcntl.fcntl(file, fcntl.F_GETLK, FLOCK.pack(fcntl.F_WRLCK, 0, 0, 0, 0)))
                if kind == fcntl.F_UNLCK:
                    return ""
    except (FileNotFoundError, ValueError):
        return ""
    try:
        return f"{Path(f'/proc/{pid}/comm').read_text(errors='replace').strip()} (pid {pid}), which holds {path}"
    except OSError:
        return f"the process that holds {path}"


def is_queued(pid: int, paths: list[Path]) -> bool:
    """Whether the process is blocked until it gets the lock of one of these files."""
    try:
        inodes = {str(path.stat().st_ino) for path in paths if path.exists()}
        table = Path("/proc/locks").read_text() if inodes else ""
    except OSError:
        return False
    return not inodes.isdisjoint(re.findall(rf"-> .* {pid} \w+:\w+:(\d+) ", table))


class Waiting:
    """All waits of one run share a time limit."""

    def __init__(self, seconds: float) -> None:
        self._limit, self._spent = seconds, 0.0

    def until_free(self, find_obstacle: Callable[[], str]) -> None:
        named, when = "", 0.0
        while obstacle := find_obstacle():
            if obstacle != named or self._spent - when >= QUIET_SECONDS:
                named, when = obstacle, self._spent
                say(f"waiting for {obstacle}")
            self.pause(obstacle, 0.25)

    def pause(self, obstacle: str, seconds: float) -> None:
        if self._spent >= self._limit:
            raise Failure(f"gave up after {self._limit:.0f} s of waiting for {obstacle}")
        time.sleep(seconds)
        self._spent += seconds

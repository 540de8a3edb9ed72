"""What the job shows. Clients parse the lines that are not indented, so the text of other programs always is."""

from __future__ import annotations

import os
import time
from typing import IO

# Progress ends first, then the list of packages. The summary always fits into the 512 KiB that may be printed.
PROGRESS_BYTES, REPORT_BYTES, LINE_CHARACTERS = 160 * 1024, 500 * 1024, 1000
QUIET_SECONDS = 30
INCOMPLETE = "incomplete report: "  # the coordinator recognises it
_printed = 0
_reached: set[int] = set()


class Failure(Exception):
    """Its text is for the administrator, and becomes the last line."""


def say(text: str, limit: int | None = PROGRESS_BYTES) -> None:
    global _printed
    if limit and _printed > limit:
        if limit in _reached:
            return
        _reached.add(limit)
        text = ("the output is too long; the remaining progress is not shown" if limit == PROGRESS_BYTES else
                f"{INCOMPLETE}the output is too long; the remaining packages are not shown")
    line = "".join(c if c.isprintable() else " " for c in text[:LINE_CHARACTERS]) + ("..." if text[LINE_CHARACTERS:] else "")
    _printed += len(line.encode()) + 1
    os.write(1, f"{line}\n".encode())


def quote(text: str) -> None:
    for line in text.split("\n"):
        if line.strip():
            say("  " + line.rstrip().rpartition("\r")[2])


class Follower:
    """Shows what a program appends to a file, and a sign of life while it appends nothing."""

    def __init__(self, file: IO[bytes], activity: str) -> None:
        self._file, self._activity = file, activity
        self._offset = self.size()
        self._began = self._spoke = time.monotonic()

    def size(self) -> int:
        return os.fstat(self._file.fileno()).st_size

    def show(self, end: int, is_last: bool) -> None:
        data = os.pread(self._file.fileno(), max(0, min(end - self._offset, REPORT_BYTES)), self._offset)
        if not is_last and len(data) < REPORT_BYTES:
            data = data[: data.rfind(b"\n") + 1]
        self._offset += len(data)
        quote(data.decode(errors="replace"))
        now = time.monotonic()
        if data:
            self._spoke = now
        elif now - self._spoke >= QUIET_SECONDS:
            self._spoke = now
            say(f"still {self._activity} after {now - self._began:.0f} s")

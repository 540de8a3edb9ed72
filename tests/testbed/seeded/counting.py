"""The store of the exclusive counter (workloads/counter.py), and its trace, from which rounds learn where it really runs."""

import contextlib
import json
import pathlib
import sqlite3
import time
from typing import Any, NamedTuple

LEASE_SECONDS = 30


def is_whole(values: dict[str, Any]) -> bool:
    """A write appends its name to `list`, puts it into `last`, and alternately puts and deletes `odd`."""
    if not (names := values.get("list")):
        return not values
    return values.get("last") == names[-1] and values.get("odd") == (names[-1] if len(names) % 2 else None)


def saved_values(state: pathlib.Path) -> dict[str, Any]:
    if not (file := state / "stores/counter.db").exists():
        return {}
    with contextlib.closing(sqlite3.connect(f"file:{file}?mode=ro", uri=True)) as database:
        return {key: json.loads(value) for key, value in database.execute("SELECT key, value FROM entries WHERE version <> ''")}


class Line(NamedTuple):
    at: float
    epoch: int
    machine: str
    process: str
    event: str
    name: str  # of a write


class CounterTrace:
    def __init__(self, file: pathlib.Path) -> None:
        self.file = file

    def lines(self, event: str | None = None, since: float = 0) -> list[Line]:
        rows = (line.split() for line in self.file.read_text().split("\n")[:-1])
        lines = (Line(float(at), int(epoch), *rest) for at, epoch, *rest in rows)
        return [line for line in lines if event in (None, line.event) and line.at >= since]

    def last(self) -> Line:
        return self.lines("beat")[-1]

    def is_counting(self) -> bool:
        return bool(self.lines("confirmed", time.monotonic() - 2))

    def has_left(self, copy: Line) -> bool:
        return any(line.machine != copy.machine for line in self.lines("confirmed", copy.at))

    def has_stopped(self, copy: Line) -> bool:
        """In an orderly way, which a copy that loses its lease does not."""
        return any(line.process == copy.process for line in self.lines("stopped"))

    def has_run_since(self, copy: Line, since: float) -> bool:
        return any(line.process == copy.process for line in self.lines(since=since))

"""Compares states of the package database, and makes the lines `STATE NAME OLD -> NEW (NOTE)` that clients parse."""

from collections import Counter
from typing import NamedTuple

NONE = "-"
Versions = dict[str, list[str]]  # by package, the latest last; rpm keeps several versions of a kernel


class Row(NamedTuple):
    state: str
    name: str
    old: str
    new: str
    note: str = ""

    def __str__(self) -> str:
        return f"{self.state} {self.name} {self.old} -> {self.new}" + (f" ({self.note})" if self.note else "")


def latest(versions: Versions, name: str) -> str:
    return versions.get(name, [NONE])[-1]


def changes(before: Versions, after: Versions, plan: list[Row], broken: dict[str, str]) -> list[Row]:
    """The plan only adds what is missing from `after`. `broken` has a reason for each package."""
    wanted = {row.name: row.new for row in plan if row.state == "pending" and row.new != NONE}
    notes = {row.name: row.note for row in plan if row.state == "pending" and row.new != NONE}
    rows = []
    for name in sorted({*before, *after, *wanted, *broken}):
        old, now = before.get(name, []), after.get(name, [])
        gone, came = [v for v in old if v not in now], [v for v in now if v not in old]
        if name in broken or (name in wanted and wanted[name] not in now and not came):
            new = came[-1] if came else wanted.get(name, latest(after, name))
            rows.append(Row("failed", name, latest(before, name), new, broken.get(name, "not installed")))
        elif len(old) == len(gone) == len(came) == 1:
            rows.append(Row("upgraded", name, gone[0], came[0], notes.get(name, "")))
        else:
            rows += [Row("installed", name, NONE, v, notes.get(name, "")) for v in came]
            rows += [Row("removed", name, v, NONE) for v in gone]
    return rows + [row for row in plan if row.state == "held" and row.new not in after.get(row.name, [])]


def summary(rows: list[Row]) -> str:
    counts = Counter(row.state for row in rows)
    parts = [f"{counts[state]} {state}" for state in ("pending", "upgraded", "installed", "removed") if counts[state]]
    return (", ".join(parts) or "nothing to install") + (f", {counts['held']} held back" if counts["held"] else "")


def name_some(reasons: dict[str, str]) -> str:
    names = [f"{name} ({reason})" for name, reason in reasons.items()]
    return ", ".join(names[:5]) + (f" and {len(names) - 5} more" if names[5:] else "")

"""Finds the updates that the machine keeps out of its automatic updates. Those lists do not apply to `patch`, so it warns."""

import configparser
import fnmatch
import re
import warnings
from pathlib import Path

from manager import Manager, Plan
from output import Failure, say
from report import NONE, Row

DNF_SETTINGS = (Path("/etc/dnf/automatic.conf"), Path("/etc/dnf/dnf5-plugins/automatic.conf"))
MAX_NAMES = 5  # in the summary; each package also has a note in its row


def matches_start(patterns: list[str], rows: list[Row]) -> set[str]:
    """The lists of unattended-upgrades hold Python's regular expressions."""
    found: set[str] = set()
    for pattern in patterns:
        try:
            with warnings.catch_warnings():
                warnings.simplefilter("ignore")
                compiled = re.compile(pattern)
        except (re.error, OverflowError, RecursionError) as error:
            say(f"warning: cannot tell what unattended-upgrades excludes with '{pattern}': {error}")
        else:
            found.update(row.name for row in rows if compiled.match(row.name))
    return found


def excluded_by_dnf_automatic(rows: list[Row], native: str) -> set[str]:
    settings = configparser.ConfigParser(strict=False, interpolation=None)
    try:
        settings.read(DNF_SETTINGS, encoding="utf-8-sig")
    except (configparser.Error, UnicodeError) as error:
        raise Failure(str(error)) from error

    def matches(row: Row, *keys: str) -> list[bool]:
        name = re.sub(r"\.i[3-6]86$", "", row.name)
        versioned = [name, f"{name}-{row.new}", f"{name}-{row.new.rpartition(':')[2]}", f"{name}-{row.new.rpartition('-')[0]}"]
        endings = ["", row.name[len(name):]] if name != row.name else ["", f".{native}", ".noarch"]
        return [any(fnmatch.fnmatchcase(form + ending, glob) for form in versioned for ending in endings)
                for key in keys for glob in settings.get("base", key, fallback="").replace(",", " ").split()]
    return {row.name for row in rows
            if any(matches(row, "exclude", "excludepkgs")) or not any(matches(row, "includepkgs") or [True])}


def mark(manager: Manager, plan: Plan) -> tuple[Plan, str]:
    """Returns the plan with notes, and a remark for the summary. A failure must not keep the updates from being installed."""
    coming = [row for row in plan.rows if row.state == "pending" and row.new != NONE]
    try:
        names = sorted(manager.excluded_from_automatic(coming)) if coming else []
    except (Failure, OSError) as error:
        say(f"warning: cannot tell which packages {manager.automatic} excludes: {error}")
        return plan, ""
    if not names:
        return plan, ""
    rows = [row._replace(note=f"excluded only from {manager.automatic}") if row in coming and row.name in names else row
            for row in plan.rows]
    shown = ", ".join(names[:MAX_NAMES]) + (f" and {len(names) - MAX_NAMES} more" if names[MAX_NAMES:] else "")
    advice = manager.hold_advice.format("NAME" if names[1:] else names[0])
    return plan._replace(rows=rows), (f"{manager.automatic} excludes {shown}, but patch does not; "
                                      f"to leave {'one' if names[1:] else 'it'} out, {advice}")

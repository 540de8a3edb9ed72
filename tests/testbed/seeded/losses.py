"""Decides whether the loss of an acknowledged change is acceptable. It is only if the product has reported it:

* A change that no surviving coordinator had requires a warning from the restore or `recover` that lost it.
  `recover` must also have refused at first.
* A change that one of them had may only give way to a later one. It must then be in superseded/, and `status` must say so.
* A variable that they had only on trial may be undone. `status` must then say that a machine keeps a lost change.

A workload puts a mark into each value, by which the test finds the change in a state directory, whatever the file's format."""

import contextlib
import dataclasses
import json
import pathlib
import re
from collections.abc import Iterable

from testbed.seeded.counting import saved_values
from testbed.seeded.host import Host
from testbed.seeded.ledger import Ledger, Span
from testbed.seeded.situations import Seen

MARK = re.compile(r"mark-[\w-]+|\b[0-9a-f]{64}\b")  # the mark of a deployment is its package


def marks_in(files: Iterable[pathlib.Path]) -> set[str]:
    marks: set[str] = set()
    for file in files:
        with contextlib.suppress(FileNotFoundError, IsADirectoryError):
            marks.update(MARK.findall(file.read_text()))
    return marks


def marks_on(host: Host) -> set[str]:
    tables = ("vars", "runbooks", "notify", "deployments", "inventory")
    return marks_in(host.state / f"{name}.json" for name in tables) | set(saved_values(host.state).get("list", ()))


def marks_on_trial(hosts: list[Host]) -> set[str]:
    """Those of variables that these coordinators were still trying, and that none of them has stored."""
    files = [host.state / "vars.json" for host in hosts]
    tables = [json.loads(json.loads(file.read_text())["table"]) for file in files if file.exists()]
    tried, stored = (set(MARK.findall(json.dumps([table[part] for table in tables]))) for part in ("changes", "vars"))
    return tried - stored


@dataclasses.dataclass
class Recovery:
    kind: str
    at_risk: Span  # the changes of this time
    on_survivors: set[str]  # the marks on the standby, or on the coordinator that recovers
    in_backup: set[str] = dataclasses.field(default_factory=set)
    on_trial: set[str] = dataclasses.field(default_factory=set)
    apart: Span | None = None  # while the restored writer ran without its standby
    printed: str = ""  # by the command, if there was one
    status: set[str] = dataclasses.field(default_factory=set)  # all lines since

    @property
    def copied(self) -> set[str]:
        return self.on_survivors | self.in_backup

    @property
    def only_on_standby(self) -> set[str]:
        return self.on_survivors - self.in_backup if self.kind == "restore" else set()

    @property
    def was_refused(self) -> bool:
        return "repeat with --accept data" in self.printed

    def may_lose(self, mark: str | None) -> bool:
        """A copy of a variable on trial does not preserve it:

        1. A coordinator stops while the value is on trial.
        2. The others store the value, and then a newer one, which the machines save.
        3. That coordinator recovers alone and resumes the trial. The machines keep the newer value, so it is undone."""
        is_reported = any("has lost a change of the variable" in line for line in self.status)
        return mark not in self.copied or mark in self.on_trial and is_reported

    def has_warned(self) -> bool:
        status = "\n".join(self.status)
        if self.kind == "recover":
            return self.was_refused and all("may be outdated" in text for text in (self.printed, status))
        return "after the backup are lost" in self.printed if self.printed else "paused by a restore" in status


class Losses:
    def __init__(self, ledger: Ledger) -> None:
        self.ledger = ledger
        self.recoveries: list[Recovery] = []
        self.superseded: set[str] = set()

    def read_reports(self, host: Host) -> bool:
        """Remembers them, because a second restore replaces the state directory. Whether the node has responded."""
        if not self.recoveries:
            return False
        recovery, reply = self.recoveries[-1], host.request("GET", "/cluster/problems")
        for text in {row["text"] for row in reply.json.get("summary", ())} - recovery.status:
            self.ledger.note(f"status on {host.name}: {text}")
            recovery.status.add(text)
        if "superseded" in reply.text:
            self.superseded |= marks_in(host.state.glob("superseded/**/*"))
        return reply.ok

    def endangering(self, change: Span) -> list[Recovery]:
        return [each for each in self.recoveries if each.at_risk.overlaps(change)]

    def was_warned_of(self, change: Span, mark: str | None = None) -> bool:
        return any(each.may_lose(mark) and each.has_warned() for each in self.endangering(change))

    def is_reported(self, change: Span, mark: str) -> bool:
        """For a value that later changes replace, so that it may have been superseded."""
        return self.was_warned_of(change, mark) or bool(self.endangering(change)) and mark in self.superseded

    def count(self, lost: set[str]) -> None:
        self.ledger.saw(Seen.SUPERSEDED, lost & self.superseded)
        self.ledger.saw(Seen.REPORTED_LOSS, lost - self.superseded)

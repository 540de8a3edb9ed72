"""What really happened, recorded without the cluster's help. No check measures a duration but that of a lease."""

import collections
import dataclasses
import math
import pathlib
import time
from typing import Any

from testbed.seeded.counting import CounterTrace
from testbed.seeded.situations import Seen


@dataclasses.dataclass
class Span:
    begin: float = dataclasses.field(default_factory=time.monotonic)
    end: float = math.inf

    def close(self) -> None:
        self.end = time.monotonic()

    def overlaps(self, other: "Span") -> bool:
        return self.begin <= other.end and other.begin <= self.end

    def contains(self, other: "Span") -> bool:
        return self.begin <= other.begin and other.end <= self.end


@dataclasses.dataclass
class Reply(Span):
    """A request and its result. One that is neither acknowledged nor refused may take effect at any later time."""
    ok: bool = False
    status: int | None = None
    json: Any = dataclasses.field(default_factory=dict)
    text: str = ""

    @property
    def is_refused(self) -> bool:
        return not self.ok and "the change was refused" in self.text


class Ledger:
    def __init__(self, traces: pathlib.Path) -> None:
        self.traces, self.began = traces, time.monotonic()
        traces.mkdir()
        traces.chmod(0o755)
        self.history: list[str] = []
        self.violations: list[str] = []
        self.faults: list[tuple[str, str, Span]] = []  # kind, machine, when
        self.restarts: list[tuple[str, Span]] = []  # a machine, and when a job may have been restarting it
        self.ended_cas: list[tuple[Span, Reply]] = []  # the start of a rotation, and an attempt to finish it
        self.checked: collections.Counter[str] = collections.Counter()
        self.seen: collections.Counter[str] = collections.Counter()
        self.counter = CounterTrace(traces / "counter")

    def saw(self, situation: Seen, has_occurred: object = True) -> None:
        if has_occurred:
            self.seen[situation.name] += 1

    def note(self, text: str) -> None:
        self.history.append(f"{time.monotonic() - self.began:6.1f} {' '.join(text.split())}")

    def require(self, holds: object, promise: str, evidence: str) -> None:
        self.checked[promise] += 1
        if not holds and (text := f"{promise}: {evidence}") not in self.violations:
            self.violations.append(text)
            self.note(f"BROKEN {text}")

    def open_trace(self, name: str) -> None:
        (self.traces / name).touch()
        (self.traces / name).chmod(0o666)

    def runs(self, name: str) -> collections.Counter[str]:
        """How often each machine has run `trace NAME`."""
        return collections.Counter((self.traces / name).read_text().split())

    def had(self, kinds: str, since: float = 0, until: float = math.inf, on: str | None = None) -> bool:
        """Whether a fault of one of these kinds overlaps that time. A restore lasts from its backup."""
        return any(kind in kinds.split() and on in (None, machine) and span.overlaps(Span(since, until))
                   for kind, machine, span in self.faults)

"""What the client returns."""

from __future__ import annotations

import sys
import warnings
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any, Protocol, TypeVar

from .errors import ClusterWarning, P2PError, PartialFailure, printable

_MAX_NAMES = 10


def names_text(names: list[str]) -> str:
    more = len(names) - _MAX_NAMES
    return ", ".join(names[:_MAX_NAMES]) + (f" and {more} more" if more > 0 else "")


def warn(text: str) -> None:
    """Attributes the warning to the caller of the client."""
    frame = sys._getframe()
    while frame.f_back and frame.f_globals.get("__package__") == __package__:
        frame = frame.f_back
    # With a registry of its own, a warning that repeats is shown again.
    warnings.warn_explicit(printable(text), ClusterWarning, frame.f_code.co_filename, frame.f_lineno,
                           frame.f_globals.get("__name__", ""), registry={})


@dataclass(frozen=True)
class Node:
    id: str
    role: str
    status: str  # alive, suspected, dead or left
    address: str
    hostname: str
    version: str
    protocol_level: int
    labels: dict[str, str]
    tags: dict[str, str]
    services: list[str]
    raw: dict[str, Any] = field(repr=False)  # the row of GET /cluster/nodes

    @property
    def is_live(self) -> bool:
        return self.status not in ("dead", "left")


@dataclass(frozen=True)
class Facts:
    node: str
    status: str
    facts: dict[str, Any]
    as_of: str | None
    stale: dict[str, str]  # why a fact could not be collected again
    errors: dict[str, str]  # why a group of facts cannot be collected
    error: str | None  # why the machine has no facts at all

    @property
    def ok(self) -> bool:
        return self.error is None


@dataclass(frozen=True)
class CallResult:
    node: str
    outcome: str  # ok, failed (the result says so), method_failed, timeout, unreachable, dead, denied, ...
    result: Any
    error: P2PError | None
    duration: float  # in seconds

    @property
    def ok(self) -> bool:
        return self.outcome == "ok"


@dataclass(frozen=True)
class RunResult:
    node: str
    job_id: str
    outcome: str  # ok, failed, not_run or unknown
    status: str  # done, failed, cancelled, unreachable or skipped
    exit_code: int | None
    stdout_bytes: bytes
    stderr_bytes: bytes
    output_complete: bool
    error: str | None
    notices: list[str]  # remarks of the nodes and of the client, such as why output is missing
    duration: float  # in seconds

    @property
    def stdout(self) -> str:
        """Bytes that are not UTF-8 become U+FFFD."""
        return self.stdout_bytes.decode(errors="replace")

    @property
    def stderr(self) -> str:
        return self.stderr_bytes.decode(errors="replace")

    @property
    def ok(self) -> bool:
        return self.outcome == "ok" and self.output_complete


@dataclass(frozen=True)
class CopiedEntry:
    """A file, a folder or a link."""
    path: str  # at the target; empty if a source cannot be read
    outcome: str  # changed, unchanged or failed
    text: str = ""  # what has changed, or why it has failed
    sha256: str = ""
    diff: str = ""


@dataclass(frozen=True)
class CopyResult:
    node: str
    entries: list[CopiedEntry]
    error: P2PError | None = None  # why the copy has not begun or not ended

    @property
    def changed(self) -> bool:
        return any(entry.outcome == "changed" for entry in self.entries)

    @property
    def ok(self) -> bool:
        return self.error is None and all(entry.outcome != "failed" for entry in self.entries)


class _OfMachine(Protocol):
    @property
    def node(self) -> str: ...

    @property
    def ok(self) -> bool: ...


R = TypeVar("R", bound=_OfMachine)


class Results(list[R]):
    """One result per machine. `warnings` has the text of each ClusterWarning that the request has caused.
    `complete` is the node's own verdict on a broadcast, which need not reach every machine."""

    def __init__(self, results: Iterable[R] = (), notes: Iterable[str] = (), complete: bool | None = None) -> None:
        super().__init__(results)
        self.warnings, self._complete = list(notes), complete

    @property
    def ok(self) -> bool:
        return all(result.ok for result in self) if self._complete is None else self._complete

    def check(self) -> Results[R]:
        """Raises PartialFailure unless `ok` is true."""
        if not self.ok:
            failed = [result.node for result in self if not result.ok]
            raise PartialFailure(f"{len(failed)} of {len(self)} machines did not succeed: {names_text(failed)}",
                                 detail={"nodes": failed})
        return self

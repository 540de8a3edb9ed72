"""Collects the rows of a job's output into one result per machine, and accounts for every byte. No I/O."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from dataclasses import dataclass, field

from .documents import Document, member, number, optional, rows
from .errors import InvalidParams, P2PError
from .results import RunResult

OnOutput = Callable[[str, str, bytes], object]  # the node, "stdout" or "stderr", and the bytes
_MAX_NOTICES = 100


class OnOutputFailed(Exception):
    """Carries a P2PError of `on_output` past the code that would take it for an error of the job's connection."""

    def __init__(self, error: P2PError) -> None:
        self.error = error


@dataclass
class _Output:
    stdout: bytearray = field(default_factory=bytearray)
    stderr: bytearray = field(default_factory=bytearray)
    offset: int = 0  # of the next byte, counting both streams
    missing: int = 0
    is_altered: bool = False  # a part was dropped, or a secret in stdout was masked
    notices: list[str] = field(default_factory=list)


class JobOutput:
    def __init__(self, max_output: int, on_output: OnOutput | None) -> None:
        if inspect.iscoroutinefunction(on_output):
            raise InvalidParams("on_output: an async function would never be awaited", "pass an ordinary function")
        self.position = 0  # where to resume
        self._max_output, self._on_output = max_output, on_output
        self._outputs: dict[str, _Output] = {}

    def _of(self, node: str) -> _Output:
        return self._outputs.setdefault(node, _Output())

    def add_notice(self, node: str, text: str) -> None:
        notices = self._of(node).notices
        if len(notices) < _MAX_NOTICES:
            notices.append(text)
        else:
            notices[-1] = "further notices are left out"

    def add(self, row: Document, data: bytes) -> None:
        position, node = member(row, "position", int), member(row, "node_id", str)
        if data:
            self._add_chunk(node, member(row, "stream", str), member(row, "offset", int), data)
        elif "text" in row and position > self.position:
            self.add_notice(node, member(row, "text", str))
            self._of(node).is_altered |= "dropped" in row or "masked" in row
        self.position = max(self.position, position)

    def _add_chunk(self, node: str, stream: str, offset: int, data: bytes) -> None:
        """A node that has restarted may send bytes again."""
        output = self._of(node)
        output.missing += max(0, offset - output.offset)
        new = data[max(0, output.offset - offset):]
        output.offset = max(output.offset, offset + len(data))
        room = max(0, self._max_output - len(output.stdout) - len(output.stderr))
        (output.stderr if stream == "stderr" else output.stdout).extend(new[:room])
        if new and self._on_output:
            try:
                self._on_output(node, stream, new)
            except P2PError as error:
                raise OnOutputFailed(error) from None

    def results(self, job: Document) -> list[RunResult]:
        return [self._result(member(job, "job_id", str), row) for row in rows(job, "nodes")]

    def _result(self, job_id: str, row: Document) -> RunResult:
        node = member(row, "node_id", str)
        output = self._of(node)
        notices = list(output.notices)
        missing = output.missing + max(0, member(row, "output_bytes", int) - output.offset)
        beyond_limit = output.offset - output.missing - len(output.stdout) - len(output.stderr)
        if missing:
            notices += [*self._of("").notices, f"{missing} bytes of output are missing"]
        if beyond_limit:
            notices.append(f"the last {beyond_limit} bytes of output were not kept; raise max_output")
        if output.offset and member(row, "protocol_level", int) < 2:
            notices.append("the node runs an earlier release, which sends lines of text instead of the exact bytes")
        is_incomplete = missing or beyond_limit or output.is_altered or row.get("output_dropped") or row.get("may_still_run")
        return RunResult(node, job_id, member(row, "outcome", str) or "unknown", member(row, "status", str),
                         optional(row, "return_code", int), bytes(output.stdout), bytes(output.stderr), not is_incomplete,
                         optional(row, "error", str), notices, number(row, "duration_ms") / 1000)

"""LogHandler: sends the records of `logging` to the node, which writes them to its own log.

`logger.info("took %d", n, extra={"job": 3})` adds a field `job`.

It is no handler of the root logger, or `logging.basicConfig` would have no effect. A service may configure `logging` as
in any program: levels, filters and `propagate` hold, handlers run, and those that would write to stdout or stderr, which
the node logs too, send the record to the node instead.

Limits: logging never blocks. While the node does not read, up to MOST_LINES lines are kept; then the oldest are
dropped, and a warning says how many. Threads: any.
"""

from __future__ import annotations

import asyncio
import collections
import copy
import logging
import threading
from typing import Any

from .call_context import current
from .failure import traceback_of
from .misfit import Misfit
from .node import Node
from .sendable import sendable

MOST_LINES = 10_000
LONGEST = 16 * 1024  # characters of a message, as in the node's own log
LEVELS = {
    "trace": 5,
    "debug": logging.DEBUG,
    "info": logging.INFO,
    "warn": logging.WARNING,
    "error": logging.ERROR,
}
CUT = "\n[truncated]\n"  # the node masks the beginning of a secret before it
OFF = logging.CRITICAL + 1
KNOWN = {"message", "asctime", "taskName", *vars(logging.makeLogRecord({}))}  # other attributes of a record are fields


class _Level(int):
    """A level that was set here and not by the service."""


class LogHandler(logging.Handler):
    def __init__(self) -> None:
        super().__init__()
        self._lines: collections.deque[dict[str, Any]] = collections.deque()
        self._dropped = 0
        self._node: Node | None = None
        self._woken = False
        self._usual = _Level(logging.INFO)
        logging.getLogger().setLevel(self._usual)

    def install(self) -> None:
        """Takes part in the handling of all records of the process from now on."""

        def call_handlers(logger: logging.Logger, record: logging.LogRecord) -> None:
            if _handle(logger, record):
                self.handle(record)

        setattr(logging.Logger, "callHandlers", call_handlers)

    def attach(self, node: Node) -> None:
        """Sends all lines to `node` from now on, after those kept so far. Threads: the event loop."""
        self._loop, self._thread = asyncio.get_running_loop(), threading.get_ident()
        self._node = node
        node.connection.drained = self._send
        self._send()

    def set_level(self, word: str) -> None:
        """Sets the level of the whole process, unless the service has set one. `word` is one of LEVELS; any other turns
        logging off."""
        root = logging.getLogger()
        self._usual = _Level(LEVELS.get(word.lower(), OFF))
        if isinstance(root.level, _Level):
            root.setLevel(self._usual)

    def emit(self, record: logging.LogRecord) -> None:
        try:
            self._lines.append(self._line(record))
        except Exception:  # a wrong log statement must not end the code that contains it
            self.handleError(record)
        if len(self._lines) > MOST_LINES:
            self._lines.popleft()
            self._dropped += 1
        if self._node is None:
            return
        if threading.get_ident() == self._thread:
            self._send()  # at once, so that the line arrives before the response of its call
        elif not self._woken:
            self._woken = True
            self._loop.call_soon_threadsafe(self._send)

    def _send(self) -> None:
        self._woken = False
        assert self._node is not None
        while self._node.connection.writable and (self._dropped or self._lines):
            self._node.notify("log", self._loss() if self._dropped else self._lines.popleft())

    def _loss(self) -> dict[str, Any]:
        dropped, self._dropped = self._dropped, 0
        text = f"{dropped} {'line is' if dropped == 1 else 'lines are'} missing here: the log was not read in time"
        return {"level": "warn", "message": text, "lost": dropped}

    def _line(self, record: logging.LogRecord) -> dict[str, Any]:
        line: dict[str, Any] = {"level": _level(record.levelno), "logger": record.name}
        if record.levelno >= logging.ERROR and record.exc_info and record.exc_info[1] is not None:
            # Sent separately, because the node escapes the line ends of a message.
            line["traceback"] = _shortened(record.exc_text or traceback_of(record.exc_info[1]))
            record = copy.copy(record)
            record.exc_info = record.exc_text = None
        line["message"] = self.format(record)[:LONGEST]
        fields = {name: _field(value) for name, value in vars(record).items() if name not in KNOWN}
        if fields:
            line["fields"] = fields
        if (parent := current.get().parent) is not None:
            line["parent"] = parent
        if record.levelno < self._usual:
            line["wanted"] = True  # by a level that the service has set
        return line


def _shortened(traceback: str) -> str:
    """After a cut, the text resumes at the start of a line: the node cannot mask a secret that has lost its beginning."""
    if len(traceback) <= LONGEST:
        return traceback
    half = LONGEST // 2
    last_line = traceback.rstrip("\n").rfind("\n") + 1
    if last_line <= half:
        return traceback[:LONGEST] + CUT
    if len(traceback) - last_line >= half:
        return traceback[:half] + CUT + traceback[last_line:last_line + half] + CUT
    return traceback[:half] + CUT + traceback[-half:].partition("\n")[2]


def _handle(logger: logging.Logger, record: logging.LogRecord) -> bool:
    """Like Logger.callHandlers, but for handlers that write to stdout or stderr. Returns whether the record goes to the
    node: if one of these would have written it, or, without any of them, if it reaches the root logger."""
    at: logging.Logger | None = logger
    written: list[bool] = []  # whether each of them would
    count = 0
    while at:
        for handler in at.handlers:
            count += 1
            if _is_console(handler):
                written.append(record.levelno >= handler.level and bool(handler.filter(record)))
            elif record.levelno >= handler.level:
                handler.handle(record)
        if not at.propagate:
            return any(written) or not count
        at = at.parent
    return any(written) or not written


def _is_console(handler: logging.Handler) -> bool:
    stream = getattr(handler, "stream", None) or getattr(getattr(handler, "console", None), "file", None)
    try:
        return stream is not None and stream.fileno() in (1, 2)
    except (AttributeError, OSError, ValueError):  # no file, or a closed one
        return False


def _level(number: int) -> str:
    return next((name for name, least in reversed(LEVELS.items()) if number >= least), "trace")


def _field(value: Any) -> Any:
    """A value that cannot be sent is logged as text rather than lost."""
    try:
        return sendable(value)
    except Misfit:
        return str(value)[:LONGEST]

"""Parsers for what a node sends: HTTP responses, rows of streams and frames of channels. No I/O.

Each takes bytes in pieces of any size, returns None while it needs more, and raises ProtocolError or TooLarge.
"""

from __future__ import annotations

import enum
import re
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

from .documents import Document, malformed, member, parse
from .errors import TooLarge, node_error

MAX_HEAD_BYTES = 64 * 1024
MAX_ROW_BYTES = 32 * 1024 * 1024
MAX_FRAME_BYTES = 1024 * 1024
_FRAME_HEAD_BYTES = 5


def _take(buffer: bytearray, count: int) -> bytes:
    taken = bytes(buffer[:count])
    del buffer[:count]
    return taken


class Head(NamedTuple):
    status: int
    fields: dict[str, str]  # by names in lower case


class _Part(enum.Enum):
    BODY, CHUNK_SIZE, CHUNK, CHUNK_END, TRAILER, END = range(6)


class ResponseParser:
    """HTTP/1.1 (RFC 9112). A body must have a length or chunks, since otherwise a lost connection would look like its end."""

    def __init__(self) -> None:
        self.buffer = bytearray()
        self._part, self._left = _Part.BODY, 0

    @property
    def has_ended(self) -> bool:
        return self._part is _Part.END

    def _until(self, mark: bytes) -> bytes | None:
        end = self.buffer.find(mark, 0, MAX_HEAD_BYTES)
        if end < 0 and len(self.buffer) >= MAX_HEAD_BYTES:
            raise malformed("a header of more than 64 KiB")
        return None if end < 0 else _take(self.buffer, end + len(mark))[:end]

    def head(self) -> Head | None:
        if not b"HTTP/1.".startswith(self.buffer[:7]):
            raise malformed("something that is not HTTP")
        text = self._until(b"\r\n\r\n")
        if text is None:
            return None
        first, *lines = text.decode("latin-1").split("\r\n")
        found = re.fullmatch(r"HTTP/1\.[01] ([0-9]{3})( .*)?", first)
        if not found:
            raise malformed("an invalid status line")
        head = Head(int(found[1]), {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in lines)})
        if head.status in (101, 204, 304):
            self._part = _Part.END
        elif head.fields.get("transfer-encoding", "").lower() == "chunked":
            self._part = _Part.CHUNK_SIZE
        elif re.fullmatch("[0-9]{1,18}", length := head.fields.get("content-length", "")):
            self._left = int(length)
            self._part = _Part.BODY if self._left else _Part.END
        else:
            raise malformed("a response without a length")
        return head

    def body(self) -> bytes:
        """What has arrived of the body since the last call."""
        pieces = []
        while self.buffer and not self.has_ended:
            if self._part in (_Part.BODY, _Part.CHUNK):
                pieces.append(_take(self.buffer, self._left))
                self._left -= len(pieces[-1])
                if not self._left:
                    self._part = _Part.END if self._part is _Part.BODY else _Part.CHUNK_END
            elif (line := self._until(b"\r\n")) is not None:
                self._take_line(line)
            else:
                break
        return b"".join(pieces)

    def _take_line(self, line: bytes) -> None:
        if self._part is _Part.TRAILER:
            self._part = _Part.TRAILER if line else _Part.END
        elif self._part is _Part.CHUNK_END and not line:
            self._part = _Part.CHUNK_SIZE
        elif self._part is _Part.CHUNK_SIZE and (found := re.fullmatch(b"([0-9a-fA-F]{1,15})(;.*)?", line)):
            self._left = int(found[1], 16)
            self._part = _Part.CHUNK if self._left else _Part.TRAILER
        else:
            raise malformed("an invalid chunk")


class RowParser:
    """Lines of JSON. With `has_bytes`, a row that has the member `size` is followed by that many bytes."""

    def __init__(self, has_bytes: bool) -> None:
        self.buffer = bytearray()
        self._has_bytes, self._searched = has_bytes, 0
        self._row: Document | None = None

    def next(self) -> tuple[Document, bytes] | None:
        while self._row is None:
            end = self.buffer.find(b"\n", self._searched, MAX_ROW_BYTES)
            self._searched = len(self.buffer) if end < 0 else 0
            if self._searched >= MAX_ROW_BYTES:
                raise TooLarge("a row of the stream is larger than 32 MiB, which is the limit")
            if end < 0:
                return None
            line = _take(self.buffer, end + 1)
            self._row = parse(line) if line.strip() else None  # an empty line keeps the connection alive
        size = member(self._row, "size", int) if self._has_bytes else 0
        if not 0 <= size <= MAX_ROW_BYTES:
            raise malformed("a row with an invalid size")
        if len(self.buffer) < size:
            return None
        row, self._row = self._row, None
        return row, _take(self.buffer, size)


@dataclass(frozen=True)
class Frame:
    type: Literal["data", "end", "message"]
    data: bytes = b""
    message: Document = field(default_factory=dict)


def take_frame(buffer: bytearray) -> Frame | None:
    """Raises the error in an error frame."""
    if len(buffer) < _FRAME_HEAD_BYTES:
        return None
    kind, size = chr(buffer[0]), int.from_bytes(buffer[1:_FRAME_HEAD_BYTES])
    if kind not in "DEMX" or size > MAX_FRAME_BYTES:
        raise malformed("an invalid frame")
    if len(buffer) < _FRAME_HEAD_BYTES + size:
        return None
    del buffer[:_FRAME_HEAD_BYTES]
    body = _take(buffer, size)
    if kind in "DE":
        return Frame("data", body) if kind == "D" else Frame("end")
    message = parse(body)
    if kind == "X":
        raise node_error(message.get("code"), message.get("message"), message.get("detail"))
    return Frame("message", message=message)

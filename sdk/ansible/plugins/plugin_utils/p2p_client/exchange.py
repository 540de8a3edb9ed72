"""One HTTP request and its response on an open connection."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from urllib.parse import quote, urlencode

from .documents import Document, malformed, parse
from .errors import P2PError, TooLarge, error_in
from .parsers import Head, ResponseParser, RowParser
from .waiting import after
from .wire import Wire

MAX_RESPONSE_BYTES = 64 * 1024 * 1024


def path_of(*segments: str, query: Iterable[tuple[str, object]] = ()) -> str:
    text = urlencode(list(query), quote_via=quote)
    return "".join("/" + quote(segment, safe="") for segment in segments) + (text and "?" + text)


@dataclass(frozen=True)
class Request:
    method: str
    path: str
    body: bytes = b""
    headers: str = ""
    is_idempotent: bool = False  # it may be sent again although it may have arrived
    is_streamed: bool = False  # the body of a successful response is left to the caller
    content_type: str = "application/json"


class Response:
    def __init__(self, wire: Wire, parser: ResponseParser, head: Head) -> None:
        self.wire, self.parser, self.head = wire, parser, head
        self.document: Document = {}
        self._rows = RowParser(has_bytes=head.fields.get("content-type") == "application/octet-stream")

    async def _piece(self, deadline: float) -> bytes:
        """Empty at the end."""
        while not (piece := self.parser.body()) and not self.parser.has_ended:
            self.parser.buffer += await self.wire.read(deadline)
        return piece

    async def read_document(self, deadline: float) -> None:
        body = bytearray()
        while piece := await self._piece(deadline):
            body += piece
            if len(body) > MAX_RESPONSE_BYTES:
                raise TooLarge(f"the response from {self.wire.name} is larger than 64 MiB", "request less data")
        self.document = parse(body) if body else {}

    async def next_row(self, max_silence: float | None) -> tuple[Document, bytes]:
        """Every stream has a last row that says so. Its end before that is a lost connection."""
        while (row := self._rows.next()) is None:
            piece = await self._piece(after(max_silence))
            if not piece:
                raise self.wire.lost("the stream has ended early")
            self._rows.buffer += piece
        return row

    def error(self) -> P2PError | None:
        if self.head.status < 300:
            return None
        problem = self.document["error"] if isinstance(self.document.get("error"), dict) else self.document
        return error_in(problem) if "code" in problem else malformed(f"status {self.head.status} without an error code")

    @property
    def leaves_wire_usable(self) -> bool:
        return (self.parser.has_ended and not self.parser.buffer and not self.wire.unsent and not self.wire.is_broken
                and self.head.fields.get("connection", "").lower() != "close")


async def exchange(wire: Wire, request: Request, token: str, deadline: float) -> Response:
    head = f"{request.method} {request.path} HTTP/1.1\r\nHost: {wire.name}\r\n{request.headers}"
    if token:
        head += f"Authorization: Bearer {token}\r\n"
    if request.body:
        head += f"Content-Type: {request.content_type}\r\n"
    if request.body or request.method != "GET":
        head += f"Content-Length: {len(request.body)}\r\n"
    wire.unsent += head.encode() + b"\r\n" + request.body
    parser = ResponseParser()
    while (found := parser.head()) is None:
        parser.buffer += await wire.read(deadline)
    response = Response(wire, parser, found)
    if not request.is_streamed or found.status >= 300:
        await response.read_document(deadline)
    return response

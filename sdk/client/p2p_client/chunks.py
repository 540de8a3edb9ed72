"""Uploads only those chunks of a service's package that the node lacks (docs/protocol/packages.md)."""

from __future__ import annotations

import hashlib
from collections.abc import Iterator
from typing import IO, NamedTuple

from .documents import Document
from .errors import NotFound, Unavailable
from .exchange import Request, path_of
from .packages import CHECK_SECONDS, PIECE_BYTES, Package, upload
from .session import Session
from .waiting import blocking

_MIN_CHUNK_BYTES, _MAX_CHUNK_BYTES = 32 * 1024, 256 * 1024
_WHOLE_PACKAGE_BYTES = 1024 * 1024  # up to this size, a package is sent whole
_MAX_ROUNDS = 4  # more than one is needed if a stored chunk was damaged, or another coordinator has taken over
_SEED = int.from_bytes(hashlib.sha256(b"package chunks").digest(), "little")
_BIT_OF_BYTE = bytes(b"01"[_SEED >> value & 1] for value in range(256))
_CUT_PATTERN = b"0000101100111101"


class Chunk(NamedTuple):
    offset: int
    size: int
    id: bytes


def cut(content: IO[bytes]) -> Iterator[Chunk]:
    """At the same places as the command line, so that either can reuse the other's chunks."""
    content.seek(0)
    offset, pending, bits = 0, b"", b""
    while True:
        more = content.read(_MAX_CHUNK_BYTES - len(pending))
        pending, bits = pending + more, bits + more.translate(_BIT_OF_BYTE)
        if not pending:
            return
        found = bits.find(_CUT_PATTERN, _MIN_CHUNK_BYTES - len(_CUT_PATTERN))
        size = len(pending) if found < 0 else found + len(_CUT_PATTERN)
        yield Chunk(offset, size, hashlib.sha256(pending[:size]).digest()[:16])
        offset, pending, bits = offset + size, pending[size:], bits[size:]


def _take_batch(content: IO[bytes], chunks: list[Chunk]) -> bytes:
    """Removes its chunks from `chunks`. The node compresses them."""
    batch = b""
    while chunks and len(batch) < PIECE_BYTES:
        chunk = chunks.pop(0)
        content.seek(chunk.offset)
        batch += b"p" + chunk.size.to_bytes(4, "big") + content.read(chunk.size)
    return batch


async def _put(session: Session, path: str, body: bytes, seconds: float | None = None) -> Document:
    request = Request("PUT", path, body, is_idempotent=True, content_type="application/octet-stream")
    return (await session.send(request, seconds)).document


async def upload_changes(session: Session, package: Package) -> None:
    """A node that is too old for chunks gets the whole package."""
    if package.size <= _WHOLE_PACKAGE_BYTES:
        return await upload(session, package)
    chunks = await blocking(lambda: list(cut(package.content)))
    index = b"".join(chunk.size.to_bytes(4, "big") + chunk.id for chunk in chunks)
    for attempt in range(_MAX_ROUNDS + 1):
        try:
            progress = await _put(session, path_of("packages", package.sha256, "index"), index,
                                  max(session.settings.timeout, CHECK_SECONDS))
        except NotFound:
            return await upload(session, package)
        if progress.get("complete"):
            return None
        numbers = progress.get("missing")
        if attempt == _MAX_ROUNDS or not isinstance(numbers, list):
            break
        wanted = {number for number in numbers if isinstance(number, int)}
        missing = [chunk for number, chunk in enumerate(chunks) if number in wanted]
        while missing:
            await _put(session, "/package-chunks", await blocking(lambda: _take_batch(package.content, missing)))
    raise Unavailable(f"{package.name}: the node did not store the package", "check that node's log")

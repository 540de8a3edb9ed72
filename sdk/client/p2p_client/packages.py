"""Reads the package files of an upgrade, and uploads these and the packages of services to the node."""

from __future__ import annotations

import contextlib
import hashlib
import io
import os
from typing import IO, NamedTuple

from .documents import Document, member
from .errors import Conflict, InvalidParams, NotFound, TooLarge, Unavailable
from .exchange import Request, path_of
from .local_files import reason
from .session import Session
from .waiting import blocking

SMALL_PACKAGE_BYTES = 64 * 1024 * 1024
CHECK_SECONDS = 300  # for the node to verify a larger package, or to copy one to the other coordinators
_MAX_RESTARTS = 3
PIECE_BYTES = 256 * 1024  # even a slow link carries one within the time limit of a request
_MAX_NAME_BYTES = 255
_DEB, _RPM, _GZIP = b"!<arch>\ndebian-binary", b"\xed\xab\xee\xdb", b"\x1f\x8b"


class Package(NamedTuple):
    name: str
    sha256: str
    size: int
    content: IO[bytes]


def _read(path: str, is_previous: bool) -> Package:
    try:
        with open(path, "rb") as file:
            content = file.read(SMALL_PACKAGE_BYTES + 1)
    except OSError as error:
        raise InvalidParams(f"{path}: {reason(error)}") from None
    if len(content) > SMALL_PACKAGE_BYTES:
        raise TooLarge(f"{path}: is larger than 64 MiB")
    if is_previous and not content.startswith(_RPM):
        raise InvalidParams(f"{path}: is not an rpm, and other packages need no `previous`")
    if not content.startswith((_DEB, _RPM, _GZIP)):
        raise InvalidParams(f"{path}: is not a Debian package, an rpm or a .tar.gz archive")
    return Package(os.path.basename(path), hashlib.sha256(content).hexdigest(), len(content), io.BytesIO(content))


async def read_packages(paths: list[str], is_previous: bool = False) -> list[Package]:
    found = await blocking(lambda: [_read(path, is_previous) for path in paths], may_abandon=True)
    return list({package.sha256: package for package in found}.values())


def job_name(packages: list[Package]) -> str:
    name = ", ".join(package.name for package in packages).encode(errors="replace")
    return name.decode() if len(name) <= _MAX_NAME_BYTES else name[:_MAX_NAME_BYTES - 3].decode(errors="ignore") + "..."


async def _send_piece(session: Session, package: Package, offset: int) -> Document:
    package.content.seek(offset)
    piece = await blocking(lambda: package.content.read(PIECE_BYTES))
    path = path_of("packages", package.sha256, query=[("offset", offset), ("size", package.size)])
    is_last_of_large = offset + len(piece) >= package.size > SMALL_PACKAGE_BYTES
    response = await session.send(Request("PUT", path, piece, is_idempotent=True, content_type="application/octet-stream"),
                                  max(session.settings.timeout, CHECK_SECONDS) if is_last_of_large else None)
    if not response.document.get("complete") and member(response.document, "received", int) <= offset:
        raise Unavailable(f"{package.name}: {response.wire.name} did not store the package", "check that node's log")
    return response.document


async def upload(session: Session, package: Package) -> None:
    """Resumes after what the node already has."""
    progress: Document = {}
    with contextlib.suppress(NotFound):
        progress = await session.get(path_of("packages", package.sha256))
    restarts = 0
    while not progress.get("complete"):
        try:
            progress = await _send_piece(session, package, member(progress, "received", int))
        except Conflict as error:  # another coordinator has taken over, and lacks the earlier pieces
            progress, restarts = error.detail, restarts + 1
            if "received" not in progress or restarts > _MAX_RESTARTS:
                raise

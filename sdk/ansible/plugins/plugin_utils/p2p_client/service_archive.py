"""Writes a service's package. Its hash is the version, so it has exactly the bytes that libarchive writes for the command line.

The module tarfile writes long names and the end of an archive differently.
"""

from __future__ import annotations

import contextlib
import hashlib
import os
import stat
import struct
import sys
import tempfile
from collections.abc import Generator, Iterator
from typing import IO

from .errors import Conflict, InvalidParams
from .local_files import open_source, reason
from .packages import Package
from .service_folder import MAX_PACKAGE_BYTES, Entry, ServiceFolder
from .waiting import blocking

_BLOCK, _NAME_BYTES = 512, 100
_PIECE_BYTES = 1024 * 1024  # an interrupt takes effect between two pieces
_MEMORY_BYTES = 16 * 1024 * 1024
_TYPE_FLAGS: dict[int, bytes] = {stat.S_IFREG: b"0", stat.S_IFLNK: b"2", stat.S_IFDIR: b"5"}


def spool_file() -> IO[bytes]:
    """Not in /tmp, which is often in memory."""
    folder = None if sys.platform == "win32" else os.environ.get("TMPDIR") or "/var/tmp"
    return tempfile.SpooledTemporaryFile(_MEMORY_BYTES, dir=folder)


def _block(name: bytes, flag: bytes, mode: int, size: int, target: bytes, user: bytes = b"", group: bytes = b"") -> bytes:
    before = struct.pack("100s", name) + b"%07o\0%07o\0%07o\0%011o\0%011o\0" % (mode, 0, 0, size, 0)
    rest = struct.pack("c100s8s32s32s183x", flag, target, b"ustar  ", user, group)
    return before + b"%06o\0 " % sum(before + b" " * 8 + rest) + rest


def _long_name(flag: bytes, name: bytes, target: bytes) -> bytes:
    if len(name) <= _NAME_BYTES:
        return b""
    size = len(name) + 1
    return _block(b"././@LongLink", flag, 0, size, target, b"root", b"wheel") + name + bytes(1 + -size % _BLOCK)


def _header(entry: Entry, size: int = 0) -> bytes:
    name, target = os.fsencode(entry.path + "/" if entry.kind == stat.S_IFDIR else entry.path), os.fsencode(entry.target)
    long_names = _long_name(b"K", target, target) + _long_name(b"L", name, target)
    return long_names + _block(name, _TYPE_FLAGS[entry.kind], entry.mode, size, target)


def _file(entry: Entry, path: str) -> Iterator[bytes]:
    try:
        with open_source(path, follows_link=False) as file:
            before = os.fstat(file.fileno())
            size = left = before.st_size
            yield _header(entry, size)
            while left:
                if not (piece := file.read(min(left, _PIECE_BYTES))):
                    raise InvalidParams(f"{path} was changed while it was packed", "try again")
                left -= len(piece)
                yield piece
            after = os.fstat(file.fileno())
            if (after.st_size, after.st_mtime_ns) != (size, before.st_mtime_ns):
                raise Conflict(f"{entry.path}: it was written while it was packed, so the package may have a mix of its old and "
                               "new content", "deploy again when it is complete, or list it in .deployignore")
            yield bytes(-size % _BLOCK)
    except OSError as error:
        raise InvalidParams(f"{path} cannot be read: {reason(error)}") from None


def _pieces(folder: ServiceFolder) -> Generator[bytearray, None, None]:
    piece = bytearray()
    for entry in folder.entries:
        for part in _file(entry, folder.source(entry)) if entry.kind == stat.S_IFREG else [_header(entry)]:
            piece += part
            if len(piece) >= _PIECE_BYTES:
                yield piece
                piece = bytearray()
    yield piece + bytes(2 * _BLOCK)


async def pack(folder: ServiceFolder, spool: IO[bytes]) -> Package:
    digest, pieces = hashlib.sha256(), _pieces(folder)

    def write_piece() -> bool:
        piece = next(pieces, b"")
        digest.update(piece)
        try:
            spool.write(piece)
            spool.flush()
        except OSError as error:
            raise InvalidParams(f"{folder.name}: cannot write its package to a temporary file: {reason(error)}",
                                "set TMPDIR to a folder that has room for it") from None
        return bool(piece)

    with contextlib.closing(pieces):
        while await blocking(write_piece):
            if spool.tell() > MAX_PACKAGE_BYTES:
                raise folder.too_large("1 GiB")
    return Package(folder.name, digest.hexdigest(), spool.tell(), spool)

"""Reads files of this machine for a copy, piece by piece, so that other tasks run and an interrupt is prompt."""

from __future__ import annotations

import errno
import hashlib
import os
import stat
import sys
from io import FileIO

from .copy_messages import PIECE_BYTES
from .waiting import blocking, sleep

ACL, CAPABILITIES = "system.posix_acl_access", "security.capability"
_NAME_SURROGATE = 0x20000000  # in the tag of a reparse point of Windows that stands for another file


def attribute_names(file: int | str) -> list[str]:
    try:
        return os.listxattr(file) if hasattr(os, "listxattr") else []
    except OSError as error:
        if error.errno != errno.ENOTSUP:
            raise
        return []


def has_holes(facts: os.stat_result) -> bool:
    return sys.platform != "win32" and facts.st_blocks * 512 < facts.st_size


def is_link(facts: os.stat_result) -> bool:
    """Also a junction of Windows."""
    return stat.S_ISLNK(facts.st_mode) or bool(getattr(facts, "st_reparse_tag", 0) & _NAME_SURROGATE)


def open_source(path: str, follows_link: bool = True) -> FileIO:
    """It does not wait if a named pipe has taken the place of the file."""
    if sys.platform == "win32":
        return open(path, "rb", 0)
    extra = os.O_NONBLOCK | os.O_NOCTTY | (0 if follows_link else os.O_NOFOLLOW)
    return open(path, "rb", 0, opener=lambda name, flags: os.open(name, flags | extra))


def reason(error: OSError) -> str:
    return error.strerror or str(error)


class HashingReader:
    """Reads a file from its beginning."""

    def __init__(self, fd: int) -> None:
        self.size = 0
        self._fd, self._sum = fd, hashlib.sha256()

    @property
    def sha256(self) -> str:
        return self._sum.hexdigest()

    def _read(self, count: int) -> bytes:
        if sys.platform == "win32":
            os.lseek(self._fd, self.size, os.SEEK_SET)
            piece = os.read(self._fd, count)
        else:
            piece = os.pread(self._fd, count, self.size)
        self._sum.update(piece)
        self.size += len(piece)
        return piece

    async def read(self, end: int | None) -> bytes:
        """Empty at the byte `end`, or at the end of the file."""
        count = PIECE_BYTES if end is None else min(PIECE_BYTES, end - self.size)
        if count == PIECE_BYTES:
            await sleep(0)
        return await blocking(lambda: self._read(count)) if count else b""

    async def skip_to(self, end: int | None) -> str:
        """The hash of all that has been read."""
        while await self.read(end):
            pass
        return self.sha256

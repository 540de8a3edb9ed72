"""What a download does to the file that it replaces, as in docs/reference/copying.md. All functions block, and raise OSError."""

from __future__ import annotations

import contextlib
import errno
import hashlib
import os
import re
import signal
import stat
import subprocess
import tempfile
from typing import BinaryIO, NamedTuple

from .copy_messages import PIECE_BYTES
from .local_files import ACL, CAPABILITIES, attribute_names, has_holes

_ZEROS = bytes(4096)
_MAX_VALIDATION_SECONDS = 300
_MAX_VALIDATION_OUTPUT = 2000


class WriteOptions(NamedTuple):
    in_place: bool = False
    backup: bool = False
    validate: str | None = None


class Claims:
    """What one copy writes into each existing file, so that it does not undo this through another hard link."""

    def __init__(self) -> None:
        self._first: dict[tuple[int, int], tuple[str, str]] = {}

    def add(self, file: os.stat_result, path: str, sha256: str) -> None:
        other, contents = self._first.setdefault((file.st_dev, file.st_ino), (path, sha256))  # atomic
        if contents != sha256:
            raise OSError(f"not written, because it is the same file as {other}, and their sources differ; "
                          "copy only one of them, or remove the link")


def append(file: BinaryIO, data: bytes, is_sparse: bool) -> None:
    if not is_sparse:
        file.write(data)
        return
    for at in range(0, len(data), len(_ZEROS)):
        if _ZEROS.startswith(block := data[at:at + len(_ZEROS)]):
            file.seek(len(block), os.SEEK_CUR)
        else:
            file.write(block)
    file.truncate()


def copy_contents(source: BinaryIO, target: BinaryIO) -> None:
    facts = os.fstat(source.fileno())
    if has_holes(facts):
        disk, more = os.fstatvfs(target.fileno()), facts.st_blocks - os.fstat(target.fileno()).st_blocks
        if disk.f_blocks and more * 512 > disk.f_bavail * disk.f_frsize:
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        target.truncate(0)
    elif facts.st_size and hasattr(os, "posix_fallocate"):  # so that a full disk leaves the old contents
        size = os.fstat(target.fileno()).st_size
        try:
            os.posix_fallocate(target.fileno(), 0, facts.st_size)
        except OSError as error:
            target.truncate(size)
            if error.errno in (errno.ENOSPC, errno.EDQUOT):
                raise
    while piece := source.read(PIECE_BYTES):
        append(target, piece, has_holes(facts))
    target.truncate()
    os.fsync(target.fileno())


def inherit(old: int, new: int, bits: int = 0o7777, only_acl: bool = False) -> None:
    """The owner, these bits of the mode, and the extended attributes. Capabilities belong to the old contents."""
    facts = os.fstat(old)
    os.fchown(new, facts.st_uid, facts.st_gid)
    if ACL in attribute_names(new):  # the folder's default, which the old file may not have
        os.removexattr(new, ACL)
    for name in attribute_names(old):
        if name == ACL or not (only_acl or name in (CAPABILITIES, "security.ima", "security.evm")):
            os.setxattr(new, name, os.getxattr(old, name))
    os.fchmod(new, facts.st_mode & bits)


def inherit_through_link(folder: int, name: str, new: int, mode: int) -> None:
    """The file that replaces a link gets no permission that the file behind the link lacks."""
    try:
        behind = os.stat(name, dir_fd=folder)
        if os.lstat(name, dir_fd=folder).st_uid not in (0, os.geteuid()):  # it must not choose who gets the file
            mode &= 0o700
        elif stat.S_ISREG(behind.st_mode):
            with open(os.open(name, os.O_RDONLY | os.O_NONBLOCK, dir_fd=folder), "rb") as old:
                return inherit(old.fileno(), new, mode, only_acl=True)
    except OSError as error:
        if error.errno not in (errno.ENOENT, errno.ENOTDIR, errno.ELOOP):
            mode &= 0o700
    os.fchmod(new, mode)


def back_up(folder: int, name: str, is_link: bool) -> str:
    """Returns a remark with the name of the backup."""
    number = 0
    while True:
        number += 1
        backup = f"{name}.~{number}~"
        with contextlib.suppress(FileExistsError):
            if is_link:
                os.symlink(os.readlink(name, dir_fd=folder), backup, dir_fd=folder)
            else:
                _copy_beside(folder, name, backup)
            os.fsync(folder)
            return f"backup in {backup}"


def _copy_beside(folder: int, name: str, backup: str) -> None:
    with (open(os.open(name, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=folder), "rb") as old,
          open(os.open(backup, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600, dir_fd=folder), "wb") as copy):
        try:
            inherit(old.fileno(), copy.fileno(), 0o777)
            copy_contents(old, copy)
        except OSError:
            os.unlink(backup, dir_fd=folder)
            raise


def _digest(path: str) -> bytes:
    digest = hashlib.sha256()
    with open(path, "rb") as file:
        while piece := file.read(PIECE_BYTES):
            digest.update(piece)
    return digest.digest()


def validate(command: str, folder: int, path: str) -> None:
    """The command gets a path that needs no quotes, because the node has chosen parts of it."""
    before = _digest(path)
    if not re.fullmatch("[A-Za-z0-9/._-]+", path):
        path = f"/proc/self/fd/{folder}/{os.path.basename(path)}"
    with (tempfile.TemporaryFile() as output,
          subprocess.Popen(["/bin/sh", "-c", command.replace("%s", path)], stdin=subprocess.DEVNULL, stdout=output,
                           stderr=output, pass_fds=[folder], start_new_session=True) as process):
        try:
            if process.wait(_MAX_VALIDATION_SECONDS) == 0 and _digest(path) == before:
                return
            why = f"exited with status {process.returncode}" if process.returncode else "changed the new file"
        except subprocess.TimeoutExpired:
            why = f"did not finish within {_MAX_VALIDATION_SECONDS} s"
        finally:
            if process.returncode is None:
                os.killpg(process.pid, signal.SIGKILL)
        begin = output.seek(max(0, output.seek(0, os.SEEK_END) - _MAX_VALIDATION_OUTPUT))
        said = output.read(_MAX_VALIDATION_OUTPUT).decode(errors="replace").strip()
        raise OSError(f"not written, because the command of validate {why}: {'...' if begin else ''}{said}")

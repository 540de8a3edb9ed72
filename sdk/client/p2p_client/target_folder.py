"""Writes what a node sends into a folder of this machine, and nowhere else.

Every name is resolved from a descriptor of the folder, one part at a time and without following links. A file is written
under a hidden name, and renamed when it is verified and on disk. All functions block, and raise OSError.
"""

from __future__ import annotations

import contextlib
import errno
import hashlib
import os
import stat
from collections.abc import Iterator
from io import BufferedReader

_FOLDER = os.O_RDONLY | os.O_DIRECTORY
MIN_RESUMED_BYTES = 1 << 20  # smaller files are sent again, and leave nothing behind


def _hidden_name() -> str:
    return f".p2p-part-{os.urandom(8).hex()}"


def _kept_name(name: str) -> str:
    """Differs from the command line's name, under which a running copy writes."""
    return f".p2p-part-{hashlib.sha256(os.fsencode(name)).hexdigest()[:24]}"


def _existing(folder: int, name: str) -> os.stat_result | None:
    """A file or a link. Nothing else is ever replaced."""
    try:
        facts = os.stat(name, dir_fd=folder, follow_symlinks=False)
    except FileNotFoundError:
        return None
    if not stat.S_ISREG(facts.st_mode) and not stat.S_ISLNK(facts.st_mode):
        raise OSError("not replaced, because it is a folder, a device, a socket or a named pipe")
    return facts


def _open_file(folder: int, name: str) -> BufferedReader:
    return open(os.open(name, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=folder), "rb")


def _copy_extended_attributes(old: int, new: int) -> None:
    """They include the ACL. Capabilities belong to the old contents."""
    try:
        names = os.listxattr(old) if hasattr(os, "listxattr") else []
    except OSError as error:
        if error.errno != errno.ENOTSUP:
            raise
        return
    for name in set(names) - {"security.capability"}:
        os.setxattr(new, name, os.getxattr(old, name))


class IncomingFile:
    def __init__(self, folder: int, name: str, mode: int) -> None:
        self.size = 0
        self._sum = hashlib.sha256()
        self._name, self._hidden = name, _hidden_name()
        self._old = old if (old := _existing(folder, name)) and stat.S_ISREG(old.st_mode) else None
        fd = os.open(self._hidden, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600 if self._old else mode, dir_fd=folder)
        self._file, self._folder = open(fd, "wb"), os.dup(folder)

    @property
    def sha256(self) -> str:
        return self._sum.hexdigest()

    def write(self, data: bytes) -> None:
        self._file.write(data)
        self._sum.update(data)
        self.size += len(data)

    def commit(self) -> str:
        """Says what has changed; nothing if the old file has the same contents."""
        self._file.flush()
        if self._old:
            with _open_file(self._folder, self._name) as old:
                if self._old.st_size == self.size and hashlib.file_digest(old, "sha256").hexdigest() == self.sha256:
                    return ""
                os.fchown(self._file.fileno(), self._old.st_uid, self._old.st_gid)
                _copy_extended_attributes(old.fileno(), self._file.fileno())
            os.fchmod(self._file.fileno(), stat.S_IMODE(self._old.st_mode))
        os.fsync(self._file.fileno())
        os.rename(self._hidden, self._name, src_dir_fd=self._folder, dst_dir_fd=self._folder)
        os.fsync(self._folder)
        return "contents" if self._old else "new file"

    def keep(self) -> None:
        """Leaves what has arrived for the next copy. After a failure, that starts from the beginning."""
        with contextlib.suppress(OSError):
            self._file.flush()
            os.fchmod(self._file.fileno(), 0o600)
            os.rename(self._hidden, _kept_name(self._name), src_dir_fd=self._folder, dst_dir_fd=self._folder)

    def remove_kept(self) -> None:
        with contextlib.suppress(OSError):
            os.unlink(_kept_name(self._name), dir_fd=self._folder)

    def close(self) -> None:
        """Removes the hidden file, unless it was renamed."""
        with contextlib.suppress(OSError):
            self._file.close()
        with contextlib.suppress(OSError):
            os.unlink(self._hidden, dir_fd=self._folder)
        os.close(self._folder)


class TargetFolder:
    def __init__(self, path: str, subfolder: str, may_create: bool) -> None:
        """Nothing is created before the first entry."""
        self._path, self._subfolder, self._may_create = path, subfolder, may_create

    def shown(self, path: str) -> str:
        return os.path.join(self._path, self._subfolder, path)

    @contextlib.contextmanager
    def _parent(self, path: str, root_mode: int = 0o777) -> Iterator[tuple[int, str]]:
        parts = [*filter(None, [self._subfolder]), *path.split("/")]
        if "/" in self._subfolder or {"", ".", ".."} & set(parts):
            raise OSError("refused, because the path leaves the target folder")
        if self._may_create:
            with contextlib.suppress(FileExistsError):
                os.mkdir(self._path, 0o777 if self._subfolder else root_mode)
        folder = os.open(self._path or ".", _FOLDER)
        try:
            if self._subfolder:
                with contextlib.suppress(FileExistsError):
                    os.mkdir(self._subfolder, root_mode, dir_fd=folder)
            for part in parts[:-1]:
                folder, outer = os.open(part, _FOLDER | os.O_NOFOLLOW, dir_fd=folder), folder
                os.close(outer)
            yield folder, parts[-1]
        finally:
            os.close(folder)

    def create(self, mode: int) -> None:
        """For the contents of a folder with this mode, which may be all that keeps them private."""
        with self._parent("name", mode | 0o700):
            pass

    def add_folder(self, path: str, mode: int) -> str:
        """Says what has changed."""
        with self._parent(path) as (folder, name):
            try:
                os.mkdir(name, mode | 0o700, dir_fd=folder)
                return "new folder"
            except FileExistsError:
                os.close(os.open(name, _FOLDER | os.O_NOFOLLOW, dir_fd=folder))
                return ""

    def add_link(self, path: str, target: str) -> str:
        with self._parent(path) as (folder, name):
            old = _existing(folder, name)
            if old and stat.S_ISLNK(old.st_mode) and os.readlink(name, dir_fd=folder) == target:
                return ""
            hidden = _hidden_name()
            os.symlink(target, hidden, dir_fd=folder)
            try:
                os.rename(hidden, name, src_dir_fd=folder, dst_dir_fd=folder)
            except OSError:
                os.unlink(hidden, dir_fd=folder)
                raise
            return "link" if old else "new link"

    def open_if_size(self, path: str, size: int | None) -> BufferedReader | None:
        """The existing file, if it has this size."""
        with self._parent(path) as (folder, name):
            old = _existing(folder, name)
            return _open_file(folder, name) if old and stat.S_ISREG(old.st_mode) and old.st_size == size else None

    def open_kept(self, path: str) -> BufferedReader | None:
        """What an earlier copy of this user has left."""
        with self._parent(path) as (folder, name), contextlib.suppress(OSError):
            kept = _existing(folder, _kept_name(name))
            if kept and kept.st_uid == os.geteuid() and kept.st_nlink == 1:
                return _open_file(folder, _kept_name(name))
        return None

    def begin_file(self, path: str, mode: int) -> IncomingFile:
        with self._parent(path) as (folder, name):
            return IncomingFile(folder, name, mode)

"""Writes what a node sends into a folder of this machine, and nowhere else.

Every name is resolved from a descriptor of the folder, one part at a time and without following links. A file is written
under a hidden name, and renamed when it is verified and on disk. All functions block, and raise OSError.
"""

from __future__ import annotations

import contextlib
import hashlib
import os
import stat
from collections.abc import Iterator
from io import BufferedReader
from typing import BinaryIO, NamedTuple

from .local_files import CAPABILITIES, attribute_names
from .replacing import Claims, WriteOptions, append, back_up, copy_contents, inherit, inherit_through_link, validate

_CUT_LINKS = "its other hard links keep the old contents"
_FOLDER = os.O_RDONLY | getattr(os, "O_DIRECTORY", 0)  # windows_folder.py imports this module
_STAGING_FOLDER = "/var/tmp"  # for a hidden file that cannot be beside its target
MIN_RESUMED_BYTES = 1 << 20  # smaller files are sent again, and leave nothing behind


def hidden_name() -> str:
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


class Change(NamedTuple):
    text: str = ""  # empty: nothing has changed
    losses: tuple[str, ...] = ()


class IncomingFile:
    def __init__(self, folder: int, path: str, mode: int, is_sparse: bool, options: WriteOptions, claims: Claims) -> None:
        self.size = 0
        self._path, self._claims = path, claims
        self._sum = hashlib.sha256()
        self._place, self._name = os.path.split(path)
        self._hidden, self._is_sparse, self._options = hidden_name(), is_sparse, options
        old = _existing(folder, self._name)
        self._replaces_link = bool(old and stat.S_ISLNK(old.st_mode))
        self._old = None if self._replaces_link else old
        self._mode = self._allowed_mode(folder, mode) if self._replaces_link else mode
        self._is_elsewhere = self._old and options.in_place and not os.access(".", os.W_OK, dir_fd=folder, effective_ids=True)
        with contextlib.ExitStack() as opened:
            self._folder = self._staging = os.dup(folder)
            opened.callback(os.close, self._folder)
            if self._is_elsewhere:
                self._place, self._staging = _STAGING_FOLDER, os.open(_STAGING_FOLDER, _FOLDER)
                opened.callback(os.close, self._staging)
            fd = os.open(self._hidden, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600 if old else mode, dir_fd=self._staging)
            self._file: BinaryIO = open(fd, "wb")
            self._folders = opened.pop_all()

    def _allowed_mode(self, folder: int, mode: int) -> int:
        """An empty file shows what the umask or the default ACL leaves."""
        with open(os.open(self._hidden, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode, dir_fd=folder), "wb") as empty:
            os.unlink(self._hidden, dir_fd=folder)
            return os.fstat(empty.fileno()).st_mode & 0o777

    @property
    def sha256(self) -> str:
        return self._sum.hexdigest()

    def write(self, data: bytes) -> None:
        append(self._file, data, self._is_sparse)
        self._sum.update(data)
        self.size += len(data)

    def commit(self) -> Change:
        self._file.flush()
        losses = []
        if self._old:
            with _open_file(self._folder, self._name) as old:
                if self._old.st_size == self.size and hashlib.file_digest(old, "sha256").hexdigest() == self.sha256:
                    self._claim()
                    return Change()
                if CAPABILITIES in attribute_names(old.fileno()):
                    losses.append("loses its capabilities (restore them with setcap)")
                if self._options.in_place:
                    os.fchmod(self._file.fileno(), 0o700)
                else:
                    inherit(old.fileno(), self._file.fileno())
                    losses += [_CUT_LINKS] if self._old.st_nlink > 1 else []
        elif self._replaces_link:
            inherit_through_link(self._folder, self._name, self._file.fileno(), self._mode)
            losses.append("in place of a link")
        text = self._install()
        if self._old and self._old.st_mode & ~os.stat(self._name, dir_fd=self._folder).st_mode & 0o6000:
            losses.append("loses its set-ID bits")
        return Change(text, tuple(losses))

    def _claim(self) -> None:
        if self._old and self._options.in_place:
            self._claims.add(self._old, self._path, self.sha256)

    def _install(self) -> str:
        os.fsync(self._file.fileno())
        self._file.close()
        if self._options.validate:
            validate(self._options.validate, self._staging, os.path.join(os.path.realpath(self._place), self._hidden))
        self._claim()
        text = "contents" if self._old else "new file"
        if self._options.backup and (self._old or self._replaces_link):
            text += ", " + back_up(self._folder, self._name, self._replaces_link)
        if self._old and self._options.in_place:
            with (_open_file(self._staging, self._hidden) as new,
                  open(os.open(self._name, os.O_WRONLY | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=self._folder), "wb") as old):
                mode = os.fstat(old.fileno()).st_mode
                copy_contents(new, old)
                with contextlib.suppress(PermissionError):  # writing clears the set-ID bits; `commit` reports it
                    os.fchmod(old.fileno(), stat.S_IMODE(mode))
        else:
            os.rename(self._hidden, self._name, src_dir_fd=self._folder, dst_dir_fd=self._folder)
            os.fsync(self._folder)
        return text

    def keep(self) -> None:
        """Leaves what has arrived for the next copy. After a failure, that starts from the beginning."""
        if self._is_elsewhere:
            return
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
            os.unlink(self._hidden, dir_fd=self._staging)
        self._folders.close()


class TargetFolder:
    def __init__(self, path: str, subfolder: str, may_create: bool, options: WriteOptions = WriteOptions(),
                 claims: Claims | None = None) -> None:
        """Nothing is created before the first entry."""
        self._path, self._subfolder, self._may_create, self._options = path, subfolder, may_create, options
        self._claims = claims or Claims()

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

    def add_link(self, path: str, target: str) -> Change:
        with self._parent(path) as (folder, name):
            old = _existing(folder, name)
            if old and stat.S_ISLNK(old.st_mode) and os.readlink(name, dir_fd=folder) == target:
                return Change()
            if old and self._options.validate:
                raise OSError("not replaced by a link, which validate cannot check")
            remark = ", " + back_up(folder, name, stat.S_ISLNK(old.st_mode)) if old and self._options.backup else ""
            hidden = hidden_name()
            os.symlink(target, hidden, dir_fd=folder)
            try:
                os.rename(hidden, name, src_dir_fd=folder, dst_dir_fd=folder)
            except OSError:
                os.unlink(hidden, dir_fd=folder)
                raise
            if not old:
                return Change("new link")
            loss = "in place of a link" if stat.S_ISLNK(old.st_mode) else "in place of a file"
            return Change("link" + remark, (loss, _CUT_LINKS) if old.st_nlink > 1 else (loss,))

    def open_if_size(self, path: str, size: int | None) -> BufferedReader | None:
        """The existing file, if it has this size."""
        with self._parent(path) as (folder, name):
            old = _existing(folder, name)
            return _open_file(folder, name) if old and stat.S_ISREG(old.st_mode) and old.st_size == size else None

    def keep_file(self, path: str, sha256: str) -> None:
        """The existing file had the contents of its source when it was offered."""
        if self._options.in_place:
            with self._parent(path) as (folder, name):
                self._claims.add(os.lstat(name, dir_fd=folder), self.shown(path), sha256)

    def open_kept(self, path: str) -> BufferedReader | None:
        """What an earlier copy of this user has left."""
        with self._parent(path) as (folder, name), contextlib.suppress(OSError):
            kept = _existing(folder, _kept_name(name))
            if kept and kept.st_uid == os.geteuid() and kept.st_nlink == 1:
                return _open_file(folder, _kept_name(name))
        return None

    def begin_file(self, path: str, mode: int, is_sparse: bool) -> IncomingFile:
        with self._parent(path) as (folder, _):
            return IncomingFile(folder, self.shown(path), mode, is_sparse, self._options, self._claims)

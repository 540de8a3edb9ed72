"""What target_folder.py does, for Windows, which cannot resolve a name from the descriptor of a folder.

A node cannot lead a copy out of the folder, because no link is created or followed, and names with a special meaning are
refused. A new file gets the permissions of its folder. All functions block, and raise OSError.
"""

from __future__ import annotations

import contextlib
import hashlib
import itertools
import os
import re
import shutil
import stat
from io import BufferedReader

from .local_files import is_link
from .target_folder import Change, hidden_name

_FORBIDDEN = re.compile('[\0-\x1f<>:"/\\\\|?*\ud800-\udfff]')
_DEVICE = re.compile(r"(CON|PRN|AUX|NUL|CONIN\$|CONOUT\$|(COM|LPT)[0-9¹²³]) *(\..*)?", re.IGNORECASE)


def check_name(name: str) -> None:
    if found := _FORBIDDEN.search(name):
        why = "it is not UTF-8" if found[0] >= "\ud800" else f"it contains {found[0]!r}"
    elif not name or name[-1] in ". ":
        why = "it is empty, or ends with a dot or a space"
    elif _DEVICE.fullmatch(name):
        why = "it is the name of a device"
    else:
        return
    raise OSError(f"Windows cannot store the name {name!r}, because {why}; rename it, or fetch it alone under another name")


def _existing(path: str) -> os.stat_result | None:
    try:
        facts = os.lstat(path)
    except FileNotFoundError:
        return None
    if is_link(facts):
        raise OSError(f"not written, because {path} is a link or a junction")
    stored = os.path.basename(os.path.realpath(path))
    if stored.lower() != os.path.basename(path).lower():
        raise OSError(f"not written, because {path} is the short name of {stored}")
    return facts


def _existing_file(path: str) -> os.stat_result | None:
    facts = _existing(path)
    if facts and not stat.S_ISREG(facts.st_mode):
        raise OSError("not replaced, because it is a folder")
    return facts


def _make_folder(path: str) -> bool:
    """Whether it is new."""
    with contextlib.suppress(FileExistsError):
        os.mkdir(path)
        return True
    facts = _existing(path)
    if not facts or not stat.S_ISDIR(facts.st_mode):
        raise OSError(f"{path} is not a folder")
    return False


def _back_up(path: str) -> str:
    """Returns a remark with the name of the backup."""
    backup = next(name for number in itertools.count(1) if not os.path.lexists(name := f"{path}.~{number}~"))
    shutil.copyfile(path, backup)
    return f"backup in {os.path.basename(backup)}"


class WindowsFile:
    def __init__(self, path: str, backup: bool) -> None:
        self.size = 0
        self._path, self._backup, self._sum = path, backup, hashlib.sha256()
        self._old = _existing_file(path)
        self._hidden = os.path.join(os.path.dirname(path), hidden_name())
        self._file = open(self._hidden, "xb")

    @property
    def sha256(self) -> str:
        return self._sum.hexdigest()

    def write(self, data: bytes) -> None:
        self._file.write(data)
        self._sum.update(data)
        self.size += len(data)

    def commit(self) -> Change:
        if self._old and self._old.st_size == self.size:
            with open(self._path, "rb") as old:
                if hashlib.file_digest(old, "sha256").hexdigest() == self.sha256:
                    return Change()
        self._file.flush()
        os.fsync(self._file.fileno())
        self._file.close()  # an open file cannot be renamed
        remark = ", " + _back_up(self._path) if self._old and self._backup else ""
        os.replace(self._hidden, self._path)
        return Change("contents" + remark if self._old else "new file")

    def keep(self) -> None:
        """Nothing is kept, so the next copy starts from the beginning."""

    def remove_kept(self) -> None:
        """See `keep`."""

    def close(self) -> None:
        """Removes the hidden file, unless it was renamed."""
        with contextlib.suppress(OSError):
            self._file.close()
        with contextlib.suppress(OSError):
            os.unlink(self._hidden)


class WindowsFolder:
    def __init__(self, path: str, subfolder: str, may_create: bool, backup: bool) -> None:
        """Nothing is created before the first entry."""
        self._path, self._subfolder, self._may_create, self._backup = path, subfolder, may_create, backup
        self._spellings: dict[str, str] = {}  # of the paths of this copy, by their lower case

    def shown(self, path: str) -> str:
        """Without os.path.join, for which a name such as C:x discards the folder."""
        return os.path.join(self._path, "") + os.sep.join(filter(None, (self._subfolder, *path.split("/"))))

    def _place(self, path: str) -> str:
        parts = [*filter(None, [self._subfolder]), *path.split("/")]
        for part in parts:
            check_name(part)
        for spelled in itertools.accumulate(path.split("/"), "{}/{}".format):
            if (first := self._spellings.setdefault(spelled.lower(), spelled)) != spelled:
                raise OSError(f"not written, because Windows does not tell {spelled} from {first}; fetch it under another name")
        self.create(0)
        place = self._path
        for part in parts[:-1]:
            _existing(place := os.path.join(place, part))
        return os.path.join(place, parts[-1])

    def create(self, mode: int) -> None:
        if self._may_create and not os.path.isdir(self._path):
            with contextlib.suppress(FileExistsError):
                os.mkdir(self._path)
        if self._subfolder:
            check_name(self._subfolder)
            _make_folder(os.path.join(self._path, self._subfolder))

    def add_folder(self, path: str, mode: int) -> str:
        """Says what has changed."""
        return "new folder" if _make_folder(self._place(path)) else ""

    def add_link(self, path: str, target: str) -> Change:
        raise OSError("not copied, because symbolic links are not created on Windows; name it as a source to fetch its contents")

    def open_if_size(self, path: str, size: int | None) -> BufferedReader | None:
        """The existing file, if it has this size."""
        old = _existing_file(place := self._place(path))
        return open(place, "rb") if old and old.st_size == size else None

    def keep_file(self, path: str, sha256: str) -> None:
        """Only a copy in place has to remember the files that it leaves unchanged."""

    def open_kept(self, path: str) -> BufferedReader | None:
        return None

    def begin_file(self, path: str, mode: int, is_sparse: bool) -> WindowsFile:
        return WindowsFile(self._place(path), self._backup)

"""Finds what belongs in a service's package. It must agree with src/core/archive/package.cpp; a test compares both."""

from __future__ import annotations

import os
import re
import stat
import sys
from typing import NamedTuple

from .errors import InvalidParams, TooLarge
from .ignore_rules import IgnoreRules
from .local_files import is_link, open_source, reason

MAX_PACKAGE_BYTES = 1 << 30
_MAX_ENTRIES, _MAX_NAMES_BYTES, _MAX_DEPTH, _MAX_PATH_BYTES = 100_000, 40 << 20, 64, 2048
_MAX_SETTINGS_BYTES = 64 * 1024
_MAX_SOURCE_BYTES = 4 << 20
_DEPLOYED_MARK, _SETTINGS = ".deployed", "service.toml"
_MAIN_FILES = ("main.py", "main.cpp", "main.js", "main.mjs", "main.ts")
_DECLARED_NAME = re.compile(rb"""(?m)^[^#/=\n]*[ \t]SERVICE_NAME(?:[ \t:][^=\n]*)?=[ \t]*["']([a-z][a-z0-9_-]{0,63})["']""")


class Entry(NamedTuple):
    path: str  # in the package
    kind: int  # S_IFREG, S_IFDIR or S_IFLNK
    mode: int
    size: int = 0
    target: str = ""


def is_virtual_environment(folder: str) -> bool:
    return any(os.path.exists(os.path.join(folder, name)) for name in ("pyvenv.cfg", "conda-meta"))


def _mode(file: str, mode: int) -> int:
    """What other users may not read stays private. For all else, the umask does not count."""
    if sys.platform == "win32" and stat.S_ISREG(mode):  # which has no bit for what Linux can execute
        with open_source(file) as source:
            return 0o755 if source.read(4).startswith((b"#!", b"\x7fELF")) else 0o644
    if not mode & stat.S_IROTH:
        return mode & 0o750 | (stat.S_IRWXU if stat.S_ISDIR(mode) else stat.S_IRUSR)
    return 0o755 if stat.S_ISDIR(mode) or mode & stat.S_IXUSR else 0o644


def _entry(file: str, path: str, facts: os.stat_result) -> Entry:
    if path.count("/") >= _MAX_DEPTH:
        raise InvalidParams(f"{file} is more than {_MAX_DEPTH} folders deep", "move it, or list it in .deployignore")
    if len(os.fsencode(path)) > _MAX_PATH_BYTES:
        raise InvalidParams(f"{file} has a path of more than {_MAX_PATH_BYTES} bytes", "move it, or list it in .deployignore")
    if is_link(facts):
        return Entry(path, stat.S_IFLNK, 0o755, target=os.readlink(file).replace(os.sep, "/"))
    kind = stat.S_IFMT(facts.st_mode)
    if kind not in (stat.S_IFREG, stat.S_IFDIR):
        raise InvalidParams(f"{file} is neither a file nor a folder", "remove it, or list it in .deployignore")
    return Entry(path, kind, _mode(file, facts.st_mode), facts.st_size if kind == stat.S_IFREG else 0)


class ServiceFolder:
    """Creating it reads the disk."""

    def __init__(self, folder: str, name: str | None = None, settings_file: str | None = None) -> None:
        if not os.path.isdir(folder):
            raise InvalidParams(f"{folder}: no such folder", "specify the folder of a service, such as services/web_check")
        self.root = os.path.realpath(folder)
        self.name = os.path.basename(self.root) if name is None else name
        if not re.fullmatch(r"[a-z][a-z0-9_-]{0,63}", self.name):
            raise InvalidParams(f"{self.name}: invalid service name",
                                "choose one with name=, using a-z, 0-9, '_' and '-', starting with a letter")
        self._settings_source = self.file(_SETTINGS)
        self.entries: list[Entry] = []
        self.left_out: list[str] = []  # a folder ends with "/", and stands for all that is in it
        try:
            self._list("", IgnoreRules(self.root))
            own = _entry(self.root, ".", os.stat(self.root))
            if settings_file not in (None, _SETTINGS):
                self._replace_settings(str(settings_file))
            self._check()
            self.settings = self._read_settings()
            self.declared_names = {} if self.name == os.path.basename(self.root) else self._find_declared_names()
        except OSError as error:
            raise InvalidParams(f"{error.filename or folder} cannot be read: {reason(error)}") from None
        self.entries.sort(key=lambda entry: os.fsencode(entry.path))
        self.left_out.sort(key=os.fsencode)
        if not own.mode & stat.S_IROTH:
            self.entries.insert(0, own)

    def file(self, path: str) -> str:
        return os.path.join(self.root, *path.split("/"))

    def source(self, entry: Entry) -> str:
        """The file that has its content."""
        return self._settings_source if entry.path == _SETTINGS else self.file(entry.path)

    def too_large(self, limit: str) -> TooLarge:
        return TooLarge(f"{self.root} contains more than {limit}",
                        f"list the files that the service does not need in {self.file('.deployignore')}")

    def _list(self, inside: str, rules: IgnoreRules) -> None:
        for name in os.listdir(self.file(inside)):
            if name != _DEPLOYED_MARK:
                self._add(inside + name, rules)

    def _add(self, path: str, rules: IgnoreRules) -> None:
        file = self.file(path)
        try:
            facts = os.lstat(file)
        except FileNotFoundError:
            if os.path.basename(file) in os.listdir(os.path.dirname(file)):  # Windows says so of a path that is too long
                raise
            return
        is_folder = stat.S_ISDIR(facts.st_mode) and not is_link(facts)
        if rules.ignores(path, is_folder) or stat.S_ISSOCK(facts.st_mode) or (is_folder and is_virtual_environment(file)):
            self.left_out.append(path + "/" if is_folder else path)
            return
        if len(self.entries) >= _MAX_ENTRIES:
            raise self.too_large(f"{_MAX_ENTRIES} files")
        self.entries.append(_entry(file, path, facts))
        if is_folder:
            self._list(path + "/", rules)

    def _replace_settings(self, path: str) -> None:
        if not re.fullmatch(r"(?!-)[A-Za-z0-9_./-]{1,200}", path) or {"", ".."} & set(path.split("/")):
            raise InvalidParams("file: expected a path inside the service's folder, such as worker.toml, "
                                "made of letters, digits and _ - . /")
        facts = os.stat(self.file(path))
        if not stat.S_ISREG(facts.st_mode):
            raise InvalidParams(f"{self.file(path)} is not a file")
        if any(entry.path == _SETTINGS and entry.kind == stat.S_IFDIR for entry in self.entries):
            raise InvalidParams(f"{self.file(_SETTINGS)} is a folder", "remove it, or list it in .deployignore")
        self._settings_source = os.path.realpath(self.file(path))
        self.entries = [entry for entry in self.entries if entry.path != _SETTINGS]
        self.entries.append(_entry(self._settings_source, _SETTINGS, facts))

    def _find_declared_names(self) -> dict[str, str]:
        """The values of SERVICE_NAME in the main files, each with its file. The code is not run."""
        found = {}
        for entry in self.entries:
            if entry.path in _MAIN_FILES and os.path.isfile(self.source(entry)):
                with open_source(self.source(entry)) as file:
                    found.update({name.decode(): entry.path for name in _DECLARED_NAME.findall(file.read(_MAX_SOURCE_BYTES))})
        return found

    def _check(self) -> None:
        if not self.entries:
            raise InvalidParams(f"{self.root} is empty: there is nothing to deploy")
        if sum(entry.size for entry in self.entries) > MAX_PACKAGE_BYTES:
            raise self.too_large("1 GiB")
        if sum(len(os.fsencode(entry.path + entry.target)) for entry in self.entries) > _MAX_NAMES_BYTES:
            raise self.too_large("40 MiB of file names")
        packed = {self.root, *(self.file(entry.path) for entry in self.entries)}
        for entry in self.entries:
            if entry.kind == stat.S_IFLNK:
                self._check_link(entry, packed)

    def _check_link(self, link: Entry, packed: set[str]) -> None:
        """It must lead to something in the package, by a path that is right on other machines too."""
        file = self.file(link.path)
        leads = f"{file} is a symbolic link to {link.target}"
        try:
            os.stat(file)
        except OSError as error:
            raise InvalidParams(f"{leads}, which cannot be followed: {reason(error)}") from None
        real = os.path.realpath(file)
        if link.target.startswith("/") or os.path.isabs(link.target) or not (real + os.sep).startswith(self.root + os.sep):
            raise InvalidParams(f"{leads}, outside the service's folder", "replace it with a copy, or list it in .deployignore")
        if real not in packed:
            raise InvalidParams(f"{leads}, which is not part of the package", "list the link in .deployignore too")

    def _read_settings(self) -> str:
        """The text of service.toml. Empty if it is too large or not text, which the nodes report when they load it."""
        if not any(entry.path == _SETTINGS for entry in self.entries):
            return ""
        with open_source(self._settings_source) as file:
            content = file.read(_MAX_SETTINGS_BYTES + 1)
        try:
            return content.decode() if len(content) <= _MAX_SETTINGS_BYTES else ""
        except UnicodeDecodeError:
            return ""

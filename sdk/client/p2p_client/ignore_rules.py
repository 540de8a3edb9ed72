"""Which files stay out of a service's package. It must agree with src/core/archive/ignore_rules.cpp; a test compares both.

Names are bytes, as they are for fnmatch(3) in the C locale.
"""

from __future__ import annotations

import codecs
import os
import re
from typing import NamedTuple

from .errors import InvalidParams
from .local_files import open_source

_BUILT_IN = (rb".git .hg/ .svn/ __pycache__/ *.py[co] .mypy_cache/ .pytest_cache/ .ruff_cache/ .idea/ .vscode/ *~ .*.sw? .#* "
             rb"\#*# .DS_Store *.log *.pid").split()
_MAX_BYTES = 1024 * 1024  # each rule is tried on each file
_NEEDED_ESCAPES = b"\\*?[]#! "
_TOLERATED_ESCAPES = _NEEDED_ESCAPES + b".-_+,:;=@~^$%&(){}<>|'\"`"
_CLASSES = {b"alnum": b"0-9A-Za-z", b"alpha": b"A-Za-z", b"blank": b" \t", b"cntrl": b"\0-\x1f\x7f", b"digit": b"0-9",
            b"graph": b"!-~", b"lower": b"a-z", b"print": b" -~", b"punct": rb"!-/:-@\[-`{-~", b"space": b"\t-\r ",
            b"upper": b"A-Z", b"xdigit": b"0-9A-Fa-f"}
_TOKEN = re.compile(rb"\[(?P<negated>[!^]?+)(?P<set>\]?+(?:\[:[a-z]*:\]|\\.|[^\]\\])*+)\]|\\?.")
_SET_MEMBER = re.compile(rb"\[:(?P<class>[a-z]*):\]|\\?(?P<first>.)(?:-\\?(?P<last>.))?")
_MAX_LINE_BYTES = 4096  # twice the longest path; unclosed brackets take quadratic time


def _set_member(member: re.Match[bytes]) -> bytes:
    if member["first"]:
        first, last = member["first"], member["last"] or member["first"]
        return rb"\x%02x-\x%02x" % (first[0], last[0]) if first <= last else b""
    if member["class"] not in _CLASSES:
        raise ValueError("has an unknown character class")
    return _CLASSES[member["class"]]


def _one_byte(token: re.Match[bytes]) -> bytes:
    if token["set"] is None:
        return b"." if token[0] == b"?" else re.escape(token[0][-1:])
    if re.search(rb"\[[.=]|-\[:", token["set"]):
        raise ValueError("has a collating symbol, or a range that ends in a class; list the characters instead")
    members = _SET_MEMBER.sub(_set_member, token["set"]) or b"/"  # which no name contains
    return b"[%s%s]" % (b"^" if token["negated"] else b"", members)


def glob_pattern(glob: bytes) -> re.Pattern[bytes]:
    """Only the last star backtracks, so the time is not exponential in their number."""
    runs = [b""]
    for token in _TOKEN.finditer(glob):
        if token[0] == b"*":
            runs.append(b"")
        else:
            runs[-1] += _one_byte(token)
    middle = b"".join(b"(?>.*?%s)" % run for run in runs[1:-1])
    return re.compile(runs[0] + middle + (b".*" + runs[-1] if len(runs) > 1 else b""), re.DOTALL)


class _Rule(NamedTuple):
    parts: list[re.Pattern[bytes] | None]  # None stands for any number of them
    is_path: bool
    takes_back: bool
    only_folders: bool
    line_number: int

    def matches(self, path: list[bytes], is_folder: bool) -> bool:
        if self.only_folders and not is_folder:
            return False
        at = after_stars = resume = 0
        index = 0 if self.is_path else len(path) - 1
        while index < len(path):
            if at < len(self.parts) and self.parts[at] is None:
                at = after_stars = at + 1
                resume = index
                if at == len(self.parts):
                    return True
            elif at < len(self.parts) and (part := self.parts[at]) and part.fullmatch(path[index]):
                at, index = at + 1, index + 1
            elif after_stars:
                resume += 1
                at, index = after_stars, resume
            else:
                return False
        return at == len(self.parts)


def _rule(line: bytes, number: int) -> _Rule:
    while line.endswith((b"\t", b" ")) and not line.endswith(b"\\ "):
        line = line[:-1]
    path = line.removeprefix(b"!").removesuffix(b"/")
    parts = (path[2:] if path.startswith(b"./") else path.removeprefix(b"/")).split(b"/")
    return _Rule([None if part == b"**" else glob_pattern(part) for part in parts], b"/" in path, line.startswith(b"!"),
                 line.endswith(b"/"), number)


def _escapes_only(line: bytes, characters: bytes) -> bool:
    return all(escaped and escaped in characters for escaped in re.findall(rb"\\(.?)", line))


def _read(path: str) -> bytes:
    """UTF-16 is returned as UTF-8."""
    try:
        with open_source(path) as file:
            content = file.read(_MAX_BYTES + 1) or b""
    except FileNotFoundError:
        return b""
    if len(content) > _MAX_BYTES:
        raise InvalidParams(f"{path} is larger than the limit of 1 MiB", "use patterns such as *.log instead of names")
    if not content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return content
    text = "" if len(content) % 2 else content.decode("utf-16", "surrogatepass")
    if len(content) % 2 or (content.endswith(b"\n") and not text.endswith("\n")):  # after `echo x >> file`
        raise InvalidParams(f"{path} is a mix of UTF-16 and another encoding", "save it as UTF-8")
    return text.encode("utf-8", "surrogatepass")


class IgnoreRules:
    """The built-in rules, and those of the folder's .deployignore. A rule that silently matched nothing could publish a secret,
    so other encodings and Windows paths are refused."""

    def __init__(self, folder: str) -> None:
        self._file = os.path.join(folder, ".deployignore")
        self._rules = [_rule(line, 0) for line in _BUILT_IN]
        self._windows_readings: list[_Rule] = []
        for number, line in enumerate(_read(self._file).splitlines(), 1):
            try:
                self._add(line.removeprefix(codecs.BOM_UTF8), number)
            except ValueError as problem:
                raise InvalidParams(f"{self._file} line {number} {problem}") from None

    def _add(self, line: bytes, number: int) -> None:
        if b"\0" in line:
            raise ValueError("contains NUL bytes and may be UTF-16 without a byte order mark; save it as UTF-8")
        if not line or line.startswith(b"#"):
            return
        if len(line) > _MAX_LINE_BYTES:
            raise ValueError(f"is longer than {_MAX_LINE_BYTES} bytes; write one pattern on each line")
        if line.decode(errors="ignore").encode() != line:
            raise ValueError("is not UTF-8 text; save it as UTF-8")
        if not _escapes_only(line, _TOLERATED_ESCAPES):
            raise ValueError("has a backslash that escapes nothing; separate folders with /")
        self._rules.append(_rule(line, number))
        if not _escapes_only(line, _NEEDED_ESCAPES) and line.rfind(b"\\") > 0:
            self._windows_readings.append(_rule(re.sub(rb"\\(?=[^ ])", b"/", line), number))

    def includes(self, path: str) -> bool:
        """Whether the last rule that matches this file begins with "!"."""
        parts = os.fsencode(path).split(b"/")
        return next((rule.takes_back for rule in reversed(self._rules) if rule.matches(parts, False)), False)

    def ignores(self, path: str, is_folder: bool) -> bool:
        """`path` is relative to the folder, with forward slashes."""
        parts = os.fsencode(path).split(b"/")
        for rule in self._windows_readings:
            if rule.matches(parts, is_folder):
                raise InvalidParams(f"{self._file} line {rule.line_number} has a backslash and looks like a Windows path to "
                                    f"{path}", "separate folders with /, or remove the backslash")
        return next((not rule.takes_back for rule in reversed(self._rules) if rule.matches(parts, is_folder)), False)

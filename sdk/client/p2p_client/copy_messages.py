"""The messages of the `files` channel (docs/protocol/channels.md). Paths are as os.fsdecode gives them. No I/O."""

from __future__ import annotations

import os
import posixpath
import re
import sys
from dataclasses import asdict, dataclass
from urllib.parse import unquote_to_bytes

from .documents import Document, malformed, member, optional
from .errors import ProtocolError
from .parsers import Frame

MAX_PATH_BYTES = 4095
MAX_OPEN_OFFERS = 1024
MAX_ENTRIES = 1_000_000  # of one copy; each has a result in memory
PIECE_BYTES = 1024 * 1024
MAX_SILENCE_SECONDS = 600  # a node sends nothing while it hashes or syncs a file


def encode_name(name: str) -> str:
    """Writes % and each byte that is not UTF-8 as %XX."""
    is_escaped = sys.platform == "win32" and not re.search("[\ud800-\udc7f\udd00-\udfff]", name)  # as from decode_name
    text = name if is_escaped else os.fsencode(name).decode(errors="surrogateescape")
    return re.sub("[%\udc80-\udcff]", lambda found: f"%{ord(found[0]) & 0xff:02X}", text)


def decode_name(text: str) -> str:
    if re.search("%(?![0-9a-fA-F]{2})|[\ud800-\udfff]", text):
        raise malformed("an invalid file name")
    name = unquote_to_bytes(text)
    if b"\0" in name or len(name) > MAX_PATH_BYTES:
        raise malformed("an invalid file name")
    return name.decode(errors="surrogateescape") if sys.platform == "win32" else os.fsdecode(name)


def last_name(path: str, is_local: bool = False) -> str:
    """On a node, only a slash separates names."""
    return os.path.basename(path) if is_local else posixpath.basename(path)


def means_contents(path: str, is_local: bool = False) -> bool:
    return last_name(path, is_local) in ("", ".", "..")


def unexpected() -> ProtocolError:
    return malformed("a message that does not belong at this point of a copy")


@dataclass(frozen=True)
class CopyMessage:
    op: str
    id: int = 0
    path: str = ""
    text: str = ""
    mode: int = 0
    offset: int = 0
    size: int | None = None
    sha256: str = ""
    part_sha256: str = ""
    lacks_bits: bool = False
    sparse: bool = False

    def document(self) -> Document:
        members = asdict(self) | {"path": encode_name(self.path), "text": encode_name(self.text)}
        return {name: value for name, value in members.items() if value or (name == "size" and value == 0)}

    @staticmethod
    def read(frame: Frame) -> CopyMessage:
        if frame.type != "message":
            raise unexpected()
        sent = frame.message
        message = CopyMessage(member(sent, "op", str), member(sent, "id", int), decode_name(member(sent, "path", str)),
                              decode_name(member(sent, "text", str)), member(sent, "mode", int), member(sent, "offset", int),
                              optional(sent, "size", int), member(sent, "sha256", str), member(sent, "part_sha256", str),
                              sent.get("lacks_bits") is True, sent.get("sparse") is True)
        if not 0 <= message.mode <= 0o777 or min(message.id, message.offset, message.size or 0) < 0:
            raise malformed("an invalid number in a copy")
        return message

"""The sender's end of a `files` channel."""

from __future__ import annotations

import collections
import dataclasses
import os
import posixpath
import stat
import sys
from collections.abc import Callable, Iterator
from typing import NamedTuple

from .channel import Channel
from .copy_messages import (MAX_ENTRIES, MAX_OPEN_OFFERS, MAX_PATH_BYTES, MAX_SILENCE_SECONDS, CopyMessage, means_contents,
                            unexpected)
from .errors import InvalidParams, TooLarge
from .local_files import ACL, CAPABILITIES, HashingReader, attribute_names, has_holes, is_link, open_source, reason
from .parsers import Frame
from .results import CopiedEntry
from .waiting import blocking

_MAX_DIFF_BYTES = 4 * 1024 * 1024
_MAX_TEXT = 1000  # characters, which stay below the limit of a path in any encoding
_MODE_BITS = 0o755 if sys.platform == "win32" else 0o777  # Windows reports files as writable for all
_SPECIAL_BITS = {stat.S_ISUID: "set-user-ID", stat.S_ISGID: "set-group-ID", stat.S_ISVTX: "sticky"}


class Source(NamedTuple):
    offer: CopyMessage
    path: str = ""
    inode: tuple[int, int] = (0, 0)


def _problem(path: str, why: str) -> Source:
    return Source(CopyMessage("problem", text=f"{path[-_MAX_TEXT + 100:]}: {why}"))


def _source(path: str, name: str, facts: os.stat_result) -> Source:
    if len(os.fsencode(name)) > MAX_PATH_BYTES:
        return _problem(path, "the path is too long")
    if is_link(facts):
        if sys.platform == "win32":
            return _problem(path, "not copied, because it is a link or a junction; name it as a source to copy its contents")
        return Source(CopyMessage("link", path=name, text=os.readlink(path)))
    bits = " and ".join(text for bit, text in _SPECIAL_BITS.items() if facts.st_mode & bit)
    names = attribute_names(path)
    lost = (bits and f"{bits} bit", ACL in names and "ACL", CAPABILITIES in names and "capabilities")
    offer = CopyMessage("folder", path=name, mode=facts.st_mode & _MODE_BITS,
                        text=", ".join(f"without the {what} of its source" for what in lost if what))
    if stat.S_ISDIR(facts.st_mode):
        return Source(offer)
    if not stat.S_ISREG(facts.st_mode):
        return _problem(path, "not copied, because it is a device, a socket or a named pipe")
    # Files in /proc and /sys occupy no blocks, and claim to be empty or to have the size of a page.
    has_size = facts.st_size and (sys.platform == "win32" or facts.st_blocks or facts.st_size != os.sysconf("SC_PAGESIZE"))
    return Source(dataclasses.replace(offer, op="file", size=facts.st_size if has_size else None, sparse=has_holes(facts)), path,
                  (facts.st_dev, facts.st_ino))


def _walk(root: str) -> Iterator[Source]:
    """Each folder comes before its contents. Only the root is followed if it is a link."""
    pending = [(root, "" if means_contents(root, is_local=True) else os.path.basename(root))]
    while pending:
        path, name = pending.pop()
        try:
            source = _source(path, name, os.stat(path, follow_symlinks=path is root))
            if source.offer.op == "folder":
                children = sorted(os.listdir(path), reverse=True)
                pending += ((os.path.join(path, each), posixpath.join(name, each)) for each in children)
        except OSError as error:
            if path is root:
                raise InvalidParams(f"{root}: cannot be read: {reason(error)}") from None
            source = _problem(path, reason(error))
        yield source


def list_sources(roots: list[str]) -> list[Source]:
    sources: list[Source] = []
    names: set[str] = set()
    for source in (each for root in roots for each in _walk(root)):
        if source.offer.op in ("file", "link") and source.offer.path in names:
            source = _problem(source.offer.path, "not copied, because an earlier source has the same target")
        names.add(source.offer.path)
        sources.append(source)
        if len(sources) > MAX_ENTRIES:
            raise TooLarge(f"cp: the sources have more than {MAX_ENTRIES} entries", "copy them in parts")
    return sources


def _version(facts: os.stat_result) -> tuple[int, ...]:
    return facts.st_size, facts.st_mtime_ns, facts.st_ctime_ns


class Sender:
    def __init__(self, channel: Channel, entries: list[CopiedEntry], warn: Callable[[str], None]) -> None:
        self._channel, self._entries, self._warn = channel, entries, warn
        self._open: dict[int, Source] = {}  # offered, and not yet answered
        self._wanted: collections.OrderedDict[int, CopyMessage] = collections.OrderedDict()
        self._diff = bytearray()

    async def send(self, sources: list[Source]) -> None:
        for number, source in enumerate(sources, 1):
            if len(self._open) >= MAX_OPEN_OFFERS:
                await self._answer_until(MAX_OPEN_OFFERS // 2)
            if source.offer.op == "file":
                self._open[number] = source
            self._post(dataclasses.replace(source.offer, id=number if number in self._open else 0))
            if number % MAX_OPEN_OFFERS == 0:
                await self._flush()
        await self._answer_until(0)
        self._channel.queue_end()
        while (frame := await self._channel._receive(MAX_SILENCE_SECONDS)).type != "end":
            self._take(frame)

    def _post(self, message: CopyMessage) -> None:
        self._channel.queue_message(message.document())

    async def _flush(self) -> None:
        """The receiver does not read while it cannot write."""
        while frame := await self._channel._receive_or_flush(MAX_SILENCE_SECONDS):
            self._take(frame)

    def _take(self, frame: Frame) -> None:
        if frame.type == "data" and len(self._diff) + len(frame.data) <= _MAX_DIFF_BYTES:
            self._diff += frame.data
            return
        reply = CopyMessage.read(frame)
        if reply.op in ("want", "compare") and reply.id in self._open and reply.id not in self._wanted:
            self._wanted[reply.id] = reply
        elif reply.op == "settled":
            self._open.pop(reply.id, None)
        elif reply.op in ("changed", "unchanged", "failed") and len(self._entries) < 2 * MAX_ENTRIES:
            self._entries.append(CopiedEntry(reply.path, reply.op, reply.text, reply.sha256, self._diff.decode(errors="replace")))
            self._diff.clear()
            if reply.lacks_bits or " in place of a " in reply.text:  # release 1.2.0 names a replaced link only in the text
                self._warn(f"{reply.path}: {reply.text}")
        elif reply.op == "warning":
            self._warn(reply.text)
        else:
            raise unexpected()

    async def _answer_until(self, still_open: int) -> None:
        while len(self._open) > still_open:
            if not self._wanted:
                self._take(await self._channel._receive(MAX_SILENCE_SECONDS))
                continue
            _, want = self._wanted.popitem(last=False)
            if source := self._open.get(want.id):
                try:
                    last = await self._answer(source, want)
                except OSError as error:
                    last = dataclasses.replace(_problem(source.path, reason(error)).offer, op="abort")
                self._open.pop(want.id, None)
                self._post(dataclasses.replace(last, id=want.id))

    async def _answer(self, source: Source, want: CopyMessage) -> CopyMessage:
        """The last message about the file."""
        with await blocking(lambda: open_source(source.path)) as file:
            facts = os.fstat(file.fileno())
            if (facts.st_dev, facts.st_ino) != source.inode:  # perhaps by a link to a file that must stay here
                raise OSError("it was replaced during the copy; copy it again")
            size = None if source.offer.size is None else facts.st_size
            if want.sha256 and want.sha256 == await HashingReader(file.fileno()).skip_to(size):
                return CopyMessage("same")
            if want.op == "compare":
                return CopyMessage("differs")
            reader = HashingReader(file.fileno())
            if not 0 < want.offset <= (size or 0) or await reader.skip_to(want.offset) != want.part_sha256:
                reader = HashingReader(file.fileno())
            await self._send_contents(want.id, reader, size)
            now = os.fstat(file.fileno())
            # Only reading it again tells a log that has grown from a file that was rewritten.
            if size is not None and (reader.size != size or (
                    _version(now) != _version(facts) and await HashingReader(file.fileno()).skip_to(size) != reader.sha256)):
                raise OSError("it was changed while it was read; copy it again")
            has_grown = size is not None and now.st_size > size
            remark = f"the file grew while it was read; only its first {size} bytes were copied" if has_grown else ""
            return CopyMessage("end", size=reader.size, sha256=reader.sha256, text=remark)

    async def _send_contents(self, number: int, reader: HashingReader, size: int | None) -> None:
        self._post(CopyMessage("begin", number, offset=reader.size))
        while piece := await reader.read(size):
            self._channel.queue_data(piece)
            await self._flush()
            if number not in self._open:
                raise OSError("the receiver has given up")

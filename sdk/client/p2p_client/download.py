"""The receiver's end of a `files` channel. The node is not trusted: only what was asked for is accepted."""

from __future__ import annotations

import dataclasses
import fnmatch
from collections.abc import Callable

from .channel import Channel
from .copy_messages import MAX_ENTRIES, MAX_OPEN_OFFERS, MAX_SILENCE_SECONDS, CopyMessage, last_name, means_contents, unexpected
from .errors import ConnectionLost, Forbidden, InvalidParams, TooLarge
from .local_files import HashingReader, reason
from .results import CopiedEntry
from .target_folder import MIN_RESUMED_BYTES, Change, IncomingFile, TargetFolder
from .waiting import blocking
from .windows_folder import WindowsFile, WindowsFolder


def was_requested(offer: CopyMessage, sources: list[str]) -> bool:
    """A node follows a source that is a link, so only the contents of a folder can be links."""
    wants_contents = any(map(means_contents, sources))
    if not offer.path:
        return wants_contents and offer.op == "folder"
    first, *rest = parts = offer.path.split("/")
    if {"", ".", ".."} & set(parts):
        return False
    names = [last_name(source) for source in sources]
    is_named = any(first == name or (fnmatch.fnmatchcase(first, name.replace("[^", "[!")) and (first[0] != "." or name[0] == "."))
                   for name in names)
    return wants_contents or (is_named and (offer.op != "link" or bool(rest)))


def _is_resumable(offer: CopyMessage) -> bool:
    return (offer.size or 0) >= MIN_RESUMED_BYTES


class Receiver:
    def __init__(self, channel: Channel, entries: list[CopiedEntry], warn: Callable[[str], None], sources: list[str],
                 target: TargetFolder | WindowsFolder, file_name: str) -> None:
        """With a `file_name`, it accepts one file and gives it this name."""
        self._channel, self._entries, self._warn = channel, entries, warn
        self._sources, self._target, self._file_name = sources, target, file_name
        self._offers: dict[int, CopyMessage] = {}  # with the hash of the existing file, and the offset to resume at
        self._count = 0

    async def receive(self) -> None:
        while (frame := await self._channel._receive(MAX_SILENCE_SECONDS)).type != "end":
            message = CopyMessage.read(frame)
            self._count += 1
            if self._count > 2 * MAX_ENTRIES:
                raise TooLarge(f"cp: the node sends more than {MAX_ENTRIES} entries", "copy them in parts")
            if message.op in ("folder", "link", "file"):
                await self._take_offer(self._placed(message))
            elif message.op == "problem":
                self._entries.append(CopiedEntry("", "failed", message.text))
            elif message.op == "warning":
                self._warn(message.text)
            else:
                await self._take_answer(message)
        if self._offers or not self._count:
            raise unexpected()
        self._channel.queue_end()
        self._channel.flush_nowait()  # everything is in place, whether or not the node learns it

    def _placed(self, offer: CopyMessage) -> CopyMessage:
        if not was_requested(offer, self._sources) or (self._file_name and (self._offers or self._entries)):
            raise Forbidden(f"refused {offer.path!r}: the node has offered a path that was not requested")
        if self._file_name and offer.op != "file":
            raise InvalidParams(f"{self._target.shown(self._file_name)}: the source is a folder", "end the target with /")
        return dataclasses.replace(offer, path=self._file_name or offer.path)

    def _report(self, offer: CopyMessage, change: Change, sha256: str = "", remark: str = "") -> None:
        losses = (*change.losses, offer.text if change.text and offer.op != "link" else "")
        path, text = self._target.shown(offer.path), "; ".join(filter(None, (change.text, remark, *losses)))
        self._entries.append(CopiedEntry(path, "changed" if change.text else "unchanged", text, sha256))
        if any(losses):
            self._warn(f"{path}: {text}")

    def _fail(self, offer: CopyMessage, why: str) -> None:
        self._entries.append(CopiedEntry(self._target.shown(offer.path), "failed", why))

    def _give_up(self, offer: CopyMessage, error: OSError) -> None:
        self._fail(offer, reason(error))
        if offer.op == "file":
            self._channel.queue_message(CopyMessage("settled", offer.id).document())

    async def _take_offer(self, offer: CopyMessage) -> None:
        try:
            if not offer.path:
                await blocking(lambda: self._target.create(offer.mode))
            elif offer.op == "folder":
                self._report(offer, Change(await blocking(lambda: self._target.add_folder(offer.path, offer.mode))))
            elif offer.op == "link":
                self._report(offer, await blocking(lambda: self._target.add_link(offer.path, offer.text)))
            else:
                await self._ask_for(offer)
        except OSError as error:
            self._give_up(offer, error)

    async def _ask_for(self, offer: CopyMessage) -> None:
        if len(self._offers) >= MAX_OPEN_OFFERS or offer.id in self._offers:
            raise unexpected()
        sha256 = ""
        if old := await blocking(lambda: self._target.open_if_size(offer.path, offer.size)):
            with old:
                sha256 = await HashingReader(old.fileno()).skip_to(offer.size)
        want = CopyMessage("want", offer.id, sha256=sha256)
        if _is_resumable(offer) and (kept := await blocking(lambda: self._target.open_kept(offer.path))):
            with kept:
                reader = HashingReader(kept.fileno())
                await reader.skip_to(offer.size)
            want = dataclasses.replace(want, offset=reader.size, part_sha256=reader.sha256)
        self._offers[offer.id] = dataclasses.replace(offer, sha256=sha256, offset=want.offset)
        self._channel.queue_message(want.document())

    async def _take_answer(self, answer: CopyMessage) -> None:
        offer = self._offers.pop(answer.id, None)
        if offer and answer.op == "same" and offer.sha256:
            await self._keep_file(offer)
        elif offer and answer.op == "abort":
            self._fail(offer, answer.text)
        elif offer and answer.op == "begin" and answer.offset in (0, offer.offset):
            await self._receive_file(offer, answer.offset)
        else:
            raise unexpected()

    async def _keep_file(self, offer: CopyMessage) -> None:
        try:
            await blocking(lambda: self._target.keep_file(offer.path, offer.sha256))
        except OSError as error:
            self._fail(offer, reason(error))
        else:
            self._report(offer, Change(), offer.sha256)

    async def _resume(self, file: IncomingFile | WindowsFile, path: str, offset: int) -> None:
        """If the kept file has changed meanwhile, the hash of the whole file shows it."""
        if offset and (kept := await blocking(lambda: self._target.open_kept(path))):
            with kept:
                reader = HashingReader(kept.fileno())
                while piece := await reader.read(offset):
                    await blocking(lambda: file.write(piece))
        await blocking(file.remove_kept)

    async def _receive_file(self, offer: CopyMessage, offset: int) -> None:
        opened: list[IncomingFile | WindowsFile] = []  # filled by the worker, so that an interrupt cannot lose the hidden file
        last = None
        try:
            await blocking(lambda: opened.append(self._target.begin_file(offer.path, offer.mode, offer.sparse)))
            file = opened[0]
            if offer.offset:
                await self._resume(file, offer.path, offset)
            while (frame := await self._channel._receive(MAX_SILENCE_SECONDS)).type == "data":
                await blocking(lambda: file.write(frame.data))
            last = self._last_message(CopyMessage.read(frame))
            if last.op == "abort":
                self._fail(offer, last.text)
            elif (last.size, last.sha256) != (file.size, file.sha256):
                self._fail(offer, "its SHA-256 differs from that of the source, so it was discarded; copy it again")
            else:
                self._report(offer, await blocking(file.commit), last.sha256, last.text)
            return
        except ConnectionLost:
            if _is_resumable(offer) and file.size:
                await blocking(file.keep)
            raise
        except OSError as error:
            self._give_up(offer, error)
        finally:
            for each in opened:
                each.close()
        while last is None:  # data that has begun still ends with a message
            frame = await self._channel._receive(MAX_SILENCE_SECONDS)
            last = None if frame.type == "data" else self._last_message(CopyMessage.read(frame))

    @staticmethod
    def _last_message(message: CopyMessage) -> CopyMessage:
        if message.op not in ("end", "abort"):
            raise unexpected()
        return message

"""Backups and restores of a service's data, as in docs/guide/service-data.md."""

from __future__ import annotations

import contextlib
import functools
import os
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from typing import BinaryIO

from .calls import Accept, accept_member, not_empty
from .channel import Channel, open_channel
from .documents import Document, malformed, member, optional
from .errors import Conflict, NotFound, Timeout, Unavailable, Unreachable, node_error, outcome_unknown
from .exchange import path_of
from .parsers import Frame
from .results import warn
from .session import Session
from .waiting import blocking, sleep

_PIECE_BYTES = 256 * 1024
_POLL_SECONDS = 0.3
_MAX_UNREADY_SECONDS = 60  # a moved copy is not ready until its node has installed it
_MAX_STUCK_SECONDS = 3  # its node may not have the service's variables yet
_COMPRESSED_ENDINGS = (".gz", ".tgz", ".bz2", ".xz", ".zst", ".zip")
_MAX_START_SECONDS = 7200

File = str | os.PathLike[str] | BinaryIO
Progress = Callable[[int], object]


@dataclass(frozen=True)
class DataTransfer:
    service: str
    node: str
    steps: list[str]  # the plan
    warnings: list[str]  # of the plan, and about files that were left out or have changed
    entries: int = 0
    size: int = 0  # of the files
    state: str | None = None  # of the copy afterwards: running, stopped or absent; None in a dry run
    former: str | None = None  # where a restore has put the former data
    archive: Document | None = None  # the manifest, if the archive has one: service, node, version, time and live


async def _plan(session: Session, service: str, operation: str, node: str | None) -> Document:
    query = [("operation", operation), *([("node", node)] if not_empty("node", node) else [])]
    try:
        return await session.get(path_of("data-plans", service, query=query))
    except NotFound as error:
        if error.code != "not_found":
            raise
        raise Conflict("the node runs an earlier release, which cannot back up or restore data", "upgrade it") from None


def _planned(plan: Document) -> DataTransfer:
    return DataTransfer(member(plan, "service", str), member(plan, "node_id", str), member(plan, "steps", list),
                        member(plan, "warnings", list))


def _take(frame: Frame, transfer: DataTransfer) -> DataTransfer | None:
    """Returns the result when the node has reported it."""
    if frame.type != "message":
        raise malformed("data where a message was expected")
    message = frame.message
    if message.get("op") == "warning":
        transfer.warnings.append(member(message, "text", str))
        warn(transfer.warnings[-1])
    if message.get("op") != "done":
        return None
    return replace(transfer, entries=member(message, "entries", int), size=member(message, "bytes", int),
                   state=optional(message, "state", str), former=optional(message, "former", str),
                   archive=optional(message, "archive", dict))


async def _result(channel: Channel, transfer: DataTransfer) -> DataTransfer:
    while (result := _take(await channel._receive(None), transfer)) is None:
        pass
    return result


@contextlib.contextmanager
def _target(file: File) -> Iterator[tuple[BinaryIO, Callable[[], object]]]:
    """Yields the stream, and the function that completes it. A regular file gets its name only then."""
    if not isinstance(file, (str, os.PathLike)):
        yield file, file.flush
        return
    if os.path.exists(file) and not os.path.isfile(file):
        with open(file, "wb") as device:
            yield device, device.flush
        return
    path = os.path.realpath(file)
    descriptor, partial = tempfile.mkstemp(dir=os.path.dirname(path), prefix=os.path.basename(path) + ".partial-")

    def publish() -> None:
        stream.flush()
        os.fsync(descriptor)
        stream.close()
        os.replace(partial, path)
        with contextlib.suppress(PermissionError):  # Windows cannot open a folder
            folder = os.open(os.path.dirname(path), os.O_RDONLY)
            try:
                os.fsync(folder)
            finally:
                os.close(folder)

    try:
        with open(descriptor, "wb") as stream:
            yield stream, publish
    finally:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(partial)


async def _receive_archive(channel: Channel) -> Frame:
    try:
        return await channel._receive(None)
    except Unreachable as error:
        error.hint = "no backup was made; the node ends one whose client reads nothing for one minute, or for ten with `live`"
        raise


def _accept_backup_risks(plan: Document, file: File, accept: Accept) -> Document:
    """The risks of a backup are those of replacing an earlier one, so a new file accepts them."""
    risks = optional(plan, "risks", list) or []
    accepted = accept_member(accept)
    if isinstance(file, (str, os.PathLike)) and file != "-" and not os.path.exists(file):
        for risk in risks:
            warn(member(risk, "text", str))
        return accept_member(accepted.get("accept", ()), (member(risk, "accept", str) for risk in risks))
    names = {name for word in accepted.get("accept", ()) for name in word.split(",")}
    if refused := [risk for risk in risks if names.isdisjoint((risk.get("kind"), risk.get("accept")))]:
        raise node_error("conflict", refused[0].get("text"), {"reason": "risk", "risks": refused})
    return accepted


async def backup_service(session: Session, /, service: str, file: File, *, node: str | None = None, live: bool = False,
                         accept: Accept = (), dry_run: bool = False, on_progress: Progress | None = None) -> DataTransfer:
    """Writes the service's data as a tar archive to a path, a binary stream, or "-" for standard output. The copy is stopped
    meanwhile, unless `live` is set. `node` is an id. `on_progress` gets the number of bytes so far. If the copy has started
    without its data, anything but a new file needs `accept="data:SERVICE"`."""
    plan = await _plan(session, service, "live-backup" if live else "backup", node)
    transfer, accepted = _planned(plan), _accept_backup_risks(plan, file, accept)
    if isinstance(file, (str, os.PathLike)) and os.fspath(file).endswith(_COMPRESSED_ENDINGS):
        transfer.warnings.append(f"{os.fspath(file)}: the archive is a plain tar file, despite this name")
        warn(transfer.warnings[-1])
    if dry_run:
        return transfer
    file = sys.stdout.buffer if file == "-" else file
    params = {"service": transfer.service, "live": live, **accepted}
    with _target(file) as (stream, complete), await open_channel(session, transfer.node, "backup", params, "") as channel:
        size = 0
        while (frame := await _receive_archive(channel)).type != "end":
            if frame.type == "data":
                await blocking(functools.partial(stream.write, frame.data))
                size += len(frame.data)
                if on_progress:
                    on_progress(size)
            elif _take(frame, transfer):
                raise malformed("a success before the end of the archive")
        await blocking(complete)
        channel.queue_end()  # the node records the backup as a success only after this
        with contextlib.suppress(Unreachable):  # receiving gives the reason
            channel.flush_nowait()
        return await _result(channel, transfer)


async def _upload(channel: Channel, stream: BinaryIO, transfer: DataTransfer, on_progress: Progress | None) -> DataTransfer:
    size = 0
    while piece := await blocking(functools.partial(stream.read, _PIECE_BYTES)):
        channel.queue_data(piece)
        while frame := await channel._receive_or_flush(None):
            _take(frame, transfer)
        size += len(piece)
        if on_progress:
            on_progress(size)
    channel.queue_end()
    try:
        return await _result(channel, transfer)
    except Unreachable as error:
        raise outcome_unknown(error, "see the record service.restore in `p2p_admin audit`") from error


async def _await_moved_copy(session: Session, transfer: DataTransfer) -> None:
    began = hopeful_at = unstuck_at = time.monotonic()
    moved = f"{transfer.service}: its data is restored and its copy has moved to {transfer.node}"
    while (plan := await _plan(session, transfer.service, "backup", transfer.node)).get("state") != "ready":
        now = time.monotonic()
        if plan.get("state") == "starting":
            hopeful_at = now
        if not plan.get("remedy"):
            unstuck_at = now
        if now - unstuck_at > _MAX_STUCK_SECONDS:
            raise Unavailable(f"{moved}, but it is not ready: {plan.get('reason')}", member(plan, "remedy", str))
        if now - hopeful_at > _MAX_UNREADY_SECONDS:
            raise Unavailable(f"{moved}, but it is not ready: {plan.get('reason')}")
        if now - began > _MAX_START_SECONDS:
            raise Timeout(f"{moved}, but it is still starting")
        await sleep(_POLL_SECONDS)


async def restore_service(session: Session, /, service: str, file: File, *, node: str | None = None, source: str | None = None,
                          accept: Accept = (), dry_run: bool = False, on_progress: Progress | None = None) -> DataTransfer:
    """Replaces the service's data with a tar archive from a path, a binary stream, or "-" for standard input. If the node with
    the id `node` has no copy, a stateful copy moves there; `source` says from which node, if there are several. If this call is
    interrupted before the move, `p2p_admin status` says so, and the call can be repeated. Another service's archive, and one
    without a manifest, need `accept="data:SERVICE"`. A dry run verifies the whole archive."""
    plan = await _plan(session, service, "restore", node)
    transfer = _planned(plan)
    move_path = path_of("deployments", transfer.service, "move")
    move = {"node": transfer.node, "after_restore": True, **({"from": source} if not_empty("source", source) else {})}
    if plan.get("needs_move"):
        transfer.warnings.extend(optional(await session.post(move_path, {**move, "dry_run": True}), "warnings", list) or [])
    if dry_run and "risks" not in plan:
        raise Conflict("the node runs an earlier release, which cannot verify an archive", "upgrade it")
    params: Document = {"service": transfer.service, **accept_member(accept), **({"dry_run": True} if dry_run else {})}
    file = sys.stdin.buffer if file == "-" else file
    with contextlib.ExitStack() as stack:
        stream = stack.enter_context(open(file, "rb")) if isinstance(file, (str, os.PathLike)) else file
        channel = stack.enter_context(await open_channel(session, transfer.node, "restore", params, ""))
        result = await _upload(channel, stream, transfer, on_progress)
    if dry_run or not plan.get("needs_move"):
        return result
    await session.post(move_path, move, is_idempotent=True)
    await _await_moved_copy(session, result)
    return replace(result, state="running")

"""Follows a job to its end. Its output is read by position, so reading resumes after a lost connection."""

from __future__ import annotations

import contextlib
import os
import time

from .channel import open_channel
from .documents import Document, member, rows
from .errors import (ClusterWarning, Conflict, NodeNotFound, P2PError, Timeout, Unauthenticated, Unavailable, Unreachable,
                     outcome_unknown)
from .exchange import Request, path_of
from .job_output import JobOutput, OnOutputFailed
from .parsers import MAX_FRAME_BYTES
from .results import Results, RunResult, names_text
from .selection import Selection
from .session import Session
from .waiting import Tasks, sleep

RECONNECT_SECONDS = 300  # as long as a job waits for its reader
_MAX_SILENCE_SECONDS = 32  # the node sends a keep-alive every 15 s
_RECONNECT_PAUSE, _DISCOVERY_PAUSE = 0.5, 3
CLEANUP_SECONDS = 3  # for each request after an interrupt
_BEYOND_THE_END = 999_999_999_999_999_999


class _Follower:
    """Reads one job to its end, and sends the input to each command that asks for it."""

    def __init__(self, session: Session, job: Document, output: JobOutput, stdin: bytes | None, selection: Selection) -> None:
        self._session, self._id, self._output, self._stdin = session, member(job, "job_id", str), output, stdin
        self._selection = selection
        self._reader = os.urandom(8).hex()
        self._tasks = Tasks()
        self._fed = {member(row, "node_id", str) for row in rows(job, "nodes") if row.get("outcome")}
        self._end: Document = {}
        self._heard_at = time.monotonic()

    async def follow(self) -> Document:
        """The job's document at its end."""
        try:
            with self._tasks:
                self._tasks.start(self._read_to_end())
                self._tasks.start(self._keep_discovering())
                await self._tasks.run(until=lambda: bool(self._end))
        except P2PError as error:
            error.detail["job_id"] = self._id
            raise
        return self._end

    async def leave(self) -> None:
        """Tells the job not to wait for this reader. A failure only delays a job with much output."""
        with contextlib.suppress(P2PError):
            await self._session.send(Request("GET", self._path(_BEYOND_THE_END, ("format", "chunks"))), CLEANUP_SECONDS)

    def _path(self, position: int, *query: tuple[str, object]) -> str:
        return path_of("jobs", self._id, "output", query=[("after", position), ("reader", self._reader), *query])

    async def _keep_discovering(self) -> None:
        """The coordinator that takes the job over may be added while it runs."""
        while True:
            await sleep(_DISCOVERY_PAUSE)
            await self._session.discover()

    async def _read_to_end(self) -> None:
        while not self._end:
            try:
                await self._read_stream()
            except P2PError as error:
                # A node that restarts refuses requests, or does not know the other nodes, for a moment.
                may_pass = isinstance(error, (Unreachable, Unavailable, Timeout, NodeNotFound))
                if not may_pass or time.monotonic() - self._heard_at > RECONNECT_SECONDS:
                    raise outcome_unknown(error, f"job {self._id} may still be running on the machines; before you run it "
                                                 f"again, read its results from the node that stores it: attach('{self._id}')")
                with contextlib.suppress(ClusterWarning):  # as an exception, it would cancel the job
                    self._selection.warn(f"job {self._id}: the connection was lost, and the job may be running; reconnecting")
                await sleep(_RECONNECT_PAUSE)

    async def _read_stream(self) -> None:
        path = self._path(self._output.position, ("format", "bytes"), ("follow", 1))
        response = await self._session.send(Request("GET", path, is_idempotent=True, is_streamed=True))
        began = time.monotonic()
        try:
            while not self._end:
                self._take(*await response.next_row(_MAX_SILENCE_SECONDS))
        finally:
            response.wire.close()
            if time.monotonic() - began > 2 * _MAX_SILENCE_SECONDS:  # a silent job, but keep-alives have arrived
                self._heard_at = time.monotonic()

    def _take(self, row: Document, data: bytes) -> None:
        if row.get("end") == "token_revoked":
            raise Unauthenticated("your token was revoked, which cancels the jobs that were started with it", from_node=True)
        if "end" in row:
            return  # the node stops, or the token has expired
        if "error" in row and "node_id" not in row:
            raise P2PError(f"the node that stores the job does not respond: {row['error']}", code="node_unreachable")
        self._heard_at = time.monotonic()
        self._output.add(row, data)
        self._end = member(row, "job", dict)
        state: Document = member(row, "node", dict)
        if self._stdin is not None and state.get("accepts_input") and (node := member(state, "node_id", str)) not in self._fed:
            self._fed.add(node)
            self._tasks.start(self._feed(node, self._stdin))

    async def _feed(self, node: str, stdin: bytes) -> None:
        """The node fails a command whose input is cut off. A command may also end without reading all of it."""
        try:
            with await open_channel(self._session, node, "input", {"job": self._id}, "") as channel:
                await channel._receive(self._session.settings.timeout)
                for at in range(0, len(stdin), MAX_FRAME_BYTES):
                    channel.queue_data(stdin[at : at + MAX_FRAME_BYTES])
                    if await channel._receive_or_flush(None):
                        return
                    await sleep(0)
                channel.queue_end()
                await channel._receive(None)
        except P2PError as error:
            self._output.add_notice(node, f"the input was not sent completely: {error}")


async def cancel_after_interrupt(session: Session, job_id: str, selection: Selection) -> None:
    try:
        await session.send(Request("DELETE", path_of("jobs", job_id), is_idempotent=True), CLEANUP_SECONDS)
    except P2PError as error:
        selection.warn(f"job {job_id} may still be running ({error.message}); cancel it with: p2p_admin jobs cancel {job_id}")


async def follow(session: Session, job: Document, output: JobOutput, stdin: bytes | None, selection: Selection,
                 owns_job: bool) -> Results[RunResult]:
    job_id = member(job, "job_id", str)
    follower = _Follower(session, job, output, stdin, selection)
    try:
        end = await follower.follow()
    except (P2PError, GeneratorExit):
        raise
    except BaseException as error:  # an interrupt, or an exception of on_output
        if owns_job:
            await cancel_after_interrupt(session, job_id, selection)
        await follower.leave()
        if isinstance(error, OnOutputFailed):
            raise error.error from None
        raise
    if end.get("changed_count") == 0 and end.get("status") == "done" and not end.get("retry_of"):
        raise Conflict("nothing was rolled back, because no selected machine has these packages from an upgrade",
                       "name the new package that you want to undo, and check the machines' versions", detail={"job_id": job_id})
    results = output.results(end)
    for text in dict.fromkeys(str(text) for row in rows(end, "nodes") for text in member(row, "warnings", list)):
        selection.warn(f"job {job_id}: {text}")
    if incomplete := [result.node for result in results if not result.output_complete]:
        selection.warn(f"job {job_id}: the output of {names_text(incomplete)} is incomplete; `notices` and `error` say why")
    return Results(results, selection.warnings)

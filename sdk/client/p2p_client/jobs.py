"""Runs commands as jobs. A job is started by one request that is never repeated once it may have arrived. Its output is read
by position, so reading resumes after a lost connection."""

from __future__ import annotations

import base64
import contextlib
import os
import shlex
import time
from collections.abc import Mapping, Sequence

from .calls import amount, milliseconds, without_none
from .channel import open_channel
from .documents import Document, member
from .errors import (InvalidParams, NodeNotFound, OutcomeUnknown, P2PError, Timeout, Unauthenticated, Unavailable, Unreachable,
                     outcome_unknown)
from .exchange import Request, path_of
from .job_output import JobOutput, OnOutput, OnOutputFailed
from .parsers import MAX_FRAME_BYTES
from .results import Results, RunResult, names_text
from .selection import Selection, Selector, check_selection
from .session import Session
from .waiting import Tasks, after, sleep

MAX_OUTPUT_BYTES = 64 * 1024 * 1024
RECONNECT_SECONDS = 300  # as long as a job waits for its reader
_MAX_SILENCE_SECONDS = 35  # the node sends a keep-alive every 15 s
_RECONNECT_PAUSE = 0.5
_CLEANUP_SECONDS = 3  # for each request after an interrupt
_BEYOND_THE_END = 999_999_999_999_999_999
Word = str | os.PathLike[str]


class _Follower:
    """Reads one job to its end, and sends the input to each command that asks for it."""

    def __init__(self, session: Session, job_id: str, output: JobOutput, stdin: bytes | None) -> None:
        self._session, self._id, self._output, self._stdin = session, job_id, output, stdin
        self._reader = os.urandom(8).hex()
        self._tasks = Tasks()
        self._fed: set[str] = set()
        self._end: Document = {}
        self._heard_at = time.monotonic()

    async def follow(self) -> Document:
        """The job's document at its end."""
        try:
            with self._tasks:
                self._tasks.start(self._read_to_end())
                await self._tasks.run(until=lambda: bool(self._end))
        except P2PError as error:
            error.detail["job_id"] = self._id
            raise
        return self._end

    async def leave(self) -> None:
        """Tells the job not to wait for this reader. A failure only delays a job with much output."""
        with contextlib.suppress(P2PError):
            await self._session.send(Request("GET", self._path(_BEYOND_THE_END, ("format", "chunks"))), _CLEANUP_SECONDS)

    def _path(self, position: int, *query: tuple[str, object]) -> str:
        return path_of("jobs", self._id, "output", query=[("after", position), ("reader", self._reader), *query])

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


async def _cancel(session: Session, job_id: str, selection: Selection) -> None:
    try:
        await session.send(Request("DELETE", path_of("jobs", job_id), is_idempotent=True), _CLEANUP_SECONDS)
    except P2PError as error:
        selection.warn(f"job {job_id} may still be running ({error.message}); cancel it with: p2p_admin jobs cancel {job_id}")


async def _start(session: Session, body: Document, selection: Selection) -> Document:
    job: Document = {}

    async def post() -> None:
        job.update(await session.post("/jobs", body))

    with Tasks() as tasks:
        tasks.start(post())
        try:
            await tasks.run()
        except OutcomeUnknown as error:
            error.hint = "the job may have started; check before you run it again: p2p_admin jobs"
            raise
        except (Exception, GeneratorExit):
            raise
        except BaseException:  # an interrupt: only the response names the job that has to be cancelled
            with contextlib.suppress(P2PError):
                await tasks.run(deadline=after(_CLEANUP_SECONDS))
            if job:
                await _cancel(session, member(job, "job_id", str), selection)
            else:
                selection.warn("interrupted while a job was being started; check whether it runs with: p2p_admin jobs")
            raise
    return job


async def _finish(session: Session, job: Document, output: JobOutput, stdin: bytes | None, selection: Selection,
                  owns_job: bool) -> Results[RunResult]:
    job_id = member(job, "job_id", str)
    follower = _Follower(session, job_id, output, stdin)
    try:
        results = output.results(await follower.follow())
    except (P2PError, GeneratorExit):
        raise
    except BaseException as error:  # an interrupt, or an exception of on_output
        if owns_job:
            await _cancel(session, job_id, selection)
        await follower.leave()
        if isinstance(error, OnOutputFailed):
            raise error.error from None
        raise
    if incomplete := [result.node for result in results if not result.output_complete]:
        selection.warn(f"job {job_id}: the output of {names_text(incomplete)} is incomplete; `notices` and `error` say why")
    return Results(results, selection.warnings)


def _text(name: str, word: Word) -> str:
    if not isinstance(word, (str, os.PathLike)):
        raise InvalidParams(f"run: {name}: expected a text or a path, not {type(word).__name__}", "convert it with str()")
    return os.fsdecode(word)


def _what_runs(command: Word | Sequence[Word] | None, script: str | bytes | None, args: Sequence[Word]) -> Document:
    if (command is None) == (script is None) or isinstance(args, (str, os.PathLike)) or (args and script is None):
        raise InvalidParams("run: expected either a command, or a script with an optional list of args")
    if isinstance(command, str):
        return {"command": command}
    if command is not None:
        words = [_text("command", word) for word in ([command] if isinstance(command, os.PathLike) else command)]
        return {"command": f"exec {shlex.join(words)}" if words else ""}
    arguments = [_text("args", word) for word in args]
    if isinstance(script, bytes):
        return {"script_base64": base64.b64encode(script).decode(), "arguments": arguments}
    return {"script": script, "arguments": arguments}


async def run(session: Session, /, command: Word | Sequence[Word] | None = None, *, script: str | bytes | None = None,
              args: Sequence[Word] = (), user: str | None = None, stdin: str | bytes | None = None,
              env: Mapping[str, Word] | None = None, cwd: Word | None = None, timeout: float | None = None,
              batch: int | str | None = None, batch_wait: float | None = None, max_failures: int | str | None = None,
              wait_offline: float | None = None, max_output: int = MAX_OUTPUT_BYTES, on_output: OnOutput | None = None,
              **selectors: Selector) -> Results[RunResult]:
    """Runs a command or a script on the selected machines, or on all, and returns a result for each, also for one that is off.

    A text is a shell command line; the words of a list reach the program unchanged. `timeout` is for each machine. `batch`
    implies max_failures=0. `max_output` is the number of bytes that are kept for each machine. `on_output(node, stream, data)`
    gets all output as it arrives. With `wait_offline`, it waits so many seconds for machines that are off. An interrupt, or the
    cancellation of the task, cancels the job."""
    session.check_unprotected("run")
    selection = Selection(selectors)
    data = stdin.encode(errors="surrogateescape") if isinstance(stdin, str) else stdin
    # `stdin` is always sent: the releases that reject it would also alter the output, and leave out machines that are off.
    body = _what_runs(command, script, args) | without_none(
        select=selection.select() or None, env={name: _text("env", value) for name, value in env.items()} if env else None,
        working_dir=None if cwd is None else _text("cwd", cwd), timeout_ms=milliseconds(timeout),
        stdin=data is not None, batch=amount("batch", batch), batch_wait_ms=milliseconds(batch_wait or None),
        wait_offline_ms=milliseconds(wait_offline),
        max_failures=0 if max_failures is None and batch is not None else max_failures, **{"as": session.account(user) or None})
    output = JobOutput(max_output, on_output)
    await check_selection(session, selection)
    job = await _start(session, body, selection)
    return await _finish(session, job, output, data, selection, owns_job=True)


async def attach(session: Session, /, job_id: str, *, max_output: int = MAX_OUTPUT_BYTES,
                 on_output: OnOutput | None = None) -> Results[RunResult]:
    """Waits for a job that was started earlier, and returns its results. An interrupt leaves the job running."""
    job = await session.get(path_of("jobs", job_id))
    return await _finish(session, job, JobOutput(max_output, on_output), None, Selection({}), owns_job=False)

"""Host: the service's process, as described by the host protocol (docs/protocol/service-host.md).

It sends `hello`, runs initialize() and sends `ready`. Then it handles the node's requests until `shutdown`, or until
the connection is closed.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import sys
from typing import Any, Coroutine

from .base_service import BaseService
from .call_context import Context, current
from .failure import failure, rpc_error
from .life import Life
from .log_handler import LogHandler
from .method import methods_of
from .node import Node, Params
from .proxy import SimpleLocalProxy
from .source import describe, make

PROTOCOL = 1
FAREWELL = 5.0  # seconds to send the last messages


class Host:
    def __init__(self, folder: str, log: LogHandler) -> None:
        self._folder = folder
        self._log = log
        self._life: Life | None = None  # None until the node has responded to `hello`
        self._tasks: set[asyncio.Task[None]] = set()
        self._token = os.environ.pop("P2P_TOKEN", "")  # removed: the service and its child processes must not see it
        self._node = Node()
        self._node.requests.update(ping=self._ping, config=self._configure, shutdown=self._shut_down)
        self._node.requests["hold_timers"] = self._hold_timers
        self._node.notifications["resume_timers"] = self._resume_timers

    async def run(self, path: str, service: type[BaseService] | BaseException) -> int:
        """Returns the exit code. `service` is the service's class, or the exception that kept it from loading."""
        self._exit_code: asyncio.Future[int] = asyncio.get_running_loop().create_future()
        self._gone = asyncio.Event()
        await self._node.connect(path, self._lost)
        self._log.attach(self._node)
        self._starting = asyncio.create_task(self._start(service))
        exit_code = await self._exit_code
        self._node.connection.close()
        with contextlib.suppress(asyncio.TimeoutError):
            await asyncio.wait_for(self._gone.wait(), FAREWELL)
        return exit_code

    async def _start(self, kind: type[BaseService] | BaseException) -> None:
        try:
            if isinstance(kind, BaseException):
                raise kind
            service = make(kind, SimpleLocalProxy(self._node))
            methods = methods_of(service)
            welcome = await self._node.request("hello", self._hello(describe(service, methods)))
            self._log.set_level(welcome.get("log_level", "info"))
            self._life = Life(service, methods, self._node, welcome)
            await self._life.begin()
            self._node.notify("ready")
        except (Exception, SystemExit) as error:
            self._node.notify("failed", failure(error, self._folder))
            self._leave(1)

    def _hello(self, service: Params) -> Params:
        language = f"python {sys.version.split()[0]}"
        hello = {"protocol": PROTOCOL, "token": self._token, "pid": os.getpid(), "language": language}
        return {**hello, "timers": True, "service": service}

    def _leave(self, exit_code: int) -> None:
        if not self._exit_code.done():
            self._exit_code.set_result(exit_code)

    def _lost(self, error: Exception | None) -> None:
        if self._exit_code.done():
            self._gone.set()
            return
        # The node has ended, so there is no caller left that an orderly shutdown would serve.
        if isinstance(error, ConnectionError):  # the same end, noticed by a write or with messages unread
            error = None
        if error:
            sys.excepthook(type(error), error, error.__traceback__)
        with contextlib.suppress(OSError):
            sys.stdout.flush()
        os._exit(1 if error else 0)

    def _ping(self, id: int, params: Params) -> None:
        self._node.respond(id, self._life.background_report() if self._life else {})

    def _hold_timers(self, id: int, params: Params) -> None:
        if self._life:
            self._life.hold_timers(lambda: self._node.respond(id, {}))
        else:
            self._node.respond(id, {})

    def _resume_timers(self, params: Params) -> None:
        if self._life:
            self._life.resume_timers()

    def _configure(self, id: int, params: Params) -> None:
        self._answer_with(id, self._change(params["config"]))

    async def _change(self, config: Params) -> Params:
        await asyncio.wait({self._starting})
        if self._life:
            await self._life.change(config)
        return {}

    def _shut_down(self, id: int, params: Params) -> None:
        ended = self._answer_with(id, self._end(params.get("grace_ms", 10_000) / 1000))
        ended.add_done_callback(lambda _: self._leave(0))

    async def _end(self, seconds: float) -> Params:
        """Ends the service; one that has not started yet has nothing to clean up."""
        if self._life is None or self._starting.cancel():
            return {"state": None}
        return await self._life.end(seconds)

    def _answer_with(self, id: int, work: Coroutine[Any, Any, Params]) -> asyncio.Task[None]:
        async def respond() -> None:
            try:
                self._node.respond(id, await work)
            except Exception as error:
                self._node.respond_error(id, rpc_error(error))

        current.set(Context())
        task = asyncio.get_running_loop().create_task(respond())
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

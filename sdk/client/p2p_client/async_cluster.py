"""The client for asyncio. This is the only module that imports asyncio."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import socket
import sys
import threading
import time
from collections.abc import AsyncGenerator, Callable, Coroutine
from typing import TYPE_CHECKING, Any, Concatenate, ParamSpec, TypeVar, cast

from . import calls, copying, deploying, jobs, rollouts, runbooks, selection, service_data, variables
from .proxy import Proxy
from .session import Client, Session
from .waiting import NEVER, READ, WRITE, Steps, Wait, Work, select_ready

P = ParamSpec("P")
T = TypeVar("T")


async def _wait_in_thread(wait: Wait) -> set[int]:
    """The Proactor loop of Windows cannot watch a socket. The thread is not from the executor, which long waits would fill."""
    if found := select_ready(wait.events, 0):
        await asyncio.sleep(0)
        return found
    loop, woken = asyncio.get_running_loop(), asyncio.Event()

    def watch() -> None:
        with contextlib.suppress(OSError, ValueError):  # the last select below raises it again
            select_ready(wait.events | {alarm.fileno(): READ}, None)
        with contextlib.suppress(RuntimeError):  # the loop was closed
            loop.call_soon_threadsafe(woken.set)

    with socket.socket(type=socket.SOCK_DGRAM) as alarm:  # a socketpair would use up a TCP port for minutes
        alarm.bind(("127.0.0.1", 0))
        alarm.connect(alarm.getsockname())
        thread = threading.Thread(target=watch, name="p2p_client wait", daemon=True)
        thread.start()
        timer = None if wait.deadline == NEVER else loop.call_later(max(0.0, wait.deadline - time.monotonic()), woken.set)
        try:
            await woken.wait()
        finally:
            if timer:
                timer.cancel()
            alarm.send(b"!")
            thread.join()  # the caller may close the sockets
    return select_ready(wait.events, 0)


async def _wait(wait: Wait) -> set[int]:
    if sys.platform == "win32" and wait.events:
        return await _wait_in_thread(wait)
    loop, found, woken = asyncio.get_running_loop(), set[int](), asyncio.Event()

    def note(fd: int) -> None:
        found.add(fd)
        woken.set()

    timer = None if wait.deadline == NEVER else loop.call_later(max(0.0, wait.deadline - time.monotonic()), woken.set)
    try:
        for fd, events in wait.events.items():
            if events & READ:
                loop.add_reader(fd, note, fd)
            if events & WRITE:
                loop.add_writer(fd, note, fd)
        await woken.wait()
        return found
    finally:
        if timer:
            timer.cancel()
        for fd in wait.events:
            loop.remove_reader(fd)
            loop.remove_writer(fd)


async def _work(work: Work) -> Any:
    future = asyncio.get_running_loop().run_in_executor(None, work.function)
    if work.may_abandon:
        return await future
    try:
        return await asyncio.shield(future)
    except asyncio.CancelledError:
        while not future.done():  # the caller is about to close the files that the thread uses
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.wait([future])
        future.exception()
        raise


async def run_async(steps: Steps[T]) -> T:
    try:
        request = steps.send(None)
        while True:
            try:
                reply = await (_work(request) if isinstance(request, Work) else _wait(request))
            except BaseException as error:
                request = steps.throw(error)
            else:
                request = steps.send(reply)
    except StopIteration as end:
        return cast(T, end.value)
    finally:
        steps.close()


def _method(operation: Callable[Concatenate[Session, P], Steps[T]]) -> Callable[Concatenate[Client, P], Coroutine[Any, Any, T]]:
    @functools.wraps(operation)
    async def method(client: Client, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return await run_async(operation(client._session, *args, **kwargs))
    return method


def _iterator(operation: Callable[Concatenate[Session, P], Steps[calls.Items]],
              ) -> Callable[Concatenate[Client, P], AsyncGenerator[Any, None]]:
    @functools.wraps(operation)
    async def method(client: Client, /, *args: P.args, **kwargs: P.kwargs) -> AsyncGenerator[Any, None]:
        with contextlib.closing(await run_async(operation(client._session, *args, **kwargs))) as items:
            while found := await run_async(items.next()):
                yield found[0]
    return method


class AsyncCluster(Client):
    """Cluster for asyncio. Calls run concurrently, and cancelling a task cancels its call or its job.

        async with AsyncCluster() as cluster:
            info, results = await asyncio.gather(cluster.proxy.system.get_system_info(), cluster.run("uptime"))
    """

    call = _method(calls.call)
    stream = _iterator(calls.stream)
    broadcast = _method(calls.broadcast)
    request = _method(calls.request)
    run = _method(jobs.run)
    plan = _method(jobs.plan)
    start = _method(jobs.start)
    attach = _method(jobs.attach)
    cancel = _method(jobs.cancel)
    plan_retry = _method(jobs.plan_retry)
    retry = _method(jobs.retry)
    job = _method(jobs.job)
    job_packages = _method(jobs.job_packages)
    jobs = _method(jobs.jobs)  # from here on, the name hides the module
    set_runbook = _method(runbooks.set_runbook)
    remove_runbook = _method(runbooks.remove_runbook)
    pause_runbook = _method(runbooks.pause_runbook)
    resume_runbook = _method(runbooks.resume_runbook)
    export_runbooks = _method(runbooks.export_runbooks)
    apply_runbooks = _method(runbooks.apply_runbooks)
    runbooks = _method(runbooks.list_runbooks)
    deploy = _method(deploying.deploy)
    watch_deployment = _method(deploying.watch_deployment)
    roll_back_deployment = _method(deploying.roll_back_deployment)
    accept_loss = _method(deploying.accept_loss)
    move_copy = _method(deploying.move_copy)
    remove_deployment = _method(deploying.remove_deployment)
    deployment = _method(rollouts.deployment)
    deployments = _method(rollouts.deployments)
    backup_service = _method(service_data.backup_service)
    restore_service = _method(service_data.restore_service)
    cp = _method(copying.cp)
    nodes = _method(selection.nodes)
    facts = _method(selection.facts)
    vars = _method(variables.list_vars)
    set_vars = _method(variables.set_vars)
    move_vars = _method(variables.move_vars)
    remove_vars = _method(variables.remove_vars)
    cancel_var_change = _method(variables.cancel_var_change)

    @property
    def proxy(self) -> Proxy[Coroutine[Any, Any, Any]]:
        return Proxy(self._session, run_async)

    if not TYPE_CHECKING:  # a type checker reports the mistake only if the methods are missing
        def __enter__(self, *_):
            raise TypeError("AsyncCluster needs 'async with'; without asyncio, use Cluster")

        __exit__ = __enter__

    async def __aenter__(self) -> AsyncCluster:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

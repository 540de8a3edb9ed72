"""The client for programs without asyncio."""

from __future__ import annotations

import contextlib
import functools
from collections.abc import Callable, Generator
from typing import Any, Concatenate, ParamSpec, TypeVar

from . import calls, channel, copying, deploying, jobs, rollouts, runbooks, selection, service_data, variables
from .proxy import Proxy
from .session import Client, Session
from .waiting import Steps, run_blocking

P = ParamSpec("P")
T = TypeVar("T")


def _method(operation: Callable[Concatenate[Session, P], Steps[T]]) -> Callable[Concatenate[Client, P], T]:
    @functools.wraps(operation)
    def method(client: Client, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return run_blocking(operation(client._session, *args, **kwargs))
    return method


def _iterator(operation: Callable[Concatenate[Session, P], Steps[calls.Items]],
              ) -> Callable[Concatenate[Client, P], Generator[Any, None, None]]:
    @functools.wraps(operation)
    def method(client: Client, /, *args: P.args, **kwargs: P.kwargs) -> Generator[Any, None, None]:
        with contextlib.closing(run_blocking(operation(client._session, *args, **kwargs))) as items:
            while found := run_blocking(items.next()):
                yield found[0]
    return method


class Cluster(Client):
    """A cluster, found as the command line finds it.

        with Cluster() as cluster:
            for result in cluster.run("uptime", role="worker"):
                print(result.node, result.exit_code, result.stdout)

    Threads: any number may share it, and it can be used after a fork.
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
    open_channel = _method(channel.open_channel)

    @property
    def proxy(self) -> Proxy[Any]:
        return Proxy(self._session, run_blocking)

    def __enter__(self) -> Cluster:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

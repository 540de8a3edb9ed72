"""Plans, starts, lists, cancels and retries jobs. The node decides. A request that starts a job is never repeated once it may
have arrived, even with a key: the next attempt could reach a coordinator that does not know the key."""

from __future__ import annotations

import contextlib
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime

from .calls import Accept, accept_member, post_slow, without_none
from .documents import Document, malformed, member, rows
from .errors import Conflict, InvalidParams, MethodNotFound, OutcomeUnknown, P2PError
from .exchange import Request, path_of
from .job_documents import Job, PackageRow, Plan, job_of, package_row_of, plan_of
from .job_following import CLEANUP_SECONDS, cancel_after_interrupt, follow
from .job_kinds import Command, JobSpec, Rollback, Runbook, Upgrade, Word, input_flag, texts, variables
from .job_output import JobOutput, OnOutput
from .packages import Package, job_name, read_packages, upload
from .results import Results, RunResult, names_text, warn
from .selection import Omitted, Selection, Selector, check_selection
from .session import Session
from .waiting import Steps, Tasks, after

MAX_OUTPUT_BYTES = 64 * 1024 * 1024
_LONGEST_CHECK_SECONDS = 3660  # a node checks the machines for up to an hour before it responds to an upgrade
_DAY_SECONDS = 86400
_MAX_PACKAGE_PAGES = 2000


async def _post_job(session: Session, body: Document) -> Document:
    is_idempotent = "dry_run" in body
    if "upgrade" in body:
        return await post_slow(session, "/jobs", body, _LONGEST_CHECK_SECONDS, is_idempotent)
    return await session.post("/jobs", body, is_idempotent=is_idempotent)


async def _start(session: Session, request: Steps[Document], selection: Selection) -> Document:
    started: Document = {}

    async def post() -> None:
        started.update(await request)

    with contextlib.closing(request), Tasks() as tasks:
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
                await tasks.run(deadline=after(CLEANUP_SECONDS))
            if not started:
                selection.warn("interrupted while a job was being started; check whether it runs with: p2p_admin jobs")
            elif started.get("job_id") and not started.get("repeated"):
                await cancel_after_interrupt(session, member(started, "job_id", str), selection)
            raise
    return started


async def job_request(session: Session, spec: JobSpec, selection: Selection,
                      accept: Accept) -> tuple[Document, list[Package]]:
    """The body of POST /jobs, and the packages that the node needs for it."""
    if not isinstance(spec, JobSpec):
        raise InvalidParams("expected a Command, Configure, Patch, Reboot, Runbook, Unit, Upgrade, Rollback or FinishUpgrade, "
                            f"not {type(spec).__name__}")
    body = spec.members()
    body |= accept_member(body.get("accept", ()), accept)
    has_own_machines = isinstance(spec, Runbook) or "in" in body
    if selection.values or not has_own_machines:
        body["select"] = selection.select_or_all()
    needed: list[Package] = []
    if isinstance(spec, Command) and (account := session.account(spec.user) if spec.in_service is None else spec.user):
        body["as"] = account
    if isinstance(spec, (Upgrade, Rollback)) and (packages := await read_packages(texts("packages", spec.packages))):
        body["upgrade"]["packages"] = [package.sha256 for package in packages]
        body.setdefault("name", job_name(packages))
        if isinstance(spec, Upgrade):
            previous = await read_packages(texts("previous", spec.previous), is_previous=True)
            body["upgrade"]["previous"] = [package.sha256 for package in previous]
            needed = packages + previous
    await check_selection(session, selection)
    return body, needed


async def _quick_plan(session: Session, body: Document) -> Document:
    unchecked = {"upgrade": body["upgrade"] | {"check": False}} if "upgrade" in body else {}
    return await _post_job(session, body | unchecked | {"dry_run": True})


async def _share(session: Session, packages: list[Package], planned: Document) -> None:
    """The coordinators keep the packages for as long as the job waits for machines, and one day more."""
    seconds = member(planned, "wait_offline_ms", int) // 1000 + _DAY_SECONDS
    for package in packages:
        await upload(session, package)
        await post_slow(session, path_of("packages", package.sha256, "share", query=[("seconds", seconds)]), {},
                        _LONGEST_CHECK_SECONDS, True)


async def _submit(session: Session, spec: JobSpec, key: str | None, selection: Selection, accept: Accept = ()) -> Document:
    if key == "":
        raise InvalidParams("key: must not be empty", "for no key, leave the argument out")
    body, packages = await job_request(session, spec, selection, accept)
    if packages:
        try:
            planned = await _quick_plan(session, body)  # a refusal comes before the upload
        except Conflict:
            if key is None:  # otherwise the competing upgrade may be this one, which only the real request can tell
                raise
        else:
            await _share(session, packages, planned)
    return await _start(session, _post_job(session, body | without_none(key=key)), selection)


async def plan(session: Session, /, spec: JobSpec, *, check_machines: bool = False, accept: Accept = (),
               **selectors: Selector) -> Plan:
    """What `start` would do. With `check_machines`, the packages of an Upgrade are uploaded, and each machine checks them."""
    if check_machines:
        session.check_unprotected("plan")
        if not isinstance(spec, Upgrade):
            raise InvalidParams("check_machines: only valid with an Upgrade")
    selection = Selection(selectors)
    body, packages = await job_request(session, spec, selection, accept)
    planned = await _quick_plan(session, body)
    if "batches" not in planned:
        raise InvalidParams("plan: the node runs an earlier release, which does not report the batches", "upgrade it")
    if check_machines:
        await _share(session, packages, planned)
        planned = await _post_job(session, body | {"dry_run": True})
    return plan_of(planned, selection.warnings)


async def start(session: Session, /, spec: JobSpec, *, key: str | None = None, accept: Accept = (),
                **selectors: Selector) -> Job:
    """Starts a job on the selected machines, or on all; `attach` waits for it. The same `key` returns the same job.
    Raises RiskNotAccepted if the job would do harm that `accept` does not name."""
    session.check_unprotected("start")
    return job_of(await _submit(session, spec, key, Selection(selectors), accept))


async def run(session: Session, /, command: Word | Sequence[Word] | None = None, *, script: str | bytes | None = None,
              args: Sequence[Word] = (), user: str | None = None, stdin: str | bytes | None = None,
              env: Mapping[str, Word] | None = None, cwd: Word | None = None, timeout: float | None = None,
              batch: int | str | None = None, batch_wait: float | None = None, max_failures: int | str | None = None,
              wait_offline: float | None = None, max_output: int = MAX_OUTPUT_BYTES, on_output: OnOutput | None = None,
              vars: str | Sequence[str] = (), name: str | None = None, key: str | None = None, in_service: str | None = None,
              **selectors: Selector) -> Results[RunResult]:
    """Runs a command or a script on the selected machines, or on all, and returns a result for each, also for one that is off.

    A text is a shell command line; the words of a list reach the program unchanged. `timeout` is for each machine. `batch`
    implies max_failures=0. `max_output` is the number of bytes that are kept for each machine. `on_output(node, stream, data)`
    gets all output as it arrives. With `wait_offline`, it waits so many seconds for machines that are off. An interrupt, or the
    cancellation of the task, cancels the job, unless an earlier request with the same `key` has started it.
    `vars` names stored variables for the command's environment; secrets among them are masked in the output.
    With `in_service`, it runs in that service's environment, and without selectors on one machine that has the service."""
    session.check_unprotected("run")
    if isinstance(command, JobSpec):
        raise InvalidParams(f"run: expected a command line, not {type(command).__name__}", "use start() and attach()")
    selection, output = Selection(selectors), JobOutput(max_output, on_output)
    spec = Command(command, script=script, args=args, user=user, stdin=stdin is not None, env=env, cwd=cwd, timeout=timeout,
                   batch=batch, batch_wait=batch_wait, max_failures=max_failures, wait_offline=wait_offline, name=name, vars=vars,
                   in_service=in_service)
    data = _input(stdin)
    started = await _submit(session, spec, key, selection)
    return await follow(session, started, output, data, selection, owns_job=not started.get("repeated"))


def _input(stdin: str | bytes | None) -> bytes | None:
    return stdin.encode(errors="surrogateescape") if isinstance(stdin, str) else stdin


async def attach(session: Session, /, job_id: str, *, stdin: str | bytes | None = None, max_output: int = MAX_OUTPUT_BYTES,
                 on_output: OnOutput | None = None) -> Results[RunResult]:
    """Waits for a job that was started earlier, and returns its results. An interrupt leaves the job running."""
    if stdin is not None:
        session.check_unprotected("attach")
    found = await session.get(path_of("jobs", job_id))
    if stdin is not None and not found.get("stdin"):
        raise InvalidParams(f"stdin: job {job_id} was started without stdin=True")
    return await follow(session, found, JobOutput(max_output, on_output), _input(stdin), Selection({}), owns_job=False)


async def job(session: Session, /, job_id: str) -> Job:
    """A job with the state of each machine, without waiting for it."""
    return job_of(await session.get(path_of("jobs", job_id)))


async def job_packages(session: Session, /, job_id: str) -> list[PackageRow]:
    """The packages of a patch job by machine, each machine's followed by a row with its result. Warns if some may be missing."""
    found: list[PackageRow] = []
    cursor, is_complete = None, True
    for _ in range(_MAX_PACKAGE_PAGES):
        page = await session.get(path_of("jobs", job_id, "packages", query=without_none(limit=1000, cursor=cursor).items()))
        found += map(package_row_of, rows(page, "packages"))
        is_complete = is_complete and member(page, "complete", bool)
        if not (cursor := page.get("next_cursor")):
            if not is_complete:
                warn(f"the packages of job {job_id} are incomplete: it is still running, or part of its output is missing")
            return sorted(found, key=lambda row: row.node)
    raise malformed(f"a list of more than {_MAX_PACKAGE_PAGES} pages")


async def jobs(session: Session, /, *, state: str | Iterable[str] | None = None, kind: str | Iterable[str] | None = None,
               node: str | None = None, since: str | datetime | None = None, limit: int | None = None,
               runbook: str | None = None) -> list[Job]:
    """The matching jobs, newest first. `since` is a time, or a duration such as "2h"."""
    state, kind = (words if words is None or isinstance(words, str) else ",".join(words) for words in (state, kind))
    if isinstance(since, datetime):
        since = since.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    query = without_none(state=state, kind=kind, node=node, since=since, runbook=runbook, limit=1000 if limit is None else limit)
    if "" in query.values():
        raise InvalidParams("jobs: a filter is empty", "to list all jobs, leave the argument out")
    listed = await session.get(path_of("jobs", query=query.items()))
    found = [job_of(row) for row in rows(listed, "jobs")]
    if silent := [member(row, "node_id", str) for row in rows(listed, "nodes") if row.get("outcome") != "ok"]:
        warn(f"jobs that are stored on {names_text(silent)} could not be listed")
    if limit is None and member(listed, "total", int) > len(found):
        warn(f"only the newest {len(found)} of {listed['total']} jobs are listed; narrow the filters")
    return found


async def cancel(session: Session, /, job_id: str) -> Job:
    """Asks the node to stop a job. `attach` waits until it has stopped, and tells where it has run."""
    session.check_unprotected("cancel")
    return job_of((await session.send(Request("DELETE", path_of("jobs", job_id), is_idempotent=True))).document)


async def _post_retry(session: Session, job_id: str, nodes: str | Sequence[str] | Omitted, accept: Accept,
                      **options: object) -> Document:
    body = without_none(**options) | accept_member(accept)
    if not isinstance(nodes, Omitted):
        if not isinstance(nodes, Iterable) or nodes == "":
            raise InvalidParams("nodes: expected a node id or a list of them", "to retry on all machines, leave the argument out")
        body["nodes"] = texts("nodes", nodes)
    try:
        return await session.post(path_of("jobs", job_id, "retry"), body, is_idempotent="dry_run" in body)
    except MethodNotFound as error:
        error.hint = f"the node that stores the job runs an earlier release; upgrade it, or use: p2p_admin jobs retry {job_id}"
        raise


async def plan_retry(session: Session, /, job_id: str, *, unknown: bool = False,
                     nodes: str | Sequence[str] | Omitted = Omitted.ARGUMENT, accept: Accept = (), force: bool = False,
                     allow_outage: bool = False, keep_available: bool = False, ignore_services: bool = False) -> Plan:
    """What `retry` would do."""
    return plan_of(await _post_retry(session, job_id, nodes, accept, dry_run=True, unknown=unknown, force=force or None,
                                     allow_outage=allow_outage or None, keep_available=keep_available or None,
                                     ignore_services=ignore_services or None), [])


async def retry(session: Session, /, job_id: str, *, unknown: bool = False,
                nodes: str | Sequence[str] | Omitted = Omitted.ARGUMENT, accept: Accept = (), force: bool = False,
                env: Mapping[str, Word] | None = None, stdin: bool = False, keep_available: bool = False,
                allow_outage: bool = False, ignore_services: bool = False) -> Job | None:
    """Starts a job again where it has failed or not run, and with `unknown` also where it may have run. Returns None if there
    is no such machine. `nodes` limits it to these ids. The node stores neither `env` nor the input, so pass them again."""
    session.check_unprotected("retry")
    request = _post_retry(session, job_id, nodes, accept, unknown=unknown, env=variables(env),
                          stdin=input_flag(stdin), force=force or None, keep_available=keep_available or None,
                          allow_outage=allow_outage or None, ignore_services=ignore_services or None)
    started = await _start(session, request, Selection({}))
    if left := member(started, "left_unknown", list):
        warn(f"job {job_id} is not retried on {names_text(left)}, where it may have run; check there, then pass unknown=True")
    return job_of(started) if started.get("job_id") else None

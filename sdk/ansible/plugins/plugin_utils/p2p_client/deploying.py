"""Deploys, rolls back and removes services. The node plans and runs each rollout. See docs/guide/deploy-services.md."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import stat
import tomllib

from .calls import Accept, accept_member, amount, milliseconds, not_empty, post_slow, without_none
from .chunks import upload_changes
from .documents import Document, member
from .errors import Conflict, Forbidden, InvalidParams, Unavailable
from .exchange import Request, path_of
from .folder_commit import commit_members
from .packages import CHECK_SECONDS, SMALL_PACKAGE_BYTES, Package
from .results import names_text, warn
from .rollouts import Deployment, OnProgress, deployment, deployment_of, follow, report_gaps
from .secret_files import check_ignored_secrets
from .selection import Selection, Selector, check_selection, nodes
from .service_archive import pack, spool_file
from .service_folder import ServiceFolder, is_virtual_environment
from .session import Session
from .waiting import blocking

_SMALL_PACKAGE_ENTRIES = 10_000
_MAX_COPY_WAITS = 120  # of a minute each, while the coordinators copy a large package


def _zero_or_milliseconds(seconds: float | None) -> int | None:
    return 0 if seconds == 0 else milliseconds(seconds)


def _package_members(folder: ServiceFolder, package: Package) -> Document:
    is_large = package.size > SMALL_PACKAGE_BYTES or len(folder.entries) > _SMALL_PACKAGE_ENTRIES
    return without_none(service=folder.name, package=package.sha256, service_toml=folder.settings or None,
                        settings=["large_package"] if is_large else None, stateful=_is_stateful(folder) or None)


def _is_stateful(folder: ServiceFolder) -> bool:
    with contextlib.suppress(tomllib.TOMLDecodeError, RecursionError):  # the nodes report it
        return tomllib.loads(folder.settings.removeprefix("\ufeff")).get("stateful") is True
    return False


def _may_be_program(folder: ServiceFolder) -> bool:
    try:
        return "program" in tomllib.loads(folder.settings.removeprefix("\ufeff"))
    except (tomllib.TOMLDecodeError, RecursionError):  # the nodes report it
        return True


def _release_members(folder: ServiceFolder) -> Document:
    """A coordinator that would skip the release command refuses these. A later one reads the command from the package."""
    try:
        program = tomllib.loads(folder.settings.removeprefix("\ufeff")).get("program")
    except (tomllib.TOMLDecodeError, RecursionError):  # the nodes report it
        return {}
    return {"program": {"release": "program.release"}} if isinstance(program, dict) and "release" in program else {}


def _check_declared_name(folder: ServiceFolder) -> None:
    if folder.declared_names and folder.name not in folder.declared_names:
        name, file = next(iter(folder.declared_names.items()))
        raise InvalidParams(f"name: {file} sets SERVICE_NAME to {name}, so it would take the calls of {name}",
                            "remove that line, and the service has the name under which it is deployed")


def _warn_of_missing_code(folder: ServiceFolder) -> None:
    """Among many caches, these would go unnoticed in `left_out`."""
    packed = {entry.path for entry in folder.entries}
    for path in folder.left_out:
        if "requirements.txt" not in packed and path.endswith("/") and is_virtual_environment(folder.file(path)):
            warn(f"{path} is a virtual environment and is left out; list its packages in requirements.txt")
    if bytecode := [path for path in folder.left_out if path.endswith(".pyc") and path[:-1] not in packed]:
        warn(f"{bytecode[0]} has no source and is left out; if the program needs it, add !*.pyc to .deployignore")


async def _warn_of_lost_modes(session: Session, folder: ServiceFolder, plan: Deployment) -> None:
    if not (private := [entry.path for entry in folder.entries if not entry.mode & stat.S_IROTH]):
        return
    planned = {node.node for node in plan.nodes if node.step}
    with contextlib.suppress(Forbidden):  # a token that may deploy need not be allowed to list the nodes
        if older := [node.id for node in await nodes(session) if node.id in planned and node.version and node.protocol_level < 2]:
            warn(f"p2p_admin on {names_text(older)} makes these files readable by every user: {names_text(private)}; upgrade it")


async def _plan(session: Session, path: str, body: Document) -> Deployment:
    """Warns before anything changes, so that a program which turns warnings into errors stops here."""
    plan = deployment_of(await session.post(path, body | {"dry_run": True}, is_idempotent=True))
    for text in member(plan.raw, "warnings", list):
        warn(str(text))
    if plan.removes and "accept" not in body:
        warn(f"this removes {plan.service} from {names_text(plan.removes)}")
    if plan.raw.get("widens_to") is not None:
        raise Conflict(f"the coordinator runs an earlier release, which would install {plan.service} on all nodes",
                       "pass same_nodes=True or selectors")
    if edited := [row["node_id"] for row in plan.raw["nodes"] if row.get("step") and row.get("edits")]:
        warn(f"this replaces files that were edited by hand on {names_text(edited)}, and saves them in services/.deploy/kept")
    return plan


async def _plan_package(session: Session, body: Document, package: Package) -> Deployment:
    """An earlier release refuses `service_toml`, which is then removed from `body`. It reads the uploaded package instead."""
    try:
        return await _plan(session, "/deployments", body)
    except InvalidParams as error:
        if body.get("stateful") and error.message.startswith(("stateful:", "service_toml:")):
            error.add_note("the coordinator is too old for `stateful` in service.toml; upgrade it first")
            raise
        if not error.message.startswith("service_toml:") or not body.pop("service_toml", None):
            raise
    await upload_changes(session, package)
    return await _plan(session, "/deployments", body)


async def _start(session: Session, body: Document) -> Deployment:
    waits = 0
    while True:
        try:
            return deployment_of(await post_slow(session, "/deployments", body, max(session.settings.timeout, CHECK_SECONDS)))
        except Unavailable as error:
            waits += 1
            if error.detail.get("reason") != "copying" or waits > _MAX_COPY_WAITS:
                raise


async def deploy(session: Session, /, folder: str | os.PathLike[str], *, name: str | None = None, file: str | None = None,
                 canary: bool = False, same_nodes: bool = False, accept: Accept = (),
                 copies: int | str | None = None, replace_after: float | None = None, replace_unhealthy: float | None = None,
                 failover: float | None = None, batch: int | str | None = None, max_failures: int | str | None = None,
                 healthy_for: float | None = None, rollback: bool = True, replace: bool = False, dry_run: bool = False,
                 detach: bool = False, require_all: bool = False, timeout: float | None = None,
                 on_progress: OnProgress | None = None, **selectors: Selector) -> Deployment:
    """Installs the service in `folder` on the selected nodes. Without selectors, an update keeps its nodes, and a new service
    runs on all. To take it off nodes by other selectors, `accept` the risk "removal:SERVICE".
    `name` replaces the folder's name, and `file`, a file of the folder, its service.toml. Waits for the rollout, and raises
    PartialFailure unless all that was asked for has happened. An interrupt leaves the rollout running."""
    if not dry_run:
        session.check_unprotected("deploy")
    milliseconds(timeout)  # refuses an invalid one before anything changes
    selection = Selection(selectors)
    body = without_none(select=selection.select() or None, canary=canary or None, same_nodes=same_nodes or None, copies=copies,
                        replace_after_ms=milliseconds(replace_after), failover_ms=milliseconds(failover),
                        replace_unhealthy_ms=_zero_or_milliseconds(replace_unhealthy), batch=amount("batch", batch),
                        max_failures=max_failures, healthy_for_ms=_zero_or_milliseconds(healthy_for), rollback=rollback,
                        replace=replace, file=file) | accept_member(accept)
    source = await blocking(lambda: ServiceFolder(os.fspath(folder), name, file), may_abandon=True)
    await blocking(lambda: check_ignored_secrets(source), may_abandon=True)
    if _may_be_program(source):
        _warn_of_missing_code(source)
    else:
        _check_declared_name(source)
    await check_selection(session, selection)
    with spool_file() as spool:
        package = await pack(source, spool)
        body |= _package_members(source, package) | _release_members(source)
        state = await _plan_package(session, body, package)
        await _warn_of_lost_modes(session, source, state)
        if not dry_run:
            if "recent" in state.raw:  # an earlier release refuses the commit
                body |= await blocking(lambda: commit_members(source.root, source.left_out, file), may_abandon=True)
            await upload_changes(session, package)
            state = await _start(session, body)
    if not dry_run and not detach:
        state = await follow(session, state, timeout, on_progress)
    return dataclasses.replace(report_gaps(state), left_out=source.left_out)


async def watch_deployment(session: Session, /, name: str, *, require_all: bool = False, timeout: float | None = None,
                           on_progress: OnProgress | None = None) -> Deployment:
    """Waits for the service's latest rollout, and raises as `deploy` does."""
    milliseconds(timeout)
    return report_gaps(await follow(session, await deployment(session, name), timeout, on_progress))


async def roll_back_deployment(session: Session, /, name: str, *, to: str | None = None, batch: int | str | None = None,
                               max_failures: int | str | None = None, dry_run: bool = False, detach: bool = False,
                               require_all: bool = False, timeout: float | None = None,
                               on_progress: OnProgress | None = None) -> Deployment:
    """Undoes an unfinished rollout, or else the canaries, or else the last deployment. Waits and raises as `deploy` does.
    `to` names the kept version to return to. After a rollback, it raises Conflict without `to`."""
    if not dry_run:
        session.check_unprotected("roll_back_deployment")
    milliseconds(timeout)
    path = path_of("deployments", name, "rollback")
    body = without_none(to=to, batch=amount("batch", batch), max_failures=max_failures)
    state = await _plan(session, path, body)
    if not dry_run:
        state = deployment_of(await session.post(path, body))
    if not dry_run and not detach:
        is_undo = member(member(state.raw, "rollout", dict), "rolling_back", bool)
        state = await follow(session, state, timeout, on_progress, is_undo)
    return report_gaps(state)


async def remove_deployment(session: Session, /, name: str, *, detach: bool = False, require_all: bool = False,
                            timeout: float | None = 300) -> Deployment:
    """Removes the service from all nodes, and waits until no live node has its files."""
    session.check_unprotected("remove_deployment")
    milliseconds(timeout)
    state = deployment_of((await session.send(Request("DELETE", path_of("deployments", name)))).document)
    return report_gaps(state if detach else await follow(session, state, timeout, None))


async def _change_copy(session: Session, name: str, verb: str, body: Document, dry_run: bool) -> Deployment:
    path = path_of("deployments", name, verb)
    plan = deployment_of(await session.post(path, body | {"dry_run": True}, is_idempotent=True))
    for text in member(plan.raw, "warnings", list):
        warn(str(text))
    return plan if dry_run else deployment_of(await session.post(path, body))


async def accept_loss(session: Session, /, name: str, node: str, *, dry_run: bool = False) -> Deployment:
    """Gives up the service's data on that machine, so that a stateful copy may start with an empty folder."""
    if not dry_run:
        session.check_unprotected("accept_loss")
    return await _change_copy(session, name, "accept-loss", {"node": node}, dry_run)


async def move_copy(session: Session, /, name: str, node: str, *, source: str | None = None,
                    dry_run: bool = False) -> Deployment:
    """Places the stateful copy of `source` on `node`, without its data. It starts there when its data folder has files."""
    if not dry_run:
        session.check_unprotected("move_copy")
    return await _change_copy(session, name, "move", without_none(node=node, **{"from": not_empty("source", source)}), dry_run)

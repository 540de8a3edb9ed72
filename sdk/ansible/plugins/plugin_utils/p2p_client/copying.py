"""`cp`: reads its operands as the command line does, and copies to or from each selected machine."""

from __future__ import annotations

import contextlib
import math
import os
import re
import sys
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from .calls import amount, without_none
from .channel import Channel, open_channel
from .copy_messages import encode_name, last_name, means_contents
from .documents import Document, member, rows
from .download import Receiver
from .errors import Conflict, Forbidden, InvalidParams, NodeNotFound, P2PError, Unreachable
from .replacing import Claims, WriteOptions
from .results import CopiedEntry, CopyResult, Node, Results
from .selection import Selection, Selector, check_exclusions, check_selection, selected_nodes
from .session import Session
from .target_folder import TargetFolder
from .upload import Sender, list_sources
from .waiting import Steps, Tasks, blocking
from .windows_folder import WindowsFolder

Path = str | os.PathLike[str]
_IS_WINDOWS = sys.platform == "win32"
_REMOTE = re.compile(r"(?![A-Za-z]:)([^/\\:]*):(.*)" if _IS_WINDOWS else "([^/:]*):(.*)", re.DOTALL)  # C: is a drive
_PARALLEL_COPIES = 16
_MAX_WARNINGS = 100
_DECIMAL_MODES = (400, 440, 444, 500)  # the common modes that stay below 0o777 when they lack the 0o


class _Operand(NamedTuple):
    node: str | None  # None: this machine; empty: the selected machines
    path: str


class _Plan(NamedTuple):
    params: Document
    copy: Callable[[str, Channel, list[CopiedEntry], Callable[[str], None]], Steps[None]]


def _operand(path: Path) -> _Operand:
    """As with scp, a colon before the first slash marks a remote path. A path object is always local."""
    found = _REMOTE.fullmatch(path) if isinstance(path, str) else None
    operand = _Operand(found[1], found[2] or ".") if found else _Operand(None, os.fspath(path))
    if not operand.path or "\0" in operand.path:
        raise InvalidParams("cp: a path is empty or contains a NUL byte", "write . for the current folder")
    return operand


def _check_operands(sources: list[_Operand], target: _Operand) -> None:
    if len({source.node for source in sources}) != 1 or (sources[0].node is None) == (target.node is None):
        raise InvalidParams("cp: either all sources or the target must be on the nodes",
                            "write a path on the nodes as :PATH or NODE:PATH, and a local name with a colon as ./NAME")
    names = [last_name(path, node is None) for node, path in sources if not means_contents(path, node is None)]
    if len(set(names)) < len(names):
        raise InvalidParams("cp: two sources have the same name", "copy them to different folders")
    for node, path in sources:
        if node is not None and re.fullmatch("~[^/]*", path):
            raise InvalidParams(f"cp: :{path} cannot be a source", f"write :{path}/ to copy the contents of the home directory")


def _mode_text(mode: int | str | None) -> str | None:
    if not isinstance(mode, int):
        return mode
    if not 0 <= mode <= 0o777 or mode in _DECIMAL_MODES:
        raise InvalidParams(f"cp: mode={mode} is {mode:#o} in octal, which may be a mistake",
                            "write the octal digits as a text, such as '644' or '4755'")
    return f"{mode:04o}"


async def _plan_upload(paths: list[str], target: str, options: Document) -> _Plan:
    sources = await blocking(lambda: list_sources(paths), may_abandon=True)
    params = options | without_none(to=encode_name(target), kind="folder" if len(paths) > 1 or means_contents(target) else None)
    if re.match("~[^/]", target):
        params["expand_user"] = True  # release 1.2.0 refuses this, instead of creating a folder named ~USER
    return _Plan(params, lambda _, channel, entries, warn: Sender(channel, entries, warn).send(sources))


def _local_target(target: str, is_folder: bool, options: Document) -> str:
    if _IS_WINDOWS and (lacking := [name for name in ("validate", "in_place") if name in options]):
        raise InvalidParams(f"cp: {' and '.join(lacking)} cannot be used for a copy to Windows", "copy without it")
    folder = target if is_folder else os.path.dirname(target)
    unexpanded = re.match(r".*(\*|\$[A-Za-z0-9_{(])[^/]*", folder.replace(os.sep, "/"), re.DOTALL)
    if unexpanded and "literal" not in options and not os.path.exists(unexpanded[0]):
        raise InvalidParams(f"{unexpanded[0]}: there is no such folder, and $ and * are not expanded in a target",
                            "write the full path, or add literal=True if this is the folder's name")
    if "follow_links" not in options:
        return target
    if is_folder:
        raise InvalidParams("cp: follow_links cannot be used to fetch into a folder, where a node can create links",
                            "name one file as the target")
    if os.path.islink(target) and not os.path.exists(target):
        raise InvalidParams(f"{target}: the link leads to no file", "omit follow_links to replace it")
    return os.path.realpath(target)


async def _plan_download(paths: list[str], target: str, machines: int, options: Document, has_node_folders: bool) -> _Plan:
    may_be_many = len(paths) > 1 or means_contents(paths[0]) or re.search(r"[*?\[]", last_name(paths[0]))
    is_folder = bool(may_be_many) or means_contents(target, is_local=True)
    is_folder = is_folder or await blocking(lambda: os.path.isdir(target), may_abandon=True)
    if not is_folder and machines > 1:
        raise InvalidParams(f"cp: {machines} nodes are selected, but the target is not a folder", "end the target with /")
    target = await blocking(lambda: _local_target(target, is_folder, options), may_abandon=True)
    writing = WriteOptions("in_place" in options, "backup" in options, options.get("validate"))
    folder, file_name = (target, "") if is_folder else os.path.split(target)
    claims = Claims()  # the folders of several nodes may have hard links to one file

    def copy(node: str, channel: Channel, entries: list[CopiedEntry], warn: Callable[[str], None]) -> Steps[None]:
        subfolder = node if is_folder and has_node_folders else ""
        place: TargetFolder | WindowsFolder = (WindowsFolder(folder, subfolder, is_folder, writing.backup) if _IS_WINDOWS
                                               else TargetFolder(folder, subfolder, is_folder, writing, claims))
        return Receiver(channel, entries, warn, paths, place, file_name).receive()

    return _Plan({"from": list(map(encode_name, paths))}, copy)


async def _machines(session: Session, selection: Selection) -> list[Node]:
    await check_selection(session, selection)
    await check_exclusions(session, selection)
    nodes = [node for node in await selected_nodes(session, selection)
             if selection.values or node.is_live or node.raw.get("in_inventory") is not False]
    if not nodes:
        raise NodeNotFound("no node matches", "list the nodes with: p2p_admin nodes")
    return nodes


async def _check_rules(session: Session, nodes: list[Node], user: str | None, params: Document) -> None:
    """Each node decides again when its channel opens, so the copy may start if the question has no answer, as in local mode."""
    question = {"select": {"nodes": [node.id for node in nodes]}, "as": session.account(user) or None}
    for action in ("cp", "run") if "validate" in params else ("cp",):
        try:
            answer = await session.post("/auth/can", without_none(action=action, **question))
        except P2PError as error:
            if isinstance(error, Unreachable) or error.code in ("timeout", "overloaded", "rate_limited"):
                raise
            return
        if refused := [row for row in rows(answer, "nodes") if row.get("allowed") is False]:
            names = [member(row, "node_id", str) for row in refused]
            with contextlib.suppress(P2PError), await open_channel(session, names[0], "files", params | {"dry_run": True}, user):
                pass  # the attempt puts the refusal into the audit log
            raise Forbidden(f"{', '.join(names)}: {refused[0].get('reason')}; nothing was copied",
                            "list your rules: p2p_admin allow ls")


def _batches(nodes: list[Node], batch: int | str | None) -> list[list[Node]]:
    """Machines that are off come last, so that they stop no other."""
    text = str(amount("batch", batch) or len(nodes))
    size = math.ceil(len(nodes) * float(text[:-1]) / 100) if text.endswith("%") else int(text)
    ordered = sorted(nodes, key=lambda node: not node.is_live)
    return [ordered[at:at + size] for at in range(0, len(nodes), size)]


async def _copy_one(session: Session, node: Node, plan: _Plan, user: str | None, selection: Selection) -> CopyResult:
    def warn(text: str) -> None:
        has_room = len(selection.warnings) < _MAX_WARNINGS
        selection.warn(f"{node.id}: {text}" if has_room else "further warnings are omitted; see the entries of the results")

    entries: list[CopiedEntry] = []
    if not node.is_live:
        return CopyResult(node.id, entries, Unreachable(f"not copied: the machine is off ({node.status})"))
    try:
        with await open_channel(session, node.id, "files", plan.params, user) as channel:
            await plan.copy(node.id, channel, entries, warn)
    except P2PError as error:
        if " is unknown or has an invalid value" in error.message:  # only a hint depends on this text
            error.hint = "the node or the coordinator runs an earlier release; upgrade it, or copy without this option or ~USER"
        return CopyResult(node.id, entries, error)
    return CopyResult(node.id, entries)


async def cp(session: Session, /, source: Path | Sequence[Path], target: Path, *, user: str | None = None,
             owner: str | None = None, mode: int | str | None = None, dry_run: bool = False, diff: bool = False,
             validate: str | None = None, backup: bool = False, follow_links: bool = False, in_place: bool = False,
             literal: bool = False,
             check_rules: bool = False, batch: int | str | None = None, **selectors: Selector) -> Results[CopyResult]:
    """Copies files and folders to or from machines, and returns a result for each machine, also for one that is off.

    ":PATH" is a path on the selected machines, or on all; what they send goes into TARGET/NODE/. "NODE:PATH" is a path on
    one machine. `owner`, `mode` (0o640 or "0640"), `dry_run` and `diff` are for copies to machines. The other options are those
    of the command. A lost link or attribute gives a ClusterWarning. A machine beyond your rules gets a failed result; with
    `check_rules` it raises Forbidden before anything is copied."""
    sources = [_operand(each) for each in ([source] if isinstance(source, (str, os.PathLike)) else source)]
    destination = _operand(target)
    _check_operands(sources, destination)
    is_upload, named = destination.node is not None, destination.node or sources[0].node
    options = without_none(owner=owner and encode_name(owner), mode=_mode_text(mode), dry_run=dry_run or None, diff=diff or None)
    if options and not is_upload:
        raise InvalidParams(f"cp: {', '.join(options)} can be used only for a copy to machines")
    if validate is not None and "%s" not in validate:
        raise InvalidParams("cp: validate lacks %s, which stands for the new file", "for example: 'visudo -cf %s'")
    options |= without_none(validate=encode_name(validate) if validate and is_upload else validate, backup=backup or None,
                            follow_links=follow_links or None, in_place=in_place or None, literal=literal or None)
    if named and selectors:
        raise InvalidParams("cp: NODE:PATH cannot be combined with selectors", "write :PATH for the selected nodes")
    session.check_unprotected("cp")
    selection = Selection({"node": named} if named else selectors)
    nodes = await _machines(session, selection)
    if named and len(nodes) > 1:
        raise InvalidParams(f"cp: {named} matches {len(nodes)} nodes", f"write :PATH and node='{named}'")
    paths = [each.path for each in sources]
    plan = await (_plan_upload(paths, destination.path, options) if is_upload
                  else _plan_download(paths, destination.path, len(nodes), options, has_node_folders=not named))
    results: dict[str, CopyResult] = {}
    if check_rules:
        await _check_rules(session, nodes, user, plan.params)

    async def work(waiting: Iterator[Node]) -> None:
        for node in waiting:
            results[node.id] = await _copy_one(session, node, plan, user, selection)
            error = results[node.id].error
            if isinstance(error, Unreachable) and not error.from_node and error.detail.get("sent") is False:
                # No coordinator responds, so the remaining machines do not each wait for one.
                results.update((other.id, CopyResult(other.id, [], error)) for other in waiting)

    for group in _batches(nodes, batch):
        if not dry_run and not all(result.ok for result in results.values()):
            skipped = Conflict("skipped, because the copy failed in an earlier batch", code="cancelled")
            results.update((node.id, CopyResult(node.id, [], skipped)) for node in group if node.is_live)
        remaining = iter([node for node in group if node.id not in results])
        with Tasks() as tasks:
            for _ in range(min(_PARALLEL_COPIES, len(group))):
                tasks.start(work(remaining))
            await tasks.run()
    return Results((results[node.id] for node in nodes), selection.warnings)

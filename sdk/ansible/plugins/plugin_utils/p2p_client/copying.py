"""`cp`: reads its operands as the command line does, and copies to or from each selected machine."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Sequence
from typing import NamedTuple

from .calls import without_none
from .channel import Channel, open_channel
from .copy_messages import encode_name, means_contents
from .documents import Document
from .download import Receiver
from .errors import InvalidParams, NodeNotFound, P2PError, Unreachable
from .results import CopiedEntry, CopyResult, Node, Results
from .selection import Selection, Selector, check_selection, selected_nodes
from .session import Session
from .target_folder import TargetFolder
from .upload import Sender, list_sources
from .waiting import Steps, Tasks, blocking

Path = str | os.PathLike[str]
_PARALLEL_COPIES = 16
_DECIMAL_MODES = (400, 440, 444, 500)  # the common modes that stay below 0o777 when they lack the 0o


class _Operand(NamedTuple):
    node: str | None  # None: this machine; empty: the selected machines
    path: str


class _Plan(NamedTuple):
    params: Document
    copy: Callable[[str, Channel, list[CopiedEntry], Callable[[str], None]], Steps[None]]


def _operand(path: Path) -> _Operand:
    """As with scp, a colon before the first slash marks a remote path. A path object is always local."""
    found = re.fullmatch("([^/:]*):(.*)", path, re.DOTALL) if isinstance(path, str) else None
    operand = _Operand(found[1], found[2] or ".") if found else _Operand(None, os.fspath(path))
    if not operand.path or "\0" in operand.path:
        raise InvalidParams("cp: a path is empty or contains a NUL byte", "write . for the current folder")
    return operand


def _check_operands(sources: list[_Operand], target: _Operand) -> None:
    if len({source.node for source in sources}) != 1 or (sources[0].node is None) == (target.node is None):
        raise InvalidParams("cp: either all sources or the target must be on the nodes",
                            "write a path on the nodes as :PATH or NODE:PATH, and a local name with a colon as ./NAME")
    names = [os.path.basename(source.path) for source in sources if not means_contents(source.path)]
    if len(set(names)) < len(names):
        raise InvalidParams("cp: two sources have the same name", "copy them to different folders")
    if _Operand(sources[0].node or "", "~") in sources:
        raise InvalidParams("cp: :~ cannot be a source", "write :~/ to copy the contents of the home directory")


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
    return _Plan(params, lambda _, channel, entries, warn: Sender(channel, entries, warn).send(sources))


async def _plan_download(paths: list[str], target: str, machines: int, has_node_folders: bool) -> _Plan:
    may_be_many = len(paths) > 1 or means_contents(paths[0]) or re.search(r"[*?\[]", os.path.basename(paths[0]))
    is_folder = bool(may_be_many) or means_contents(target) or await blocking(lambda: os.path.isdir(target), may_abandon=True)
    if not is_folder and machines > 1:
        raise InvalidParams(f"cp: {machines} nodes are selected, but the target is not a folder", "end the target with /")
    folder, file_name = (target, "") if is_folder else os.path.split(target)

    def copy(node: str, channel: Channel, entries: list[CopiedEntry], warn: Callable[[str], None]) -> Steps[None]:
        place = TargetFolder(folder, node if is_folder and has_node_folders else "", may_create=is_folder)
        return Receiver(channel, entries, warn, paths, place, file_name).receive()

    return _Plan({"from": list(map(encode_name, paths))}, copy)


async def _machines(session: Session, selection: Selection) -> list[Node]:
    await check_selection(session, selection)
    nodes = [node for node in await selected_nodes(session, selection)
             if selection.values or node.is_live or node.raw.get("in_inventory") is not False]
    if not nodes:
        raise NodeNotFound("no node matches", "list the nodes with: p2p_admin nodes")
    return nodes


async def _copy_one(session: Session, node: Node, plan: _Plan, user: str | None, selection: Selection) -> CopyResult:
    entries: list[CopiedEntry] = []
    if not node.is_live:
        return CopyResult(node.id, entries, Unreachable(f"not copied: the machine is off ({node.status})"))
    try:
        with await open_channel(session, node.id, "files", plan.params, user) as channel:
            await plan.copy(node.id, channel, entries, lambda text: selection.warn(f"{node.id}: {text}"))
    except P2PError as error:
        return CopyResult(node.id, entries, error)
    return CopyResult(node.id, entries)


async def cp(session: Session, /, source: Path | Sequence[Path], target: Path, *, user: str | None = None,
             owner: str | None = None, mode: int | str | None = None, dry_run: bool = False, diff: bool = False,
             **selectors: Selector) -> Results[CopyResult]:
    """Copies files and folders to or from machines, and returns a result for each machine, also for one that is off.

    ":PATH" is a path on the selected machines, or on all; what they send goes into TARGET/NODE/. "NODE:PATH" is a path on
    one machine. `owner`, `mode` (0o640 or "0640"), `dry_run` and `diff` are for copies to machines."""
    sources = [_operand(each) for each in ([source] if isinstance(source, (str, os.PathLike)) else source)]
    destination = _operand(target)
    _check_operands(sources, destination)
    is_upload, named = destination.node is not None, destination.node or sources[0].node
    options = without_none(owner=owner and encode_name(owner), mode=_mode_text(mode), dry_run=dry_run or None, diff=diff or None)
    if options and not is_upload:
        raise InvalidParams(f"cp: {', '.join(options)} can be used only for a copy to machines")
    if named and selectors:
        raise InvalidParams("cp: NODE:PATH cannot be combined with selectors", "write :PATH for the selected nodes")
    session.check_unprotected("cp")
    selection = Selection({"node": named} if named else selectors)
    nodes = await _machines(session, selection)
    if named and len(nodes) > 1:
        raise InvalidParams(f"cp: {named} matches {len(nodes)} nodes", f"write :PATH and node='{named}'")
    paths = [each.path for each in sources]
    plan = await (_plan_upload(paths, destination.path, options) if is_upload
                  else _plan_download(paths, destination.path, len(nodes), has_node_folders=not named))
    results: dict[str, CopyResult] = {}
    waiting = iter(nodes)

    async def work() -> None:
        for node in waiting:
            results[node.id] = await _copy_one(session, node, plan, user, selection)
            error = results[node.id].error
            if isinstance(error, Unreachable) and not error.from_node and error.detail.get("sent") is False:
                # No coordinator responds, so the remaining machines do not each wait for one.
                results.update((other.id, CopyResult(other.id, [], error)) for other in waiting)

    with Tasks() as tasks:
        for _ in range(min(_PARALLEL_COPIES, len(nodes))):
            tasks.start(work())
        await tasks.run()
    return Results((results[node.id] for node in nodes), selection.warnings)

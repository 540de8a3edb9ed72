"""Finds what a service uses of the first implementation that p2p_admin lacks, in main.py and the files that it imports.

It reads the source, because such services test for these parts and skip their work, and `lint` runs no method.
"""

from __future__ import annotations

import ast
import pathlib
from typing import Iterator, NamedTuple

from . import layers
from .legacy_advice import MANAGER, ROUTES, SHARED, missing, missing_shared, replacement

CONTEXT = layers.NodeContext({}, "")
ATTRIBUTES = {"_service_manager", "service_manager", "_start_time", "_push_metrics_to_manager", "_update_system_metrics"}
SYSTEM_METHODS = "get_config update_config list_storage_files get_storage_file add_storage_file delete_storage_file".split()
VERBS = {"get", "post", "put", "patch", "delete", "websocket", "api_route"}
SERVERS = {"uvicorn", "hypercorn", "aiohttp.web", "flask"}  # with one of these, a service serves its routes itself


class Gap(NamedTuple):
    message: str
    file: str
    line: int


class Scan:
    def __init__(self, folder: str) -> None:
        self._folder = pathlib.Path(folder)
        self._files: dict[pathlib.Path, list[ast.AST]] = {}
        self._read_files()
        nodes = [node for file in self._files.values() for node in file]
        self.own_shared = {_key(node, "set_shared") for node in nodes} - {""}
        self._read_shared = {_key(node, "get_shared") for node in nodes}
        self._own = {name for node in nodes for name in _defined(node)}
        self._has_server = any(name in SERVERS for node in nodes for module in imported(node) for name in _prefixes(module))

    def gaps(self) -> list[Gap]:
        """Each with the first place that uses it."""
        found: dict[str, Gap] = {}
        for file, nodes in self._files.items():
            for node in nodes:
                for message in (*self._of_import(node), self._of_call(node), self._of_name(node), self._of_statement(node)):
                    found.setdefault(message, Gap(message, str(file.relative_to(self._folder)), _line(node)))
        return [gap for gap in found.values() if gap.message]

    def _read_files(self) -> None:
        waiting = [self._folder / "main.py"]
        for file in waiting:
            if file in self._files:
                continue
            self._files[file] = nodes_of(file)
            for node in self._files[file]:
                waiting += imported_files(self._folder, file, node)

    def _of_import(self, node: ast.AST) -> Iterator[str]:
        for name in [] if getattr(node, "level", 0) else imported(node):
            module = ".".join(name.split(".")[:2])
            is_own = _files_of(self._folder, module) or _files_of(self._folder, name.partition(".")[0])
            if not is_own and (message := layers.import_gap(name)):
                yield message

    def _of_call(self, node: ast.AST) -> str:
        if (key := _key(node, "get_shared")) and key not in self.own_shared and "self.get_shared" not in self._own:
            return missing_shared(key)
        if (key := _key(node, "set_shared")) and key not in self._read_shared and "self.set_shared" not in self._own:
            return f'set_shared("{key}"): other services do not see this value; {SHARED}'
        if isinstance(node, ast.Call) and _path(node.func)[-1] == "get_global_service_manager":
            return missing("get_global_service_manager()", MANAGER)
        return ""

    def _of_name(self, node: ast.AST) -> str:
        path = _path(node)
        name, owner = ".".join(path), ".".join(path[:-1])
        if name == "self.proxy.log_collector" or (path[:3] == ["self", "proxy", "system"] and path[-1] in SYSTEM_METHODS):
            return missing(name, replacement(path[-1]))
        if self._own.intersection(_prefixes(name)):
            return ""
        if owner == "self" and path[-1] in ATTRIBUTES:
            return missing(name, replacement(path[-1]))
        provided = {"self.context": CONTEXT, "self.context.config": CONTEXT.config}.get(owner)
        return missing(name, replacement(name)) if provided and path[-1] not in dir(provided) else ""

    def _of_statement(self, node: ast.AST) -> str:
        if "self.context" in _assigned(node) and "self.context" not in self._own:
            return "self.context = None: the node does not replace this value, unlike the first implementation; remove the line"
        paths = [_key(decorator, verb) for decorator in getattr(node, "decorator_list", ()) for verb in VERBS]
        if not self._has_server and any(path.startswith("/") for path in paths):
            return missing("HTTP routes of a service", ROUTES)
        return ""


def imported_files(folder: pathlib.Path, file: pathlib.Path, node: ast.AST) -> list[pathlib.Path]:
    """The files of the service that this statement of `file` imports."""
    level = getattr(node, "level", 0)
    base = folder.joinpath(*file.relative_to(folder).parts[:-level]) if level else folder
    return [one for module in imported(node) for name in _prefixes(module) for one in _files_of(base, name)]


def nodes_of(file: pathlib.Path) -> list[ast.AST]:
    try:
        return sorted(filter(_line, ast.walk(ast.parse(file.read_bytes()))), key=_line)
    except (OSError, SyntaxError, ValueError, RecursionError):  # Python reports it if the service does import this file
        return []


def _line(node: ast.AST) -> int:
    return getattr(node, "lineno", 0)


def _files_of(base: pathlib.Path, module: str) -> list[pathlib.Path]:
    path = module.replace(".", "/")
    return [file for file in (base / f"{path}.py", base / path / "__init__.py") if file.is_file()]


def _prefixes(name: str) -> list[str]:
    return [name.rsplit(".", count)[0] for count in range(name.count(".") + 1)]


def imported(node: ast.AST) -> list[str]:
    if not isinstance(node, (ast.Import, ast.ImportFrom)):
        return []
    module = getattr(node, "module", None)
    return [f"{module}.{alias.name}" if module else alias.name for alias in node.names]


def _assigned(node: ast.AST) -> list[str]:
    targets = node.targets if isinstance(node, ast.Assign) else [node.target] if isinstance(node, ast.AnnAssign) else []
    return [".".join(_path(one)) for target in targets for one in getattr(target, "elts", [target])]


def _defined(node: ast.AST) -> list[str]:
    """The attributes to which the service gives a meaning of its own. None is only a placeholder."""
    if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)):
        return [f"self.{node.name}"]
    if isinstance(node, ast.ClassDef):
        return [f"self.{name}" for statement in node.body for name in _assigned(statement) if _defined(statement)]
    value = getattr(node, "value", None)
    return [] if isinstance(value, ast.Constant) and value.value is None else _assigned(node)


def _text(node: ast.AST) -> str:
    return node.value if isinstance(node, ast.Constant) and isinstance(node.value, str) else ""


def _key(node: ast.AST, method: str) -> str:
    """The literal first argument, if this calls `method`."""
    if not (isinstance(node, ast.Call) and getattr(node.func, "attr", "") == method):
        return ""
    return next(map(_text, [*node.args, *(named.value for named in node.keywords)]), "")


def _path(node: ast.AST) -> list[str]:
    """The names of `a.b.c`, `getattr(a.b, "c")` or `hasattr(a.b, "c")`."""
    if isinstance(node, ast.Attribute):
        return [*_path(node.value), node.attr]
    if isinstance(node, ast.Call) and getattr(node.func, "id", "") in ("getattr", "hasattr") and len(node.args) > 1:
        return [*_path(node.args[0]), name] if (name := _text(node.args[1])) else [""]
    return [getattr(node, "id", "")]

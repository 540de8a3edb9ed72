"""Hints that name a type which only type checkers import.

Once the service's modules are loaded, such an import usually works. If it does not, the name can still be compared with the
classes of a value.
"""

from __future__ import annotations

import ast
import builtins
import contextlib
import linecache
import re
import typing
from typing import Any


class LateName(type):
    """Its classes stand for the names, also in expressions such as `models.Page[User] | None`."""

    def __getattr__(cls, name: str) -> LateName:
        if name.startswith("_"):
            raise AttributeError(name)
        return LateName(name, (), {})

    def __getitem__(cls, parameters: Any) -> LateName:
        return cls


def late_name(text: str) -> Any:
    """Any for a text that is more than a name."""
    return LateName(text.rpartition(".")[2], (), {}) if re.fullmatch(r"[\w.]+", text) else Any


def _statements_for_checkers(file: str) -> list[ast.stmt]:
    blocks = ast.parse("".join(linecache.getlines(file))).body
    return [statement for block in blocks if isinstance(block, ast.If) and ast.unparse(block.test).endswith("TYPE_CHECKING")
            for statement in block.body]


def _imported_for_checkers(name: str, module: dict[str, Any]) -> Any:
    """Runs the import of this name from the module's `if TYPE_CHECKING:`. None if there is none, or if it fails."""
    file, found = module.get("__file__", ""), dict(module)
    with contextlib.suppress(Exception):  # a package for development, or one that consists only of stubs
        for statement in _statements_for_checkers(file):
            if isinstance(statement, (ast.Import, ast.ImportFrom)) and any(
                    (alias.asname or alias.name).partition(".")[0] == name for alias in statement.names):
                exec(compile(ast.Module([statement], []), file, "exec"), found)
    return found.get(name)


class _Names(dict[str, Any]):
    def __missing__(self, name: str) -> Any:
        return (getattr(builtins, name, None) or _imported_for_checkers(name, self) or getattr(typing, name, None)
                or late_name(name))


def with_late_names(hint: Any, names: dict[str, Any]) -> Any:
    """Evaluates a hint that is text, as `typing.get_type_hints` would if `names` had all of its names."""
    text = getattr(hint, "__forward_arg__", hint)
    if not isinstance(text, str):
        return hint
    try:
        return eval(text, {}, _Names(names))
    except (TypeError, AttributeError, SyntaxError):
        return Any

"""Hints that name a type which only type checkers import. Such a name can still be compared with the classes of a value."""

from __future__ import annotations

import builtins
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


class _Names(dict[str, Any]):
    def __missing__(self, name: str) -> Any:
        return getattr(builtins, name, None) or getattr(typing, name, None) or late_name(name)


def with_late_names(hint: Any, names: dict[str, Any]) -> Any:
    """Evaluates a hint that is text, as `typing.get_type_hints` would if `names` had all of its names."""
    text = getattr(hint, "__forward_arg__", hint)
    if not isinstance(text, str):
        return hint
    try:
        return eval(text, {}, _Names(names))
    except (TypeError, AttributeError, SyntaxError):
        return Any

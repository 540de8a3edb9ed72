"""Reads signatures and type hints in the same way in all versions of Python, and fills in the parameters of generics."""

from __future__ import annotations

import inspect
import sys
import typing
from typing import Any, Callable, TypeVar, get_args, get_origin

if sys.version_info >= (3, 14):  # hints are evaluated when they are read, and may name what only type checkers import
    import annotationlib

    def signature(function: Callable[..., Any]) -> inspect.Signature:
        return inspect.signature(function, annotation_format=annotationlib.Format.FORWARDREF)

    def unresolved_hints(function: Callable[..., Any]) -> dict[str, Any]:
        return annotationlib.get_annotations(function, format=annotationlib.Format.FORWARDREF)

else:

    def signature(function: Callable[..., Any]) -> inspect.Signature:
        return inspect.signature(function)

    def unresolved_hints(function: Callable[..., Any]) -> dict[str, Any]:
        return function.__annotations__


def field_hints(hint: Any, include_extras: bool = False) -> dict[str, Any]:
    """The hints of a class's fields. For `Page[int]`, and for a class derived from it, `list[T]` becomes `list[int]`."""
    kind = get_origin(hint) or hint
    values = dict(zip(getattr(kind, "__parameters__", ()), get_args(hint)))
    hints = typing.get_type_hints(kind, include_extras=include_extras)
    own = _own_names(kind)
    for base in reversed(vars(kind).get("__orig_bases__", kind.__bases__)):
        if hasattr(get_origin(base) or base, "__parameters__") and get_origin(base) is not typing.Generic:
            inherited = field_hints(base, include_extras).items()
            hints.update({name: one for name, one in inherited if name in hints and name not in own})
    return {name: _filled(one, values) for name, one in hints.items()}


def _own_names(kind: type) -> set[str]:
    if hasattr(kind, "__required_keys__"):  # a TypedDict lists its inherited keys too, and cannot change them
        return set()
    if sys.version_info >= (3, 14):
        return set(unresolved_hints(kind))
    return set(vars(kind).get("__annotations__", ()))


def _filled(hint: Any, values: dict[Any, Any]) -> Any:
    if isinstance(hint, TypeVar):
        return values.get(hint, hint)
    parameters = getattr(hint, "__parameters__", ()) if get_origin(hint) else ()
    return hint[tuple(values.get(one, one) for one in parameters)] if parameters else hint

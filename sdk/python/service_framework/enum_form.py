"""How an Enum is written in JSON, and what is read as one of its members.

An Enum is written as its name, like an `enum class` of C++. One that is a str or a number too, such as IntEnum, is
written as its value: what `json.dumps` and pydantic write. Reading accepts names and values alike.

A service of the first implementation writes the values of all, as its framework did.
"""

from __future__ import annotations

import enum
from typing import Any

from .legacy import is_legacy

JSON_SCALARS = (str, int, float, bool)


def _is_by_value(kind: type[enum.Enum]) -> bool:
    return is_legacy() or issubclass(kind, (str, int, float))


def written_enum(member: enum.Enum) -> Any:
    """A name, or a value, which may need conversion itself."""
    if _is_by_value(type(member)):
        return member.value
    if member.name:
        return member.name
    flags = [one.name for one in type(member) if one.value and one in member]  # type: ignore[operator]
    return "|".join(flags) or member.value  # as Python 3.11 names a combination of flags


def enum_forms(kind: type[enum.Enum]) -> list[tuple[Any, enum.Enum]]:
    """Each JSON value that stands for a member. The first ones are shown to callers. Where a name is also the value of
    another member, the first one counts: what is written."""
    names = list(kind.__members__.items())
    values = [(one.value, one) for one in kind if type(one.value) in JSON_SCALARS]
    are_texts = all(type(value) is str for value, _ in values)
    return [*values, *names] if values and are_texts and _is_by_value(kind) else [*names, *values]


def enum_aliases(forms: list[tuple[Any, Any]]) -> dict[str, Any]:
    """The member `x-aliases` of a schema, by which the node invalidates a cached result under all forms of a member.

    `forms` has each JSON value and what it is read as. Texts are mapped to one form of their member: the one that is no
    text, or else the first."""
    chosen: dict[int, Any] = {}
    members = [(form, one) for form, one in forms if isinstance(one, enum.Enum)]
    for form, one in members:
        if id(one) not in chosen or type(form) is not str:
            chosen[id(one)] = form
    aliases = {form: chosen[id(one)] for form, one in members if type(form) is str and form != chosen[id(one)]}
    return {"x-aliases": aliases} if aliases else {}

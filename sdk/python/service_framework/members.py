"""Members: the members of a JSON object: parameters of a method, or fields of a dataclass or TypedDict.

An unknown parameter is an error. An unknown field is ignored, so that callers and services may have different versions.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from .misfit import Misfit, Problem, expected
from .nearest import did_you_mean
from .sendable import sendable
from .shape import Shape, with_null

REQUIRED: Any = object()  # in place of a default: the member is required


class Member(NamedTuple):
    shape: Shape
    required: bool
    default: dict[str, Any]  # {"default": value} for the schema, or empty


def member(shape: Shape, default: Any = REQUIRED) -> Member:
    if default is REQUIRED:
        return Member(shape, True, {})
    if default is None:  # `tags: list = None` means Optional
        shape = with_null(shape)
    try:
        return Member(shape, False, {"default": sendable(default)})
    except Misfit:  # a default without JSON form works, but is not in the schema
        return Member(shape, False, {})


class Members:
    def __init__(self, members: dict[str, Member], strict: bool = False, rest: Shape | None = None) -> None:
        """`rest` is the shape of further members (`**kwargs`). Without it they are errors if `strict`, else ignored."""
        self._shapes = {name: one.shape for name, one in members.items()}
        self._required = [name for name, one in members.items() if one.required]
        self._strict = strict
        self._rest = rest
        self.schema: dict[str, Any] = {
            "type": "object",
            "properties": {name: {**one.shape.schema, **one.default} for name, one in members.items()},
        }
        # Without `required`, stubs assume that a result has all members, like a struct of C++.
        if self._required or not (strict or all(one.default for one in members.values())):
            self.schema["required"] = self._required
        if strict and not rest:
            self.schema["additionalProperties"] = False
        elif rest:
            self.schema["additionalProperties"] = rest.schema or True

    def read(self, given: Any) -> dict[str, Any]:
        """Checks and converts `given`. Raises Misfit with all problems."""
        if type(given) is not dict:
            raise expected("object", given)
        read: dict[str, Any] = {}
        problems: list[Problem] = []
        for name, value in given.items():
            shape = self._shapes.get(name, self._rest)
            if shape is None:
                problems += self._unknown(name)
            elif type(value) is shape.exact:
                read[name] = value
            else:
                try:
                    read[name] = shape.read(value)
                except Misfit as wrong:
                    problems += wrong.under(name).problems
        for name in self._required:
            if name not in given:
                problems.append(Problem("", "is missing").under(name))
        if problems:
            raise Misfit(*problems)
        return read

    def _unknown(self, name: str) -> list[Problem]:
        if not self._strict:
            return []
        return [Problem("", "no such parameter" + did_you_mean(name, self._shapes)).under(name[:64])]

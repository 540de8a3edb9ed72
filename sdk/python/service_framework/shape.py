"""Shape: how a Python type is represented in JSON: its JSON Schema, and a function that reads values of it.

PLAIN has the shapes of simple types; type_hint.py builds those of types with parameters, such as `list[int]`.
"""

from __future__ import annotations

import binascii
import contextlib
import enum
import functools
import operator
from datetime import datetime, timedelta
from decimal import Decimal
from typing import Any, Callable, NamedTuple

from .enum_form import enum_aliases, enum_forms
from .misfit import Misfit, expected, misfit
from .text_form import TEXT_FORMS, TextForm, read_datetime, unfrozen

Schema = dict[str, Any]


class Shape(NamedTuple):
    schema: Schema
    wanted: str  # for errors: "expected `wanted`, got string"
    read: Callable[[Any], Any]  # raises Misfit
    exact: type | None = None  # values of exactly this type need no `read`


def kinds_of(schema: Schema) -> list[str]:
    """The member `type`, which is a text or a list; empty when there is none."""
    kinds = schema.get("type", [])
    return [kinds] if isinstance(kinds, str) else list(kinds)


def with_null(shape: Shape) -> Shape:
    with contextlib.suppress(Misfit):
        shape.read(None)
        return shape  # it already accepts null
    schema = dict(shape.schema)
    if "type" in schema or "enum" in schema:
        if "type" in schema:
            schema["type"] = [*kinds_of(schema), "null"]
        if "enum" in schema:
            schema["enum"] = [*schema["enum"], None]
    else:
        schema = {"anyOf": [schema, {"type": "null"}]}

    def read(value: Any) -> Any:
        return None if value is None else shape.read(value)

    return Shape(schema, f"{shape.wanted} or null", read, shape.exact)


def _exactly(kind: type, name: str) -> Shape:
    def read(value: Any) -> Any:
        if type(value) is kind:  # not isinstance, for which True is an int
            return value
        raise expected(name, value)

    return Shape({"type": name}, name, read, kind)


def _read_number(value: Any) -> float:
    if type(value) is int or type(value) is float:
        return float(value)
    raise expected("number", value)


def _read_bytes(value: Any) -> bytes:
    if type(value) is not str:
        raise expected("base64 string", value)
    try:
        data = binascii.a2b_base64(value)
    except ValueError:
        data = b""
    if binascii.b2a_base64(data, newline=False).decode() != value:  # a2b_base64 skips invalid characters
        raise misfit("expected base64 string")
    return data


def _read_datetime(value: Any) -> datetime:
    wanted = "date and time like 2025-01-31T12:00:00Z"
    time: datetime = _read_text(value, wanted, read_datetime)
    if time.tzinfo is None:
        raise misfit(f"expected {wanted}, got no time zone")
    return time


def _read_timedelta(value: Any) -> timedelta:
    return timedelta(seconds=_read_number(value))


def _read_text(value: Any, wanted: str, read: Callable[[str], Any]) -> Any:
    if type(value) is not str:
        raise expected(wanted, value)
    try:
        return read(value)
    except (ValueError, ArithmeticError):
        raise misfit(f"expected {wanted}") from None


def _text_shape(kind: type, form: TextForm) -> Shape:
    def read(value: Any) -> Any:
        if kind is Decimal and type(value) in (int, float):
            value = str(value)
        return _read_text(value, form.wanted, form.read)

    kinds = ["string", "number"] if kind is Decimal else "string"
    return Shape({"type": kinds, "format": form.format}, form.wanted, read)


def _one_of(forms: list[tuple[Any, Any]], shown: int) -> Shape:
    """`forms` has each allowed JSON value, and what it is read as. Errors name the first `shown`."""
    members: dict[Any, Any] = {}
    for value, member in forms:
        members.setdefault(_key(value), member)
    values = [value for _, value in members]
    kinds = {type(value) for value in values}
    wanted = ("one of " if shown > 1 else "") + ", ".join(map(str, values[:shown]))
    schema: Schema = {"type": "string"} if kinds == {str} else {}

    def read(value: Any) -> Any:
        if type(value) not in kinds and not (type(value) is int and float in kinds):
            raise expected(wanted, value)
        if _key(value) not in members:
            raise misfit(f"expected {wanted}")
        return members[_key(value)]

    return Shape({**schema, "enum": values, **enum_aliases(list(zip(values, members.values())))}, wanted, read)


def _key(value: Any) -> tuple[bool, Any]:
    """Tells true from 1, which are equal in Python."""
    return type(value) is bool, value


def enum_shape(kind: type[enum.Enum]) -> Shape:
    shape = _one_of(enum_forms(kind), len(kind.__members__))
    return _flags_shape(kind, shape) if issubclass(kind, enum.Flag) else shape


def _flags_shape(kind: type[enum.Flag], one: Shape) -> Shape:
    """Also reads combinations: 3 or "read|write"."""

    def read(value: Any) -> Any:
        if type(value) is int:
            try:
                return kind(value)
            except ValueError:
                raise misfit(f"expected {one.wanted}") from None
        if type(value) is not str:
            raise expected(one.wanted, value)
        return functools.reduce(operator.or_, map(one.read, value.split("|")))

    aliases = {name: flag.value for name, flag in kind.__members__.items()}
    return Shape({"examples": one.schema["enum"], "x-aliases": aliases}, one.wanted, read)


def literal_shape(*literals: Any) -> Shape:
    forms = [(one, one) for one in literals if not isinstance(one, enum.Enum)]
    for member in (one for one in literals if isinstance(one, enum.Enum)):
        forms += [(form, one) for form, one in enum_forms(type(member)) if one is member]
    return _one_of(forms, len(literals))


def _anything() -> Shape:
    return Shape({}, "anything", lambda value: value)


PLAIN: dict[Any, Shape] = {
    str: _exactly(str, "string"),
    int: _exactly(int, "integer"),
    bool: _exactly(bool, "boolean"),
    float: Shape({"type": "number"}, "number", _read_number, float),
    bytes: Shape({"type": "string", "contentEncoding": "base64"}, "base64 string", _read_bytes),
    unfrozen(datetime): Shape({"type": "string", "format": "date-time"}, "date and time", _read_datetime),
    timedelta: Shape({"type": "number"}, "number of seconds", _read_timedelta),
    **{kind: _text_shape(kind, form) for kind, form in TEXT_FORMS.items()},
    dict: _exactly(dict, "object"),
    list: _exactly(list, "array"),
    type(None): _exactly(type(None), "null"),
    Any: _anything(),
    object: _anything(),
}

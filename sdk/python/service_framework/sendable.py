"""Converts Python values to JSON: results of methods, and arguments for other services.

A dataclass or a model of pydantic becomes an object, bytes base64, a timedelta its seconds, a set or tuple an array, an
Enum what enum_form.py says; text_form.py has the types that become text, object_form.py those that become objects.
Other types are errors: `rows[2]: complex cannot be sent`.
"""

from __future__ import annotations

import binascii
import collections
import collections.abc
import dataclasses
import enum
import json
import math
import types
from datetime import datetime, timedelta
from typing import Any, Iterable

from .enum_form import written_enum
from .legacy import is_legacy
from .misfit import Misfit, misfit
from .model import is_model, model_as_json
from .object_form import has_members, members_of
from .text_form import TEXT_FORMS, as_text

MOST_LEVELS = 60  # the node accepts 64, and the message around the value needs some
VIEWS = (collections.abc.KeysView, collections.abc.ValuesView, collections.abc.ItemsView)
ARRAYS = (list, tuple, set, frozenset, collections.deque, range, *VIEWS)
LEAST, MOST = -(2**63), 2**63 - 1  # the node would round numbers beyond 64 bits


def sendable(value: Any, levels: int = MOST_LEVELS) -> Any:
    """Converts `value` to str, int, float, bool, None, list and dict. Raises Misfit."""
    kind = type(value)
    if kind is str:
        return value if value.isascii() else _text(value)
    if kind is bool or value is None:
        return value
    if kind is int:
        return _integer(value)
    if kind is float:
        return _number(value)
    if not levels:
        raise misfit(f"values nested more than {MOST_LEVELS} levels deep cannot be sent")
    if kind is dict:
        return _members(value.items(), levels - 1)
    if kind is list:
        return _items(value, levels - 1)
    return _other(value, levels - 1)


class Unsendable(TypeError):
    """A value of the service that cannot be sent: an error in the service, while a Misfit is one of its caller."""


def checked(value: Any, what: str = "") -> Any:
    """Like `sendable`, but raises Unsendable, whose message calls the value `what`."""
    try:
        return sendable(value)
    except Misfit as wrong:
        raise Unsendable(wrong.under(what) if what else wrong) from None


def _text(value: str) -> str:
    try:
        value.encode()
    except UnicodeEncodeError as error:  # a file name may have any bytes
        # Whole or not at all, because the node cannot mask a part of a secret.
        shown = ascii(value) if len(value) <= 300 else f"{ascii(value[error.start])} at index {error.start}"
        raise misfit(
            f"text that is not valid Unicode cannot be sent: {shown}; if it is a file name, "
            "rename the file or send the bytes that os.fsencode() returns"
        ) from None
    return value


def _integer(value: int) -> int:
    if LEAST <= value <= MOST:
        return value
    raise misfit("an integer beyond signed 64 bits cannot be sent")


def _number(value: float) -> float:
    if math.isfinite(value):
        return value
    raise misfit(f"{value} cannot be sent")


def _members(members: Iterable[tuple[Any, Any]], levels: int) -> dict[str, Any]:
    sent: dict[str, Any] = {}
    count = 0
    for count, (key, value) in enumerate(members, 1):
        name = _text(key) if type(key) is str else _name(key)
        try:
            sent[name] = sendable(value, levels)
        except Misfit as wrong:
            raise wrong.under(name) from None
    if len(sent) < count:
        raise misfit("two keys are identical when converted to strings")
    return sent


def _name(key: Any) -> str:
    """A key as text, the only type that keys have in JSON: 1 becomes "1", True "true"."""
    name = sendable(key)
    if isinstance(name, (list, dict)):
        raise misfit(f"the key {key!r} cannot be converted to a string")
    return name if isinstance(name, str) else json.dumps(name)


def _items(items: Iterable[Any], levels: int) -> list[Any]:
    sent: list[Any] = []
    try:
        for item in items:
            sent.append(sendable(item, levels))
    except Misfit as wrong:
        raise wrong.under(f"[{len(sent)}]") from None
    return sent


def _other(value: Any, levels: int) -> Any:
    kind = type(value)
    if isinstance(value, enum.Enum):  # before str and int, because it may also be one of those
        return sendable(written_enum(value), levels)
    if isinstance(value, ARRAYS):
        if hasattr(value, "_sent_members"):  # the named tuples of cluster.py
            return _members(value._sent_members().items(), levels)
        return _items(value, levels)
    if dataclasses.is_dataclass(kind):  # before Mapping: MetricsState is both
        names = [field.name for field in dataclasses.fields(value)]
        return _members([(name, getattr(value, name)) for name in names], levels)
    if isinstance(value, collections.abc.Mapping):
        return _members(value.items(), levels)
    if isinstance(value, (bytes, bytearray)):
        return binascii.b2a_base64(value, newline=False).decode()
    if (text := as_text(value)) is not None:
        return _text(text)
    if isinstance(value, timedelta):
        return value.total_seconds()
    for plain in (str, int, float):  # subclasses of these
        if isinstance(value, plain):
            return sendable(plain(value))
    if is_model(kind):
        return sendable(model_as_json(value), levels)
    if hasattr(kind, "tolist"):  # numbers and arrays of numpy
        return sendable(value.tolist(), levels)
    if has_members(kind):
        return sendable(members_of(value), levels)
    if isinstance(value, types.GeneratorType) and is_legacy():
        return _items(value, levels)
    forgotten = "; is an await missing?" if hasattr(value, "__await__") else ""
    raise misfit(f"{kind.__name__} cannot be sent{forgotten}")


def can_be_sent(kind: type) -> bool:
    """Whether `sendable` accepts objects of this class, as far as the class tells."""
    plain = (str, int, float, bytes, bytearray, enum.Enum, timedelta, datetime, collections.abc.Mapping)
    return (
        issubclass(kind, (*plain, *ARRAYS, *TEXT_FORMS))
        or dataclasses.is_dataclass(kind)
        or is_model(kind)
        or hasattr(kind, "tolist")
        or has_members(kind)
    )

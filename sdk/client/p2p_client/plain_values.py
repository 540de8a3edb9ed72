"""Converts arguments to the types of JSON, as sdk/python/service_framework/sendable.py does for services.

The two packages are installed apart, so neither can import the other. A test compares their results.
"""

from __future__ import annotations

import base64
import collections
import dataclasses
import datetime
import decimal
import enum
import ipaddress
import json
import pathlib
import types
import uuid
from collections.abc import ItemsView, KeysView, Mapping, ValuesView
from typing import Any

_ARRAYS = (list, tuple, set, frozenset, collections.deque, range, KeysView, ValuesView, ItemsView)
_TEXTS = (datetime.date, datetime.time, uuid.UUID, pathlib.PurePath, ipaddress.IPv4Address, ipaddress.IPv6Address,
          ipaddress.IPv4Network, ipaddress.IPv6Network)


def plain(value: Any, where: str = "") -> Any:
    """Raises TypeError, whose message names the place in the value."""
    if value is None or isinstance(value, (str, int, float)):  # json writes an IntEnum or a StrEnum as its value
        return value
    if isinstance(value, _ARRAYS):
        return [plain(item, f"{where}[{at}]") for at, item in enumerate(value)]
    if isinstance(value, Mapping) and not dataclasses.is_dataclass(value):
        names = [_name(key, where) for key in value]
        if len(set(names)) < len(names):
            raise TypeError(f"{where}: two keys are identical when converted to strings")
        return {name: plain(item, f"{where}.{name}" if where else name) for name, item in zip(names, value.values())}
    return plain(_simpler(value, where), where)


def _name(key: object, where: str) -> str:
    name = plain(key, where)
    if isinstance(name, (list, dict)):
        raise TypeError(f"{where}: the key {key!r} cannot be converted to a string")
    return name if isinstance(name, str) else json.dumps(name, allow_nan=False)


def _simpler(value: Any, where: str) -> Any:
    kind: Any = type(value)
    if isinstance(value, enum.Enum):
        return value.name or value.value
    if dataclasses.is_dataclass(kind):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, (bytes, bytearray)):
        return base64.b64encode(value).decode()
    if isinstance(value, datetime.datetime):  # without a time zone, it is local time
        return value.astimezone(datetime.timezone.utc).isoformat().replace("+00:00", "Z")
    if isinstance(value, datetime.timedelta):
        return value.total_seconds()
    if isinstance(value, pathlib.WindowsPath):  # nodes run Linux
        return value.as_posix()
    if isinstance(value, _TEXTS) or (isinstance(value, decimal.Decimal) and value.is_finite()):
        return str(value)
    if hasattr(kind, "model_dump"):  # pydantic 2
        return value.model_dump(mode="json", by_alias=True)
    if hasattr(kind, "parse_obj") and hasattr(kind, "__fields__"):  # pydantic 1
        return json.loads(value.json(by_alias=True))
    if hasattr(kind, "tolist"):  # numpy
        return value.tolist()
    if callable(getattr(kind, "to_dict", None)):
        return value.to_dict()
    if hasattr(kind, "keys") and hasattr(kind, "__getitem__"):  # a row of a database
        return {key: value[key] for key in value.keys()}
    if hasattr(kind, "__attrs_attrs__"):
        return {field.name: getattr(value, field.name) for field in kind.__attrs_attrs__}
    if isinstance(value, types.SimpleNamespace):
        return vars(value)
    raise TypeError(f"{where}{where and ': '}{kind.__name__} cannot be sent")

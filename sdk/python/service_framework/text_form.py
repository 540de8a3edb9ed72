"""Types whose values are text in JSON: how each is written and read.

    date time Decimal UUID Path IPv4Address IPv6Network ...: str(value) writes it, its class reads it
    datetime: RFC 3339, with a time zone
"""

from __future__ import annotations

import ipaddress
import pathlib
import re
import uuid
from datetime import date, datetime, time, timezone
from decimal import Decimal
from typing import Any, Callable, NamedTuple


class TextForm(NamedTuple):
    format: str  # of the JSON Schema
    wanted: str  # for errors: "expected `wanted`"
    read: Callable[[str], Any]  # raises ValueError or ArithmeticError


def unfrozen(kind: Any) -> Any:
    """`date` or `datetime` for the subclass that freezegun puts in its place during a test."""
    return kind.__base__ if isinstance(kind, type) and kind.__module__ == "freezegun.api" else kind


def _plain(text: str) -> str:
    """Python 3.9 and 3.10 read neither "Z" nor fractions of other than 3 or 6 digits."""
    text = re.sub(r"\.(\d+)", lambda fraction: "." + fraction[1][:6].ljust(6, "0"), text, count=1)
    return text[:-1] + "+00:00" if text[-1:] in ("Z", "z") else text


def read_datetime(text: str) -> datetime:
    return datetime.fromisoformat(_plain(text))


def _read_time(text: str) -> time:
    return time.fromisoformat(_plain(text))


def written_datetime(value: datetime) -> str:
    """A datetime without a time zone is local time, as usual in Python."""
    return value.astimezone(timezone.utc).isoformat().replace("+00:00", "Z")


def _read_decimal(text: str) -> Decimal:
    number = Decimal(text)
    if number.is_finite():
        return number
    raise ValueError(text)


PATHS = (pathlib.Path, pathlib.PurePath, pathlib.PosixPath, pathlib.PurePosixPath)
TEXT_FORMS: dict[type, TextForm] = {
    unfrozen(date): TextForm("date", "date like 2025-01-31", date.fromisoformat),
    time: TextForm("time", "time like 12:30:00", _read_time),
    Decimal: TextForm("decimal", "number like 1.50", _read_decimal),
    uuid.UUID: TextForm("uuid", "UUID like 123e4567-e89b-12d3-a456-426614174000", uuid.UUID),
    ipaddress.IPv4Address: TextForm("ipv4", "IPv4 address", ipaddress.IPv4Address),
    ipaddress.IPv6Address: TextForm("ipv6", "IPv6 address", ipaddress.IPv6Address),
    ipaddress.IPv4Network: TextForm("ipv4-network", "network like 10.0.0.0/8", ipaddress.IPv4Network),
    ipaddress.IPv6Network: TextForm("ipv6-network", "network like fd00::/8", ipaddress.IPv6Network),
    **{kind: TextForm("path", "path", kind) for kind in PATHS},
}
_WRITTEN_BY_STR = tuple(TEXT_FORMS)


def as_text(value: Any) -> str | None:
    """None for other types, and for Decimals that are no number."""
    if isinstance(value, datetime):  # before date, of which it is a subclass
        return written_datetime(value)
    if isinstance(value, _WRITTEN_BY_STR) and not (isinstance(value, Decimal) and not value.is_finite()):
        return str(value)
    return None

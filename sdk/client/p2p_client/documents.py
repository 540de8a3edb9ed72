"""Reads and writes JSON. What a server sends is checked before it is used."""

from __future__ import annotations

import json
from typing import Any, TypeVar

from .errors import InvalidParams, ProtocolError
from .plain_values import plain

T = TypeVar("T")
Document = dict[str, Any]
_encode = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode


def malformed(what: str) -> ProtocolError:
    return ProtocolError(f"the server has sent {what}", "check that it is a p2p_admin node")


def dump(value: object) -> bytes:
    try:
        try:
            return _encode(value).encode()
        except TypeError:  # most requests need no conversion, which is slower
            return _encode(plain(value)).encode()
    except (TypeError, ValueError, RecursionError) as error:
        raise InvalidParams(f"the request cannot be written as JSON: {error}") from None


def parse(text: bytes | bytearray) -> Document:
    try:
        document = json.loads(text.decode())
    except (ValueError, RecursionError):
        raise malformed("text that is not JSON") from None
    if not isinstance(document, dict):
        raise malformed("JSON that is not an object")
    return document


def optional(document: Document, name: str, kind: type[T]) -> T | None:
    value = document.get(name)
    if value is None or isinstance(value, kind):
        return value
    raise malformed(f"a member '{name}' of the wrong type")


def member(document: Document, name: str, kind: type[T]) -> T:
    """A member that is missing or null counts as empty, 0 or false."""
    value = optional(document, name, kind)
    return kind() if value is None else value


def number(document: Document, name: str) -> float:
    value = document.get(name)
    return value if isinstance(value, (int, float)) else 0


def rows(document: Document, name: str) -> list[Document]:
    found = document.get(name)
    if not isinstance(found, list) or not all(isinstance(row, dict) for row in found):
        raise malformed(f"no list of objects in '{name}'")
    return found

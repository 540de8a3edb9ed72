"""Reads and writes JSON, with the native module `_p2p_codec` where the node has brought one.

That module returns None for everything but plain, valid data. So values and errors are the same with and without it.
"""

from __future__ import annotations

import contextlib
import importlib
import json
import re
import sys
from typing import Any, Callable

from .sendable import MOST_LEVELS, checked

# Bytes. The native parser reserves about 15 times the size of its text, which counts against the service's memory limit.
MOST_NATIVE = 2 * 1024 * 1024
SURROGATES = re.compile("[\ud800-\udfff]")
dumps = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode

_encode: Callable[[Any, int], bytes | None]
_decode: Callable[[bytes], Any]
_encode, _decode = lambda value, levels: None, lambda text: None
# A free-threaded Python finds the module too, but has another layout of objects, and would crash.
if "t" not in getattr(sys, "abiflags", ""):
    with contextlib.suppress(ImportError):
        _native = importlib.import_module("_p2p_codec")
        _encode, _decode = _native.encode, _native.decode


def encode(value: Any, what: str) -> bytes:
    """The JSON of any value that `sendable` accepts. Raises Unsendable, whose message calls the value `what`."""
    text = _encode(value, MOST_LEVELS)
    if text is None:
        plain = checked(value, what)
        text = _encode(plain, MOST_LEVELS) or dumps(plain).encode()
    return text


def encode_message(message: dict[str, Any]) -> bytes:
    """For a message that holds only plain data. File names in logs and errors may have bytes that are not UTF-8; those
    become U+FFFD, as in the node."""
    text = _encode(message, MOST_LEVELS)
    if text is not None:
        return text
    written = dumps(message)
    try:
        return written.encode()
    except UnicodeEncodeError:
        return SURROGATES.sub("\ufffd", written).encode()


def decode(text: memoryview) -> Any:
    value = _decode(bytes(text)) if len(text) <= MOST_NATIVE else None
    return json.loads(str(text, "utf-8")) if value is None else value


def to_send(value: Any, what: str = "") -> Any:
    """A copy of `value` that holds only plain data. Raises Unsendable, whose message calls the value `what`."""
    text = _encode(value, MOST_LEVELS) if type(value) in (dict, list) else None
    copy = _decode(text) if text and len(text) <= MOST_NATIVE else None
    return checked(value, what) if copy is None else copy

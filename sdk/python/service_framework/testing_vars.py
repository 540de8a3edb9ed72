"""Converts the text of a variable to its type for the test kit, by the same rules as a node."""

from __future__ import annotations

import json
import re
from typing import Any, Mapping

_RULES = {"string": "text", "boolean": "a boolean (true, false, yes, no, on, off, 1 or 0)",
          "integer": "an integer (such as 42 or -7, without leading zeros, below 2^53)",
          "number": "a number (such as 42, -0.5 or 1e6)",
          "array": 'an array in JSON (such as ["a", "b"])', "table": 'a table in JSON (such as {"a": 1})'}
_DECLARABLE = ("string", "boolean", "integer", "number")
_IMPLIED = {bool: "boolean", int: "integer", float: "number", list: "array", dict: "table"}
_BOOLEANS = {**dict.fromkeys(("true", "yes", "on", "1"), True), **dict.fromkeys(("false", "no", "off", "0"), False)}
_NUMBER = re.compile(r"-?(?:0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]{1,2})?")
_MAX_TEXT = 64


def value_of_var(where: str, declared: Any, in_config: Any, values: Mapping[str, str]) -> Any:
    """`declared` is the name of the variable, or a table with its name and type. `in_config` is the value that it replaces."""
    name, kind = declared, _IMPLIED.get(type(in_config), "string")
    if isinstance(declared, dict):
        name, kind = declared.get("name"), declared.get("type", "")
        if kind not in _DECLARABLE:
            raise ValueError(f"{where}.type must be string, boolean, integer or number")
    text = values.get(str(name))
    if not isinstance(text, str):
        raise ValueError(f'{where} needs a text; pass vars={{"{name}": "..."}}')
    value = text if kind == "string" else _converted(kind, text.strip(" \t\r\n"))
    if value is None:
        raise ValueError(f"{where}: the variable {name} is not {_RULES[kind]}")
    return value


def _converted(kind: str, text: str) -> Any:
    if kind in ("array", "table"):
        try:
            document = json.loads(text, parse_constant=int)  # int refuses NaN and Infinity, as a node does
        except (ValueError, RecursionError):
            return None
        return document if _IMPLIED.get(type(document)) == kind else None
    if kind == "boolean":
        return _BOOLEANS.get(text.lower())
    number = _NUMBER.fullmatch(text) if len(text) <= _MAX_TEXT else None
    if number and not any(number.groups()) and abs(int(text)) < 2**53:
        return int(text)
    return float(text) if number and kind == "number" else None

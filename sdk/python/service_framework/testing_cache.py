"""Which methods of a service under test would have their results shared between callers, and so cannot read their caller."""

from __future__ import annotations

import pathlib
import re
from typing import Any, Mapping

from .testing_source import table_in


def method_settings(folder: pathlib.Path) -> dict[str, Any]:
    """`methods` of the folder's service.toml."""
    try:
        return table_in(folder, "methods")
    except RuntimeError:  # there is no TOML library
        if b"cache_" in (folder / "service.toml").read_bytes():
            raise
        return {}


def shares_results(declared: Mapping[str, Any], settings: Mapping[str, Any]) -> bool:
    """`declared` has a method's options in the code, and `settings` those in service.toml."""
    options = {**declared, **settings}
    is_cached = re.search("[1-9]", str(options.get("cache_ttl", 0))) is not None  # a number, or a text such as "30s"
    return is_cached and options.get("cache_scope") != "caller" and options.get("role") != "admin" and not options.get("stream")

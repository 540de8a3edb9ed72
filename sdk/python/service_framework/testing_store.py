"""The test kit's store. Limits and errors follow the node's src/features/service_store."""

from __future__ import annotations

import bisect
import itertools
import json
import re
import secrets
from typing import Any, Iterator, MutableMapping, NamedTuple

from .codec import encode
from .node import Params
from .rpc_error import Errc, RpcError

MOST_STORE_KEYS, MOST_STORE_BYTES, KEY_OVERHEAD = 50_000, 32 << 20, 33
MOST_BATCH_KEYS, MOST_BATCH_BYTES = 256, 512 << 10  # of a write, and of a page
MOST_LISTED_BYTES = 1 << 20
MOST_VALUE_BYTES, MOST_LEVELS, MOST_VALUES = 256 << 10, 32, 90_000


class Change(NamedTuple):
    key: str
    text: bytes  # JSON; empty for a deletion
    version: str | None = None


class Store(MutableMapping[str, Any]):
    """A service's store as a dict. Reading returns a copy, and assigning gives the key a new version."""

    def __init__(self) -> None:
        self._entries: dict[str, tuple[str, bytes]] = {}  # version and JSON
        self._sorted: list[str] = []
        self._bytes = 0

    def version(self, key: str) -> str:
        return self._entries[key][0] if key in self._entries else ""

    def __getitem__(self, key: str) -> Any:
        return json.loads(self._entries[key][1])

    def __setitem__(self, key: str, value: Any) -> None:
        self._apply([read_change("put", key, value)])

    def __delitem__(self, key: str) -> None:
        self._apply([Change(key, b"", self._entries[key][0])])

    def __iter__(self) -> Iterator[str]:
        return iter(self._sorted.copy())

    def __len__(self) -> int:
        return len(self._entries)

    def __repr__(self) -> str:
        return repr(dict(self))

    def _range(self, prefix: str, after: str = "") -> Iterator[str]:
        first = max(bisect.bisect_left(self._sorted, prefix), bisect.bisect_right(self._sorted, after))
        return itertools.takewhile(lambda key: key.startswith(prefix), itertools.islice(self._sorted, first, None))

    def _list(self, prefix: str) -> list[str]:
        keys = list(self._range(prefix))
        if sum(len(key.encode()) for key in keys) > MOST_LISTED_BYTES:
            raise node_error(Errc.invalid_params, "the keys have more than 1 MiB; read them in pages with store_scan",
                             reason="needs_paging")
        return keys

    def _page(self, prefix: str, after: str, limit: int) -> Params:
        entries: list[Params] = []
        size = values = 0
        for key in self._range(prefix, after):
            version, text = self._entries[key]
            size += len(key.encode()) + len(text)
            values += 5 + sum(map(text.count, b",[{"))  # the node's estimate
            if entries and (len(entries) == limit or size > MOST_BATCH_BYTES or values > MOST_VALUES):
                return {"entries": entries, "next": entries[-1]["key"]}
            entries.append({"key": key, "value": json.loads(text), "version": version})
        return {"entries": entries, "next": None}

    def _apply(self, changes: list[Change], names_conflict: bool = False) -> list[str | None]:
        keys, size = len(self), self._bytes
        for key, text, expected in changes:
            version, old = self._entries.get(key, ("", b""))
            if expected not in (None, version):
                why = "does not exist" if not old else "has changed" if expected else "exists already"
                detail = {"key": key} if names_conflict else {}
                raise node_error(Errc.conflict, f"store: the key {key} {why}; read it again", **detail)
            added = bool(text) - bool(old)
            keys += added
            size += len(text) - len(old) + added * (len(key.encode()) + KEY_OVERHEAD)
        require(size <= MOST_STORE_BYTES, f"the store would have {size} bytes, but its limit is 32 MiB", reason="store_full")
        require(keys <= MOST_STORE_KEYS, f"the store would have {keys} keys, but its limit is 50,000", reason="store_full")
        self._bytes, version = size, secrets.token_hex(12)
        for key, text, _ in changes:
            if self._entries.pop(key, None):
                del self._sorted[bisect.bisect_left(self._sorted, key)]
            if text:
                self._entries[key] = version, text
                bisect.insort(self._sorted, key)
        return [version if change.text else None for change in changes]


def node_error(code: Errc, message: str, **data: Any) -> RpcError:
    return RpcError(code, message, {**data, "code": code.name})


def require(is_valid: bool, message: str, **data: Any) -> None:
    if not is_valid:
        raise node_error(Errc.invalid_params, message, **data)


def read_key(what: str, key: Any) -> str:
    if what != "key" and key in (None, ""):
        return ""
    require(isinstance(key, str) and 1 <= len(key.encode()) <= 256 and not re.search("[\0-\x1f\x7f-\x9f]", key),
            f"{what} must be a string of 1 to 256 bytes without control characters")
    return str.__str__(key)  # also of an enum's member


def read_change(op: str, key: Any, value: Any = None, version: Any = None) -> Change:
    key = read_key("key", key)
    require(version is None or isinstance(version, str) and len(version.encode()) <= 64,
            "version must be null, or a string that the store has returned")
    if op == "delete":
        return Change(key, b"", version)
    text = encode(value, "value")
    require(len(text) <= MOST_VALUE_BYTES, f"the value has {len(text)} bytes, but the limit of a value is 256 KiB")
    require(_count_values(json.loads(text), MOST_LEVELS) <= MOST_VALUES, f"value: more than {MOST_VALUES} values")
    return Change(key, text, version)


def read_changes(rows: list[Params]) -> list[Change]:
    require(len(rows) <= MOST_BATCH_KEYS, "changes must be a list of at most 256 changes")
    changes: dict[str, Change] = {}
    for row in rows:
        change = read_change(**row)
        require(change.key not in changes, f"the key {change.key} occurs twice")
        changes[change.key] = change
    size = sum(len(key.encode()) + len(text) for key, text, _ in changes.values())
    require(size <= MOST_BATCH_BYTES, f"the keys and values have {size} bytes, but the limit of a write is 512 KiB")
    return list(changes.values())


def _count_values(value: Any, levels: int) -> int:
    if not isinstance(value, (dict, list)):
        return 1
    require(levels > 0, f"value: more than {MOST_LEVELS} levels")
    return 1 + sum(_count_values(each, levels - 1) for each in (value.values() if isinstance(value, dict) else value))

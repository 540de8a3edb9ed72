"""The test kit's answers to `_node`. Limits and errors follow the node's src/features/service_store and src/features/events."""

from __future__ import annotations

import functools
import inspect
import json
import re
import secrets
from typing import Any, Callable, Iterator, MutableMapping, NamedTuple

from .codec import encode, to_send
from .node import Params
from .rpc_error import Errc, RpcError

MOST_STORE_BYTES, MOST_EVENT_BYTES = 256 * 1024, 1024 * 1024
STORE_OVERHEAD, KEY_OVERHEAD = 24, 31  # bytes of the node's document around the JSON of keys and values
MOST_LEVELS, MOST_VALUES = 32, 90_000
EVENT_NAME, SERVICE_NAME = re.compile(r"[A-Za-z0-9_.-]{1,128}"), re.compile(r"[a-z][a-z0-9_-]{0,63}")
FAILURES: dict[str, tuple[Errc, str, Params]] = {
    "no_writer": (Errc.unavailable, "the store is unavailable: there is no writer", {"sent": False, "retry_after": 1}),
    "outcome_unknown": (Errc.unavailable, "store: outcome unknown: the response was lost", {"sent": True}),
    "not_placed": (Errc.forbidden, "the service has no store here: this copy has been replaced", {}),
}


class EmittedEvent(NamedTuple):
    name: str  # without the service's name
    data: Any


class Store(MutableMapping[str, Any]):
    """A service's store as a dict. Reading returns a copy, and assigning gives the key a new version."""

    def __init__(self) -> None:
        self._entries: dict[str, tuple[str, bytes]] = {}  # version and JSON
        self._sizes: dict[str, int] = {}

    def version(self, key: str) -> str:
        return self._entries[key][0] if key in self._entries else ""

    def __getitem__(self, key: str) -> Any:
        return json.loads(self._entries[key][1])

    def __setitem__(self, key: str, value: Any) -> None:
        _check_key("key", key)
        text = encode(value, "value")
        if _count_values(json.loads(text), MOST_LEVELS) > MOST_VALUES:
            raise _error(Errc.invalid_params, f"value: more than {MOST_VALUES} values")
        size = len(encode(key, "key")) + len(text) + KEY_OVERHEAD
        total = STORE_OVERHEAD + sum(self._sizes.values()) - self._sizes.get(key, 0) + size
        if total > MOST_STORE_BYTES:
            raise _error(Errc.invalid_params, f"the store would have {total} bytes, but its limit is 256 KiB")
        self._entries[key], self._sizes[key] = (secrets.token_hex(12), text), size

    def __delitem__(self, key: str) -> None:
        del self._entries[key], self._sizes[key]

    def __iter__(self) -> Iterator[str]:
        return iter(sorted(self._entries))

    def __len__(self) -> int:
        return len(self._entries)

    def __repr__(self) -> str:
        return repr(dict(self))


class SimulatedCluster:
    def __init__(self, store: Store, node_id: str, service_name: Callable[[], str]) -> None:
        self.events: list[EmittedEvent] = []
        self._store, self._node_id, self._service_name = store, node_id, service_name
        self._subscribers: dict[str, dict[str, Any]] = {}  # by event and service
        self._reason, self._failures_left, self._is_applied = "", 0, False

    def methods(self) -> dict[str, Callable[..., Any]]:
        return {"store_get": self._get, "store_keys": self._keys, "emit": self._emit,
                "store_put": functools.partial(self._write, True), "store_delete": functools.partial(self._write, False)}

    def fail_store(self, reason: str, times: int, applied: bool) -> None:
        if reason not in FAILURES:
            raise ValueError(f"fail_store: expected one of {', '.join(FAILURES)}, got {reason!r}")
        self._reason, self._failures_left, self._is_applied = reason, times, applied

    def subscribe(self, service: str, event: str, answer: Any) -> None:
        if not EVENT_NAME.fullmatch(event) or event.startswith(f"{self._service_name()}."):
            raise ValueError("subscribe: expected the name that the service passes to emit, "
                             f'without "{self._service_name()}.", got {event}')
        self._subscribers.setdefault(event, {})[service] = answer

    def _fail_if(self, *reasons: str) -> None:
        if self._failures_left > 0 and self._reason in reasons:
            self._failures_left -= 1
            code, message, data = FAILURES[self._reason]
            raise _error(code, message, reason=self._reason, **data)

    def _get(self, key: str) -> Params:
        _check_key("key", key)
        self._fail_if("no_writer", "not_placed")
        return {"value": self._store.get(key), "version": self._store.version(key)}

    def _keys(self, prefix: str | None = None) -> list[str]:
        if prefix not in (None, ""):
            _check_key("prefix", prefix)
        self._fail_if("no_writer", "not_placed")
        return [key for key in self._store if key.startswith(prefix or "")]

    def _write(self, is_put: bool, /, key: str, value: Any = None, version: Any = None) -> str | None:
        _check_key("key", key)
        if version is not None and (not isinstance(version, str) or len(version.encode()) > 64):
            raise _error(Errc.invalid_params, "version must be null, or a string that the store has returned")
        self._fail_if("no_writer", "not_placed")
        if not self._is_applied:
            self._fail_if("outcome_unknown")
        if version not in (None, self._store.version(key)):
            why = "does not exist" if key not in self._store else "has changed" if version else "exists already"
            raise _error(Errc.conflict, f"store: the key {key} {why}; read it again")
        if is_put:
            self._store[key] = value
        else:
            self._store.pop(key, None)
        self._fail_if("outcome_unknown")
        return self._store.version(key) or None

    async def _emit(self, name: Any, data: Any = None, require: Any = ()) -> list[Params]:
        if not isinstance(name, str) or not EVENT_NAME.fullmatch(name):
            raise _error(Errc.invalid_params, "name: expected 1 to 128 letters, digits, '_', '-' or '.'")
        if name.startswith(prefix := f"{self._service_name()}."):
            raise _error(Errc.invalid_params, f"name: omit \"{prefix}\", because the node adds the service's name")
        if len(require) > 100 or not all(isinstance(each, str) and SERVICE_NAME.fullmatch(each) for each in require):
            raise _error(Errc.invalid_params, "require: expected a list of at most 100 service names")
        if len(encode(data, "data")) > MOST_EVENT_BYTES:
            raise _error(Errc.invalid_params, "data: over the limit of 1 MiB of JSON")
        self.events.append(EmittedEvent(name, data))
        full_name = f"{self._service_name()}.{name}"
        errors = {service: await _error_of(answer, full_name, to_send(data))
                  for service, answer in sorted(self._subscribers.get(name, {}).items())}
        rows = [{"service": service, "node": self._node_id, "error": error} for service, error in errors.items()]
        for service in require:
            if error := errors.get(service, {"message": "no running copy subscribes to it"}):
                raise _error(Errc.unavailable, f"event {full_name}: not confirmed by {service}: {error['message']}",
                             deliveries=rows)
        return rows


async def _error_of(answer: Any, name: str, data: Any) -> Params | None:
    try:
        if isinstance(answer, BaseException):
            raise answer
        if callable(answer) and inspect.isawaitable(result := answer(name=name, data=data)):
            await result
    except RpcError as error:
        code = next((each for each in Errc if each == error.code), Errc.method_failed)
        detail = error.data if isinstance(error.data, dict) else {}
        return {"code": int(code), "message": error.message, "data": {**detail, "code": code.name}}
    return None


def _error(code: Errc, message: str, **data: Any) -> RpcError:
    return RpcError(code, message, {**data, "code": code.name})


def _check_key(what: str, key: Any) -> None:
    if not isinstance(key, str) or not 1 <= len(key.encode()) <= 256 or re.search("[\0-\x1f\x7f-\x9f]", key):
        raise _error(Errc.invalid_params, f"{what} must be a string of 1 to 256 bytes without control characters")


def _count_values(value: Any, levels: int) -> int:
    if not isinstance(value, (dict, list)):
        return 1
    if levels == 0:
        raise _error(Errc.invalid_params, f"value: more than {MOST_LEVELS} levels")
    return 1 + sum(_count_values(each, levels - 1) for each in (value.values() if isinstance(value, dict) else value))

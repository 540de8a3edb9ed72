"""The test kit's answers to `_node`. Limits and errors follow the node's src/features/service_store and src/features/events."""

from __future__ import annotations

import functools
import inspect
import re
from typing import Any, Callable, NamedTuple

from .codec import encode, to_send
from .node import Params
from .rpc_error import Errc, RpcError
from .testing_store import MOST_BATCH_KEYS, Change, Store, node_error, read_change, read_changes, read_key, require

MOST_EVENT_BYTES = 1024 * 1024
EVENT_NAME, SERVICE_NAME = re.compile(r"[A-Za-z0-9_.-]{1,128}"), re.compile(r"[a-z][a-z0-9_-]{0,63}")
MOST_PROBLEMS, MOST_PROBLEM_BYTES, PROBLEM_NAME = 50, 500, re.compile(r"[A-Za-z0-9_.:@/-]{1,128}")
FAILURES: dict[str, tuple[Errc, str, Params]] = {
    "no_writer": (Errc.unavailable, "the store is unavailable: there is no writer", {"sent": False, "retry_after": 1}),
    "outcome_unknown": (Errc.unavailable, "store: outcome unknown: the response was lost", {"sent": True}),
    "not_placed": (Errc.forbidden, "the service has no store here: this copy has been replaced", {}),
}


class EmittedEvent(NamedTuple):
    name: str  # without the service's name
    data: Any


class SimulatedCluster:
    def __init__(self, store: Store, node_id: str, service_name: Callable[[], str], warn: Callable[[str], None]) -> None:
        self.events: list[EmittedEvent] = []
        self.problems: dict[str, str] = {}
        self._store, self._node_id, self._service_name = store, node_id, service_name
        self._subscribers: dict[str, dict[str, Any]] = {}  # by event and service
        self._stopped: set[str] = set()  # subscribers
        self._warn = warn
        self._reason, self._failures_left, self._is_applied = "", 0, False

    def methods(self) -> dict[str, Callable[..., Any]]:
        return {"store_get": self._get, "store_keys": self._keys, "store_scan": self._scan, "emit": self._emit,
                "store_put": functools.partial(self._write_one, "put"), "store_write": self._write,
                "store_delete": functools.partial(self._write_one, "delete"),
                "raise_problem": self._raise_problem, "clear_problem": self._clear_problem}

    def fail_store(self, reason: str, times: int, applied: bool) -> None:
        if reason not in FAILURES:
            raise ValueError(f"fail_store: expected one of {', '.join(FAILURES)}, got {reason!r}")
        self._reason, self._failures_left, self._is_applied = reason, times, applied

    def subscribe(self, service: str, event: str, answer: Any) -> None:
        if not EVENT_NAME.fullmatch(event) or event.startswith(f"{self._service_name()}."):
            raise ValueError("subscribe: expected the name that the service passes to emit, "
                             f'without "{self._service_name()}.", got {event}')
        self._subscribers.setdefault(event, {})[service] = answer
        self._stopped.discard(service)

    def stop_subscriber(self, service: str) -> None:
        if not any(service in subscribers for subscribers in self._subscribers.values()):
            raise ValueError(f"stop_subscriber: {service} is no subscriber; call subscribe first")
        self._stopped.add(service)

    def _fail_if(self, *reasons: str) -> None:
        if self._failures_left > 0 and self._reason in reasons:
            self._failures_left -= 1
            code, message, data = FAILURES[self._reason]
            raise node_error(code, message, reason=self._reason, **data)

    def _get(self, key: str) -> Params:
        read_key("key", key)
        self._fail_if("no_writer", "not_placed")
        return {"value": self._store.get(key), "version": self._store.version(key)}

    def _keys(self, prefix: Any = None) -> list[str]:
        prefix = read_key("prefix", prefix)
        self._fail_if("no_writer", "not_placed")
        return self._store._list(prefix)

    def _scan(self, prefix: Any = None, after: Any = None, limit: Any = None) -> Params:
        require(limit is None or type(limit) is int and 1 <= limit <= MOST_BATCH_KEYS, "limit must be an integer from 1 to 256")
        prefix, after = read_key("prefix", prefix), read_key("after", after)
        self._fail_if("no_writer", "not_placed")
        return self._store._page(prefix, after, limit or 100)

    def _write_one(self, op: str, /, **params: Any) -> str | None:
        return self._commit([read_change(op, **params)])[0]

    def _write(self, changes: list[Params]) -> Params:
        return {"versions": self._commit(read_changes(changes), names_conflict=True)}

    def _commit(self, changes: list[Change], names_conflict: bool = False) -> list[str | None]:
        self._fail_if("no_writer", "not_placed")
        if not self._is_applied:
            self._fail_if("outcome_unknown")
        versions = self._store._apply(changes, names_conflict)
        self._fail_if("outcome_unknown")
        return versions

    def _raise_problem(self, name: Any, text: Any) -> None:
        _check_problem_name(name)
        require(isinstance(text, str) and 1 <= len(text.encode()) <= MOST_PROBLEM_BYTES, "text: expected 1 to 500 bytes")
        if name not in self.problems and len(self.problems) >= MOST_PROBLEMS:
            raise node_error(Errc.conflict, f"raise_problem: {self._service_name()} has {MOST_PROBLEMS} problems, which is the "
                             "limit; clear some, or report several under one name")
        self.problems[name] = text

    def _clear_problem(self, name: Any) -> bool:
        _check_problem_name(name)
        return self.problems.pop(name, None) is not None

    async def _emit(self, name: Any, data: Any = None, require: Any = ()) -> list[Params]:
        if not isinstance(name, str) or not EVENT_NAME.fullmatch(name):
            raise node_error(Errc.invalid_params, "name: expected 1 to 128 letters, digits, '_', '-' or '.'")
        if name.startswith(prefix := f"{self._service_name()}."):
            raise node_error(Errc.invalid_params, f"name: omit \"{prefix}\", because the node adds the service's name")
        if len(require) > 100 or not all(isinstance(each, str) and SERVICE_NAME.fullmatch(each) for each in require):
            raise node_error(Errc.invalid_params, "require: expected a list of at most 100 service names")
        if len(encode(data, "data")) > MOST_EVENT_BYTES:
            raise node_error(Errc.invalid_params, "data: over the limit of 1 MiB of JSON")
        self.events.append(EmittedEvent(name, data))
        full_name = f"{self._service_name()}.{name}"
        rows = [await self._deliver(service, answer, full_name, data)
                for service, answer in sorted(self._subscribers.get(name, {}).items())]
        errors = {row["service"]: row["error"] for row in rows}
        for service in require:
            if error := errors.get(service, {"message": "no running copy subscribes to it"}):
                raise node_error(Errc.unavailable, f"event {full_name}: not confirmed by {service}: {error['message']}",
                                 deliveries=rows)
        return rows

    async def _deliver(self, service: str, answer: Any, event: str, data: Any) -> Params:
        if is_down := service in self._stopped:
            answer = node_error(Errc.unavailable, f"{service} is down: it is not running on {self._node_id}",
                                retry_after=1, sent=False, reason="no_copy")
        if error := await _error_of(answer, event, to_send(data)):
            self._warn(f"event {event}: {service} {'missed it' if is_down else 'failed'}: {error['data']['code']}")
        return {"service": service, "node": "" if is_down else self._node_id, "error": error}


def _check_problem_name(name: Any) -> None:
    require(isinstance(name, str) and bool(PROBLEM_NAME.fullmatch(name)), "name: expected 1 to 128 of A-Z a-z 0-9 _ . : @ / -")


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

"""What the cluster offers a service: its store, its epoch, events, runbooks, the list of machines, and problems.

    from service_framework import cluster

    entry = await cluster.store_get(self, "count")
    await cluster.store_put(self, "count", (entry.value or 0) + 1, entry.version)
    await cluster.emit(self, "counted", {"by": 1}, require=["alerts"])

They run under the service's own identity, whoever has called its method.

Errors: they raise RpcError. `unavailable` with `data["reason"] == "outcome_unknown"`, and `timeout`, mean that a write
may have been applied, or a job started. Threads: only the service's event loop, not `run_blocking`.
"""

from __future__ import annotations

from typing import Any, Iterable, Mapping, NamedTuple, Optional

from .base_service import BaseService
from .call_context import current
from .codec import to_send
from .facts import facts_of
from .rpc_error import Errc, RpcError


class Entry(NamedTuple):
    value: Any  # None if the key is absent
    version: str  # "" if the key is absent

    def _sent_members(self) -> dict[str, Any]:
        return self._asdict()


class PageEntry(NamedTuple):
    key: str
    value: Any
    version: str

    def _sent_members(self) -> dict[str, Any]:
        return self._asdict()


class Page(NamedTuple):
    entries: list[PageEntry]
    next: Optional[str]  # `after` for the next page; None: this is the last

    def _sent_members(self) -> dict[str, Any]:
        return self._asdict()


class Put(NamedTuple):
    """A change for `store_write`, with the parameters of `store_put`."""

    key: str
    value: Any
    version: Optional[str] = None


class Delete(NamedTuple):
    """A change for `store_write`, with the parameters of `store_delete`."""

    key: str
    version: Optional[str] = None


class Delivery(NamedTuple):
    """The outcome of an event for one subscriber."""

    service: str
    error: Optional[RpcError]  # None: the handler has succeeded
    node: str = ""  # of the copy that was called; "" if unknown

    def _sent_members(self) -> dict[str, Any]:
        error = self.error and {"code": self.error.code, "message": self.error.message, "data": self.error.data}
        return {**self._asdict(), "error": error}


class Machine(NamedTuple):
    id: str
    address: str
    role: str
    status: str  # as `p2p_admin nodes` shows it, such as "alive" or "dead"
    labels: dict[str, str]

    def _sent_members(self) -> dict[str, Any]:
        return self._asdict()


class MachineResult(NamedTuple):
    """What a job has done on one machine."""

    id: str
    status: str
    outcome: Optional[str]  # "ok", "failed", "not_run" or "unknown"; None until it has ended
    return_code: Optional[int]
    error: Optional[str]
    last_line: Optional[str]

    def _sent_members(self) -> dict[str, Any]:
        return self._asdict()


class RunbookJob(NamedTuple):
    id: str
    runbook: str
    status: str
    running: bool
    ok: bool  # it has ended, and has succeeded on every machine
    nodes: list[MachineResult]

    def _sent_members(self) -> dict[str, Any]:
        return self._asdict()


async def store_get(service: BaseService, key: str) -> Entry:
    entry = await _call(service, "store_get", key=key)
    return Entry(entry["value"], entry["version"])


async def store_put(service: BaseService, key: str, value: Any, version: str | None = None) -> str:
    """Returns the new version. With a `version`, raises `conflict` unless the key has it; "" means absent."""
    return str(await _call(service, "store_put", key=key, value=value, version=version))


async def store_delete(service: BaseService, key: str, version: str | None = None) -> None:
    """With a `version`, raises `conflict` unless the key has it."""
    await _call(service, "store_delete", key=key, version=version)


async def store_keys(service: BaseService, prefix: str = "") -> list[str]:
    """The keys that begin with `prefix`, sorted. Raises `invalid_params` beyond 1 MiB; `store_scan` has no such limit."""
    return list(await _call(service, "store_keys", prefix=prefix))


async def store_scan(service: BaseService, prefix: str = "", after: str = "", limit: int = 100) -> Page:
    """Up to `limit` entries whose keys begin with `prefix` and follow `after`, sorted. A short page need not be the last."""
    page = await _call(service, "store_scan", prefix=prefix, after=after, limit=limit)
    return Page([PageEntry(row["key"], row["value"], row["version"]) for row in page["entries"]], page["next"])


async def store_write(service: BaseService, changes: Iterable[Put | Delete]) -> list[str]:
    """Applies all changes or none, and returns each key's new version, which is "" after a Delete.

    A `conflict` names its key in `data["key"]`.
    """
    rows = []
    for change in changes:
        if not isinstance(change, (Put, Delete)):
            raise TypeError(f"store_write(): expected a list of cluster.Put and cluster.Delete, found {type(change).__name__}")
        rows.append({"op": "put" if isinstance(change, Put) else "delete", **change._asdict()})
    written = await _call(service, "store_write", changes=rows)
    return [version or "" for version in written["versions"]]


async def epoch(service: BaseService) -> int:
    """A number that is higher for the copy that replaces this one; 0 unless deployed with a number of copies."""
    return int(await _call(service, "epoch"))


async def emit(service: BaseService, name: str, data: Any = None, require: Iterable[str] = ()) -> list[Delivery]:
    """Calls one copy of each service that subscribes to "SERVICE.name", and waits for them. Nothing is queued.

    Raises `unavailable` unless all services in `require` have succeeded.
    """
    if isinstance(require, str):
        raise TypeError(f"emit(): require must be a list of services, such as [{require!r}]")
    rows = await _call(service, "emit", name=name, data=data, require=list(require))
    return [Delivery(row["service"], row["error"] and RpcError.read(row["error"]), row["node"]) for row in rows]


async def start_runbook(service: BaseService, name: str, nodes: Iterable[str] | None = None,
                        params: Mapping[str, str] | None = None, key: str | None = None) -> str:
    """Starts a runbook that was granted with `runbook set --for`, and returns the job's id without waiting for its end.

    `nodes` narrows the runbook's selection, and must not be empty. A repeated `key` returns the same job, also to another copy.
    """
    if isinstance(nodes, str):
        raise TypeError(f"start_runbook(): nodes must be a list of machines, such as [{nodes!r}]")
    ids = None if nodes is None else list(nodes)
    return str(await _call(service, "start_runbook", name=name, nodes=ids, params=dict(params or {}), key=key))


async def job(service: BaseService, id: str, wait: float = 0) -> RunbookJob:
    """A job of this service. Waits up to `wait` seconds for its end. A failed or unfinished job raises nothing, so check `ok`."""
    timeout = wait + 30 if 0 < wait <= 3600 else None  # the node refuses a longer wait
    found = await _call(service, "job", timeout, id=id, wait=wait)
    results = [MachineResult(*map(row.get, MachineResult._fields)) for row in found["nodes"]]
    return RunbookJob(found["id"], found["runbook"], found["status"], found["running"], found["ok"], results)


async def nodes(service: BaseService) -> list[Machine]:
    """All machines sorted by id, including those that are off."""
    return [Machine(*map(row.get, Machine._fields)) for row in await _call(service, "nodes")]


async def raise_problem(service: BaseService, name: str, text: str) -> None:
    """Reports a problem to `p2p_admin status` and the receivers of notifications. The same name replaces the text."""
    await _call(service, "raise_problem", name=name, text=text)


async def clear_problem(service: BaseService, name: str) -> bool:
    """Returns whether the problem was raised."""
    return bool(await _call(service, "clear_problem", name=name))


async def _call(service: BaseService, method: str, timeout: float | None = None, /, **arguments: Any) -> Any:
    proxy = facts_of(service).proxy  # `service.proxy` may be an attribute of the service's own
    if proxy is None:
        raise RuntimeError(f"cluster.{method}: the service runs neither on a node nor in the test kit")
    params = {"service": "_node", "method": method, "args": to_send(arguments)}
    if timeout:
        params["timeout_ms"] = round(timeout * 1000)
    if (parent := current.get().parent) is not None:
        params["parent"] = parent
    try:
        return await proxy._node.request("call", params)  # without the objects of a proxy's call: events are frequent
    except RpcError as error:
        if error.code != Errc.method_not_found:
            raise
        raise RpcError(Errc.unavailable, f"cluster.{method}: p2p_admin on this node is too old; upgrade it") from None

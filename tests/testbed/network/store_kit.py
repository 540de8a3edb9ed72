"""A service that exposes its store to tests, and access to a coordinator's copy in either form.

    deploy(hub, "--node", "web")
    ask(web, "store_put", "key", 1)                                   # any function of `cluster`; an error is a dict
    ask(web, "store_write", [["put", "a", 1, ""], ["delete", "b"]])   # the arguments of Put and Delete
    ask(web, "fill", "row/", 5000, 200)                               # or a loop of the class Loops
    saved(hub)                                                        # {key: [version, value]}
"""

from __future__ import annotations

import concurrent.futures
import contextlib
import json
import sqlite3
import threading
from collections.abc import Iterator
from typing import Any

from testbed.network.machines import Machine
from testbed.wire import UnixConnection, exchange, expect_status, until

SOURCE = '''import asyncio, os
from service_framework import BaseService, Errc, RpcError, cluster, service_method

class Loops:
    async def store_write(service, changes):
        kinds = {"put": cluster.Put, "delete": cluster.Delete}
        return await cluster.store_write(service, [kinds[op](*rest) for op, *rest in changes])

    async def store_scan(service, prefix="", after="", limit=100):
        """[[[key, value, version], ...], next]"""
        page = await cluster.store_scan(service, prefix, after=after, limit=limit)
        return [[[each.key, each.value, each.version] for each in page.entries], page.next]

    async def scan_keys(service, prefix="", limit=256):
        keys, after = [], ""
        while after is not None:
            entries, after = await Loops.store_scan(service, prefix, after, limit)
            keys += [each[0] for each in entries]
        return keys

    async def fill(service, prefix, count, size, start=0):
        """Puts PREFIX000000 and so on, each with `size` random characters, in few commits."""
        step = max(1, min(256, 400_000 // (size + 100)))
        for first in range(start, count, step):
            await Loops.store_write(service, [("put", f"{prefix}{n:06}", os.urandom(size).hex()[:size])
                                              for n in range(first, min(count, first + step))])
        return count

    async def put_each(service, prefix, count, size, callers=1):
        """The same keys, with one request for each."""
        async def put(first):
            for n in range(first, count, callers):
                await cluster.store_put(service, f"{prefix}{n:06}", os.urandom(size).hex()[:size])
        await asyncio.gather(*map(put, range(callers)))
        return count

    async def delete_all(service, prefix):
        keys = await Loops.scan_keys(service, prefix)
        for first in range(0, len(keys), 256):
            await Loops.store_write(service, [("delete", key) for key in keys[first:first + 256]])
        return len(keys)

class Run(BaseService):
    async def initialize(self):
        await cluster.store_get(self, "any")

    async def one(self, name, *arguments):
        try:
            result = await getattr(Loops if hasattr(Loops, name) else cluster, name)(self, *arguments)
            return list(result) if isinstance(result, tuple) else result
        except RpcError as error:
            return {"error": Errc(error.code).name, "reason": (error.data or {}).get("reason"), "message": error.message}

    @service_method(public=True, role="viewer")
    async def ask(self, requests: list) -> list:
        return await asyncio.gather(*(self.one(*each) for each in requests))
'''
MARKER = '{"format":2}'
POOL = concurrent.futures.ThreadPoolExecutor()


def deploy(coordinator: Machine, *options: str, name: str = "notes") -> None:
    (coordinator.home / name).mkdir(exist_ok=True)
    (coordinator.home / name / "main.py").write_text(SOURCE)
    coordinator.run("deploy", coordinator.home / name, "--yes", "--healthy-for", "0s", *options)


def call_directly(machine: Machine, method: str, body: Any, port: int = 8001) -> Any:
    """Without the command line, whose start and exit take most of a call's time under a sanitizer."""
    with contextlib.closing(UnixConnection(str(machine.state / f"nodes/{port}/run/api.sock"))) as node:
        token = exchange(node, "POST", "/auth/token", {"node_id": "test"}).json["access_token"]
        response = exchange(node, "POST", f"/rpc/{method}", body, token)
    expect_status(response.status == 200, response.json)
    return response.json["result"]


def ask_all(machine: Machine, requests: list[Any], port: int = 8001, name: str = "notes") -> Any:
    """Makes the requests concurrently."""
    return call_directly(machine, f"{name}/ask", {"params": {"requests": requests}, "id": "1"}, port)


def ask(machine: Machine, *request: Any, name: str = "notes") -> Any:
    return ask_all(machine, [request], name=name)[0]


def outcomes(results: list[Any]) -> list[str]:
    return sorted(each["error"] if isinstance(each, dict) else "ok" for each in results)


def forbid_conversion(*coordinators: Machine) -> None:
    """As after an upgrade that is not finished. Call it before the first write."""
    for machine in coordinators:
        (machine.state / "format-5.allowed").unlink()


def allow_conversion(*coordinators: Machine) -> None:
    for machine in coordinators:
        assert machine.tool("install", "-m", "600", "/dev/null", machine.state / "format-5.allowed")[0] == 0


def is_converted(machine: Machine, name: str = "notes") -> bool:
    file = machine.state / f"stores/{name}.json"
    return file.exists() and file.read_text() == MARKER


def saved(machine: Machine, name: str = "notes") -> Any:
    """False if the machine has no copy."""
    file = machine.state / f"stores/{name}.json"
    if not file.exists():
        return False
    if (text := file.read_text()) != MARKER:
        return json.loads(text)["entries"]
    try:
        with contextlib.closing(sqlite3.connect(f"file:{file.with_suffix('.db')}?mode=ro", uri=True)) as database:
            rows = database.execute("SELECT key, version, value FROM entries WHERE version <> '' ORDER BY key")
            return {key: [version, json.loads(value)] for key, version, value in rows}
    except sqlite3.DatabaseError as error:
        expect_status(False, f"{machine.name}: {error}")


@contextlib.contextmanager
def writing(machine: Machine, prefix: str) -> Iterator[dict[str, Any]]:
    """Creates pairs of keys during the block. Afterwards, each pair must be whole, and agree with what its write has reported."""
    results: dict[str, Any] = {}
    stop = threading.Event()

    def write() -> None:
        while not stop.wait(0.01):
            key = f"{prefix}{len(results)}"
            results[key] = ask(machine, "store_write", [("put", key, 0, ""), ("put", key + "+", 0, "")])
    writer = POOL.submit(write)
    try:
        yield results
        count = len(results)
        until(lambda: writer.done() or "ok" in outcomes(list(results.values())[count + 1:]), machine.text)
    finally:
        stop.set()
        writer.result()
    keys = set(ask(machine, "scan_keys", prefix))
    assert "conflict" not in outcomes(list(results.values())), "a write was repeated"
    for key, result in results.items():
        assert (key in keys) == (key + "+" in keys), f"half of {key} was written"
        if isinstance(result, list) or result["reason"] != "outcome_unknown":
            assert (key in keys) == isinstance(result, list), (key, result)

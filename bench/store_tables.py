"""Conditional writes of 100 bytes to a service's store, beside the same writes straight to the cluster's etcd. It needs root.

A Python service on a worker writes to the store. etcd is asked as a node asks it, with JSON on its Unix socket; its gRPC
API is faster. Each write in flight has its own key. The machines are network namespaces that share cores and disk."""
import asyncio
import base64
import contextlib
import json
import os
import pathlib
import shutil
import statistics
import sys
import time
from typing import Any

from harness import BUILD, HERE, wait_until
sys.path.append(str(HERE.parent / "tests/network"))
os.environ.setdefault("P2P_ADMIN", str(BUILD / "p2p_admin"))   # `machines` reads it when it is imported

SECONDS, IN_FLIGHT = 1, (1, 100)
Figures = dict[str, float]


async def write_to_etcd(in_flight: int) -> Figures:
    us: list[float] = []
    value = base64.b64encode(b"x" * 100).decode()

    async def lane(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        key, revision = base64.b64encode(b"bench/" + os.urandom(8)).decode(), "0"
        while (begun := time.perf_counter()) < start + SECONDS:
            body = json.dumps({"compare": [{"key": key, "target": "MOD", "mod_revision": revision}],
                               "success": [{"request_put": {"key": key, "value": value}}]})
            writer.write(f"POST /v3/kv/txn HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
            head = (await reader.readuntil(b"\r\n\r\n")).lower()
            response = json.loads(await reader.readexactly(int(head.split(b"content-length:")[1].split()[0])))
            if not response.get("succeeded"):
                raise RuntimeError(f"etcd has refused a write: {response}")
            revision = response["header"]["revision"]
            us.append((time.perf_counter() - begun) * 1e6)
        writer.close()

    connections = [await asyncio.open_unix_connection("client:0") for _ in range(in_flight)]
    start = time.perf_counter()
    await asyncio.gather(*(lane(*each) for each in connections))
    return {"succeeded": len(us), "seconds": time.perf_counter() - start, "min_us": min(us), "p50_us": statistics.median(us)}


def write_to_store(coordinator: Any, in_flight: int) -> Figures:
    return dict(json.loads(coordinator.run("call", "sender_py.many", "what=put", f"seconds={SECONDS}", f"in_flight={in_flight}")))


def add_coordinators(first: Any, *others: Any) -> None:
    for machine in others:
        token = first.run("token", "join", "--coordinator", "-q").strip()
        machine.start("coordinator", "--coord", first.at, "--join-token", token)

    def all_vote() -> bool:
        quorum = json.loads(first.ran("coordinators", "-o", "json").stdout or "{}").get("quorum", {})
        return (quorum.get("state"), quorum.get("voters")) == ("ok", 1 + len(others))
    wait_until("the coordinators to vote", all_vote, 90, 0.5)


def measure(net: Any, rounds: int) -> dict[tuple[int, str], list[Figures]]:
    first = net["ctl1"]
    first.run("deploy", shutil.copytree(HERE / "services/sender_py", first.home / "sender_py"), "--node", "web")
    runs = {(count, "store, one coordinator"): [write_to_store(first, count) for _ in range(rounds)] for count in IN_FLIGHT}
    add_coordinators(first, net["ctl2"], net["ctl3"])
    with contextlib.chdir(next(first.state.glob("etcd/*/run"))):   # the socket's whole path is too long
        for count in IN_FLIGHT * rounds:
            runs.setdefault((count, "store, three coordinators"), []).append(write_to_store(first, count))
            runs.setdefault((count, "etcd, three members"), []).append(asyncio.run(write_to_etcd(count)))
    return runs


def store_tables(place: pathlib.Path, full: bool) -> list[dict[str, Any]]:
    import machines   # not at the top: it creates a namespace to see whether it may
    if why_not := machines.WHY_NOT or (not shutil.which("etcd") and "etcd is needed"):
        print(f"\nthe store: not measured: {why_not}")
        return []
    rounds, rows = 9 if full else 3, []
    with machines.cluster("ctl1", "web", spare=("ctl2", "ctl3")) as net:
        runs = measure(net, rounds)
    print(f"\nconditional writes of 100 bytes: medians of {rounds} rounds")
    print(f"  {'':<28}{'in flight':>10}{'1/s':>9}{'min ms':>9}{'p50 ms':>9}")
    for (count, name), figures in sorted(runs.items()):
        rate = statistics.median(each["succeeded"] / each["seconds"] for each in figures)
        least, middle = (statistics.median(each[key] for each in figures) / 1000 for key in ("min_us", "p50_us"))
        print(f"  {name:<28}{count:>10}{rate:>9.0f}{least:>9.1f}{middle:>9.1f}", flush=True)
        rows.append({"name": name, "in_flight": count, "per_s": rate, "min_ms": least, "p50_ms": middle})
    return [{"case": "store", "rows": rows}]

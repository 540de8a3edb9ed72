"""Conditional writes and reads of 100 bytes in a service's store, in turns with the same requests to etcd. It needs root.

A Python service on a worker uses the store. One coordinator, also with a standby, is compared with one etcd member on the
same disk, and three with their own etcd, at the writer. etcd is asked as a node asks it, with JSON on its Unix socket; its gRPC
API is faster. Each write in flight has its own key. The machines are network namespaces that share cores and disk."""
import asyncio
import base64
import contextlib
import json
import os
import pathlib
import shutil
import statistics
import subprocess
import time
from typing import Any, Iterator, NamedTuple

from harness import BUILD, CORES, HERE, cpu_ns, goal, process, wait_until
os.environ.setdefault("P2P_ADMIN", str(BUILD / "p2p_admin"))   # `machines` reads it when it is imported

SECONDS = 1
EMPTY, FULL = "sender_py", "full_py"
Figures = dict[str, float]


class Work(NamedTuple):
    service: str
    what: str
    in_flight: int


WORK = {"writes": Work(EMPTY, "put", 1), "writes, 95% full": Work(FULL, "put", 1),
        "writes, 100 in flight": Work(EMPTY, "put", 100), "reads": Work(EMPTY, "get", 1)}


async def use_etcd(work: Work) -> Figures:
    us: list[float] = []
    value = base64.b64encode(b"x" * 100).decode()

    async def lane(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        async def ask(path: str, request: dict[str, Any], expected: str) -> Any:
            body = json.dumps(request)
            writer.write(f"POST /v3/kv/{path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
            head = (await reader.readuntil(b"\r\n\r\n")).lower()
            response = json.loads(await reader.readexactly(int(head.split(b"content-length:")[1].split()[0])))
            if not response.get(expected):
                raise RuntimeError(f"etcd has refused a request: {response}")
            return response["header"]["revision"]

        key, revision = base64.b64encode(b"bench/" + os.urandom(8)).decode(), "0"
        while (begun := time.perf_counter()) < start + SECONDS:
            if work.what == "get" and revision != "0":
                await ask("range", {"key": key}, "kvs")
            else:
                revision = await ask("txn", {"compare": [{"key": key, "target": "MOD", "mod_revision": revision}],
                                             "success": [{"request_put": {"key": key, "value": value}}]}, "succeeded")
            us.append((time.perf_counter() - begun) * 1e6)
        writer.close()

    connections = [await asyncio.open_unix_connection("client:0") for _ in range(work.in_flight)]
    start = time.perf_counter()
    await asyncio.gather(*(lane(*each) for each in connections))
    return {"succeeded": len(us), "seconds": time.perf_counter() - start, "p50_us": statistics.median(us)}


def use_store(net: Any, work: Work) -> Figures:
    nodes = [machine.node.pid for machine in net.all.values() if machine.node]
    before = sum(map(cpu_ns, nodes))
    figures = json.loads(net["ctl1"].run("call", f"{work.service}.many", f"what={work.what}", f"seconds={SECONDS}",
                                         f"in_flight={work.in_flight}"))
    return {**figures, "cpu_us": (sum(map(cpu_ns, nodes)) - before) / 1000 / figures["succeeded"]}


@contextlib.contextmanager
def single_etcd(place: pathlib.Path) -> Iterator[None]:
    argv = ["etcd", "--listen-client-urls=unix://client:0", "--advertise-client-urls=unix://client:0",
            "--listen-peer-urls=unix://peer:0", "--initial-advertise-peer-urls=unix://peer:0",
            "--initial-cluster=default=unix://peer:0", "--logger=zap", "--log-level=error"]
    with contextlib.chdir(place), process(argv, CORES, stderr=subprocess.DEVNULL):
        wait_until("etcd", (place / "client:0").exists)
        yield


def add_coordinator(first: Any, machine: Any) -> None:
    token = first.run("token", "join", "--coordinator", "-q").strip()
    machine.start("coordinator", "--coord", first.at, "--join-token", token)


def wait_for_three_votes(first: Any) -> None:
    def all_vote() -> bool:
        quorum = json.loads(first.ran("coordinators", "-o", "json").stdout or "{}").get("quorum", {})
        return (quorum.get("state"), quorum.get("voters")) == ("ok", 3)
    wait_until("the coordinators to vote", all_vote, 180, 0.5)


def rate(figures: Figures) -> float:
    return figures["succeeded"] / figures["seconds"]


def compare(title: str, net: Any, rounds: int) -> dict[str, Figures]:
    """With the etcd whose socket is in the current directory. A first round warms up."""
    turns = [{name: (use_store(net, work), asyncio.run(use_etcd(work))) for name, work in WORK.items()}
             for _ in range(1 + rounds)][1:]
    print(f"  {title:<24}{'1/s':>8}{'p50 ms':>8}{'CPU of nodes, µs':>18}{'etcd 1/s':>10}{'p50 ms':>8}{'time ratio':>12}")
    rows = {}
    for name in WORK:
        pairs = [{"per_s": rate(ours), "p50_ms": ours["p50_us"] / 1000, "cpu_us": ours["cpu_us"], "etcd_per_s": rate(etcd),
                  "etcd_p50_ms": etcd["p50_us"] / 1000, "ratio": rate(etcd) / rate(ours)}
                 for ours, etcd in (turn[name] for turn in turns)]
        row = rows[name] = {key: statistics.median(pair[key] for pair in pairs) for key in pairs[0]}
        print(f"    {name:<22}{row['per_s']:>8.0f}{row['p50_ms']:>8.2f}{row['cpu_us']:>18.0f}{row['etcd_per_s']:>10.0f}"
              f"{row['etcd_p50_ms']:>8.2f}{row['ratio']:>12.2f}", flush=True)
    return rows


def store_tables(place: pathlib.Path, full: bool) -> list[dict[str, Any]]:
    from testbed.network import machines   # not at the top: it creates a namespace to see whether it may
    if why_not := machines.WHY_NOT or (not shutil.which("etcd") and "etcd is needed"):
        print(f"\nthe store: not measured: {why_not}")
        return []
    rounds = 9 if full else 3
    with machines.cluster("ctl1", "web", spare=("ctl2", "ctl3")) as net:
        first = net["ctl1"]
        for service in (EMPTY, FULL):
            first.run("deploy", shutil.copytree(HERE / "services/sender_py", first.home / service), "--node", "web")
        keys = int(first.run("call", f"{FULL}.fill"))
        print(f"\nthe store of a service: medians of {rounds} rounds; 95% full is {keys:,} keys with 620 bytes")
        with single_etcd(place):
            one = compare("one coordinator", net, rounds)
            add_coordinator(first, net["ctl2"])
            wait_until("the standby's copy", (net["ctl2"].state / f"stores/{FULL}.json").exists, 180, 0.5)
            two = compare("with a standby", net, rounds)
        add_coordinator(first, net["ctl3"])
        wait_for_three_votes(first)
        with contextlib.chdir(next(first.state.glob("etcd/*/run"))):   # the socket's whole path is too long
            three = compare("three coordinators", net, rounds)
    goals = [goal(f"time for {text}", value, bound, "x") for text, value, bound in (
        ("writes, relative to one etcd member", one["writes"]["ratio"], 2),
        ("the same when nearly full", one["writes, 95% full"]["ratio"], 2),
        ("a nearly full store, relative to an empty one", one["writes"]["per_s"] / one["writes, 95% full"]["per_s"], 1 / 0.7),
        ("100 in flight, relative to etcd's sequential writes",
         one["writes"]["etcd_per_s"] / one["writes, 100 in flight"]["per_s"], 1 / 3),
        ("reads, relative to one etcd member", one["reads"]["ratio"], 1),
        ("writes with three coordinators, relative to their etcd", three["writes"]["ratio"], 1 / 0.7),
        ("reads with three coordinators, relative to their etcd", three["reads"]["ratio"], 1))]
    return [{"case": "store", "one coordinator": one, "with a standby": two, "three coordinators": three, "goals": goals}]

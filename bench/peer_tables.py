"""Calls between nodes: from a service of one to a method of another and back, documents at both ends. By turns with frames that
nobody reads (with one on its way: a ping-pong over TCP, behind epoll and, for comparison, with sockets that block) and with
gRPC; then a broadcast to ten nodes.

Of a pair, who asks has the first core and who answers the second one; they speak on one connection. The nodes of the broadcast
run where the kernel puts them."""
import contextlib
import json
import os
import statistics
import subprocess
import sys

from harness import BUILD, CORES, HERE, cpu_ns, free_port, goal, http_request, load, process, wait_for_port, wait_until
os.environ.setdefault("P2P_ADMIN", str(BUILD / "p2p_admin"))   # `node` reads it when it is imported
from testbed.local.node import Folders, Node

MANY = 100   # calls on their way at once


def stay(node, core):
    """All threads of the node on one core."""
    for task in os.listdir(f"/proc/{node.pid}/task"):
        os.sched_setaffinity(int(task), {core})


class Cluster:
    """A coordinator and workers; all see all."""

    def __init__(self, stack, workers, services=()):
        folders = Folders()
        stack.callback(folders.close)
        for name in services:
            folders.put(name, {file.name: file.read_bytes() for file in (HERE / "services" / name).iterdir() if file.is_file()})
        self.first = self.started(stack, folders, "coordinator")
        seed = ["--coord", f"127.0.0.1:{self.first.port}"]
        self.workers = [self.started(stack, folders, "worker", seed) for _ in range(workers)]
        for node in (self.first, *self.workers):
            wait_until("all see all", lambda: node.request("GET", "/health").json["active_nodes"] == workers + 1, 60)
        wait_until("all catalogues", lambda: all(self.first.rpc("system/ping", target=w.id).status == 200 for w in self.workers))

    @staticmethod
    def started(stack, folders, role, args=()):
        node = Node(role, folders=folders, verbose=False, args=args)
        stack.callback(node.close)
        return node


class Nodes:
    name, slower = "p2p_admin", 1

    def __init__(self, stack):
        cluster = Cluster(stack, 1, ["caller"])
        self.first, self.other = cluster.first, cluster.workers[0]
        self.pids = self.first.pid, self.other.pid
        stay(self.first, CORES[0])
        stay(self.other, CORES[-1])
        self.first.wait_call("caller/many", {"target": self.other.id})

    def ask(self, times, in_flight):
        return self.first.call("caller/many", {"target": self.other.id, "times": times, "in_flight": in_flight}, timeout=120)


class Pair:
    """A program that answers and one that asks, both from bench/."""

    def __init__(self, stack, name, program, *words, slower=1):
        self.name, self.slower, port = name, slower, free_port()   # slower: it is asked so many times less
        answers = stack.enter_context(process([BUILD / program, "answer", port, *words], CORES[-1:]))
        wait_for_port(port, answers)
        self.asks = stack.enter_context(process([BUILD / program, "ask", port, *words], CORES[:1], text=True,
                                                stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.pids = self.asks.pid, answers.pid

    def ask(self, times, in_flight):
        print(times, in_flight, file=self.asks.stdin, flush=True)
        return json.loads(self.asks.stdout.readline())


def measure(pair, times, in_flight):
    before = [cpu_ns(pid) for pid in pair.pids]
    row = pair.ask(times, in_flight)
    row["asks_us"], row["answers_us"] = ((cpu_ns(pid) - was) / times / 1000 for pid, was in zip(pair.pids, before))
    row["cpu_us"] = row["asks_us"] + row["answers_us"]
    row["per_s"] = times / row["seconds"]
    return row


def compare(pairs, times, in_flight, rounds):
    """A B A B ...; quoted are the best figures, and of the ratios the median."""
    runs = [{pair.name: measure(pair, times // pair.slower, in_flight) for pair in pairs} for _ in range(rounds)]
    print(f"\ncalls from node to node on one connection, {in_flight} on their way: {rounds} rounds in turns")
    print(f"  {'':<14}{'best 1/s':>10}{'min us':>9}{'p50 us':>9}{'CPU us: asks':>14}{'answers':>9}{'both':>7}")
    rows = {}
    for pair in pairs:
        mine = [run[pair.name] for run in runs]
        row = {key: min(m[key] for m in mine) for key in ("min_us", "p50_us", "asks_us", "answers_us", "cpu_us")}
        rows[pair.name] = row
        row["per_s"] = max(m["per_s"] for m in mine)
        print(f"  {pair.name:<14}{row['per_s']:>10.0f}{row['min_us']:>9.1f}{row['p50_us']:>9.1f}{row['asks_us']:>14.2f}"
              f"{row['answers_us']:>9.2f}{row['cpu_us']:>7.2f}", flush=True)
    ratio = lambda key, name: statistics.median(run[Nodes.name][key] / run[name][key] for run in runs)
    return {"case": f"node to node, {in_flight}", "rows": rows}, ratio


def node_to_node(full):
    rounds, grpc = 9 if full else 5, (BUILD / "p2p_bench_grpc").exists()
    with contextlib.ExitStack() as stack:
        pairs = [Pair(stack, "raw frames", "p2p_bench_raw_frames"), Nodes(stack)]
        if grpc:
            pairs.append(Pair(stack, "gRPC async", "p2p_bench_grpc", slower=10))
        one, ratio = compare([*pairs, Pair(stack, "TCP, blocking", "p2p_bench_raw_frames", "blocking")], 10_000, 1, rounds)
        one["goals"] = [goal("p50 to a ping-pong over TCP behind epoll", ratio("p50_us", "raw frames"), 1.15, "x")]
        many, ratio = compare(pairs, 200_000, MANY, rounds)
        ours = many["rows"][Nodes.name]
        many["goals"] = [goal("calls a second", ours["per_s"], 300_000, "", ">="),
                         goal("CPU of a call, both nodes", ours["cpu_us"], 3, " us")]
        if grpc:
            many["goals"].append(goal("time per call, relative to gRPC", 1 / ratio("per_s", "gRPC async"), 1 / 12, "x"))
        else:
            print("  gRPC async: not there (libgrpc++-dev, libprotobuf-dev, protobuf-compiler-grpc)")
    return [one, many]


def broadcast(place, full):
    """Asked by a program on a kept connection; the node's own figure is in its answer."""
    with contextlib.ExitStack() as stack:
        cluster = Cluster(stack, 10)
        body = b'{"method": "system/ping"}'
        request = place / "broadcast.request"
        request.write_bytes(http_request(cluster.first.port, "/admin/broadcast", body, cluster.first.token()))
        seen = [load(cluster.first.port, 1, 1, 1, request) for _ in range(9 if full else 5)]
        answers = [cluster.first.post("/admin/broadcast", json.loads(body)).json for _ in range(200)]
    if any(answer["success_count"] != 10 for answer in answers):
        sys.exit(f"not all ten have answered: {answers[0]}")
    own = sorted(answer["duration_ms"] for answer in answers)
    best, usual = min(s["min_us"] for s in seen) / 1000, min(s["p50_us"] for s in seen) / 1000
    print(f"\nbroadcast of system/ping to 10 nodes: best {best:.2f} ms, median {usual:.2f} ms at the client; "
          f"by the node's own clock {own[0]:.2f} and {own[len(own) // 2]:.2f} ms")
    goals = [goal("broadcast to 10 nodes, best", best, 0.5, " ms")]
    return {"case": "broadcast", "best_ms": best, "p50_ms": usual, "goals": goals}


def peer_tables(place, full):
    return [*node_to_node(full), broadcast(place, full)]

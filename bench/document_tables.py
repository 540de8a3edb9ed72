"""What documents cost on their way through a node: to a service in C++, to one in Python, to another node, and back.

Each row has the CPU of the node that gets the request. Services in Python and the other node run on the core of the load.
"""
import contextlib
import json
import os

from harness import CORES, HERE, Node, Server, builds, children, compare, cpu_ns, goal, wait_until
from http_tables import Contenders, row

SERVICES = [HERE / "services/echo", HERE / "services/echo_py"]
CPP, PYTHON, REMOTE = "C++, passes it on", "Python", "C++ on another node"
PYTHON_IN_ALL = "Python, node and service"


def rows(count):
    return {"rows": [{"id": i, "name": f"worker-{i:04}", "load": i / 7, "tags": ["a", "b"], "alive": i % 3 > 0}
                     for i in range(count)]}


def log_text(size):
    return ('2026-11-22T10:00:00Z nginx: 10.0.0.7 "GET /index.html HTTP/1.1" 200 5120\n' * size)[:size]


def call(path, document, **envelope):
    return "/rpc/" + path, json.dumps({"params": {"document": document}, "id": "1", **envelope}).encode()


class Pair:
    """A node with the services, and a worker to which it can pass calls."""

    def __init__(self, stack, place, build):
        self.node = Node(stack, place / "first", SERVICES, build=build)
        self.other = Node(stack, place / "other", SERVICES[:1], ["--coord", f"127.0.0.1:{self.node.port}"], CORES[-1:],
                          {"P2P_STATE_DIR": str(place / "first/state")}, "worker", build)
        wait_until("the other node's methods", self.knows_other)
        self.hosts = children(self.node.pid)
        for host in self.hosts:
            os.sched_setaffinity(host, CORES[-1:])

    def knows_other(self):
        with contextlib.suppress(OSError):
            return self.node.post("/rpc/echo/echo", {"params": {"document": 1}, "target": self.other.id})

    def calls(self, document):
        return {CPP: call("echo/echo", document), PYTHON: call("echo_py/echo", document),
                REMOTE: call("echo/echo", document, target=self.other.id)}


def servers_of(contenders, pairs, calls_of):
    """The rows of one call stand together."""
    each = [[contenders.node(pair.node, sent, name) for name, sent in calls_of(pair).items()] for pair in pairs]
    return [server for same in zip(*each) for server in same]


class NodeAndServices(Server):
    """Also counts the CPU time of the node's service processes."""

    def __init__(self, server, hosts):
        super().__init__(server.name.replace(PYTHON, PYTHON_IN_ALL), server.port, server.pid, server.request)
        self.hosts = hosts

    def cpu_ns(self):
        return sum(map(cpu_ns, [self.pid, *self.hosts]))


def usual_document(contenders, pairs, full):
    document = rows(120)
    servers = servers_of(contenders, pairs, lambda pair: pair.calls(document) | {
        "C++, reads it into structs": call("echo/rows", document), "Python, audited": call("echo_py/audited", document)})
    servers += [NodeAndServices(contenders.node(pair.node, call("echo_py/echo", document), PYTHON), pair.hosts) for pair in pairs]
    raw, _ = contenders.raw_epoll(servers[0])
    echo = call("echo/echo", document, method="echo")
    others = [contenders.node_http(echo), contenders.fastapi(echo)]
    title = f"HTTP RPC, a document of {len(echo[1]) / 1000:.1f} KB there and back, 64 connections"
    table = compare(title, [raw, *servers, *others], 64, 1, *((7, 3) if full else (3, 1)))
    cpu_us = lambda name: row(table, name)["cpu_ratio"] * row(table, raw.name)["cpu_us"]
    table["goals"] = [goal(f"{name}: CPU of raw epoll", row(table, name)["cpu_ratio"], most, "x")
                      for name, most in ((CPP, 4), (PYTHON, 3))]
    table["goals"] += [goal(f"{PYTHON_IN_ALL}: CPU of {others[0].name}", cpu_us(PYTHON_IN_ALL) / cpu_us(others[0].name), 1, "x"),
                       goal("CPU of an audit record, Python", cpu_us("Python, audited") - cpu_us(PYTHON), 15, " us")]
    return table


def large_document(contenders, pairs, full, what, document):
    servers = servers_of(contenders, pairs, lambda pair: pair.calls(document))
    raw, answer = contenders.raw_epoll(servers[0])
    table = compare(f"HTTP RPC, 1 MB of {what} there and back, 1 connection", [raw, *servers], 1, 1,
                    *((7, 3) if full else (3, 1)))
    size = raw.request.stat().st_size + len(answer)
    table["goals"] = [goal(f"{what}, {name}: parameters and result in a second of CPU", size / row(table, name)["cpu_us"] / 1000,
                           1, " GB", ">=") for name in (CPP, PYTHON, REMOTE)]
    return table


def document_tables(place, full):
    with contextlib.ExitStack() as stack:
        pairs = [Pair(stack, place / f"documents{i}", build) for i, build in enumerate(builds())]
        contenders = Contenders(stack, place)
        return [usual_document(contenders, pairs, full), large_document(contenders, pairs, full, "rows", rows(10_000)),
                large_document(contenders, pairs, full, "text", log_text(960_000))]

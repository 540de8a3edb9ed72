"""What ten times the usual size costs: large results for many clients, many services that start, more calls than a node runs."""
import asyncio
import collections
import contextlib
import json
import resource
import socket
import subprocess
import sys
import time

import catalogue_traffic
from harness import CORES, HERE, Node, goal, http_request, wait_until
from node_tables import resident

MIB = 1 << 20
CLIENTS, RESULT = 100, 10 * MIB
SERVICES, CALLS, CALL_SECONDS = 200, 3000, 3
SMALL_SERVICE = """from service_framework import BaseService, service_method


class Run(BaseService):
    @service_method(public=True, role="viewer")
    async def ask(self) -> int:
        return 42
"""


def receive(connection):
    """Reads one whole answer, and keeps none of it."""
    head = b""
    while b"\r\n\r\n" not in head:
        head += connection.recv(65536)
    head, _, body = head.partition(b"\r\n\r\n")
    assert head.startswith(b"HTTP/1.1 200"), head[:200]
    length = next(line for line in head.lower().split(b"\r\n") if line.startswith(b"content-length:"))
    left = int(length.split(b":")[1]) - len(body)
    while left:
        left -= len(connection.recv(min(left, MIB)))


def large_results(place, full):
    print(f"\n{CLIENTS} clients with kept connections get {RESULT // MIB} MiB each, then are idle", flush=True)
    with contextlib.ExitStack() as stack:
        node = Node(stack, place / "results", [HERE / "services/blocks"])
        before = resident(node.pid)
        request = http_request(node.port, "/rpc/blocks/block", b'{"params":{"size":%d}}' % RESULT, node.token)
        connections = [stack.enter_context(socket.create_connection(("127.0.0.1", node.port))) for _ in range(CLIENTS)]
        for connection in connections:
            connection.sendall(request)
            receive(connection)
        with contextlib.suppress(SystemExit):  # what it gives back later
            wait_until("memory", lambda: resident(node.pid) < before + 20, 10, 0.1)
        after = resident(node.pid)
    print(f"  resident: {before:.0f} MiB before, {after:.0f} MiB after")
    return {"case": "large results", "goals": [goal("memory kept for idle clients", after - before, 20, " MiB")]}


def many_starts(place, full):
    print(f"\n{SERVICES} services in Python start; meanwhile somebody asks /livez every 20 ms", flush=True)
    services = place / "starts/services"
    for number in range(SERVICES):
        (services / f"small{number}").mkdir(parents=True)
        (services / f"small{number}/main.py").write_text(SMALL_SERVICE)
    waits = []
    with contextlib.ExitStack() as stack:
        node = Node(stack, place / "starts", cores=CORES)
        looked = begun = time.monotonic()
        running = 0
        while running <= SERVICES:
            asked = time.monotonic()
            node.open("/livez").close()
            waits.append((time.monotonic() - asked) * 1000)
            if asked - looked > 1:
                looked = asked
                running = sum(s["status"] == "running" for s in node.get("/local/services")["services"].values())
            time.sleep(0.02)
        took = time.monotonic() - begun
    print(f"  all run after {took:.0f} s; {len(waits)} requests, the longest took {max(waits):.0f} ms")
    return {"case": "many starts", "goals": [goal("longest wait for /livez", max(waits), 100, " ms")]}


async def call_at_once(node):
    body = json.dumps({"params": {"seconds": CALL_SECONDS}}).encode()
    request = http_request(node.port, "/rpc/slow/work", body, node.token)
    begin = asyncio.Event()

    async def call():
        reader, writer = await asyncio.open_connection("127.0.0.1", node.port)
        await begin.wait()
        writer.write(request.replace(b"\r\n", b"\r\nConnection: close\r\n", 1))
        answer = await reader.read()
        writer.close()
        head, _, text = answer.partition(b"\r\n\r\n")
        error = json.loads(text)["error"]
        return head.split()[1].decode() + (" " + error["data"]["code"] if error else "")

    calls = []
    for _ in range(CALLS):
        calls.append(asyncio.create_task(call()))
        await asyncio.sleep(0.0005)
    begin.set()
    return collections.Counter(await asyncio.gather(*calls))


def overload(place, full):
    print(f"\n{CALLS} calls at once to a method of another node, of {CALL_SECONDS} s each", flush=True)
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with contextlib.ExitStack() as stack:
        node = Node(stack, place / "asked", cores=CORES)
        state = {"P2P_STATE_DIR": str(place / "asked/state")}
        Node(stack, place / "asking", [HERE / "services/slow"], ["--coord", f"127.0.0.1:{node.port}"], CORES, state, "worker")
        wait_until("the method", lambda: "slow" in {s["name"] for s in node.get("/services")["services"]}, 60, 0.1)
        results = asyncio.run(call_at_once(node))
    print("  " + ", ".join(f"{count} {result}" for result, count in results.most_common()))
    wrong = sum(count for result, count in results.items() if result not in ("200", "503 overloaded"))
    return {"case": "overload", "goals": [goal("answers but 200 and 503 overloaded", wrong, 0)]}


def catalogues(place, full):
    print(f"\n{catalogue_traffic.NODES} nodes start {catalogue_traffic.SERVICES} services each (some minutes)", flush=True)
    alone = ["unshare", "--map-root-user", "--net"]
    if subprocess.run([*alone, "true"], check=False).returncode != 0:
        print("  not measured: this user gets no network namespace")
        return {"case": "catalogues"}
    measured = json.loads(subprocess.check_output([*alone, sys.executable, catalogue_traffic.__file__, place / "catalogues"]))
    print(f"  in {catalogue_traffic.WINDOW} s they send {measured['starting'] / 1e6:.1f} MB, and {measured['idle'] / 1e6:.1f} MB"
          f" when idle; {measured['informed']} then know all services")
    uninformed = catalogue_traffic.NODES - measured["informed"]
    return {"case": "catalogues", **measured, "goals": [goal("nodes that do not know all services", uninformed, 0)]}


def scale_tables(place, full):
    return [table(place, full) for table in (large_results, many_starts, overload, catalogues)]

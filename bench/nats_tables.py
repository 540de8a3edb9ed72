"""Calls between two Node.js services on two machines, in turns with request-reply over NATS. It needs root.

The machines are network namespaces that share the cores, and nats-server runs on the sender's. Our calls use TLS and the default
role, so each is authorized and gets an audit record. NATS runs without TLS or authentication. Its client records a stack trace
for each request by default; the row "NATS, tuned" turns that off."""
import contextlib
import json
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
from typing import Any, Callable, NamedTuple

from harness import BUILD, CORES, HERE, children, cpu_ns, goal, install_contender, process, wait_until
os.environ.setdefault("P2P_ADMIN", str(BUILD / "p2p_admin"))   # `machines` reads it when it is imported

SECONDS = 2
Figures = dict[str, float]


class Contender(NamedTuple):
    load: Callable[[int], str]   # takes the number of calls in flight, and returns the JSON of load.js
    servers: list[int]
    clients: list[int]

    def measure(self, in_flight: int) -> Figures:
        groups = {"server_us": self.servers, "client_us": self.clients}
        before = {name: sum(map(cpu_ns, pids)) for name, pids in groups.items()}
        done = json.loads(self.load(in_flight))
        cpu = {name: (sum(map(cpu_ns, pids)) - before[name]) / 1000 / done["succeeded"] for name, pids in groups.items()}
        return {"per_s": done["succeeded"] / done["seconds"], **cpu}


def start_services(sender: Any, receiver: Any) -> Contender:
    for machine, name in ((receiver, "receiver_js"), (sender, "sender_js")):
        sender.run("deploy", shutil.copytree(HERE / "services" / name, sender.home / name), "--node", machine.name)
    wait_until("the receiver", lambda: sender.ran("call", "receiver_js.add", "a=1", "b=1").returncode == 0, 60, 0.2)
    nodes = [sender.node.pid, receiver.node.pid]
    command = ("call", "sender_js.many", f"seconds:={SECONDS}")
    return Contender(lambda in_flight: sender.run(*command, f"in_flight:={in_flight}"),
                     nodes, [host for node in nodes for host in children(node)])


def start_nats(stack: contextlib.ExitStack, sender: Any, receiver: Any, port: int, **options: bool) -> Contender:
    folder = install_contender("nats")
    shutil.copy(HERE / "services/sender_js/load.js", folder)

    def start(machine: Any, program: str, *args: object) -> Any:
        return stack.enter_context(process(machine.words(*args, program=program), CORES, env=machine.env, text=True,
                                           stdin=subprocess.PIPE, stdout=subprocess.PIPE))

    server = start(sender, "nats-server", "--addr", sender.address, "--port", port, "--log", sender.home / "nats.log")
    settings = json.dumps({"servers": f"{sender.address}:{port}", **options})
    clients = [start(machine, "node", folder / "client.js", role, settings)
               for machine, role in ((sender, "sender"), (receiver, "receiver"))]
    if any(client.stdout.readline() != "ready\n" for client in clients):
        sys.exit("a client of NATS has not started")

    def load(in_flight: int) -> str:
        print(json.dumps({"seconds": SECONDS, "in_flight": in_flight}), file=clients[0].stdin, flush=True)
        return clients[0].stdout.readline() or sys.exit("the client of NATS has exited")
    return Contender(load, [server.pid], [client.pid for client in clients])


def compare(contenders: dict[str, Contender], in_flight: int, rounds: int) -> dict[str, Figures]:
    """A first round warms up."""
    turns = [{name: each.measure(in_flight) for name, each in contenders.items()} for _ in range(1 + rounds)][1:]
    print(f"  {f'{in_flight} in flight':<16}{'1/s':>8}{'CPU of servers, µs':>20}{'of Node.js':>12}{'time ratio':>14}")
    rows = {}
    for name in contenders:
        figures = [turn[name] | {"ratio": turn[name]["per_s"] / turn["p2p_admin"]["per_s"]} for turn in turns]
        row = rows[name] = {key: statistics.median(each[key] for each in figures) for key in figures[0]}
        print(f"    {name:<14}{row['per_s']:>8.0f}{row['server_us']:>20.1f}{row['client_us']:>12.1f}{row['ratio']:>14.2f}",
              flush=True)
    return rows


def nats_tables(place: pathlib.Path, full: bool) -> list[dict[str, Any]]:
    from testbed.network import machines   # not at the top: it creates a namespace to see whether it may
    if machines.WHY_NOT:
        print(f"\ncalls beside NATS: not measured: {machines.WHY_NOT}")
        return []
    rounds = 9 if full else 3
    with machines.cluster("ctl", "web") as net, contextlib.ExitStack() as stack:
        pair = net["ctl"], net["web"]
        contenders = {"p2p_admin": start_services(*pair), "NATS": start_nats(stack, *pair, 4222),
                      "NATS, tuned": start_nats(stack, *pair, 4223, noAsyncTraces=True)}
        print(f"\ncalls between Node.js services on two machines: medians of {rounds} rounds in turns")
        many, one = compare(contenders, 100, rounds), compare(contenders, 1, rounds)
    goals = [goal("100 calls in flight, time relative to NATS", many["NATS"]["ratio"], 0.4, "x")]
    return [{"case": "nats", "100 in flight": many, "1 in flight": one, "goals": goals}]

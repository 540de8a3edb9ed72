"""Events and calls between two nodes, and calls to three copies of which one is broken, beside Moleculer.

The sender has the first core and the receivers the second one. Calls have the same handler and data as events. Our events are
acknowledged, and Moleculer's are not. Moleculer has no audit log, so our handlers have the role viewer; those marked "audited"
have the default role, whose calls from other nodes are recorded.
Moleculer is pinned to 0.14, because 0.15 needs a newer Node.js than Debian 12 has."""
import contextlib
import functools
import json
import os
import pathlib
import statistics
import subprocess
import sys
from typing import Any

from harness import BUILD, CORES, HERE, Node, children, cpu_ns, free_port, goal, install_contender, process, wait_until

MOLECULER = BUILD / "moleculer"
IN_FLIGHT, CALLS = 100, 3000
Table = dict[str, Any]


class Moleculer:
    def __init__(self, stack: contextlib.ExitStack, receivers: list[str], **options: Any) -> None:
        names = [*receivers, "sender"]
        urls = ",".join(f"127.0.0.1:{free_port()}/{name}" for name in names)
        started = [stack.enter_context(process(
            ["node", MOLECULER / "broker.js", name, urls, json.dumps(options if name == "sender" else {})],
            CORES[:1] if name == "sender" else CORES[-1:], env=os.environ | {"NODE_ENV": "production"}, text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)) for name in names]
        self.sender, self.pids = started[-1], [each.pid for each in started]

    def ask(self, **command: Any) -> Any:
        print(json.dumps(command), file=self.sender.stdin, flush=True)
        return json.loads(self.sender.stdout.readline() or sys.exit("Moleculer has exited"))


class Nodes:
    def __init__(self, stack: contextlib.ExitStack, place: pathlib.Path) -> None:
        self.stack, self.place = stack, place
        self.sender = Node(stack, place, [HERE / "services/sender", HERE / "services/sender_py"])
        self.pids = [self.sender.pid, *children(self.sender.pid)]

    def add(self, name: str, *services: str) -> None:
        node = Node(self.stack, self.place / name, [HERE / "services" / each for each in services],
                    ["--coord", f"127.0.0.1:{self.sender.port}", "--node-id", name], CORES[-1:],
                    {"P2P_STATE_DIR": str(self.place / "state")}, "worker")
        self.pids += [node.pid, *children(node.pid)]

        def is_known() -> bool:
            known = self.sender.get(f"/services?node={name}")["services"]
            return all(f'"{service}"' in json.dumps(known) for service in services)
        wait_until(f"the catalogue of {name}", is_known, 60, 0.1)

    def ask(self, method: str, /, **params: Any) -> Any:
        return self.sender.post(f"/rpc/{method}", {"params": params})["result"]


def rates(nodes: Nodes, moleculer: Moleculer, rounds: int) -> Table:
    senders = {"C++": functools.partial(nodes.ask, "sender/many"), "Python": functools.partial(nodes.ask, "sender_py/many"),
               "audited C++": functools.partial(nodes.ask, "sender/many", event="audit"), "Moleculer": moleculer.ask}

    def measure(name: str, what: str) -> dict[str, float]:
        pids = (moleculer if name == "Moleculer" else nodes).pids
        before = sum(map(cpu_ns, pids))
        row = senders[name](what=what, seconds=1, in_flight=IN_FLIGHT)
        return {"per_s": row["succeeded"] / row["seconds"], "cpu_us": (sum(map(cpu_ns, pids)) - before) / row["succeeded"] / 1000}

    runs = [{f"{name} {kind}": measure(name, what) for name in senders for kind, what in (("events", "emit"), ("calls", "call"))}
            for _ in range(rounds + 1)][1:]   # the first round warms up
    rows = {name: {key: statistics.median(run[name][key] for run in runs) for key in row} for name, row in runs[0].items()}
    print(f"\nevents and calls between two nodes, {IN_FLIGHT} in flight: medians of {rounds} rounds in turns")
    print(f"  {'':<20}{'1/s':>10}{'CPU us, all processes':>24}")
    for name, row in rows.items():
        print(f"  {name:<20}{row['per_s']:>10.0f}{row['cpu_us']:>24.2f}")
    bounds = [("C++ events", "Moleculer events", 3), ("C++ events", "C++ calls", 0.8), ("Python events", "Python calls", 0.8),
              ("audited C++ events", "audited C++ calls", 0.8)]
    goals = [goal(f"{ours} to {other}, time", statistics.median(run[other]["per_s"] / run[ours]["per_s"] for run in runs),
                  1 / bound, "x") for ours, other, bound in bounds]
    return {"case": "events", "rows": rows, "goals": goals}


def broken_copy(nodes: Nodes) -> Table:
    for name in ("second", "broken"):
        nodes.add(name, "receiver")
    rows = {"p2p_admin": nodes.ask("sender/successes", method="work", times=CALLS),
            "p2p_admin, idempotent and interchangeable": nodes.ask("sender/successes", method="idempotent_work", times=CALLS)}
    breaker = {"circuitBreaker": {"enabled": True}}
    for name, options in (("Moleculer", {}), ("Moleculer, circuit breaker", breaker),
                          ("Moleculer, circuit breaker and retries", breaker | {"retryPolicy": {"enabled": True, "delay": 1}})):
        with contextlib.ExitStack() as stack:
            rows[name] = Moleculer(stack, ["first", "second", "broken"], **options).ask(times=CALLS)
    print(f"\nsuccessful calls of {CALLS}, one at a time, when one of three copies always fails")
    for name, succeeded in rows.items():
        print(f"  {name:<44}{succeeded:>6}{succeeded / CALLS:>9.2%}", flush=True)
    return {"case": "a broken copy", "calls": CALLS, "rows": rows}


def event_tables(place: pathlib.Path, full: bool) -> list[Table]:
    install_contender("moleculer")
    with contextlib.ExitStack() as stack:
        nodes = Nodes(stack, place)
        nodes.add("first", "receiver", "receiver_py")
        return [rates(nodes, Moleculer(stack, ["first"]), 9 if full else 5), broken_copy(nodes)]

"""Calls to services in processes of their own, from a service of the node, one at a time; by turns with frames that nobody
reads, over a Unix socket as well: answered by a program in C++, and by asyncio. The node has the first core, who answers the
second one."""
import contextlib
import json
import os
import statistics
import subprocess
import sys

from harness import BUILD, CORES, HERE, children, goal, process, wait_until
from peer_tables import Cluster, stay


class Frames:
    """`answer` gives back what it gets; p2p_bench_raw_frames asks."""

    def __init__(self, stack, name, place, *answer):
        self.name, path = name, place / f"{name.replace(' ', '-')}.sock"
        stack.enter_context(process([*answer, path], CORES[-1:]))
        wait_until(f"the socket of {name}", path.exists)
        self.asks = stack.enter_context(process([BUILD / "p2p_bench_raw_frames", "ask", path], CORES[:1], text=True,
                                                stdin=subprocess.PIPE, stdout=subprocess.PIPE))

    def ask(self, times):
        print(times, 1, file=self.asks.stdin, flush=True)
        return json.loads(self.asks.stdout.readline())


class Service:
    def __init__(self, node, name, service):
        self.node, self.name, self.service = node, name, service

    def ask(self, times):
        return self.node.call("caller/many", {"service": self.service, "times": times}, timeout=120)


def host_tables(place, full):
    rounds, times = 9 if full else 5, 5_000
    with contextlib.ExitStack() as stack:
        node = Cluster(stack, 0, ["caller", "pinged", "pinged_py"]).first
        for service in ("pinged", "pinged_py"):
            node.wait_call("caller/many", {"service": service, "times": 1})
        stay(node, CORES[0])
        for child in children(node.pid):
            os.sched_setaffinity(child, CORES[-1:])
        asked = [Frames(stack, "raw frames", place, BUILD / "p2p_bench_raw_frames", "answer"),
                 Service(node, "isolated C++ service", "pinged"),
                 Frames(stack, "asyncio frames", place, sys.executable, HERE / "contenders/asyncio_frames.py"),
                 Service(node, "Python service", "pinged_py")]
        runs = [{one.name: one.ask(times) for one in asked} for _ in range(rounds)]
    print(f"\ncalls into a process of its own, one on its way: {rounds} rounds in turns\n  {'':<22}{'min us':>9}{'p50 us':>9}")
    rows = {name: {key: min(run[name][key] for run in runs) for key in ("min_us", "p50_us")} for name in runs[0]}
    for name, row in rows.items():
        print(f"  {name:<22}{row['min_us']:>9.1f}{row['p50_us']:>9.1f}")
    ratio = lambda ours, raw: statistics.median(run[ours]["p50_us"] / run[raw]["p50_us"] for run in runs)
    print(f"  to raw frames {ratio('isolated C++ service', 'raw frames'):.2f}x, "
          f"to asyncio {ratio('Python service', 'asyncio frames'):.2f}x")
    goals = [goal(f"{name}, p50", rows[name]["p50_us"], most, " us")
             for name, most in (("isolated C++ service", 25), ("Python service", 150))]
    goals.append(goal("Python service beside asyncio frames, p50", ratio("Python service", "asyncio frames"), 1.5, "x"))
    return [{"case": "service hosts", "rows": rows, "goals": goals}]

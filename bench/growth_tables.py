"""How a cluster grows on this machine: what one join costs each other member, and whether `run` still works.

Ours and Debian's serf agents run one after the other, on 127.0.0.1. P2P_BENCH_NODES=20,200 sets the sizes."""
import contextlib
import os
import statistics
import subprocess
import time

from cluster_tables import SERF, SETTLE, Agents, Ours, wait_whole
from harness import BUILD, cpu_ns, goal
from node import environment

JOINS, PAUSE = 5, 2.0   # seconds; long enough that a member handles each join by itself


def cpu_during(members, action):
    """The CPU time of each member, in milliseconds, and the elapsed seconds."""
    before, began = [cpu_ns(member.process.pid) for member in members], time.monotonic()
    action()
    return [(cpu_ns(member.process.pid) - old) / 1e6 for member, old in zip(members, before)], time.monotonic() - began


def join_cost(cluster):
    """Medians over the members: milliseconds for each join, beyond those for each idle second."""
    def join():
        for _ in range(JOINS):
            cluster.add()
            time.sleep(PAUSE)

    others = cluster.members[1:]
    time.sleep(SETTLE)
    idle, idle_seconds = cpu_during(others, lambda: time.sleep(JOINS * PAUSE))
    busy, busy_seconds = cpu_during(others, join)
    per_second = statistics.median(idle) / idle_seconds
    return {"join_ms": (statistics.median(busy) - per_second * busy_seconds) / JOINS, "idle_ms": per_second}


def run_seconds(cluster):
    first, began = cluster.members[0], time.monotonic()
    words = ["--coord", f"127.0.0.1:{first.port}", "run", "--node", "*", "--yes", "--", "echo", "hi"]
    ran = subprocess.run([BUILD / "p2p_admin", *words], env=environment(cluster.folders), capture_output=True, text=True,
                         check=False)
    if ran.returncode or ran.stdout.count("| hi\n") != len(cluster.members):
        raise SystemExit(f"run on {len(cluster.members)} nodes failed: {ran.stderr[-2000:]}")
    return time.monotonic() - began


def grow(cluster, size):
    began = time.monotonic()
    while len(cluster.members) < size:
        cluster.add()
    wait_whole(cluster)
    row = {"kind": cluster.kind, "size": size, "grown_s": time.monotonic() - began} | join_cost(cluster)
    wait_whole(cluster)
    row["run_s"] = run_seconds(cluster) if cluster.kind == Ours.kind else None
    print(f"  {size:>4} {cluster.kind:<12}{row['grown_s']:>9.1f}{row['idle_ms']:>11.2f}{row['join_ms']:>9.2f}"
          + (f"{row['run_s']:>8.2f}" if row["run_s"] else ""), flush=True)
    return row


def growth_tables(place, full):
    sizes = [int(word) for word in os.environ.get("P2P_BENCH_NODES", "20,200,500" if full else "20,50").split(",")]
    print("\na cluster grows: seconds until all know each other, CPU of a member when idle and for one join, and `run` on all")
    print(f"  {'N':>4} {'':<12}{'grown s':>9}{'idle ms/s':>11}{'join ms':>9}{'run s':>8}")
    rows = []
    for kind in [Ours] + ([Agents] if SERF else []):
        with contextlib.closing(kind(place, 2)) as cluster:
            rows += [grow(cluster, size) for size in sizes]
    goals = [goal(f"CPU of one join on each of {row['size']} nodes", row["join_ms"], 0.3, " ms")
             for row in rows if row["kind"] == Ours.kind]
    return [{"case": "growth", "rows": rows, "goals": goals}]

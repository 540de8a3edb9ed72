"""How a cluster grows on this machine: what one join costs each other member, whether `run` still works, and whether the
cluster recovers after other processes have taken the CPU.

Ours and Debian's serf agents run one after the other, on 127.0.0.1. P2P_BENCH_NODES=20,200 sets the sizes."""
import contextlib
import os
import statistics
import subprocess
import time

from cluster_tables import SERF, SETTLE, Agents, Ours, wait_whole
from harness import BUILD, cpu_ns, goal
from testbed.local.node import die_with, environment

JOINS, PAUSE = 5, 2.0   # seconds; long enough that a member handles each join by itself
BUSY_PER_MEMBER, BUSY_SECONDS = 2, 45
GROWTH_LIMIT, RECOVERY_LIMIT = 400, 180   # seconds
NO_RESPONSE = (OSError, AssertionError, subprocess.TimeoutExpired)
DEATH = {Ours.kind: ") is dead", Agents.kind: "EventMemberFailed: "}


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
                         check=False, timeout=180)
    if ran.returncode or ran.stdout.count("| hi\n") != len(cluster.members):
        raise SystemExit(f"run on {len(cluster.members)} nodes failed: {ran.stderr[-2000:]}")
    return time.monotonic() - began


def has_become_whole(cluster, seconds):
    """Whether, within that time, all members see everybody when they are asked one after the other."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        with contextlib.suppress(*NO_RESPONSE):
            if all(time.monotonic() < end and cluster.sees(member) == len(cluster.members) for member in cluster.members):
                return True
        time.sleep(1)
    return False


def grow(cluster, size):
    """Returns the seconds that it took, or None if the cluster did not reach that size."""
    began = time.monotonic()
    with contextlib.suppress(*NO_RESPONSE):
        while len(cluster.members) < size and time.monotonic() < began + GROWTH_LIMIT:
            cluster.add()
    started, seconds = len(cluster.members), time.monotonic() - began
    is_whole = has_become_whole(cluster, RECOVERY_LIMIT)
    if is_whole and started >= size:
        return time.monotonic() - began
    print(f"  {size:>4} {cluster.kind:<12}NOT reached: {started} started in {seconds:.0f} s"
          + ("" if is_whole else f", and did not all see each other within {RECOVERY_LIMIT} s more"), flush=True)
    return None


def starve(members):
    """All busy processes wait for the end of their input, so that they start together."""
    reading, writing = os.pipe()
    argv = ["bash", "-c", f"read -r; SECONDS=0; while ((SECONDS < {BUSY_SECONDS})); do :; done"]
    busy = [subprocess.Popen(argv, stdin=reading, preexec_fn=die_with(os.getpid())) for _ in range(BUSY_PER_MEMBER * members)]
    os.close(reading)
    os.close(writing)
    for process in busy:
        process.wait()


def recovery(cluster):
    def count_deaths():
        return [member.log().count(DEATH[cluster.kind]) for member in cluster.members]

    size, deaths_before = len(cluster.members), count_deaths()
    starve(size)
    began = time.monotonic()
    recovered = has_become_whole(cluster, RECOVERY_LIMIT)
    row = {"recovered": recovered, "recovery_s": time.monotonic() - began}
    # Members, and not deaths, because our nodes limit the number of such log lines.
    row["misled"] = sum(after > before for after, before in zip(count_deaths(), deaths_before))
    row["run_after_s"] = run_seconds(cluster) if recovered and cluster.kind == Ours.kind else None
    print(f"       after {BUSY_SECONDS} s beside {BUSY_PER_MEMBER * size} busy processes: {'' if recovered else 'NOT '}recovered"
          f" after {row['recovery_s']:.0f} s; {row['misled']} members took another one for dead"
          + (f"; then `run` takes {row['run_after_s']:.2f} s" if row["run_after_s"] else ""), flush=True)
    return row


def measure_sizes(cluster, sizes):
    """Yields a row for each size, until the cluster fails to grow or to recover."""
    for size in sizes:
        if (seconds := grow(cluster, size)) is None:
            return
        row = {"kind": cluster.kind, "size": size, "grown_s": seconds} | join_cost(cluster)
        wait_whole(cluster)
        row["run_s"] = run_seconds(cluster) if cluster.kind == Ours.kind else None
        print(f"  {size:>4} {cluster.kind:<12}{row['grown_s']:>9.1f}{row['idle_ms']:>11.2f}{row['join_ms']:>9.2f}"
              + (f"{row['run_s']:>8.2f}" if row["run_s"] else ""), flush=True)
        row |= recovery(cluster)
        yield row
        if not row["recovered"]:
            return


def growth_tables(place, full):
    sizes = [int(word) for word in os.environ.get("P2P_BENCH_NODES", "20,200,500" if full else "20,50").split(",")]
    print("\na cluster grows: seconds until all know each other, CPU of a member when idle and for one join, and `run` on all")
    print(f"  {'N':>4} {'':<12}{'grown s':>9}{'idle ms/s':>11}{'join ms':>9}{'run s':>8}")
    rows = []
    for kind in [Ours] + ([Agents] if SERF else []):
        with contextlib.closing(kind(place, 2)) as cluster:
            rows += measure_sizes(cluster, sizes)
    ours = [row for row in rows if row["kind"] == Ours.kind]
    goals = [goal(f"CPU of one join on each of {row['size']} nodes", row["join_ms"], 0.3, " ms") for row in ours]
    goals.append(goal("sizes that were reached, with recovery", sum(row["recovered"] for row in ours), len(sizes), "", ">="))
    return [{"case": "growth", "rows": rows, "goals": goals}]

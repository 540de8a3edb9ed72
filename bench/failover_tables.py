"""How long an exclusive Python service is away after a power cut, and how many of its calls fail in a drain.

Three coordinators and two workers are network namespaces, with gossip's default timing. The calls come from a coordinator
that stays on, so the times include the service's start and the news of it."""
import contextlib
import os
import pathlib
import shutil
import time
from typing import Any
from unittest import mock

from harness import BUILD, goal, wait_until
os.environ.setdefault("P2P_ADMIN", str(BUILD / "p2p_admin"))   # `machines` reads it when it is imported

FAILED, SHORT, WRITER = "failed calls in a drain", "away with --failover 10s, s", "the same if it was the writer, s"
GOALS = {FAILED: 0, SHORT: 12, WRITER: 16}


def seconds_away(cluster: Any, holder: Any, successor: Any, *options: str) -> float:
    cluster.deploy("--node", f"{holder.name},{successor.name}", "--accept", "removal", *options)
    call = cluster.over_http(cluster.others(cluster.writer())[0], timeout_ms=300)
    wait_until("the first copy", lambda: call(1) == "1")
    cut_at: float = cluster.power_off(holder)
    wait_until("its successor", lambda: call(1) == "1", 90, 0.05)
    away = time.monotonic() - cut_at
    assert cluster.solo.next_run().node == successor.name
    return away


def measure(cluster: Any) -> dict[str, float]:
    web1, web2 = cluster.workers
    rows: dict[str, float] = {}
    has_option = "--failover" in cluster.hub.run("help", "deploy")
    cluster.deploy("--node", "web1,web2", "--accept", "removal", *(["--failover", "10s"] if has_option else []))
    assert cluster.solo.next_run().node == "web1"
    with cluster.calling(*(cluster.over_http(machine) for machine in (*cluster.hubs, web2))) as outcomes:
        cluster.hub.run("drain", "web1")
        cluster.solo.next_run()
    cluster.hub.run("resume", "web1")
    rows["calls in a drain"] = len(outcomes)
    rows[FAILED] = sum(outcome != str(number) for number, outcome, _ in outcomes)
    rows["the slowest of them, s"] = max(seconds for _, _, seconds in outcomes)
    if has_option:
        writer = cluster.writer()
        rows[SHORT] = seconds_away(cluster, web2, writer)
        cluster.power_on(web2)
        time.sleep(max(0, cluster.formed_at + 30 - time.monotonic()))   # a group's first 40 s allow no quick takeover
        rows[WRITER] = seconds_away(cluster, writer, web2)
        cluster.power_on(writer)
        cluster.deploy("--failover", "40s")
        time.sleep(2)   # for the next renewal
    rows["away by default, s"] = seconds_away(cluster, web2, web1)
    return rows


def failover_tables(place: pathlib.Path, full: bool) -> list[dict[str, Any]]:
    from testbed.network import machines
    from testbed.network.failover_kit import FailoverCase
    if machines.WHY_NOT or not shutil.which("etcd", path=machines.PATH):
        print(f"\nfailover: skipped, {machines.WHY_NOT or 'needs etcd'}")
        return []
    print("\nfailover: an exclusive service in a drain, and after a power cut", flush=True)
    cluster = FailoverCase()
    with mock.patch.dict(machines.QUICK, clear=True), contextlib.ExitStack() as stack:
        stack.callback(cluster.doCleanups)
        cluster.start_cluster()
        cluster.formed_at = time.monotonic()
        rows = measure(cluster)
    for what, value in rows.items():
        print(f"  {what:<40}{value:>8.3g}")
    return [{"case": "failover", "rows": [{"what": what, "value": value} for what, value in rows.items()],
             "goals": [goal(what, rows[what], bound) for what, bound in GOALS.items() if what in rows]}]

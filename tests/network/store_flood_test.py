"""Stores flood etcd, first with small values then large ones, while an exclusive service runs and an administrator works.

With --long it takes an hour (or --long=SECONDS), and 99% of the administrative commits must take at most 250 ms."""

import contextlib
import itertools
import pathlib
import re
import sys
import threading
import time
import unittest

from etcd_tap import encoded, etcd
from testbed.local.exclusive_kit import Solo
from testbed.network.quorum import QuorumCase, etcd_of
from testbed.network.store_kit import POOL, ask, deploy, saved
from testbed.wire import UnixConnection, exchange, until

LONG = next((word for word in sys.argv if word.startswith("--long")), "")
SECONDS = int(LONG.partition("=")[2] or 3600) if LONG else 12
# For each of two stores: a loop of store_kit, its number of keys, the size of a value, and the concurrent callers.
FLOODS = {"small": (("put_each", 1000, 100, 100), ("fill", 2000, 100)),
          "large": (("put_each", 8, 250_000, 4), ("fill", 100, 20_000))}
PREFIXES = {"small": 10, "large": 1}   # sets of keys, written in turns
STORES = ("notes", "other")
MIB = 1 << 20


def percentile(values, share):
    return sorted(values)[min(len(values) - 1, int(len(values) * share))]


def resident_mib(pid):
    return int(re.search(r"VmRSS:\s*(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[1]) >> 10


class Flood(QuorumCase):
    def test_administration_and_leases_continue(self):
        self.start_three("web")
        self.web, self.leader = self.net["web"], self.writer()
        for name in STORES:
            deploy(self.leader, "--node", "web", name=name)
        solo = Solo(self.net.folder, self.logs)
        self.leader.run("deploy", solo.write(self.leader.home), "--copies", "1", "--node", "web", "--healthy-for", "0s")
        solo.next_run()
        terms = self.terms()
        slowest = [percentile(self.flood(kind), 0.99) for kind in FLOODS]
        self.fill_a_store()
        self.assertEqual(self.terms(), terms, "there was no election" + self.logs())
        solo.keeps_running(0)
        self.assertEqual(len(solo.runs()), 1)
        for name in STORES:
            rows = saved(self.leader, name)
            until(lambda n=name, r=rows: all(saved(each, n) == r for each in self.others(self.leader)), self.logs)
        if LONG:
            self.assertLessEqual(max(slowest), 250)

    def terms(self):
        response = etcd(self.leader, "kv/range", key=encoded("writer"))
        return response["header"]["raft_term"], response["kvs"]

    def administer(self):
        """Returns the milliseconds that the commit of a join token has taken, and revokes the token."""
        with contextlib.closing(UnixConnection(self.leader.state / "nodes/8001/run/api.sock")) as node:
            token = exchange(node, "POST", "/auth/token", {"node_id": "test"}).json["access_token"]
            began = time.monotonic()
            made = exchange(node, "POST", "/admin/join-tokens", {}, token)
            took = time.monotonic() - began
            self.assertLess(made.status, 300, made.json)
            self.assertLess(exchange(node, "DELETE", "/admin/join-tokens/" + made.json["id"], None, token).status, 300)
        return took * 1000

    def flood(self, kind):
        stop, written, latencies = threading.Event(), [], []

        def write(name, loop, count, size, *callers):
            turns = itertools.count()
            while not stop.is_set():
                prefix = f"{kind}{next(turns) % PREFIXES[kind]}/"
                self.assertEqual(ask(self.web, loop, prefix, count, size, *callers, name=name), count)
                written.append((count, count * size))
        began = reported = time.monotonic()
        writers = [POOL.submit(write, name, *loop) for name, loop in zip(STORES, FLOODS[kind])]
        try:
            while time.monotonic() < began + SECONDS / 2 and not any(each.done() for each in writers):
                latencies.append(self.administer())
                time.sleep(0.2)
                if time.monotonic() > reported + 60:
                    reported = time.monotonic()
                    self.check(kind, reported - began, written, latencies)
        finally:
            stop.set()
            for each in writers:
                each.result()
        self.check(kind, time.monotonic() - began, written, latencies)
        return latencies

    def check(self, kind, seconds, written, latencies):
        keys, size = map(sum, zip(*written))
        members = [etcd(each, "maintenance/status") for each in self.hubs]
        file = max(int(each["dbSize"]) for each in members)
        print(f"{kind} values, {seconds:.0f} s: {keys / seconds:.0f} keys/s, {size / seconds / MIB:.1f} MiB/s; "
              f"etcd's file {file // MIB} MiB, its memory {resident_mib(etcd_of(self.leader)[0])} MiB, "
              f"the writer's {resident_mib(self.leader.node.pid)} MiB; {len(latencies)} administrative commits: "
              + ", ".join(f"{share:.0%} {percentile(latencies, share):.0f} ms" for share in (0.5, 0.99, 1)), flush=True)
        self.assertEqual([each.get("errors") for each in members], [None] * 3)
        self.assertLess(file, 256 * MIB)
        self.assertLessEqual(size, (5 * seconds + 1) * MIB)

    def fill_a_store(self):
        for part in range(10):
            result = ask(self.web, "fill", f"full{part}/", 20, 250_000)
            if result != 20:
                break
        self.assertEqual(result["error"], "invalid_params", result)
        until(lambda: "the store of notes is full" in self.leader.ran("status").stdout, lambda: self.leader.ran("status"))


if __name__ == "__main__":
    unittest.main(argv=[word for word in sys.argv if word != LONG])

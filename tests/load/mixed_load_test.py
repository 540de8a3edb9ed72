"""Mixed load on a cluster while services reload and nodes join and leave: mixed_load_test.py [--seconds N]

Four nodes stay; clients with kept connections call them all the time: small calls and large ones, reads and writes, on the
node itself, on others and on all, C++ and Python, lists and metrics. Beside them a fifth node joins, serves and leaves, again
and again, and two services are changed in the services folder. What must hold: each call succeeds, each write counts once,
each change comes to run on each node, and memory, descriptors and threads of the nodes stay as they were. These are read in
pauses between rounds of the load: while large results are on their way, they would hide a slow growth.
"""

import argparse
import collections
import contextlib
import http.client
import itertools
import pathlib
import sys
import threading
import time

from testbed.local.node import Folders, Node, replace
from testbed.wire import LOOP, exchange, until

LEDGER = """
#include <algorithm>
#include <vector>
#include <p2p/service.hpp>
using namespace p2p;
class Run : public BaseService {
 public:
  SERVICE_METHOD(note, (entry), description = "Writes an entry down", public = true, role = "operator");
  void note(std::size_t entry) {
    if (entry >= entries_.size()) entries_.resize(entry + 1);
    if (entries_[entry]) ++twice_;
    entries_[entry] = true;
  }
  SERVICE_METHOD(count, (), public = true, role = "viewer");
  Value count() { return Value{{"entries", std::ranges::count(entries_, true)}, {"twice", twice_}}; }
 private:
  std::vector<bool> entries_;  // a bit each: this service must not be what makes its node grow
  std::int64_t twice_ = 0;
};
EXPORT_SERVICE(Run)
"""
BLOCKS = """
#include <p2p/service.hpp>
using namespace p2p;
class Run : public BaseService {
 public:
  SERVICE_METHOD(edition, (), public = true, role = "viewer");
  int edition() { return %d; }
  SERVICE_METHOD(block, (size), description = "A text of this size", public = true, role = "viewer");
  std::string block(std::int64_t size) { return std::string(static_cast<std::size_t>(size), 'b'); }
};
EXPORT_SERVICE(Run)
"""
TEXTS = """
from service_framework import BaseService, service_method


class Run(BaseService):
    @service_method(public=True, role="viewer")
    async def edition(self) -> int:
        return %d

    @service_method(public=True, role="viewer")
    async def repeat(self, text: str, times: int = 1) -> str:
        return text * times
"""
MIB = 1 << 20
PAUSE = 0.05  # of each client between two works: the machine has other tests to run
# MiB in the second half of a run. In the first a node still collects the 100 nodes that it remembers as left.
GROWTH = 1.5
HISTORY = 10_000  # events that a node keeps, and lines of its log
# Deaths are not tested here: a busy machine must not be taken for a dead one.
CALM = {"P2P_GOSSIP_PROBE_INTERVAL": "2s", "P2P_GOSSIP_PROBE_TIMEOUT": "1500ms"}


class Load:
    def __init__(self, nodes):
        self.nodes, self.end = nodes, 0
        self.stays = {node.id for node in nodes}
        self.versions = itertools.count(1)
        self.calls = collections.Counter()
        self.failures = []
        self.entries = itertools.count()
        self.written = 0
        self.lock = threading.Lock()

    def runs(self):
        return time.monotonic() < self.end and len(self.failures) < 20

    def fail(self, text):
        self.failures.append(text)
        print(f"{time.strftime('%X')} failed: {text}", flush=True)

    def client(self, node, works):
        """One program with one connection, which does the works in turn."""
        token = node.token("admin")
        with contextlib.closing(http.client.HTTPConnection(LOOP, node.port, timeout=120)) as connection:
            for work in itertools.cycle(works):
                if not self.runs():
                    return
                begun = time.monotonic()
                try:
                    wrong = work(lambda *request, **more: exchange(connection, *request, token=token, **more))
                except (OSError, http.client.HTTPException) as error:
                    wrong = repr(error)
                    connection.close()
                with self.lock:
                    self.calls[work.__name__] += 1
                if wrong:
                    self.fail(f"{node.id} {work.__name__} after {time.monotonic() - begun:.1f} s: {str(wrong)[:500]}")
                time.sleep(PAUSE)

    # ---- what clients do; each returns what was wrong

    def ping(self, ask):
        return unless(ask("POST", "/rpc/system/ping", {}), lambda result: result is not None)

    def ping_elsewhere(self, ask):
        for node in self.nodes:
            if wrong := unless(ask("POST", "/rpc/system/ping", {"target": node.id}), lambda result: result is not None):
                return wrong
        return None

    def write(self, ask):
        entry = next(self.entries)
        answer = ask("POST", "/rpc/ledger/note", {"params": {"entry": entry}, "target": self.nodes[0].id})
        with self.lock:
            self.written += answer.status == 200
        return unless(answer, lambda result: result is None)

    def large_result(self, ask):
        target = self.nodes[next(self.entries) % len(self.nodes)].id
        return unless(ask("POST", "/rpc/blocks/block", {"params": {"size": 5 * MIB}, "target": target}),
                      lambda result: len(result) == 5 * MIB)

    def python_text(self, ask):
        return unless(ask("POST", "/rpc/texts/repeat", {"params": {"text": "ü" * 1000, "times": 3}}),
                      lambda result: result == "ü" * 3000)

    def large_python_text(self, ask):
        return unless(ask("POST", "/rpc/texts/repeat", {"params": {"text": "x" * (MIB // 2), "times": 4}}),
                      lambda result: len(result) == 2 * MIB)

    def everywhere(self, ask):
        """A node that is leaving may refuse."""
        answer = ask("POST", "/admin/broadcast", {"method": "system/ping", "include_self": True})
        if answer.status != 200:
            return answer.status, answer.body[:300]
        rows = {row["node_id"]: row for row in answer.json["results"]}
        return [rows.get(node, node + " is missing") for node in self.stays if not rows.get(node, {}).get("success")]

    def lists(self, ask):
        for path in ("/methods", "/services", "/cluster/nodes", "/metrics", "/health"):
            if (answer := ask("GET", path)).status != 200:
                return path, answer.status, answer.body[:300]
        return None

    # ---- what happens meanwhile

    def reload_services(self, folders):
        for version in self.versions:
            for name, file, source in (("texts", "main.py", TEXTS), ("blocks", "main.cpp", BLOCKS)):
                replace(folders.services / name / file, source % version)
                for node in self.nodes:
                    until(lambda node=node, name=name, version=version: node.call(f"{name}/edition") == version,
                          f"{node.id} runs version {version} of {name}", 170, strict=True)
                self.calls["reloads"] += 1
                self.wait(5)
                if not self.runs():
                    return

    def let_nodes_join(self, join):
        while self.runs():
            guest = join()
            try:
                until(lambda: all(knows(node, guest) for node in self.nodes), f"{guest.id} is seen", 60)
                self.wait(5)
                code = guest.stop(60)
                if code != 0:
                    self.fail(f"{guest.id} ended with {code}")
            finally:
                guest.close()
            self.calls["joins"] += 1
            self.wait(3)

    def wait(self, seconds):
        end = min(self.end, time.monotonic() + seconds)
        while time.monotonic() < end:
            time.sleep(0.05)


def unless(answer, fits):
    """What is wrong with the answer; None when its result fits."""
    if answer.status == 200 and (document := answer.json)["error"] is None and fits(document["result"]):
        return None
    return answer.status, answer.body[:300]


def knows(node, other):
    row = next((row for row in node.get("/cluster/nodes").json["nodes"] if row["node_id"] == other.id), {})
    return row.get("status") == "alive" and row["state"] != "draining"


def figures(node):
    """MiB, descriptors, threads."""
    descriptors = len(list(pathlib.Path(f"/proc/{node.pid}/fd").iterdir()))
    return node.status_kb("RssAnon") / 1024, descriptors, node.status_kb("Threads")


def guarded(load, work, *arguments):
    def run():
        try:
            work(*arguments)
        except Exception as error:  # counts as a failure of the run
            load.fail(f"{work.__name__}: {error!r}"[:2000])

    thread = threading.Thread(target=run, name=work.__name__, daemon=True)
    thread.start()
    return thread


def fill_history(node):
    """Until its history is full a node grows, by about 9 MiB; a long run must show what it does from then on."""
    token = node.token("admin")
    with contextlib.closing(http.client.HTTPConnection(LOOP, node.port, timeout=120)) as connection:
        for command in ("drain", "resume") * (HISTORY // 2):
            answer = exchange(connection, "POST", f"/admin/nodes/{node.id}/{command}", {}, token)
            assert answer.status == 200, answer


def run_round(load, seconds, folders, join):
    load.end = time.monotonic() + seconds
    threads = [guarded(load, load.reload_services, folders), guarded(load, load.let_nodes_join, join)]
    small = [load.ping, load.ping_elsewhere, load.python_text, load.write]
    large = [load.large_result, load.lists, load.everywhere, load.large_python_text]
    threads += [guarded(load, load.client, node, works) for node in load.nodes for works in (small, small + large)]
    for thread in threads:
        thread.join(seconds + 180)
        if thread.is_alive():
            load.fail(f"{thread.name} has not ended")


def figures_at_rest(nodes):
    """For each node the least of each figure within five seconds: a node gives memory back after two without large results."""
    seen = []
    for _ in range(10):
        time.sleep(0.5)
        seen.append([figures(node) for node in nodes])
    return [tuple(map(min, zip(*of_node))) for of_node in zip(*seen)]


def main():
    arguments = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    arguments.add_argument("--seconds", type=int, default=20)
    seconds = arguments.parse_args().seconds
    with contextlib.ExitStack() as stack:
        folders = Folders()
        stack.callback(folders.close)
        folders.supply("ledger", LEDGER)
        folders.supply("blocks", BLOCKS % 0)
        folders.put("texts", {"main.py": TEXTS % 0})
        first = Node("coordinator", folders=folders, env=CALM, verbose=False)
        stack.callback(first.close)

        def join():
            return Node("worker", folders=folders, env=CALM, verbose=False, args=["--coord", f"{LOOP}:{first.port}"])

        nodes = [first]
        for _ in range(3):
            nodes.append(join())
            stack.callback(nodes[-1].close)
        for node in nodes if seconds >= 600 else ():
            fill_history(node)
        for node in nodes:
            until(lambda node=node: all(knows(node, other) for other in nodes), f"{node.id} sees all", 60)
            for name in ("ledger", "blocks", "texts"):
                node.wait_service(name, lambda service: service["status"] == "running", 120)
            for other in nodes:
                until(lambda node=node, other=other: node.rpc("ledger/count", target=other.id).status == 200,
                      f"{node.id} calls {other.id}", 60)

        load, seen = Load(nodes), []
        rounds = max(2, seconds // 600)
        print(f"{'s':>6}{'calls':>10}{'failed':>8}   MiB, descriptors, threads of each node", flush=True)
        for done in range(1, rounds + 1):
            run_round(load, seconds / rounds, folders, join)
            seen.append(figures_at_rest(nodes))
            shown = "  ".join("{:.1f} {} {}".format(*of_node) for of_node in seen[-1])
            print(f"{done * seconds // rounds:>6}{load.calls.total():>10}{len(load.failures):>8}   {shown}", flush=True)
        count = first.call("ledger/count")
        print(", ".join(f"{number} {name}" for name, number in load.calls.most_common()))
        wrong = list(load.failures)
        if count != {"entries": load.written, "twice": 0}:
            wrong.append(f"{load.written} writes succeeded, {count} were noted")
        halfway = seen[rounds // 2 - 1]
        for node, (mib, open_files, running), (mib_last, open_last, running_last) in zip(nodes, halfway, seen[-1]):
            print(f"{node.id}: {mib:.1f} -> {mib_last:.1f} MiB, {open_files} -> {open_last} descriptors, "
                  f"{running} -> {running_last} threads")
            if mib_last > mib + GROWTH or open_last > open_files + 10 or running_last > running + 5:
                wrong.append(f"{node.id} has grown")
        if wrong:
            sys.exit(f"{len(wrong)} failures:\n" + "\n".join(wrong[-20:]))
        print("OK")


if __name__ == "__main__":
    main()

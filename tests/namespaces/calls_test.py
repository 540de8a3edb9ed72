"""Remote calls under load while nodes are killed, stopped, cut off and restarted: each call ends in time, with its result
or the right error; calls within a node are not affected; and nothing is left behind.

    calls_test.py [--long] [TEST...]      --long: a coordinator started 50 times, cuts of half a minute

Needs root and nft; without them it is skipped."""

import concurrent.futures
import contextlib
import os
import signal
import sys
import threading
import time
import unittest

from testbed.local import node as harness
from testbed.local.cluster_kit import QUICK
from testbed.network.bridge import why_not
from testbed.network.node_world import NodeWorld
from testbed.wire import exchange, until

LONG = "--long" in sys.argv
WHY_NOT = why_not(with_rules=True)
EXPECTED = {"node_unreachable", "timeout", "draining", "unavailable", "overloaded", "node_not_found"}
TIMEOUT_S, GRACE_S = 2, 3  # of each call; and how much later its end may come
COORDINATOR, ASKING, CALLED, OTHER = range(4)

FAR = """#include <chrono>
#include <thread>
#include <p2p/service.hpp>
using namespace p2p;
class Run : public BaseService {
 public:
  SERVICE_METHOD(next, (number), public = true, role = "viewer");
  std::int64_t next(std::int64_t number) { return number + 1; }
  SERVICE_METHOD(linger, (seconds), public = true, role = "viewer", timeout = 600);
  Task<bool> linger(std::int64_t seconds) {
    co_await sleep(Duration{seconds * 1'000'000'000});
    co_return true;
  }
  SERVICE_METHOD(keep_the_loop, (seconds), public = true, role = "viewer");
  bool keep_the_loop(std::int64_t seconds) {
    std::this_thread::sleep_for(std::chrono::seconds(seconds));
    return true;
  }
};
EXPORT_SERVICE(Run)
"""

# Keeps calls on their way to each target, and counts how they end.
LOAD = """#include <chrono>
#include <map>
#include <memory>
#include <p2p/service.hpp>
using namespace p2p;
class Run : public BaseService {
 public:
  SERVICE_METHOD(next, (number), public = true, role = "viewer");
  std::int64_t next(std::int64_t number) { return number + 1; }

  SERVICE_METHOD(begin, (targets, at_once), public = true, role = "viewer");
  void begin(std::vector<std::string> targets, std::int64_t at_once) {
    goes_on_ = true;
    for (const std::string& target : targets)
      for (std::int64_t i = 0; i < at_once; ++i) spawn("calls", [this, target] { return calls(target); });
  }
  SERVICE_METHOD(figures, (), public = true, role = "viewer");
  Value figures() {
    Value all = Value::object();
    for (const auto& [target, ends] : ends_) {
      Value counts = Value::object();
      for (const auto& [end, count] : ends) counts.set(end, count);
      all.set(target, std::move(counts));
    }
    return all.set("running", running_);
  }
  SERVICE_METHOD(end, (), public = true, role = "viewer");
  void end() { goes_on_ = false; }
  SERVICE_METHOD(forget, (), public = true, role = "viewer");
  void forget() { ends_.clear(); }

 private:
  using Clock = std::chrono::steady_clock;
  Task<> calls(std::string target) {
    ++running_;
    while (goes_on_) {
      const std::int64_t number = ++number_;
      const auto begun = Clock::now();
      std::string end = co_await call(target, number);
      if (Clock::now() - begun > std::chrono::seconds(5)) end += ", late";
      ++ends_[target][end];
      if (end != "right") co_await sleep(10_ms);
      if (target == "here") co_await yield();  // such a call never leaves the loop to others
    }
    --running_;
  }
  Task<std::string> call(const std::string& target, std::int64_t number) {
    const char* service = target == "here" ? "load" : "far";
    const std::string_view selector = target == "here" || target == "anybody" ? "" : target;
    auto result = co_await proxy[service].on(selector)["next"].timeout(2_s)("number"_a = number).outcome();
    if (!result) co_return std::string(errc_name(result.error().code()));
    co_return *result == Value(number + 1) ? "right" : "wrong";
  }
  std::map<std::string, std::map<std::string, std::int64_t>> ends_;
  std::int64_t number_ = 0, running_ = 0;
  bool goes_on_ = false;
};
EXPORT_SERVICE(Run)
"""


class Callers:
    """Programs outside that call through one node on kept connections, each its own kind of target."""

    def __init__(self, node, targets, expected):
        self.node, self.expected, self.over, self.faults, self.counts = node, expected, threading.Event(), [], {}
        token = node.token()
        self.threads = [threading.Thread(target=self.call, args=(target, token), daemon=True) for target in targets]
        for thread in self.threads:
            thread.start()

    def call(self, target, token):
        members = {"here": {}, "anybody": {}}.get(target, {"target": target})
        path = "/rpc/load/next" if target == "here" else "/rpc/far/next"
        number, counts = 0, self.counts.setdefault(target, {})
        with contextlib.closing(self.node.connection()) as connection:
            while not self.over.wait(0 if counts.get("last") == "right" else 0.01):
                number += 1
                begun = time.monotonic()
                try:
                    body = {"params": {"number": number}, "timeout_ms": TIMEOUT_S * 1000, **members}
                    answer = exchange(connection, "POST", path, body, token)
                except OSError as error:
                    self.faults.append((target, repr(error)))
                    return
                took = time.monotonic() - begun
                right = answer.status == 200 and answer.json["result"] == number + 1
                end = "right" if right else answer.code
                counts[end], counts["last"] = counts.get(end, 0) + 1, end
                if took > TIMEOUT_S + GRACE_S or (end != "right" and (target == "here" or end not in self.expected)):
                    self.faults.append((target, round(took, 3), answer))

    def end(self):
        self.over.set()
        for thread in self.threads:
            thread.join(60)
        return self.faults


@unittest.skipIf(WHY_NOT, WHY_NOT)
class Calls(unittest.TestCase):
    """One cluster for all tests; each leaves it intact. All calls start on one node, which does not offer the methods."""

    expected = EXPECTED

    @classmethod
    def setUpClass(cls):
        cls.world = NodeWorld([{"far": FAR}, {"load": LOAD}, {"far": FAR}, {"far": FAR}], QUICK)
        cls.addClassCleanup(cls.world.close)
        cls.asking, cls.called = cls.world.nodes[ASKING], cls.world.nodes[CALLED]
        cls.targets = ["here", "anybody", "coordinator", "role:worker", cls.called.id]
        cls.world.whole()
        cls.begin_calls()
        cls.wait_all_right()
        cls.end_calls()
        cls.usual = cls.held()

    @classmethod
    def begin_calls(cls):
        cls.asking.call("load/forget")
        cls.asking.call("load/begin", {"targets": cls.targets, "at_once": 16})

    @classmethod
    def end_calls(cls):
        cls.asking.call("load/end")
        until(lambda: cls.asking.call("load/figures")["running"] == 0,
              lambda: f"all calls end: {cls.asking.call('load/figures')}", 30)
        return cls.asking.call("load/figures")

    @classmethod
    def wait_all_right(cls, seconds=60):
        """Until of the calls to each target many in a row are right."""
        def counts():
            figures = cls.asking.call("load/figures")
            return {target: (figures.get(target, {}).get("right", 0), sum(figures.get(target, {}).values()))
                    for target in cls.targets}

        def settled():
            before = counts()
            until(lambda: all(counts()[t][0] >= before[t][0] + 200 for t in cls.targets),
                  lambda: f"right answers: {cls.asking.call('load/figures')}", seconds)
            after = counts()
            return all(after[t][1] - before[t][1] == after[t][0] - before[t][0] for t in cls.targets)

        until(settled, lambda: f"all calls are right: {cls.asking.call('load/figures')}", seconds)

    @classmethod
    def held(cls):
        """What the asking node holds on to."""
        return {"descriptors": len(os.listdir(f"/proc/{cls.asking.pid}/fd")), "KiB": cls.asking.status_kb("VmRSS")}

    def setUp(self):
        self.world.rule()
        self.world.whole()
        self.addCleanup(self.world.rule)

    @contextlib.contextmanager
    def load(self):
        """Calls all the while; after it they are right again, and what they have taken is given back."""
        self.begin_calls()
        callers = Callers(self.asking, self.targets, self.expected)
        try:
            self.wait_all_right()
            yield
            self.world.rule()
            self.world.whole()
            self.wait_all_right()
        finally:
            faults = callers.end()
            figures = self.end_calls()
            print(f"\n{self.id().rpartition('.')[2]}: {figures}\n  over HTTP: {callers.counts}")
        self.assertEqual(faults, [])
        figures.pop("running")
        self.assertEqual(set(figures["here"]), {"right"})
        for target, ends in figures.items():
            self.assertLessEqual(set(ends), {"right"} | self.expected, target)
        self.nothing_is_left()

    def nothing_is_left(self):
        for node in self.world.nodes:
            until(lambda node=node: node.metric("p2p_rpc_inflight") == 0, lambda node=node: f"{node.id} runs no call", 30)
            running = node.get("/cluster/status").json["request_stats"]["active_request_counts"]
            self.assertEqual(running, {}, node.id)
        until(lambda: self.held()["descriptors"] <= self.usual["descriptors"] + 2,
              lambda: f"{self.held()}, before {self.usual}", 30)
        self.assertLess(self.held()["KiB"], self.usual["KiB"] + 8192, self.usual)

    def beside(self, count, node, method, params, **more):
        pool = concurrent.futures.ThreadPoolExecutor(count)
        self.addCleanup(pool.shutdown)
        return [pool.submit(node.rpc, method, params, **more) for _ in range(count)]

    def lingering(self, count=8):
        """Calls over HTTP that wait for the called node much longer than any test takes."""
        calls = self.beside(count, self.asking, "far/linger", {"seconds": 500}, target=self.called.id, timeout=120)
        until(lambda: self.called.metric("p2p_rpc_inflight") >= count, "they run", 30)
        return calls

    def released(self, calls):
        for call in calls:
            answer = call.result(5)
            self.assertEqual((answer.status, answer.code), (502, "node_unreachable"), answer)
            self.assertEqual(answer.json["error"]["data"]["sent"], True, answer)

    def test_calls_to_a_killed_node_fail_promptly(self):
        with self.load():
            calls = self.lingering()
            self.called.signal(signal.SIGKILL)
            self.called.wait()
            self.released(calls)
            self.world.wait_status(ASKING, CALLED, "dead")
            self.called.start()

    def test_calls_to_a_node_behind_a_partition_fail_once_it_is_considered_dead(self):
        with self.load():
            calls = self.lingering()
            self.world.cut([CALLED], [COORDINATOR, ASKING, OTHER])
            self.world.wait_status(ASKING, CALLED, "dead")
            self.released(calls)
            if LONG:
                self.pass_time(30)

    def test_a_paused_node_continues(self):
        for seconds in (1, 30) if LONG else (1,):
            with self.load():
                self.called.signal(signal.SIGSTOP)
                try:
                    self.pass_time(seconds)
                    self.world.wait_status(ASKING, CALLED, "dead")
                finally:
                    self.called.signal(signal.SIGCONT)

    def test_calls_to_a_stalled_node_time_out_and_never_get_the_response_of_another_call(self):
        with self.load():
            stall = self.beside(1, self.called, "far/keep_the_loop", {"seconds": 10})
            until(lambda: self.world.row(ASKING, CALLED)["state"] == "degraded", "it tells that it stalls", 30)
            calls = self.beside(16, self.asking, "far/next", {"number": -9}, target=self.called.id, timeout=60)
            for call in calls:
                answer = call.result(30)
                self.assertEqual((answer.status, answer.code), (503, "unavailable"), answer)
                self.assertEqual(answer.json["error"]["data"]["reason"], "node_stalled", answer)
            self.assertFalse(stall[0].done(), "it stalls still")

    def test_with_packets_lost_in_one_direction_every_call_ends_by_its_deadline(self):
        for ones, others in ([ASKING], [CALLED]), ([CALLED], [ASKING]):
            with self.load():
                self.world.one_way(ones, others)
                self.pass_time(30 if LONG else 4)

    def test_calls_survive_repeated_restarts_of_the_coordinator(self):
        self.expected = EXPECTED | {"method_not_found"}  # while it lives again and its service still starts
        with self.load():
            for turn in range(50 if LONG else 5):
                self.world.nodes[COORDINATOR].signal(signal.SIGTERM if turn % 2 else signal.SIGKILL)
                self.world.nodes[COORDINATOR].wait(60)
                self.world.nodes[COORDINATOR].start()
                self.world.whole()

    @staticmethod
    def pass_time(seconds):
        """What is tested takes this long."""
        end = time.monotonic() + seconds
        until(lambda: time.monotonic() > end, "", seconds + 60)


if __name__ == "__main__":
    sys.argv = [word for word in sys.argv if word != "--long"]
    harness.main()

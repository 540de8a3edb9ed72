"""A node whose loop is blocked: it reports it, names the method, and can be stopped. Methods spin until a file appears."""
import concurrent.futures
import os
import resource
import signal
import unittest

from testbed.local import node as harness
from testbed.local.node import Folders, Node
from testbed.wire import LOOP, Connection, until

SPIN = """#include <unistd.h>
#include <p2p/service.hpp>
using namespace p2p;
class Run : public BaseService {
 public:
  Task<> initialize() override {
    every("tick", 20_ms, &Run::tick);
    co_return;
  }
  Task<> cleanup() override {
    ::sleep(static_cast<unsigned>(config["cleanup_seconds"].get<int>(0)));
    co_return;
  }
  SERVICE_METHOD(until_there, (file), public = true, role = "viewer", timeout = 600);
  bool until_there(std::string file) {
    while (::access(file.c_str(), F_OK) != 0) {
    }
    return true;
  }
  SERVICE_METHOD(tick_until_there, (file), public = true, role = "viewer");
  void tick_until_there(std::string file) { file_ = file; }

 private:
  Task<> tick() {
    if (!file_.empty()) (void)until_there(std::exchange(file_, {}));
    co_return;
  }
  std::string file_;
};
EXPORT_SERVICE(Run)
"""


class Watchdog(unittest.TestCase):
    def setUp(self):
        self.folders = Folders()
        self.addCleanup(self.folders.close)
        self.folders.supply("spin", SPIN)
        self.file = self.folders.path / "released"

    def start(self, role="coordinator", *args, **env):
        node = Node(role, folders=self.folders, args=args, env=env)
        self.addCleanup(node.close)
        node.wait_service("spin", lambda service: service["status"] == "running", 90)
        node.token()
        return node

    def pair(self, **env):
        """One that looks, and one to be kept."""
        first = self.start()
        kept = self.start("worker", "--coord", f"{LOOP}:{first.port}", **env)
        until(lambda: self.row(first, kept).get("status") == "alive", "both are one cluster", 60)
        return first, kept

    @staticmethod
    def row(node, other):
        return {row["node_id"]: row for row in node.get("/cluster/nodes").json["nodes"]}.get(other.id, {})

    def keep(self, node, method="until_there"):
        """The call, which ends when the node does or the file is there."""
        beside = concurrent.futures.ThreadPoolExecutor(1)
        self.addCleanup(beside.shutdown)
        self.addCleanup(self.file.touch)
        return beside.submit(node.rpc, "spin/" + method, {"file": str(self.file)}, timeout=300)

    def wait_degraded(self, first, kept):
        until(lambda: "loop" in self.row(first, kept).get("degraded", ""), lambda: kept.log()[-2000:], 60)

    def test_a_blocked_loop_is_reported_to_all_and_its_method_logged(self):
        first, kept = self.pair()
        call = self.keep(kept)
        self.wait_degraded(first, kept)
        row = self.row(first, kept)
        self.assertEqual((row["state"], row["status"]), ("degraded", "alive"))
        kept.wait_log("WARN  | Watchdog | the main loop has been blocked for ")
        kept.wait_log(": it is running spin/until_there, called by 'client'; everything else on it is waiting")
        kept.wait_log("this node is degraded: loop (an event loop is blocked); other nodes will send it fewer calls")
        until(lambda: kept.log().count("the main loop has been blocked for ") == 2, "it is said again later", 60)
        self.assertFalse(call.done())
        self.file.touch()
        self.assertEqual(call.result(60).status, 200)
        kept.wait_log(" s by spin/until_there")
        self.assertIn("INFO  | Watchdog | the main loop is running again; it was blocked for ", kept.log())
        until(lambda: self.row(first, kept)["state"] == "ready", "it is well again", 60)
        self.assertNotIn("degraded", self.row(first, kept))
        self.assertGreater(kept.metric("p2p_loop_stall_seconds_sum"), 2)
        self.assertEqual(kept.metric("p2p_node_degraded", reason="loop"), 0)

    def test_a_task_that_blocks_the_loop_is_named_too(self):
        first, kept = self.pair()
        self.assertEqual(self.keep(kept, "tick_until_there").result(60).status, 200)
        self.wait_degraded(first, kept)
        kept.wait_log(": it is running tick of service spin; everything else on it is waiting")
        self.file.touch()
        until(lambda: self.row(first, kept)["state"] == "ready", "it is well again", 60)

    def test_another_loop_reports_it_too(self):
        node = self.start("coordinator", "--threads", "3")
        self.keep(node)
        node.wait_log("it is running spin/until_there")
        # Each connection is handled by one of three loops; the blocked one does not respond.

        def seen(path):
            try:
                return node.request("GET", path, timeout=2)
            except OSError:
                return None
        until(lambda: (answer := seen("/health")) and answer.json["state"] == "degraded", "the state", 60)
        until(lambda: (answer := seen("/livez?verbose")) and b"has been blocked for" in answer.body, "the check", 60)
        self.file.touch()
        node.wait_ready()
        until(lambda: node.request("GET", "/health").json["state"] == "ready", "it is well again", 60)

    def test_a_blocked_node_ends_by_a_signal_and_has_left_the_cluster(self):
        first, kept = self.pair(P2P_NODE_DRAIN_TIMEOUT="1s")
        self.keep(kept)
        self.wait_degraded(first, kept)
        kept.signal(signal.SIGTERM)
        until(lambda: self.row(first, kept)["state"] in ("draining", "left"), "others know at once that it goes", 60)
        self.assertEqual(kept.wait(60), 1)
        self.assertIn("it is running spin/until_there, called by 'client'): exiting without waiting for it", kept.log())
        until(lambda: self.row(first, kept)["status"] == "left", lambda: self.row(first, kept), 60)
        self.assertNotIn("is dead", first.log())
        self.assertEqual(kept.audit()[0]["action"], "node.start")  # and each line is whole

    def test_a_second_signal_ends_it_at_once(self):
        node = self.start(P2P_NODE_DRAIN_TIMEOUT="10m")
        self.keep(node)
        node.wait_log("it is running spin/until_there")
        node.signal(signal.SIGTERM)
        node.wait_log("SIGTERM: stopping")
        node.signal(signal.SIGINT)
        self.assertEqual(node.wait(10), 130)
        self.assertIn("received a second stop signal while the main loop is blocked (it is running spin/until_there", node.log())

    def test_a_node_that_recovers_in_time_stops_normally(self):
        first, kept = self.pair(P2P_NODE_DRAIN_TIMEOUT="10m")
        call = self.keep(kept)
        self.wait_degraded(first, kept)
        kept.signal(signal.SIGTERM)
        kept.wait_log("SIGTERM: stopping")
        self.file.touch()
        self.assertEqual(call.result(60).status, 200)
        self.assertEqual(kept.wait(60), 0)

    def test_a_cleanup_may_block_the_loop_for_its_stop_timeout(self):
        harness.write(self.folders.services / "spin" / "service.toml", 'timeouts.stop = "1m"\nconfig.cleanup_seconds = 7\n')
        node = self.start(P2P_NODE_DRAIN_TIMEOUT="1s")
        node.signal(signal.SIGTERM)
        self.assertEqual(node.wait(60), 0)
        self.assertIn("has been blocked", node.log())

    def test_a_shortage_of_descriptors_is_reported_until_it_ends(self):
        first, short = self.pair()
        before = resource.prlimit(short.pid, resource.RLIMIT_NOFILE)
        for _ in range(100):  # so that a tenth of the descriptors is enough for what it does below
            visitor = Connection(short.port)
            self.addCleanup(visitor.close)
            visitor.send(f"GET /livez HTTP/1.1\r\nHost: {LOOP}:{short.port}\r\n\r\n".encode())
            self.assertEqual(visitor.answer().status, 200)

        def narrow():  # computed each time: a descriptor that was open for a moment may have been counted
            used = len(os.listdir(f"/proc/{short.pid}/fd"))
            self.assertGreater(used, 100)
            resource.prlimit(short.pid, resource.RLIMIT_NOFILE, (used * 10 // 9, before[1]))
            return "fd" in self.row(first, short).get("degraded", "")

        until(narrow, lambda: short.log()[-2000:], 60)
        self.assertEqual(self.row(first, short)["state"], "degraded")
        self.assertIn("fd", self.row(short, short)["degraded"])
        self.assertEqual(short.request("GET", "/health").json["state"], "degraded")
        ready = short.request("GET", "/readyz?verbose")
        self.assertEqual((ready.status, b"[-]descriptors failed" in ready.body), (503, True), ready.body)
        self.assertEqual(short.metric("p2p_node_degraded", reason="fd"), 1)
        short.wait_log(" descriptors are in use")
        resource.prlimit(short.pid, resource.RLIMIT_NOFILE, before)
        until(lambda: self.row(first, short)["state"] == "ready", "it is well again", 60)
        short.wait_log("this node is no longer degraded")


if __name__ == "__main__":
    harness.main()

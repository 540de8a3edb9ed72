"""Nodes are drained, resumed and forgotten."""

import concurrent.futures
import resource
import signal

from testbed.local import node as harness
from testbed.local.cluster_kit import ClusterCase
from testbed.wire import until

SLOW = """#include <filesystem>
#include <p2p/service.hpp>
using namespace p2p;
class Run : public BaseService {
 public:
  SERVICE_METHOD(quick, (), public = true, role = "viewer", threadsafe = true);
  int quick() { return 1; }
  SERVICE_METHOD(slow, (until_exists), public = true, role = "viewer");
  Task<std::int64_t> slow(std::string until_exists) {
    while (!std::filesystem::exists(until_exists)) co_await sleep(5_ms);
    co_return 7;
  }
};
EXPORT_SERVICE(Run)
"""


class Drain(ClusterCase):
    def setUp(self):
        super().setUp()
        self.beside = concurrent.futures.ThreadPoolExecutor(4)
        self.addCleanup(self.beside.shutdown)

    def act(self, node, other, act, role="operator", query="", **more):
        return node.post(f"/admin/nodes/{other if isinstance(other, str) else other.id}/{act}{query}", role=role, **more)

    def forget(self, node, other, role="admin"):
        return node.request("DELETE", f"/admin/nodes/{getattr(other, 'id', other)}", token=node.token(role))

    def state(self, node, other):
        return self.rows(node)[other.id]["state"]

    def test_an_action_on_a_service_runs_and_is_recorded_on_the_selected_nodes(self):
        first = self.coordinator()
        second = self.worker(first)
        until(lambda: second.id in self.rows(first), "they know one another")
        answer = first.post("/admin/services/system/restart?role=worker", role="operator").json
        self.assertEqual((answer["success_count"], answer["total_count"]), (1, 1), answer)
        row = answer["results"][0]
        self.assertEqual((row["node_id"], row["outcome"], row["result"]["status"]), (second.id, "ok", "running"))
        records = second.get("/audit?q=service.restart", role="admin").json["audit"]
        self.assertIn(f"via {first.id} ", records[0]["peer"])
        self.assertEqual(records[0]["role"], "operator")
        nobody = first.post("/admin/services/nope/reload?role=worker", role="operator").json["results"][0]
        self.assertEqual((nobody["node_id"], nobody["success"]), (second.id, False))
        self.assertEqual(first.post("/admin/services/system/restart?role=worker", role="viewer").status, 403)

    def test_a_drained_node_accepts_no_calls_and_finishes_running_ones(self):
        self.folders.supply("slow", SLOW)
        node = self.coordinator("--threads", "2")
        node.wait_call("slow/quick")
        end = self.folders.path / "end"
        running = self.beside.submit(node.rpc, "slow/slow", {"until_exists": str(end)})
        until(lambda: node.get("/cluster/status").json["request_stats"]["active_request_counts"], "it runs")
        answer = self.act(node, node, "drain")
        self.assertEqual(answer.status, 200, answer)
        self.assertEqual((answer.json["node_id"], answer.json["state"], answer.json["running_calls"]), (node.id, "draining", 1))
        for call in ("slow/quick", "slow/slow"):
            for _ in range(4):  # each on a connection of its own: on both loops
                refused = node.rpc(call)
                self.assertEqual((refused.status, refused.code), (503, "draining"), refused)
                self.assertIn("retry-after", refused.headers)
        strict = node.post("/rpc", {"jsonrpc": "2.0", "method": "slow.quick", "id": 1})
        self.assertEqual(strict.json["error"]["code"], -32007)
        self.assertEqual(node.request("GET", "/health").json["state"], "draining")
        ready = node.request("GET", "/readyz")
        self.assertEqual(ready.status, 503)
        self.assertIn(b"[-]draining failed", ready.body)
        self.assertEqual(node.get("/cluster/nodes").json["nodes"][0]["state"], "draining")
        self.assertFalse(running.done(), "what runs goes on")
        self.assertEqual(self.act(node, node, "drain").json["running_calls"], 1, "asking again changes nothing")
        self.assertEqual(self.act(node, node, "drain", query="?wait=20ms").json["running_calls"], 1)
        waiting = self.beside.submit(self.act, node, node, "drain", query="?wait=30s")
        end.touch()
        self.assertEqual(running.result(30).json["result"], 7)
        self.assertEqual(waiting.result(30).json["running_calls"], 0)
        resumed = self.act(node, node, "resume")
        self.assertEqual((resumed.status, resumed.json["state"]), (200, "ready"), resumed)
        for _ in range(4):
            self.assertEqual(node.call("slow/quick"), 1)
        actions = [(record["action"], record["object"], record["actor"], record["role"], record["outcome"])
                   for record in node.audit() if record["action"].startswith("node.d")]
        self.assertEqual(actions[0], ("node.drain", node.id, "client", "operator", "ok"))

    def test_a_drain_survives_restarts_until_the_node_is_resumed(self) -> None:
        node = self.coordinator()
        self.act(node, node, "drain")
        self.kill(node)
        for _ in range(2):
            node = self.coordinator(port=node.port, wait=False)
            until(lambda n=node: n.request("GET", "/health").json["state"] == "draining", node.log)
            self.assertEqual(node.rpc("system/ping").status, 503)
            self.assertEqual(node.stop(), 0)
        node = self.coordinator(port=node.port, wait=False)
        until(lambda: self.act(node, node, "resume").status == 200, node.log)
        self.kill(node)
        again = self.coordinator(port=node.port)  # waits until it is ready
        self.assertEqual(again.request("GET", "/health").json["state"], "ready")

    def test_a_drain_that_cannot_be_saved_is_no_success(self) -> None:
        node = self.coordinator()
        obstacle = self.folders.state / f"nodes/{node.port}/drain.json"
        obstacle.mkdir(mode=0o700)
        answer = self.act(node, node, "drain")
        self.assertEqual((answer.status, self.state(node, node)), (503, "draining"), answer)
        obstacle.rmdir()
        until(obstacle.is_file, node.log)

    def test_an_unknown_risk_is_refused_and_an_accepted_one_is_recorded(self) -> None:
        node = self.coordinator()
        self.assertEqual(self.act(node, node, "drain", query="?accept=outage:").status, 422)
        self.assertEqual(self.act(node, node, "drain", query="?accept=outage:db&keep_available=1").status, 200)
        self.assertIn("outage:db", str([record for record in node.audit() if record["action"] == "node.drain"]))

    def test_any_node_forwards_the_command_and_both_record_the_actor(self):
        first = self.coordinator()
        worker = self.worker(first)
        self.wait_all_see([first, worker])
        answer = self.act(first, worker, "drain")
        self.assertEqual(answer.status, 200, answer)
        self.assertEqual((answer.json["node_id"], answer.json["state"], answer.json["self"]), (worker.id, "draining", False))
        self.assertEqual(worker.rpc("system/ping").code, "draining")
        self.assertEqual(first.rpc("system/ping").status, 200, "it takes calls itself")
        until(lambda: self.state(first, worker) == "draining", "the others are told", 30)
        here = [record for record in first.audit() if record["action"] == "node.drain"]
        there = [record for record in worker.audit() if record["action"] == "node.drain"]
        self.assertEqual([(one["actor"], one["role"], one["object"]) for one in here + there],
                         [("client", "operator", worker.id)] * 2)
        self.assertTrue(there[0]["peer"].startswith(f"via {first.id} "), there)
        self.assertEqual(self.act(first, worker, "resume").json["state"], "ready")
        self.assertEqual(worker.rpc("system/ping").status, 200)
        until(lambda: self.state(first, worker) == "ready", "the others are told", 30)

    def busy(self):
        """A coordinator and a worker on which a call runs; what ends it."""
        self.folders.supply("slow", SLOW)
        first = self.coordinator(env={"P2P_NODE_DRAIN_TIMEOUT": "10m"})
        worker = self.worker(first)
        self.wait_all_see([first, worker])
        worker.wait_call("slow/quick")
        end = self.folders.path / "end"
        self.addCleanup(end.touch)
        self.beside.submit(worker.rpc, "slow/slow", {"until_exists": str(end)})
        until(lambda: worker.get(f"/cluster/nodes/{worker.id}").json["running_calls"] == 1, "it runs")
        return first, worker, end

    def waiting(self, node, other):
        """A drain of `other` that waits, given to `node`."""
        answer = self.beside.submit(self.act, node, other, "drain", query="?wait=30s")
        until(lambda: other.request("GET", "/health").json["state"] == "draining", "it is drained")
        return answer

    def test_a_resume_ends_waiting_drains(self):
        first, worker, end = self.busy()
        for node in (worker, first):
            waiting = self.waiting(node, worker)
            resumed = self.act(node, worker, "resume")
            self.assertEqual((resumed.status, resumed.json["state"]), (200, "ready"), resumed)
            answer = waiting.result(10)
            self.assertEqual((answer.status, answer.json["state"], answer.json["running_calls"]), (200, "ready", 1), answer)
        self.assertFalse(end.exists())

    def test_a_command_that_waits_for_another_node_does_not_delay_stopping(self):
        first, worker, _ = self.busy()
        waiting = self.waiting(first, worker)
        self.assertEqual(first.stop(seconds=25), 0)  # less than the drain waits
        answer = waiting.result(10)
        self.assertEqual((answer.status, answer.code), (503, "unavailable"), answer)
        self.assertIn("is stopping", answer.json["detail"])

    def test_an_error_of_the_other_node_is_passed_on(self):
        first = self.coordinator()
        worker = self.worker(first, restore_signals=False)  # as Python does, without SIGXFSZ
        self.wait_all_see([first, worker])
        file = self.folders.state / "nodes" / str(worker.port) / "audit.jsonl"
        _, hard = resource.prlimit(worker.pid, resource.RLIMIT_FSIZE)
        resource.prlimit(worker.pid, resource.RLIMIT_FSIZE, (file.stat().st_size, hard))
        for reason in (
            "audit log: the command was run, but could not be recorded: File too large",
            "audit log: cannot be written: File too large, so the command was not run; fix the cause on node "
            f"{worker.id} and try again; GET /readyz shows when it has recovered",
        ):
            answer = self.act(first, worker, "drain")
            self.assertEqual((answer.status, answer.code), (503, "audit_unavailable"), answer)
            self.assertEqual(answer.json["detail"], f"{worker.id}: {reason}")

    def test_missing_roles_and_impossible_commands_are_refused(self):
        first = self.coordinator()
        worker = self.worker(first)
        self.wait_all_see([first, worker])
        for answer, status, code in (
            (self.act(first, first, "drain", role="viewer"), 403, "forbidden"),
            (self.act(first, worker, "resume", role="viewer"), 403, "forbidden"),
            (self.forget(first, worker, role="operator"), 403, "forbidden"),
            (self.act(first, "nobody", "drain"), 404, "node_not_found"),
            (self.forget(first, "nobody"), 404, "node_not_found"),
            (self.forget(first, worker), 409, "conflict"),
            (self.forget(first, first), 409, "conflict"),
            (self.act(first, first, "drain", query="?wait=5m"), 400, "invalid_request"),
            (self.act(first, first, "drain", query="?weit=5s"), 400, "invalid_request"),
            (first.post("/peer/drain", {"draining": True, "wait_ms": 0, "actor": {"subject": "x", "role": "admin"}}), 401,
             "unauthenticated"),
            (first.post(f"/admin/nodes/{first.id}/drain", {"sure": True}), 400, "invalid_request"),
        ):
            self.assertEqual((answer.status, answer.code), (status, code), answer)
        self.assertIn("SIGTERM", self.forget(first, worker).json["hint"])
        self.assertEqual(first.request("GET", "/health").json["state"], "ready", "none of it did anything")

    def test_a_dead_node_is_forgotten_by_all_nodes(self):
        first = self.coordinator()
        stays, dies = self.worker(first), self.worker(first)
        self.wait_all_see([first, stays, dies])
        dies.signal(signal.SIGKILL)
        dies.wait()
        self.wait_status(stays, dies, "dead")
        answer = self.act(stays, dies, "drain")
        self.assertEqual((answer.status, answer.code), (502, "node_unreachable"), answer)
        answer = self.forget(stays, dies)
        self.assertEqual((answer.status, answer.json["node_id"], answer.json["forgotten"]), (200, dies.id, True), answer)
        for node in (stays, first):
            until(lambda: dies.id not in self.rows(node), lambda: f"it is gone: {self.rows(node)}", 30)
        self.assertEqual(self.forget(stays, dies).status, 404)
        record = [one for one in stays.audit() if one["action"] == "node.forget"][0]
        self.assertEqual((record["actor"], record["object"], record["outcome"]), ("client", dies.id, "ok"))


if __name__ == "__main__":
    harness.main()

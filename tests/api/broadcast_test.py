"""POST /admin/broadcast: one row for each selected node, whether its call succeeded or not."""

import contextlib
import http.client
import json
import signal

from relay import built
from testbed.local import node as harness
from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.wire import LOOP, until


class Broadcast(ClusterCase):
    env = QUICK

    def setUp(self):
        super().setUp()
        self.folders.put("relay", built())
        self.first = self.coordinator()
        self.workers = sorted((self.worker(self.first) for _ in range(2)), key=lambda node: node.id)
        self.nodes = [self.first, *self.workers]
        self.wait_all_see(self.nodes)
        ids = {node.id for node in self.nodes}
        until(lambda: set(self.first.get("/methods/relay/who").json.get("nodes", [])) == ids, "all offer it", 60)

    def send(self, method="relay/who", params=None, role="admin", headers=None, **members):
        return self.first.post("/admin/broadcast", {"method": method, "params": params or {}, **members}, role, headers=headers)

    def outcomes(self, **asked):
        answer = self.send(**asked)
        self.assertEqual(answer.status, 200, answer)
        rows = answer.json["results"]
        self.assertEqual(answer.json["total_count"], len(rows))
        self.assertEqual(answer.json["success_count"], sum(row["success"] is True for row in rows))
        return {row["node_id"]: row["outcome"] for row in rows}

    def wait_params(self, name, until_exists=""):
        path = str(self.folders.path / name)
        return {"begun": path + ".begun", "ended": path + ".ended", "until_exists": until_exists}

    def wait_file(self, name):
        path = self.folders.path / name
        return until(lambda: path.exists() and path.read_text(), f"{name} is written", 60)

    def test_every_selected_node_has_its_own_response(self):
        answer = self.send().json
        self.assertEqual([row["node_id"] for row in answer["results"]], [node.id for node in self.workers])
        self.assertTrue(all(row["result"]["node"] == row["node_id"] for row in answer["results"]))
        self.assertTrue(answer["self_excluded"], "without a selector the asked node is left out")
        all_ok = {node.id: "ok" for node in self.nodes}
        self.assertEqual(self.outcomes(include_self=True), all_ok)
        self.assertEqual(self.outcomes(select={"nodes": ["*"]}), all_ok)
        self.assertEqual(self.outcomes(target_role="coordinator"), {self.first.id: "ok"})
        self.assertEqual(self.outcomes(select={"nodes": ["*", "!" + self.first.id], "role": "worker"}), self.outcomes())
        self.assertEqual(self.outcomes(select={"role": "worker", "tags": ["no=such"]}), {})
        again = self.first.get(f"/admin/broadcast/{answer['broadcast_id']}").json
        self.assertEqual(again["results"], answer["results"])
        self.assertEqual(self.first.get("/admin/broadcast/bc-1").status, 404)

    def test_a_node_that_cannot_respond_has_a_row_with_the_reason(self):
        dead, still = self.workers
        self.kill(dead)
        still.signal(signal.SIGSTOP)
        self.addCleanup(still.signal, signal.SIGCONT)
        rows = self.outcomes(select={"nodes": ["*", "web-9"]}, timeout_ms=500)
        self.assertEqual((rows[self.first.id], rows["web-9"]), ("ok", "unreachable"))
        self.assertIn(rows[dead.id], ("unreachable", "dead"))
        self.assertIn(rows[still.id], ("timeout", "unreachable"), "before it is known to be dead, and after")
        self.wait_status(self.first, dead, "dead")
        self.assertEqual(self.outcomes(select={"nodes": [dead.id]}), {dead.id: "dead"})

    def test_failed_calls_and_missing_rights_have_their_own_outcomes(self):
        rows = self.send("relay/boom").json["results"]
        told = [(row["success"], row["outcome"], row["error"]["message"]) for row in rows]
        self.assertEqual(told, [(False, "method_failed", "it broke")] * 2)
        self.assertEqual(set(self.outcomes(method="relay/nothing").values()), {"no_such_method"})
        for method, role, code in (
            ("relay/reign", "operator", "forbidden"),
            ("relay/alone", "admin", "forbidden"),
            ("relay/who", "viewer", "forbidden"),
        ):
            refused = self.send(method, role=role)
            self.assertEqual((refused.status, refused.code), (403, code), refused)
        scoped = self.first.token("operator", scopes=["admin:broadcast", f"rpc:relay/who@{self.workers[0].id}"])
        answer = self.first.request("POST", "/admin/broadcast", {"method": "relay/who"}, scoped).json
        self.assertEqual([row["outcome"] for row in answer["results"]], ["ok", "denied"])
        for body, says in (({}, "method"), ({"method": "relay/who", "quorom": 1}, "quorum"),
                           ({"method": "relay/who", "batch": "x"}, "batch")):
            wrong = self.first.post("/admin/broadcast", body)
            self.assertIn(wrong.status, (400, 422))
            self.assertIn(says, json.dumps(wrong.json))

    def test_a_result_that_means_failure_is_one(self):
        first, second = (node.id for node in self.workers)
        answer = self.send("relay/apply", {"refuse": first}, batch=1, max_failures=0).json
        self.assertEqual((answer["success_count"], answer["stopped_by"]), (0, "max_failures"))
        failed = answer["results"][0]
        self.assertEqual((failed["success"], failed["outcome"], failed["result"]), (False, "failed", {"refused": "disk full"}))
        self.assertNotIn("error", failed)
        self.assertEqual(self.outcomes(method="relay/apply", params={"refuse": second}), {first: "ok", second: "failed"})
        told = self.first.call("relay/ask_all", {"selector": "role:worker", "method": "apply", "params": {"refuse": second}})
        self.assertEqual(told, [f"{first} ok", f"{second} failed"])

        for target in (self.first.id, second):
            refused = self.first.rpc("relay/apply", {"refuse": target}, target=target)
            self.assertEqual((refused.status, refused.headers["p2p-outcome"]), (200, "failed"))
            self.assertEqual(refused.json["result"], {"refused": "disk full"})
        self.assertNotIn("p2p-outcome", self.first.rpc("relay/apply").headers)
        traced = self.first.get("/traces?method=relay/apply").json["traces"]
        self.assertIn("method_failed", [one["outcome"] for one in traced])
        self.assertEqual(self.first.get("/methods/relay/apply").json["failed_if"], "refused")

    def test_a_dry_run_lists_the_nodes_without_calling_them(self):
        self.kill(self.workers[0])
        self.wait_status(self.first, self.workers[0], "dead")
        answer = self.send(dry_run=True).json
        self.assertEqual([(row["outcome"], row["success"]) for row in answer["results"]], [("dead", None), ("planned", None)])

    def test_it_stops_once_the_requested_result_is_certain(self):
        everyone = {"nodes": ["*"]}
        answer = self.send(select=everyone, first=1, batch=1).json
        self.assertEqual((answer["stopped_by"], answer["outcomes"]), ("first", {"ok": 1, "cancelled": 2}))
        answer = self.send(select=everyone, quorum="majority", batch=1).json
        self.assertEqual((answer["stopped_by"], answer["quorum_reached"], answer["success_count"]), ("quorum", True, 2))
        answer = self.send("relay/boom", select=everyone, quorum="majority", batch=1).json
        self.assertEqual((answer["quorum_reached"], answer["outcomes"]), (False, {"method_failed": 2, "cancelled": 1}))
        answer = self.send("relay/boom", select=everyone, max_failures=0, batch=1).json
        self.assertEqual((answer["stopped_by"], answer["outcomes"]), ("max_failures", {"method_failed": 1, "cancelled": 2}))

    @contextlib.contextmanager
    def stream(self, **body):
        """Lines of an answer as they come."""
        connection = http.client.HTTPConnection(LOOP, self.first.port, timeout=60)
        headers = {"Accept": "application/x-ndjson", "Content-Type": "application/json"}
        headers["Authorization"] = "Bearer " + self.first.token()
        connection.request("POST", "/admin/broadcast", json.dumps(body), headers)
        with connection.getresponse() as answer:
            yield (json.loads(line) for line in answer)
        connection.close()

    def test_rows_arrive_as_they_complete_and_a_disconnect_cancels_the_rest(self):
        select = {"nodes": [self.first.id, "web-9"]}
        with self.stream(method="relay/wait", params=self.wait_params("left"), select=select) as lines:
            start, row = next(lines)["start"], next(lines)
            self.assertEqual((start["total_count"], row["node_id"], row["outcome"]), (2, "web-9", "unreachable"))
            self.wait_file("left.begun")
        self.assertEqual(self.wait_file("left.ended"), "cancelled")
        path = f"/admin/broadcast/{start['broadcast_id']}"
        until(lambda: not self.first.get(path).json["running"], "it is over")
        state = self.first.get(path).json
        self.assertEqual((state["stopped_by"], state["outcomes"]), ("client", {"unreachable": 1, "cancelled": 1}))
        self.assertEqual(self.first.metric("p2p_broadcasts_total", stopped_by="client"), 1)
        self.assertEqual(self.first.metric("p2p_broadcast_rows_total", outcome="cancelled"), 1)

    def test_it_can_be_cancelled_by_its_id(self):
        with self.stream(method="relay/wait", params=self.wait_params("id"), target_role="coordinator") as lines:
            number = next(lines)["start"]["broadcast_id"]
            self.wait_file("id.begun")
            answer = self.first.request("DELETE", f"/admin/broadcast/{number}", token=self.first.token())
            self.assertEqual(answer.status, 200, answer)
            rest = list(lines)
        self.assertEqual((rest[0]["outcome"], rest[-1]["summary"]["stopped_by"]), ("cancelled", "deleted"))
        self.assertEqual(self.wait_file("id.ended"), "cancelled")

    def test_a_service_can_broadcast_too(self):
        told = self.first.call("relay/ask_all")
        self.assertEqual(told, [f"{node.id} ok" for node in self.nodes])
        told = self.first.call("relay/ask_all", {"selector": "role:worker", "method": "boom"})
        self.assertEqual(told, [f"{node.id} method_failed: it broke" for node in self.workers])
        for selector, target, node in ("role:worker", self.workers[0].id, self.workers[0]), ("none", "local", self.first):
            self.assertEqual(self.first.call("relay/ask_all", {"selector": selector, "target": target}), [f"{node.id} ok"])
        for unclear in "", "tag:", "!nobody":
            self.assertEqual(self.first.rpc("relay/ask_all", {"selector": unclear}).code, "invalid_params", unclear)
        nobody = self.first.rpc("relay/ask_all", {"selector": "tag:no=such"})
        self.assertEqual(nobody.code, "node_not_found")


if __name__ == "__main__":
    harness.main()

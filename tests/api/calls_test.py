"""Remote calls: by node id, role and tag, or to a node that offers the method."""

import concurrent.futures
import json
import signal
import socket
import threading

from relay import built
from testbed.local import node as harness
from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.wire import LOOP, until


class Calls(ClusterCase):
    env = QUICK

    def setUp(self):
        super().setUp()
        self.folders.put("relay", built())
        self.first = self.coordinator()
        self.other = self.worker(self.first, args=["--tag", "disk=ssd"])
        self.nodes = [self.first, self.other]
        self.wait_offers()
        self.beside = concurrent.futures.ThreadPoolExecutor(8)
        self.addCleanup(self.beside.shutdown)

    def wait_offers(self, nodes=None):
        """Until each node knows that all of them offer the service."""
        nodes = nodes or self.nodes
        ids = {node.id for node in nodes}
        for node in nodes:
            until(
                lambda node=node: set(self.offers(node)) >= ids,
                lambda node=node: f"{node.id} knows what all offer: {self.offers(node)}",
                90,
            )

    @staticmethod
    def offers(node):
        answer = node.get("/methods/relay/who")
        return answer.json["nodes"] if answer.status == 200 else []

    def where(self, node, **more):
        return node.call("relay/who", **more)["node"]

    def file(self, name):
        return str(self.folders.path / name)

    def wait_file(self, name):
        path = self.folders.path / name
        return until(lambda: path.exists() and path.read_text(), f"{name} is written", 60)

    def waiting(self, node, target, name, **more):
        """A call that waits at `target`, once it runs there."""
        params = {"begun": self.file(name + ".begun"), "ended": self.file(name + ".ended")}
        call = self.beside.submit(node.rpc, "relay/wait", params, target=target, timeout=120, **more)
        self.assertEqual(self.wait_file(name + ".begun"), target)
        return call

    # ---- targets

    def test_a_call_with_a_target_runs_there(self):
        first, other = self.first, self.other
        for target in (other.id, "worker", "role:worker", "tag:disk=ssd", "tag:disk"):
            self.assertEqual(self.where(first, target=target), other.id, target)
            self.assertEqual(first.call("relay/ask", {"target": target})["node"], other.id, target)
        for target in ("auto", "local", first.id, "coordinator"):
            self.assertEqual(self.where(first, target=target), first.id, target)
        self.assertEqual(self.where(other, target="coordinator"), first.id)
        answer = first.rpc("relay/who", headers={"X-P2P-Target": other.id}, query="?meta=1")
        self.assertEqual((answer.headers["x-p2p-node"], answer.headers["x-p2p-path"]), (other.id, "remote"))
        self.assertEqual((answer.json["meta"]["node_id"], answer.json["meta"]["path"]), (other.id, "remote"))
        batch = [{"jsonrpc": "2.0", "method": "relay.who", "target": node.id, "id": 1} for node in self.nodes]
        self.assertEqual([one["result"]["node"] for one in first.post("/rpc", batch).json], [first.id, other.id])

    def test_a_target_without_a_matching_node_is_node_not_found(self):
        for target, status, code in (
            ("worker-1", 404, "node_not_found"),
            ("tag:disk=hdd", 404, "node_not_found"),
            ("wor*", 422, "invalid_params"),
        ):
            answer = self.first.rpc("relay/who", target=target)
            self.assertEqual((answer.status, answer.code), (status, code), answer)
        near = self.first.rpc("relay/who", target=self.other.id[:-1])
        self.assertIn(self.other.id, near.json["error"]["data"]["hint"])

    def test_user_trace_and_first_node_are_passed_on_and_the_users_rights_apply(self):
        trace = "4bf92f3577b34da6a3ce929d0e0e4736"
        headers = {"traceparent": f"00-{trace}-00f067aa0ba902b7-01"}
        answer = self.first.rpc("relay/ask", {"target": "worker"}, role="viewer", headers=headers)
        said = answer.json["result"]
        self.assertEqual((said["node"], said["user"], said["role"]), (self.other.id, "client", "viewer"))
        self.assertEqual((said["entered"], said["trace"], said["depth"]), (self.first.id, trace, 1))
        for path, status, code in (("relay/reign", 403, "forbidden"), ("relay/inner", 404, "method_not_found")):
            refused = self.first.rpc(path, role="viewer", target=self.other.id)
            self.assertEqual((refused.status, refused.code), (status, code), refused)
        self.assertIs(self.first.call("relay/reign", target=self.other.id), True)
        until(lambda: any(one["object"] == "relay/reign@" + self.other.id for one in self.other.audit()),
              "the other node records it")

    def test_errors_are_returned_unchanged(self):
        broke = self.first.rpc("relay/boom", target=self.other.id)
        self.assertEqual((broke.status, broke.code), (500, "method_failed"))
        self.assertEqual(broke.json["error"]["message"], "it broke")
        self.assertEqual(broke.json["error"]["data"]["node_id"], self.other.id)
        wrong = self.first.rpc("relay/wait", {"begun": 5}, target=self.other.id)
        self.assertEqual((wrong.status, wrong.code), (422, "invalid_params"))
        self.assertTrue(wrong.json["error"]["data"]["errors"], wrong)

    # ---- where the method is

    def test_without_a_target_a_call_runs_locally_or_where_the_method_is_offered(self):
        self.assertEqual(self.where(self.first), self.first.id)
        self.assertEqual(self.first.post("/admin/services/relay/disable").status, 200)
        self.assertEqual(self.where(self.first), self.other.id)
        self.assertEqual(self.other.call("relay/ask", {"target": ""})["node"], self.other.id)
        answer = self.first.post("/local/call/relay/who")
        self.assertEqual(answer.status, 404, "what is asked of this node alone stays here")

    def test_explain_names_the_chosen_node_and_why_others_were_not(self):
        told = self.first.get("/methods/relay/who/explain").json
        self.assertEqual((told["chosen"], told["target"]), (self.first.id, "auto"))
        self.assertEqual({one["node_id"] for one in told["candidates"]}, {self.first.id, self.other.id})
        told = self.first.get("/methods/relay/who/explain?target=worker").json
        self.assertEqual((told["chosen"], told["excluded"]), (self.other.id, [{"node_id": self.first.id, "reason": "kind"}]))
        self.assertEqual(self.first.call("relay/explain", {"target": "worker"})["chosen"], self.other.id)
        self.assertEqual(self.other.post(f"/admin/nodes/{self.other.id}/drain").status, 200)
        until(
            lambda: {"node_id": self.other.id, "reason": "draining"}
            in self.first.get("/methods/relay/who/explain?target=worker").json["excluded"],
            "the drained node is left out",
        )
        refused = self.first.rpc("relay/who", target=self.other.id)
        self.assertEqual((refused.status, refused.code), (503, "draining"))

    # ---- streams and progress

    def test_streams_and_progress_cross_nodes(self):
        other = self.other.id
        self.assertEqual(self.first.call("relay/count", {"to": 1000}, target=other), list(range(1000)))
        self.assertEqual(self.first.call("relay/add_up", {"target": other, "to": 5000}), sum(range(5000)))
        lines = {"Accept": "application/x-ndjson"}
        pieces = self.first.rpc("relay/count", {"to": 300}, target=other, headers=lines)
        said = [json.loads(line) for line in pieces.body.splitlines()]
        self.assertEqual([one["item"] for one in said[:-1]], list(range(300)))
        self.assertEqual(pieces.headers["x-p2p-node"], other)
        broken = self.first.rpc("relay/count", {"to": 300, "fail_at": 100}, target=other, headers=lines)
        said = [json.loads(line) for line in broken.body.splitlines()]
        self.assertEqual((len(said), said[-1]["error"]["message"]), (101, "no more"))
        told = self.first.rpc("relay/copy", {"steps": 50}, target=other, headers=lines)
        said = [json.loads(line) for line in told.body.splitlines()]
        self.assertEqual(said[-1]["result"], 50)
        self.assertTrue(any("progress" in one for one in said[:-1]), said)

    # ---- the end of a call

    def test_a_method_is_cancelled_at_the_deadline(self):
        late = self.waiting(self.first, self.other.id, "late", timeout_ms=2000).result(120)
        self.assertEqual((late.status, late.code), (504, "timeout"))
        self.assertEqual(self.wait_file("late.ended"), "timeout")
        params = {"begun": self.file("inner.begun"), "ended": self.file("inner.ended")}
        asked = {"target": self.other.id, "method": "wait", "params": params, "timeout_ms": 2000}
        self.assertEqual(self.first.rpc("relay/ask", asked).code, "timeout")
        self.assertEqual(self.wait_file("inner.ended"), "timeout")

    def test_a_client_that_disconnects_cancels_the_remote_call(self):
        params = {"begun": self.file("left.begun"), "ended": self.file("left.ended")}
        body = json.dumps({"params": params, "target": self.other.id}).encode()
        with socket.create_connection((LOOP, self.first.port)) as client:
            client.sendall(
                f"POST /rpc/relay/wait HTTP/1.1\r\nHost: {LOOP}:{self.first.port}\r\nContent-Length: {len(body)}\r\n"
                f"Content-Type: application/json\r\nAuthorization: Bearer {self.first.token()}\r\n\r\n".encode() + body
            )
            self.wait_file("left.begun")
        self.assertEqual(self.wait_file("left.ended"), "cancelled")

    def test_calls_to_a_killed_node_fail_promptly(self):
        call = self.waiting(self.first, self.other.id, "dies")
        self.kill(self.other)
        lost = call.result(60)
        self.assertEqual((lost.status, lost.code), (502, "node_unreachable"), lost)
        self.assertEqual((lost.json["error"]["data"]["reason"], lost.json["error"]["data"]["sent"]), ("connection_lost", True))
        again = self.first.rpc("relay/who", target=self.other.id)
        self.assertEqual((again.code, again.json["error"]["data"]["sent"]), ("node_unreachable", False), again)
        failed = self.first.get("/traces?errors=1&method=relay.who").json["traces"][0]
        self.assertEqual((failed["ran_on"], failed["outcome"]), (self.other.id, "node_unreachable"))
        self.assertEqual(self.where(self.first), self.first.id, "calls here never notice")

    def test_calls_to_a_paused_node_fail_once_it_is_considered_dead(self):
        call = self.waiting(self.first, self.other.id, "still")
        self.other.signal(signal.SIGSTOP)
        self.addCleanup(self.other.signal, signal.SIGCONT)
        lost = call.result(120)
        self.assertEqual((lost.status, lost.code), (502, "node_unreachable"), lost)
        self.assertEqual(lost.json["error"]["data"]["reason"], "node_died", "and not by the silence of the link")

    def test_an_idempotent_call_is_retried_on_another_node_when_its_node_is_lost(self):
        third = self.worker(self.first)
        self.wait_offers([self.first, self.other, third])
        end = self.file("go")
        params = {"begun": self.file("twice.begun"), "ended": self.file("twice.ended"), "until_exists": end}
        call = self.beside.submit(self.first.rpc, "relay/wait_again", params, target="worker", timeout=120)
        nodes = {node.id: node for node in (self.other, third)}
        self.kill(nodes.pop(self.wait_file("twice.begun")))
        until(lambda: self.wait_file("twice.begun") in nodes, "it runs on the other node", 60)
        open(end, "w", encoding="utf-8").close()
        self.assertEqual(call.result(60).json["result"], "done")

    def test_a_stopping_node_finishes_calls_of_other_nodes(self):
        end = self.file("go")
        params = {"begun": self.file("ends.begun"), "ended": self.file("ends.ended"), "until_exists": end}
        call = self.beside.submit(self.first.rpc, "relay/wait", params, target=self.other.id, timeout=60)
        self.wait_file("ends.begun")
        self.other.signal()
        until(lambda: self.first.rpc("relay/who", target=self.other.id).code in ("draining", "node_unreachable"), "no new calls")
        open(end, "w", encoding="utf-8").close()
        self.assertEqual(call.result(60).json["result"], "done")
        self.assertEqual(self.other.wait(60), 0)

    def test_nodes_that_restart_one_after_the_other_lose_no_call(self):
        """As an upgrade does it: the next one stops when the last one is back."""
        workers = [self.other, self.worker(self.first)]
        self.wait_offers([self.first, *workers])
        finished = threading.Event()
        self.addCleanup(finished.set)

        def call():
            answers = []
            while not finished.is_set():
                answers.append(self.first.rpc("relay/who", target="worker"))
            return answers

        callers = [self.beside.submit(call) for _ in range(3)]
        for worker in list(workers):
            worker.signal()
            self.assertEqual(worker.wait(60), 0)
            workers.remove(worker)
            workers.append(self.worker(self.first, port=worker.port))
            self.wait_offers([self.first, *workers])
        finished.set()
        answers = [answer for caller in callers for answer in caller.result(60)]
        self.assertEqual([answer for answer in answers if answer.status != 200], [])
        self.assertGreater(len(answers), 100)

    # ---- traces

    def test_a_call_has_one_trace_across_all_nodes(self):
        answer = self.first.rpc("relay/ask", {"target": self.other.id})
        trace = answer.headers["x-trace-id"]
        spans = until(
            lambda: len(found := self.first.get(f"/traces/{trace}").json.get("spans", [])) == 3 and found, "all spans are there"
        )
        ids = {span["parent_id"]: span for span in spans}
        asked = ids[None]
        called = ids[asked["span_id"]]
        ran = ids[called["span_id"]]
        self.assertEqual([one["method"] for one in (asked, called, ran)], ["relay/ask", "relay/who", "relay/who"])
        self.assertEqual((called["node_id"], called["ran_on"]), (self.first.id, self.other.id))
        self.assertEqual((ran["node_id"], ran["from"], ran["outcome"]), (self.other.id, self.first.id, "ok"))
        self.assertEqual(len(self.other.get(f"/traces/{trace}").json["spans"]), 3, "any of its nodes tells all")
        self.first.rpc("relay/boom")
        failed = self.first.get("/traces?errors=1&method=relay.boom").json["traces"]
        self.assertEqual([one["outcome"] for one in failed], ["method_failed"])
        self.assertEqual(self.first.get("/traces/" + "0" * 32).status, 404)


if __name__ == "__main__":
    harness.main()

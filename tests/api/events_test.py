"""GET /events: changes in the cluster and on a node, live."""

import contextlib
import signal
import unittest

from event_stream import stream
from testbed.local import node as harness
from testbed.local.cluster_kit import ClusterCase
from testbed.local.node import Folders, Node, NodeCase
from testbed.wire import until

HELLO = """#include <p2p/service.hpp>
class Run : public p2p::BaseService {
 public:
  SERVICE_METHOD(hello, (), public = true, role = "viewer");
  int hello() { return %d; }
};
EXPORT_SERVICE(Run)
"""


class OneNode(NodeCase):
    def test_the_stream_starts_with_its_retry_time_and_the_id_to_continue_from(self):
        with stream(self.node) as events:
            self.assertEqual(events.headers["content-type"], "text/event-stream")
            self.assertEqual(events.headers["cache-control"], "no-store")
            self.assertEqual(events.headers["x-accel-buffering"], "no")
            self.assertEqual(events.opening["retry"], "2000")
            self.assertRegex(events.opening["id"], r"^[0-9a-z]+-\d+$")
        head = self.node.request("HEAD", "/events", token=self.node.token("viewer"))
        self.assertEqual((head.status, head.headers["content-type"]), (200, "text/event-stream"))
        until(lambda: self.node.metric("p2p_event_followers") == 0, "no follower")

    def test_a_missing_token_or_an_unknown_topic_is_refused(self):
        self.assertError(self.node.request("GET", "/events"), 401, "unauthenticated")
        for topic in ("broadcasts", "audit", "nodes,audit"):
            answer = self.node.get("/events?topics=" + topic)
            self.assertError(answer, 400, "invalid_request")
            self.assertIn("valid topics are nodes, services", answer.json["detail"])
        self.assertEqual(self.node.get("/events?topics=node").json["hint"], "did you mean nodes?")
        self.assertError(self.node.get("/events?topic=nodes"), 400, "invalid_request")
        self.assertError(self.node.get("/events?since=lately"), 400, "invalid_request")
        self.assertError(self.node.get("/events?role=king"), 400, "invalid_request")
        self.assertError(self.node.get("/events?log_level=loud"), 400, "invalid_request")

    def test_the_topic_logs_needs_the_role_of_the_log(self):
        answer = self.node.request("GET", "/events?topics=nodes,logs", token=self.node.token("viewer"))
        self.assertError(answer, 403, "forbidden")
        self.assertEqual(answer.json["detail"], "topic logs: this requires the operator role, but the token has the viewer role")
        with contextlib.ExitStack() as open_streams:
            for _ in range(32):
                open_streams.enter_context(stream(self.node, "topics=logs", role="operator"))
            answer = self.node.get("/events?topics=logs")
            self.assertError(answer, 503, "overloaded")
            self.assertIn("32 event streams with the topic logs", answer.json["detail"])
            open_streams.enter_context(stream(self.node, "topics=nodes,samples,calls"))

    def test_starts_and_stops_of_a_service_are_reported(self):
        with stream(self.node, "topics=services") as events:
            self.node.folders.put("hello", HELLO % 1)
            name, data = events.next()
            self.assertEqual((name, data["node_id"], data["service"], data["change"]),
                             ("service", self.node.id, "hello", "loaded"))
            harness.replace(self.node.folders.services / "hello" / "main.cpp", HELLO % 2)
            self.assertEqual(events.wait(service="hello")[1]["change"], "reloaded")
            harness.replace(self.node.folders.services / "hello" / "main.cpp", "no C++")
            failed = events.wait(service="hello")[1]
            self.assertEqual(failed["change"], "failed")
            self.assertIn("main.cpp", failed["reason"])
            self.assertEqual(self.node.call("hello/hello"), 2, "the old one serves")
            self.node.post("/admin/services/hello/disable")
            self.assertEqual(events.wait(service="hello")[1]["change"], "removed")
            self.node.take_out("hello")

    def test_a_client_continues_after_the_last_event_it_received(self):
        drain = f"/admin/nodes/{self.node.id}/"
        with stream(self.node) as events:
            self.node.post(drain + "drain")
            events.wait(change="draining")
            place = events.last_id
        self.node.post(drain + "resume")
        with stream(self.node, last_id=place) as events:
            self.assertEqual(events.opening["id"], place)
            events.wait(change="ready")
            self.assertNotIn("draining", str(events.seen))
            first, number = place.rsplit("-", 1)
            self.assertEqual(events.last_id, f"{first}-{int(number) + len(events.seen)}", "none is left out")
        with stream(self.node, "since=1h&topics=nodes") as events:
            events.wait(change="draining")
            events.wait(change="ready")
        for strange in ("elsewhere-7", first + "-999999", "?"):
            with stream(self.node, last_id=strange) as events:
                self.assertEqual(events.opening["event"], "reset")
                self.node.post(drain + "drain")
                events.wait(change="draining")
                self.node.post(drain + "resume")

    def test_calls_come_as_they_end(self):
        with stream(self.node, "topics=calls") as events, stream(self.node, "topics=calls&node=another") as others:
            self.node.call("system/ping")
            self.node.post("/rpc/system/png", {})
            name, call = events.next()
            self.assertEqual((name, call["method"], call["outcome"]), ("call", "system/ping", "ok"))
            row = next(row for row in self.node.get("/traces").json["traces"] if row["span_id"] == call["span_id"])
            self.assertEqual(call, row)
            self.assertEqual(events.next()[1]["outcome"], "method_not_found")
            self.node.post(f"/admin/nodes/{self.node.id}/drain")
            self.node.post(f"/admin/nodes/{self.node.id}/resume")
            self.assertEqual(others.seen, [])

    def test_the_stream_ends_when_its_token_expires(self):
        token = self.node.post("/auth/token", {"node_id": "short", "role": "viewer", "ttl_seconds": 1}).json
        with stream(self.node, token=token["access_token"]) as events:
            self.assertEqual(events.next(), ("end", {"end": "token_expired"}))
            self.assertTrue(events.at_end())

    def test_more_than_256_streams_are_refused(self):
        with contextlib.ExitStack() as open_streams:
            for _ in range(256):
                open_streams.enter_context(stream(self.node))
            answer = self.node.get("/events")
            self.assertError(answer, 503, "overloaded")
            self.assertIn("retry-after", answer.headers)
        until(lambda: self.node.metric("p2p_event_followers") == 0, "no follower")
        with stream(self.node):
            pass


class SeveralLoops(unittest.TestCase):
    def test_a_stream_on_any_loop_has_the_same_events(self):
        node = Node(args=["--threads", "3"])
        self.addCleanup(node.close)
        with contextlib.ExitStack() as stack:
            streams = [stack.enter_context(stream(node)) for _ in range(12)]
            node.post(f"/admin/nodes/{node.id}/drain")
            ids = set()
            for events in streams:
                events.wait(change="draining")
                ids.add(events.last_id)
            self.assertEqual(len(ids), 1)
            node.signal(signal.SIGTERM)
            for events in streams:
                events.wait(end="node_stops")
            self.assertEqual(node.wait(), 0)


class SeveralNodes(ClusterCase):
    def test_every_node_reports_joins_and_leaves(self):
        first = self.coordinator()
        with stream(first, "topics=nodes") as events:
            stays = self.worker(first)
            self.assertEqual(events.wait(node_id=stays.id)[1]["change"], "joined")
            with stream(stays, "topics=nodes") as others:
                goes = self.worker(first)
                for each in (events, others):
                    name, data = each.wait(node_id=goes.id)
                    self.assertEqual((name, data["change"], data["status"]), ("node", "joined", "alive"))
                self.assertEqual(data["by"], stays.id)
                self.assertEqual(goes.stop(), 0)
                for each in (events, others):
                    self.assertEqual(each.wait(node_id=goes.id, change="left")[1]["status"], "left")
                dies = self.worker(first)
                events.wait(node_id=dies.id, change="joined")
                dies.signal(signal.SIGKILL)
                dies.wait()
                events.wait(node_id=dies.id, change="suspected")
                self.assertEqual(events.wait(node_id=dies.id)[1]["change"], "dead")
                others.wait(node_id=dies.id, change="dead")
                self.assertEqual(first.request("DELETE", f"/admin/nodes/{dies.id}", token=first.token()).status, 200)
                events.wait(node_id=dies.id, change="forgotten")
                others.wait(node_id=dies.id, change="forgotten")

    def test_filters_choose_nodes(self):
        first = self.coordinator()
        with stream(first, "tag=zone=b") as events, stream(first, "node=web") as by_name:
            a = self.worker(first, args=["--tag", "zone=a"])
            self.worker(first, args=["--tag", "zone=b", "--node-id", "web"])
            self.assertEqual(events.next()[1]["node_id"], "web")
            self.assertEqual(by_name.next()[1]["change"], "joined")
            self.assertNotIn(a.id, str(events.seen))

    def test_services_of_other_nodes_are_reported(self):
        first = self.coordinator()
        apart = Folders()  # of services only: the state is the cluster's
        self.addCleanup(apart.close)
        worker = self.worker(first, args=["--services-dir", apart.services])
        self.wait_all_see([first, worker])
        until(lambda: "system" in self.rows(first)[worker.id]["services"], "services are told", 30)
        with stream(first, "topics=services&node=" + worker.id) as events:
            apart.put("hello", HELLO % 1)
            name, data = events.wait(service="hello")
            self.assertEqual((name, data["node_id"], data["change"]), ("service", worker.id, "loaded"))

    def test_samples_tell_the_load_of_all_nodes(self):
        first = self.coordinator()
        worker = self.worker(first)
        self.wait_all_see([first, worker])
        with stream(first, "topics=nodes,samples") as events:
            place = events.last_id
            nodes = {}
            while set(nodes) != {first.id, worker.id} or "p95_ms" not in nodes[first.id]:
                first.call("system/ping")
                nodes = events.next()[1]["nodes"]
            self.assertTrue(all(name == "samples" for name, _ in events.seen))
            self.assertEqual(events.last_id, place, "a client continues with the events that have an id")
            for node in nodes.values():
                self.assertLessEqual({"cpu_percent", "memory_percent", "calls_per_second", "errors_per_second",
                                      "running"}, set(node))
                self.assertEqual(node["running"], 0, "what watches the nodes does not count")
        with stream(first, "topics=samples&node=" + worker.id) as events:
            until(lambda: set(events.next()[1]["nodes"]) == {worker.id}, "the load of one node")

    def test_log_lines_of_all_nodes_come_with_the_other_topics(self):
        first = self.coordinator()
        worker = self.worker(first)
        self.wait_all_see([first, worker])
        with stream(first, "topics=nodes,logs", role="operator") as events, \
                stream(first, "topics=nodes,logs&log_level=error", role="operator") as errors:
            self.folders.put("hello", HELLO % 1)
            lines_of = set()
            while lines_of != {first.id, worker.id}:
                name, line = events.wait(logger="Hosting", level="INFO")
                self.assertEqual(name, "log")
                lines_of.add(line["node"])
            place = events.last_id
            first.post(f"/admin/nodes/{first.id}/drain")
            events.wait(change="draining")
            errors.wait(change="draining")
            self.assertEqual([data for name, data in errors.seen if name == "log"], [])
        first.post(f"/admin/nodes/{first.id}/resume")
        with stream(first, "topics=nodes,logs", role="operator", last_id=place) as events:
            events.wait(change="draining")
            events.wait(change="ready")

    def test_after_a_restart_the_stream_starts_with_a_reset(self):
        first = self.coordinator()
        with stream(first) as events:
            place = events.last_id
        port = first.port
        self.assertEqual(first.stop(), 0)
        again = self.coordinator(port=port)
        with stream(again, last_id=place) as events:
            self.assertEqual(events.opening["event"], "reset")
            self.assertNotEqual(events.last_id.split("-")[0], place.split("-")[0])


if __name__ == "__main__":
    harness.main()

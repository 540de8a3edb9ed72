"""Streams and progress over HTTP: as lines, as events, as one document, read slowly and abandoned."""

import http.client
import unittest

import stream_kit
from stream_kit import EVENTS, FLOW, LINES, Reading, StreamCase
from testbed.local import node as harness
from testbed.local.node import Node
from testbed.wire import LOOP, until

# host_cpp_test.py runs the same cases in a separate process.
Whole, Failures, Progress = stream_kit.Whole, stream_kit.Failures, stream_kit.Progress


class Pieces(StreamCase):
    def test_each_item_is_a_line_and_the_envelope_the_last(self):
        with Reading(self.node, "flow/count", {"to": 3}) as reading:
            self.assertEqual((reading.status, reading.response.headers["Content-Type"]), (200, LINES))
            self.assertEqual(reading.response.headers["X-P2P-Path"], "local")
            self.assertEqual(len(reading.response.headers["X-Trace-Id"]), 32)
            lines = reading.lines()
        self.assertEqual(lines[:-1], [{"item": {"number": i, "text": f"n{i}"}} for i in (1, 2, 3)])
        self.assertEqual(lines[-1], {"result": None, "error": None, "id": "req1"})

    def test_an_event_stream_has_the_same_documents(self):
        with Reading(self.node, "flow/count", {"to": 2}, accept=EVENTS) as reading:
            self.assertEqual((reading.status, reading.response.headers["Content-Type"]), (200, EVENTS))
            events = reading.events()
        self.assertEqual([name for name, _ in events], ["item", "item", "result"])
        self.assertEqual(events[1][1], {"item": {"number": 2, "text": "n2"}})
        self.assertEqual(events[2][1], {"result": None, "error": None, "id": "req1"})

    def test_an_item_goes_out_while_the_method_waits(self):
        with Reading(self.node, "flow/first_then_wait") as reading:
            self.assertEqual(reading.line(), {"item": 1})
            self.assertGreaterEqual(self.running_now(), 1)

    def test_many_items_arrive_in_order(self):
        with Reading(self.node, "flow/count", {"to": 20000}) as reading:
            lines = reading.lines()
        self.assertEqual([line["item"]["number"] for line in lines[:-1]], list(range(1, 20001)))

    def test_a_stream_without_items_is_only_its_envelope(self):
        with Reading(self.node, "flow/count", {"to": 0}) as reading:
            self.assertEqual(reading.lines(), [{"result": None, "error": None, "id": "req1"}])

    def test_the_last_line_follows_jsonrpc_2_0_and_meta(self):
        with Reading(self.node, "flow/count?meta=1", {"to": 1}, jsonrpc="2.0") as reading:
            last = reading.lines()[-1]
        self.assertEqual((last["jsonrpc"], last["result"], last["id"]), ("2.0", None, "req1"))
        self.assertNotIn("error", last)
        self.assertEqual(last["meta"]["node_id"], self.node.id)

    def test_a_notification_gets_no_response_and_its_items_are_dropped(self):
        for headers in ({}, {"Accept": LINES}):
            answer = self.node.post(
                "/rpc/flow/large", {"jsonrpc": "2.0", "params": {"to": 300}}, "viewer", headers=headers
            )
            self.assertEqual((answer.status, answer.body), (204, b""))

    def test_http_1_0_gets_the_lines_until_the_connection_closes(self):
        body = b'{"params":{"to":2}}'
        head = (
            f"POST /rpc/flow/count HTTP/1.0\r\nHost: 127.0.0.1:{self.node.port}\r\n"
            f"Authorization: Bearer {self.node.token('viewer')}\r\n"
            f"Accept: {LINES}\r\nContent-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
        )
        text = self.node.raw(head.encode() + body)
        self.assertEqual(len(text.partition(b"\r\n\r\n")[2].splitlines()), 3, text)

    def test_a_connection_is_usable_after_a_stream(self):
        connection = http.client.HTTPConnection(LOOP, self.node.port, timeout=30)
        for _ in range(3):
            headers = {"Authorization": "Bearer " + self.node.token("viewer"), "Accept": LINES}
            connection.request("POST", "/rpc/flow/count", '{"params":{"to":5}}', headers)
            self.assertEqual(len(connection.getresponse().read().splitlines()), 6)
        connection.close()

    def test_several_streams_run_in_parallel(self):
        readings = [Reading(self.node, "flow/first_then_wait", {"ms": 50}) for _ in range(10)]
        for reading in readings:
            self.assertEqual(reading.lines(), [{"item": 1}, {"item": 2}, {"result": None, "error": None, "id": "req1"}])
            reading.close()


class SlowReaders(StreamCase):
    def test_a_client_that_does_not_read_throttles_the_method(self):
        made = lambda: self.node.metric("p2p_service_value", service="flow", name="made")
        before = self.node.status_kb("VmRSS")
        # 150 MiB in all, of which the node may hold a part
        readings = [Reading(self.node, "flow/large", {"to": 600}, buffer=16 << 10) for _ in range(4)]
        last = []

        def still():  # nothing was made for a while
            last.append(made())
            return last[-1] >= 64 and len(last) > 10 and len(set(last[-10:])) == 1

        until(still, lambda: f"the method waits: {last}")
        # 64 items of 64 KiB wait in each method, some hundred KiB in the node's buffer and the kernel's two
        self.assertIn(made(), range(64, 64 + 128))
        if not harness.SANITIZED:
            self.assertLess(self.node.status_kb("VmRSS") - before, 64 << 10)
        self.assertEqual(self.node.request("GET", "/livez").status, 200)
        for reading in readings:
            lines = reading.lines()
            self.assertEqual((len(lines), len(lines[599]["item"])), (601, 64 << 10))
            reading.close()
        until(lambda: self.running_now() == 0, "all have ended")

    def test_a_service_that_never_waits_does_not_block_others(self):
        with Reading(self.node, "flow/endless") as reading:
            for _ in range(20):
                self.assertEqual(self.node.call("flow/plain"), 5)
            reading.line()


class NodeThatStops(unittest.TestCase):
    def test_a_stopping_node_ends_a_stream_with_an_error(self):
        own = Node(services={"flow": FLOW}, env={"P2P_NODE_DRAIN_TIMEOUT": "1s"})
        self.addCleanup(own.close)
        own.wait_call("flow/plain")
        with Reading(own, "flow/first_then_wait") as reading:
            reading.line()
            own.signal()
            last = reading.line()
        self.assertEqual(last["error"]["data"]["code"], "draining", last)
        self.assertEqual(own.wait(), 0)


if __name__ == "__main__":
    harness.main()

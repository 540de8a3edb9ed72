"""GET /cluster/logs, /cluster/audit and /cluster/traces: the records of all nodes, at any of them."""

import contextlib
import http.client
import json
import signal
import time
import unittest

from talker import TALKER
from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.wire import LOOP


class ClusterRecords(ClusterCase):
    env = QUICK

    def three_nodes(self):
        first = self.coordinator()
        nodes = [first, self.worker(first), self.worker(first)]
        self.wait_all_see(nodes)
        return nodes

    @staticmethod
    def outcomes(response):
        return {row["node_id"]: row["outcome"] for row in response.json["nodes"]}

    @staticmethod
    def pages(node, path, member):
        """All rows of a list, and the size of each page."""
        rows, sizes, cursor = [], [], None
        while len(sizes) < 200:
            response = node.get(path + (f"&cursor={cursor}" if cursor else "")).json
            rows += response[member]
            sizes.append(len(response[member]))
            cursor = response["next_cursor"]
            if not cursor:
                break
        return rows, sizes

    @contextlib.contextmanager
    def follow(self, node, query=""):
        """The objects of the stream as they come."""
        connection = http.client.HTTPConnection(LOOP, node.port, timeout=60)
        with contextlib.closing(connection):
            headers = {"Authorization": "Bearer " + node.token("operator"), "Accept": "application/x-ndjson"}
            connection.request("GET", "/cluster/logs?follow=1" + query, headers=headers)
            response = connection.getresponse()
            self.assertEqual(response.status, 200)
            yield (json.loads(line) for line in iter(response.readline, b"") if line.strip())

    def test_any_node_shows_the_lines_of_all_by_time(self):
        nodes = self.three_nodes()
        for node in nodes:
            response = node.get("/cluster/logs?limit=1000")
            lines = response.json["logs"]
            self.assertEqual({line["node"] for line in lines}, {one.id for one in nodes})
            self.assertEqual([line["timestamp"] for line in lines], sorted(line["timestamp"] for line in lines))
            self.assertEqual(self.outcomes(response), {one.id: "ok" for one in nodes})
        chosen = nodes[0].get(f"/cluster/logs?node={nodes[1].id}&sort=-timestamp&fields=node,timestamp").json["logs"]
        self.assertEqual({line["node"] for line in chosen}, {nodes[1].id})
        self.assertEqual(chosen, sorted(chosen, key=lambda line: line["timestamp"], reverse=True))

    def test_pages_have_each_row_once(self):
        nodes = self.three_nodes()
        for path, member in ("/cluster/logs?level=info", "logs"), ("/cluster/traces?method=system.ping", "traces"):
            with self.subTest(path):
                for node in nodes:
                    for _ in range(3):
                        node.call("system.ping")
                rows, sizes = self.pages(nodes[1], path + "&limit=4", member)
                name = "node" if member == "logs" else "node_id"
                keys = [(row[name], row["position"]) for row in rows]
                self.assertEqual(len(keys), len(set(keys)))
                self.assertEqual({node for node, _ in keys}, {node.id for node in nodes})
                self.assertGreaterEqual(len(rows), 9)
                self.assertEqual(set(sizes[:-1]), {4})
                self.assertLess(len(nodes[1].get(path + "&limit=1").json["next_cursor"]), 300)

    def test_the_slowest_calls_of_all_nodes_come_first_if_wanted(self):
        nodes = self.three_nodes()
        for node in nodes:
            for _ in range(3):
                node.call("system.ping")
        rows, _ = self.pages(nodes[1], "/cluster/traces?method=system.ping&sort=-duration_ms&limit=4", "traces")
        durations = [row["duration_ms"] for row in rows]
        self.assertEqual(durations, sorted(durations, reverse=True))
        spans = [row["span_id"] for row in rows]
        self.assertEqual(len(spans), len(set(spans)))
        self.assertEqual({row["node_id"] for row in rows}, {node.id for node in nodes})

    def test_pages_go_on_after_a_node_has_started_again(self):
        first = self.coordinator()
        second = self.worker(first)
        self.wait_all_see([first, second])
        for node in (first, second):
            for _ in range(3):
                node.call("system.execute_command", {"command": "true"})
        path = "/cluster/audit?q=execute_command&limit=2"
        begin = first.get(path).json
        port = second.port
        self.kill(second)
        again = self.worker(first, port=port)
        self.wait_all_see([first, again])
        rows = begin["audit"]
        while begin["next_cursor"]:
            begin = first.get(f"{path}&cursor={begin['next_cursor']}").json
            rows += begin["audit"]
        records = [(row["node"], row["seq"]) for row in rows if row["object"].startswith("system/execute_command")]
        self.assertEqual(len(records), len(set(records)))
        self.assertEqual(len(records), 6, records)

    def test_a_killed_node_delays_the_others_by_two_seconds_at_most(self):
        first, second, third = self.three_nodes()
        third.signal(signal.SIGSTOP)  # as a machine that is gone: no connection is refused or closed
        start = time.monotonic()
        response = second.get("/cluster/logs")
        self.assertLess(time.monotonic() - start, 4)
        self.assertEqual({line["node"] for line in response.json["logs"]}, {first.id, second.id})
        self.assertNotEqual(self.outcomes(response).pop(third.id), "ok")
        self.kill(third)
        self.wait_status(second, third, "dead")
        response = second.get("/cluster/logs")
        self.assertEqual(self.outcomes(response), {first.id: "ok", second.id: "ok", third.id: "dead"}, response.json["nodes"])

    def test_the_audit_logs_are_read_by_an_administrator(self):
        nodes = self.three_nodes()
        for node in nodes:
            node.call("system.execute_command", {"command": "true"})
        path = "/cluster/audit?q=execute_command&limit=2"
        records, _ = self.pages(nodes[2], path, "audit")
        self.assertLessEqual({node.id for node in nodes}, {record["node"] for record in records})
        self.assertEqual(nodes[0].get("/cluster/audit", role="operator").status, 403)
        self.assertEqual(nodes[0].get("/cluster/logs", role="viewer").status, 403)
        self.assertEqual(nodes[0].get("/cluster/traces", role="viewer").status, 200)

    def test_what_is_read_for_a_list_is_no_call_on_the_nodes(self):
        nodes = self.three_nodes()
        for path in "logs", "traces", "audit":
            self.assertEqual(self.outcomes(nodes[1].get(f"/cluster/{path}")), {one.id: "ok" for one in nodes})
            self.pages(nodes[1], f"/cluster/{path}?limit=9", path)
        with self.follow(nodes[1], "&tail=1000&level=info") as lines:
            next(line for line in lines if line.get("node") == nodes[2].id)
        for node in nodes:
            node.call("system.execute_command", {"command": "true"})  # all before it is in the file
            records = [record for record in node.audit() if record["action"] in ("rpc", "audit.read")]
            objects = [f"system/execute_command@{node.id}"]
            if node is nodes[1]:  # once for a login, whatever its nodes and pages
                objects[:0] = ["/cluster/audit"]
            self.assertEqual([record["object"] for record in records], objects)
            calls = [call["method"] for call in node.get("/traces").json["traces"]]
            self.assertEqual(calls, ["system/execute_command"])

    def test_a_token_for_reading_the_cluster_needs_no_scope_for_methods(self):
        node = self.coordinator()
        token = node.token("operator", scopes=["read:cluster"])
        for path in "/cluster/logs", "/cluster/traces":
            self.assertEqual(self.outcomes(node.request("GET", path, token=token)), {node.id: "ok"})
        self.assertEqual(node.request("GET", "/cluster/audit", token=token).status, 403)

    def test_wrong_parameters_are_refused(self):
        node = self.coordinator()
        cursor = node.get("/cluster/logs?limit=1&level=info").json["next_cursor"]
        for query in "logs?level=loud", "logs?since=x", "logs?limit=0", "audit?fields=x", "traces?slow=x", "traces?sort=x":
            with self.subTest(query):
                self.assertEqual(node.get("/cluster/" + query).status, 400)
        self.assertIn("another query", node.get(f"/cluster/logs?limit=1&cursor={cursor}").json["detail"])

    def test_a_stream_has_the_lines_of_nodes_that_end_start_and_join(self):
        first = self.coordinator()
        second = self.worker(first)
        self.wait_all_see([first, second])
        with self.follow(first, "&tail=1000&level=info") as rows:
            seen = []

            def read_until(matches):
                for row in rows:
                    seen.append(row)
                    if matches(row):
                        return
                self.fail("the stream has ended")

            read_until(lambda row: row.get("node") == second.id and "timestamp" in row)
            port, name = second.port, second.id
            self.kill(second)
            read_until(lambda row: row.get("node") == name and row.get("outcome") in ("dead", "unreachable"))
            again = self.worker(first, port=port)
            read_until(lambda row: row.get("node") == name and row.get("outcome") == "ok")
            third = self.worker(first)
            read_until(lambda row: row.get("node") == third.id and "message" in row)
            self.wait_all_see([first, again, third])
            own = again.get(f"/cluster/logs?limit=1000&level=info&node={name}").json["logs"]
            keys = [(row["node"], row["position"]) for row in seen if "position" in row]
            self.assertEqual(len(keys), len(set(keys)), "a line came twice")
            start = own[0]["position"].split(".")[0]
            got = [row["position"] for row in seen if row.get("position", "").startswith(start + ".")]
            self.assertEqual(got, [row["position"] for row in own][: len(got)], "a line is missing")

    def test_a_reader_learns_how_many_lines_it_has_missed(self):
        first = self.coordinator()
        second = self.worker(first, services={"talker": TALKER}, env={"P2P_LOG_RING": "500"})
        self.wait_all_see([first, second])
        second.wait_call("talker/flood", {"lines": 1, "text": "warm"})
        with self.follow(first, f"&tail=1000&node={second.id}") as rows:
            self.assertTrue(next(rows)["position"].endswith(".1"), "its first line")
            second.call("talker/flood", {"lines": 1, "text": "begin"})
            next(row for row in rows if "begin" in row.get("message", ""))
            second.call("talker/flood", {"lines": 2500, "text": "y" * 1000})
            second.call("talker/flood", {"lines": 1, "text": "end"})
            lines = dropped = 0
            for row in rows:
                lines += "yyy" in row.get("message", "")
                dropped += row.get("dropped", 0)
                if row.get("message") == "0 end":
                    break
            self.assertGreater(dropped, 0)
            self.assertGreaterEqual(lines + dropped, 2500)

    def test_a_stream_does_not_keep_another_node_from_stopping(self):
        first = self.coordinator()
        second = self.worker(first)
        self.wait_all_see([first, second])
        with self.follow(first) as rows:
            next(row for row in rows if row.get("node") == second.id)
            second.signal(signal.SIGTERM)
            self.assertEqual(second.wait(15), 0)


if __name__ == "__main__":
    unittest.main()

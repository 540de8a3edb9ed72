"""The examples that authors of services copy: each compiles and does what its README says."""

import http.client
import json
import pathlib
from typing import Any

from service_framework.testing import ServiceHarness
from testbed.local import node as harness
from testbed.local.node import NodeCase
from testbed.wire import LOOP

SERVICES = pathlib.Path(__file__).parents[2] / "services"
EXAMPLES = SERVICES / "examples"
FOLDERS = sorted(folder.name for folder in EXAMPLES.iterdir() if (folder / "main.cpp").exists())


class Examples(NodeCase):
    services = {name: (EXAMPLES / name / "main.cpp").read_bytes() for name in FOLDERS}

    def test_every_example_runs(self):
        self.assertIn("counter", FOLDERS)
        for name in FOLDERS:
            self.node.wait_service(name, lambda entry: entry["status"] == "running", 300)
            self.assertTrue((EXAMPLES / name / "README.md").exists(), name)

    def test_counter_counts_and_streams(self):
        self.node.wait_service("counter", lambda entry: entry["status"] == "running", 300)
        self.assertEqual(self.node.call("counter/add"), 1)
        self.assertEqual(self.node.call("counter/add", {"by": 4}), 5)
        self.assertError(self.node.rpc("counter/add", {"by": 0}), 422, "invalid_params")
        connection = http.client.HTTPConnection(LOOP, self.node.port, timeout=30)
        self.addCleanup(connection.close)
        headers = {"Authorization": "Bearer " + self.node.token("viewer"), "Accept": "application/x-ndjson"}
        connection.request("POST", "/rpc/counter/watch", '{"params":{"changes":1}}', headers)
        answer = connection.getresponse()
        self.assertEqual(json.loads(answer.readline())["item"]["total"], 5)
        self.node.call("counter/add")
        self.assertEqual(json.loads(answer.readline())["item"]["total"], 6)
        self.assertEqual(json.loads(answer.readline()), {"result": None, "error": None, "id": None})
        self.assertEqual(self.node.call("counter/watch", {"changes": 0})[0]["total"], 6)

    def test_counter_reports_progress(self):
        self.node.wait_service("counter", lambda entry: entry["status"] == "running", 300)
        answer = self.node.rpc("counter/count_to", {"to": 4}, headers={"Accept": "application/x-ndjson"})
        lines = [json.loads(line) for line in answer.body.splitlines()]
        self.assertEqual([line["progress"]["value"] for line in lines[:-1]], [0.0, 0.25, 0.5, 0.75])
        self.assertGreaterEqual(lines[-1]["result"], 4)


class Monitoring(NodeCase):
    source = (SERVICES / "test_monitoring/main.py").read_bytes()
    services = {"test_monitoring": {"main.py": source, "service.toml": "config = { interval = 1 }\n"}}

    def test_it_logs_the_metrics_of_the_coordinator_every_fifth_time(self):
        self.node.wait_call("test_monitoring/get_monitoring_stats")
        self.node.wait_log("| INFO  | Service.test_monitoring | Coordinator metrics #5: CPU ", 60)
        recent = self.node.call("test_monitoring/get_recent_metrics", {"limit": 3})
        self.assertEqual([one["node_id"] for one in recent["metrics"]], [self.node.id] * 3)
        stats = self.node.call("test_monitoring/get_monitoring_stats")
        self.assertGreaterEqual(stats["samples"], 5)
        self.assertEqual((stats["errors"], stats["interval"], stats["running"]), (0, 1, True))
        ways = self.node.call("test_monitoring/test_proxy_calls")
        self.assertEqual({way: told["success"] for way, told in ways.items()},
                         {"local": True, "coordinator": True, "worker": False})
        self.assertTrue(self.node.call("test_monitoring/control_monitoring", {"action": "stop"})["changed"])
        self.assertError(self.node.rpc("test_monitoring/get_recent_metrics", {"limit": 0}), 422, "invalid_params")


class Kit(NodeCase):
    services = {"probe": {"main.py": """from service_framework import BaseService, RpcError, cluster, service_method
class Run(BaseService):
    @service_method(public=True)
    async def ask(self, function: str, arguments: list):
        try:
            result = await getattr(cluster, function)(self, *arguments)
            return len(result) if function == "store_put" else result
        except RpcError as error:
            return [error.code, error.data["code"], error.data.get("deliveries")]
"""}}

    def test_the_store_and_events_of_the_test_kit_answer_like_a_node(self) -> None:
        values = [*(json.loads("[" * n + "1" + "]" * n) for n in (32, 33)), [0] * 89_999, [0] * 90_000,
                  "x" * 262_143, "x" * 262_142]
        steps: list[tuple[Any, ...]] = [
            *(("store_get", key) for key in ("", "é" * 128, "é" * 129, "a\n", "\x85", 1)),
            *(("store_put", "n", value) for value in values), ("store_put", "m", 1),
            *((*write, version) for write in (("store_put", "n", 1), ("store_delete", "n"), ("store_delete", "n"))
              for version in ("", "stale", 5, None)),
            ("store_put", "b", None, ""), ("store_put", "a", 1), ("store_keys",), ("store_keys", "b"), ("epoch",),
            *(("store_scan", "z", None, limit) for limit in (None, True, 1.5, "1")), ("store_scan", 1), ("store_scan", "", 1),
            ("emit", "a.b-c"), ("emit", "a b"), ("emit", "probe.a"), ("emit", "probes.a"),
            *(("emit", "a", 1, [name]) for name in ("absent", "Big", "a-b", "1a", "_a", "a" * 63, "a" * 64, "a" * 65))]
        self.node.wait_call("probe/ask", {"function": "epoch", "arguments": []})
        with ServiceHarness(self.node.folders.services / "probe") as kit:
            for function, *arguments in steps:
                with self.subTest(f"{function} {arguments}"[:100]):
                    params = {"function": function, "arguments": arguments}
                    self.assertEqual(kit.call("ask", **params), self.node.call("probe/ask", params))


if __name__ == "__main__":
    harness.main()

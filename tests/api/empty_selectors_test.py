"""Selectors that are null or empty, and exclusions that exclude nothing, are refused before anything runs."""

from runbooks_kit import apply, book
from testbed.local import node as harness

EMPTY = (None, {}, [], "", {"nodes": None}, {"nodes": ""}, {"nodes": ["*", ""]}, {"nodes": ["*", None]}, {"nodes": ["!"]},
         {"labels": []}, {"where": None}, {"where": []}, {"tags": [" "]}, {"nodes": [], "status": "alive"},
         {"nodes": ["*"], "labels": None}, {"nodes": [], "where": "kernel=*"})
IDLE = {"nodes": ["!nobody"]}, {"nodes": ["*", "!no-*"]}, {"labels": "!env=prod"}, {"tags": ["!zone"]}


class UnclearSelectors(harness.NodeCase):
    def setUp(self):
        self.mark = self.node.folders.path / self._testMethodName
        command = {"command": f"touch {self.mark}"}
        self.requests = ("/jobs", command), ("/admin/broadcast", {"method": "system/execute_command", "params": command,
                                                                  "include_self": True})

    def assertRefused(self, answer):
        self.assertError(answer, 422, "invalid_params")
        self.assertFalse(self.mark.exists())

    def test_a_job_or_broadcast_and_its_dry_run_are_refused(self):
        for path, body in self.requests:
            for select in *EMPTY, *IDLE:
                for dry_run in True, False:
                    with self.subTest(path=path, select=select, dry_run=dry_run):
                        self.assertRefused(self.node.post(path, body | {"select": select, "dry_run": dry_run}))
            self.assertError(self.node.post(path, body | {"select": {"nodes": []}}), 404, "node_not_found")
        self.assertEqual(self.node.get("/jobs").json["total"], 0)

    def test_a_broadcast_without_a_selection_reaches_all(self):
        path, body = self.requests[1]
        for role in None, "", []:
            self.assertRefused(self.node.post(path, body | {"target_role": role}))
        self.assertTrue(self.node.post(path, body).json["complete"])
        self.assertTrue(self.mark.exists())

    def test_a_runbook_is_neither_stored_nor_started_with_one(self):
        apply(self.node, book("own", job=self.requests[0][1] | {"select": {"nodes": [self.node.id]}}))
        for select in {"nodes": None}, {"labels": []}, *IDLE:
            with self.subTest(select):
                self.assertRefused(self.node.post("/jobs", {"runbook": "own", "select": select}))
                self.assertRefused(self.node.post("/runbooks", {"runbooks": [book(job={"command": "true", "select": select})]}))

    def test_a_query_is_refused(self):
        for query in "node=", "node", "node=,!" + self.node.id, "label=", "tag=%20", "where=", "node=!nobody", "tag=%21zone":
            with self.subTest(query):
                for path in "/cluster/nodes", "/cluster/logs", "/cluster/facts":
                    self.assertRefused(self.node.get(f"{path}?{query}"))
                self.assertRefused(self.node.post(f"/admin/services/system/reload?{query}", {}))
        self.assertEqual(self.node.get("/cluster/nodes?node=!" + self.node.id).json["nodes"], [])

    def test_a_mute_is_refused(self):
        for selection in {"nodes": None, "labels": ["env=prod"]}, {"nodes": ["*"], "labels": None}, {"nodes": ["*", "!nobody"]}:
            self.assertRefused(self.node.post("/notify/mute", selection | {"duration_ms": 60_000}))
        self.assertEqual(self.node.get("/notify").json["mutes"], [])

    def test_a_comparison_of_settings_is_refused(self):
        for select in None, {"labels": []}, *IDLE:
            self.assertRefused(self.node.post("/cluster/config", {"select": select}))

    def test_the_broadcast_of_an_assistant_is_refused(self):
        call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call",
                "params": {"name": "broadcast", "arguments": {"tool": "system-ping", "labels": []}}}
        result = self.node.post("/mcp", call, headers={"Accept": "application/json, text/event-stream"}).json["result"]
        self.assertTrue(result["isError"], result)


if __name__ == "__main__":
    harness.main()

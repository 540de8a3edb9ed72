"""A selector that is null or empty selects all machines, and the response says so."""

import json

from runbooks_kit import apply, book, ended
from testbed.local import node as harness

EMPTY = None, {}, {"nodes": None}, {"labels": []}, {"where": None}, {"tags": [], "role": None, "service": [], "status": []}
JOB, BROADCAST = ("/jobs", {"command": "true"}), ("/admin/broadcast", {"method": "system/ping", "include_self": True})


class EmptySelectors(harness.NodeCase):
    def warnings(self, path, body):
        answer = self.node.post(path, body)
        self.assertEqual((answer.status, answer.json["total_count"]), (200, 1), answer)
        if answer.json.get("job_id"):
            ended(self.node, answer)
        return " ".join(answer.json.get("warnings", []))

    def test_a_job_or_broadcast_and_its_dry_run_have_a_warning(self):
        for path, body in JOB, BROADCAST:
            for select in EMPTY:
                for dry_run in True, False:
                    with self.subTest(path=path, select=select, dry_run=dry_run):
                        warnings = self.warnings(path, body | {"select": select, "dry_run": dry_run})
                        self.assertIn("all machines are selected", warnings)
        self.assertIn("target_role: null or empty", self.warnings(BROADCAST[0], BROADCAST[1] | {"target_role": []}))

    def test_an_omitted_or_effective_selector_has_none(self):
        for path, body in JOB, BROADCAST:
            for more in {}, {"select": {"nodes": ["*"]}}, {"select": {"nodes": [self.node.id], "labels": None, "tags": []}}:
                self.assertEqual(self.warnings(path, body | more), "")

    def test_an_empty_list_of_nodes_is_refused_alone_and_named_beside_other_selectors(self):
        for path, body in JOB, BROADCAST:
            self.assertError(self.node.post(path, body | {"select": {"nodes": []}}), 404, "node_not_found")
            self.assertEqual(self.node.post(path, body | {"select": {"where": []}}).json["code"], "invalid_params")
            warnings = self.warnings(path, body | {"select": {"nodes": [], "status": "alive"}})
            self.assertIn("select.nodes: the list is empty", warnings)

    def test_a_runbook_has_one_when_it_is_scheduled_and_when_it_is_started(self):
        for number, select in enumerate(EMPTY):
            runbook = book(f"book{number}", job={"command": "true", "select": select}, schedule={"cron": "0 0 1 1 *"})
            self.assertIn("all machines", " ".join(self.node.post("/runbooks", {"runbooks": [runbook]}).json["warnings"]))
        apply(self.node, book("own", job={"command": "true", "select": {"nodes": [self.node.id]}}))
        self.assertIn("all machines of the runbook", self.warnings("/jobs", {"runbook": "own", "select": {"nodes": None}}))
        self.assertEqual(self.warnings("/jobs", {"runbook": "own"}), "")

    def test_the_first_row_of_a_stream_has_it(self):
        for path, body in ("/jobs?follow=1", JOB[1]), BROADCAST:
            answer = self.node.post(path, body | {"select": {"labels": []}}, headers={"Accept": "application/x-ndjson"})
            first = json.loads(answer.body.splitlines()[0])
            self.assertIn("select.labels", first.get("start", first)["warnings"][0])

    def test_the_broadcast_of_an_assistant_has_it(self):
        call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call",
                "params": {"name": "broadcast", "arguments": {"tool": "system-ping", "labels": []}}}
        result = self.node.post("/mcp", call, headers={"Accept": "application/json, text/event-stream"}).json["result"]
        document = json.loads(result["content"][-1]["text"])
        self.assertEqual((document["success_count"], len(document["warnings"])), (1, 1))


if __name__ == "__main__":
    harness.main()

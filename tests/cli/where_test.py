"""--where and --label in local mode: on the command line, over HTTP and with MCP."""

import contextlib
import http.client
import json

from fleet import Fleet
from testbed.local.node import main
from testbed.wire import LOOP, until

NOTHING, LACKED = "kernel=none", "local.rack!=7"


class Where(Fleet):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        until(lambda: len(cls.coordinator.get("/cluster/nodes?where=kernel=*").json["nodes"]) == 3, "all have facts", 60)

    def broadcast(self, node, **select):
        return node.post("/admin/broadcast", {"method": "system/ping", "select": select})

    def test_any_node_resolves_conditions_and_combines_them_with_other_selectors(self):
        for node in (self.coordinator, *self.workers):
            rows = self.broadcast(node, where="kernel=*", role="worker").json["results"]
            self.assertEqual(sorted((row["node_id"], row["outcome"]) for row in rows), [(name, "ok") for name in self.ids])

    def test_conditions_that_no_machine_meets_select_none(self):
        self.assertEqual(self.broadcast(self.coordinator, where=[NOTHING]).json["results"], [])
        self.assertEqual(self.broadcast(self.coordinator, where=[NOTHING], nodes=self.ids).json["results"], [])
        mark = self.folders.path / "mark"
        for select in ({"where": [NOTHING]}, {"where": []}, {"where": ["kernel"]}, {"where": [1]}, {"labels": ["env"]}):
            self.assertIn(self.coordinator.post("/jobs", {"command": f"touch {mark}", "select": select}).status, (400, 404, 422))
        self.assertFalse(mark.exists())
        for path in ("/cluster/nodes", "/services", "/methods"):
            for query in (f"where={NOTHING}", "label=env"):
                self.assertEqual(self.coordinator.get(f"{path}?{query}").json[path.split("/")[-1]], [], (path, query))

    def test_selected_machines_that_lack_the_fact_are_reported(self):
        call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {
            "name": "broadcast", "arguments": {"tool": "system-ping", "tags": ["zone"], "where": [LACKED]}}}
        for response in (self.workers[0].get(f"/cluster/nodes?role=worker&where={LACKED}").json,
                         self.broadcast(self.coordinator, where=LACKED, role="worker").json,
                         json.loads(self.workers[0].post("/mcp", call).json["result"]["content"][0]["text"])):
            self.assertEqual([(row["node_id"], row["key"]) for row in response["lacking"]],
                             [(name, "local.rack") for name in self.ids])
        done = self.cli("run", "-q", "--role", "worker", "--where", LACKED, "--", "true")
        self.assertEqual(done.code, 8, done)
        self.assertIn(f"note: --where leaves out {', '.join(self.ids)} (local.rack", done.err)

    def test_a_misleading_condition_is_reported_to_every_client(self):
        where, node = "kernel!=none", self.workers[0]
        call = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {
            "name": "broadcast", "arguments": {"tool": "system-ping", "where": [where]}}}
        for response in (node.get(f"/cluster/nodes?where={where}").json, node.get(f"/cluster/facts?where={where}").json,
                         self.broadcast(node, where=where).json,
                         self.coordinator.post("/jobs", {"command": "true", "select": {"where": where}}).json,
                         json.loads(node.post("/mcp", call).json["result"]["content"][0]["text"])):
            self.assertIn("excludes nothing", response["where_warnings"][0])
        for command, *rest in (["nodes"], ["facts"], ["run", "--", "true"]):
            self.assertEqual(self.cli(command, "--where", where, *rest).err.count(f"warning: --where '{where}': it excludes"), 1)

    def test_a_mistyped_exclusion_by_what_a_machine_is_runs_nothing(self):
        mark = self.coordinator.folders.path / "ran"
        for command, *rest in (["nodes"], ["broadcast", "system.ping"], ["run", "--", "touch", str(mark)],
                               ["runbook set wipe", "--", "true"]):
            done = self.cli(*command.split(), "--where", "os.id!=debain", *rest)
            self.assertEqual((done.code, "excludes nothing" in done.err), (2, True), done)
        refused = self.coordinator.post("/jobs", {"command": f"touch {mark}", "select": {"where": "hostname!=db-01"}})
        self.assertEqual((refused.status, refused.json["reason"]), (422, "unmatched_exclusion"))
        self.assertFalse(mark.exists())

    def test_streams_and_refusals_also_report_machines_that_lack_the_fact(self):
        def first_object(method, path, body=None, accept="application/x-ndjson"):
            headers = {"Authorization": f"Bearer {self.coordinator.token()}", "Accept": accept,
                       "Content-Type": "application/json"}
            with contextlib.closing(http.client.HTTPConnection(LOOP, self.coordinator.port, timeout=30)) as connection:
                connection.request(method, path, body and json.dumps(body), headers)
                return json.loads(next(line for line in connection.getresponse() if b"{" in line).removeprefix(b"data: "))

        query, select = f"role=worker&where={LACKED}", {"role": "worker", "where": LACKED}
        for first in (first_object("GET", f"/cluster/logs?follow=1&{query}"),
                      first_object("GET", f"/cluster/journal?follow=1&{query}", accept="text/event-stream"),
                      first_object("GET", f"/events?{query}"),
                      first_object("POST", "/admin/broadcast", {"method": "system/ping", "select": select})["start"],
                      self.coordinator.post("/jobs", {"command": "true", "select": select}).json):
            self.assertEqual([row["node_id"] for row in first["lacking"]], self.ids)

    def test_every_command_with_selectors_accepts_conditions(self):
        where = "--where", "kernel=*", "--tag", "zone=a"
        chosen, other = (worker.id for worker in self.workers)
        (self.folders.path / "file").write_text("text")
        for words in (("unit", "restart", "cron", "--dry-run"), ("reboot", "--dry-run"), ("explain", "system.ping"),
                      ("broadcast", "system.ping", "--dry-run"), ("logs",), ("facts",), ("label",),
                      ("cp", "--dry-run", str(self.folders.path / "file"), f":{self.folders.path}/copy")):
            with self.subTest(words):
                done = self.works(*words, *where)
                self.assertIn(chosen, done.out + done.err)
                if words[0] not in ("explain", "logs"):
                    self.assertNotIn(other, done.out + done.err)
        for words in (("audit",), ("services",), ("call", "system.ping")):
            self.works(*words, *where)

    def test_mistakes_are_refused(self):
        for words in (("--where", "kernel"), ("--where", ""), ("--label", ""), ("--label", "!env=prod,team=shop")):
            self.assertEqual(self.cli("run", *words, "--", "true").code, 2, words)
        self.assertIn("labels need network mode", self.cli("label", self.ids[0], "env=prod").err)


if __name__ == "__main__":
    main()

"""The MCP tools that choose nodes and run jobs, with the official client."""

import json
import os
import unittest

from mcp_kit import LONG_LINE, NO_REDIS, Assistant
from testbed.local.cluster_kit import ClusterCase
from testbed.local.deployed_service import SOURCE
from testbed.local.node import run_program, write
from testbed.wire import until

ALL = {"select": {"nodes": ["*"]}}


class TwoNodes(ClusterCase):
    env = NO_REDIS

    def test_a_tool_runs_on_the_chosen_node_or_on_all(self):
        first = self.coordinator()
        second = self.worker(first)
        until(lambda: sum(row["catalog_known"] for row in self.rows(first).values()) == 2, "both nodes are known", 60)
        assistant = Assistant.over_http(first, first.token("operator"))
        self.addCleanup(assistant.close)
        assistant.call("connect")
        assistant.call("listTools")

        listed = assistant.use("list_nodes")["structuredContent"]["nodes"]
        self.assertEqual({node["node_id"] for node in listed}, {first.id, second.id})
        for node in (first, second):
            self.assertEqual(assistant.use("system-ping", _node=node.id)["structuredContent"]["node_id"], node.id)
        for name in ("web-9", "", None):
            self.assertTrue(assistant.use("system-ping", _node=name)["isError"])

        rows = assistant.use("broadcast", tool="system-ping")["structuredContent"]["results"]
        self.assertEqual({row["node_id"]: row["outcome"] for row in rows}, {first.id: "ok", second.id: "ok"})
        rows = assistant.use("broadcast", tool="system-ping", nodes=["worker-*"])["structuredContent"]["results"]
        self.assertEqual([row["node_id"] for row in rows], [second.id])
        self.assertFalse(assistant.use("broadcast", tool="system-ping").get("isError"))
        self.assertTrue(assistant.use("broadcast", tool="system-ping", nodes=["nobody-*"])["isError"])
        for selectors in ({"nodes": []}, {"nodes": None}, {"labels": []}, {"nodes": ["!nobody"]}):
            refused = assistant.use("broadcast", tool="system-ping", **selectors)
            self.assertEqual((refused["isError"], refused.get("structuredContent")), (True, None), selectors)
        partly = assistant.use("broadcast", tool="system-ping", nodes=[first.id, "nobody"])
        self.assertEqual((partly["isError"], partly["structuredContent"]["success_count"]), (True, 1))
        wrong = assistant.use("broadcast", tool="ping")
        self.assertTrue(wrong["isError"])
        self.assertIn("system-ping", wrong["content"][0]["text"])


class Jobs(ClusterCase):
    env = NO_REDIS
    READING = {"plan_job", "list_jobs", "follow_job", "list_job_packages"}
    CHANGING = {"start_job", "cancel_job", "retry_job"}

    def setUp(self):
        super().setUp()
        self.mark = self.folders.path / "mark"
        systemctl = self.folders.path / "bin" / "systemctl"
        systemctl.parent.mkdir()
        write(systemctl, f'#!/bin/sh\necho "$@" >>{self.mark}.units\necho ActiveState=inactive\n')
        systemctl.chmod(0o755)
        self.node = self.coordinator(env={"PATH": f"{systemctl.parent}:{os.environ['PATH']}", "P2P_SYSTEM_SERVICES_ALLOW": "*"})
        self.connect("admin")

    def connect(self, role, **more):
        self.assistant = Assistant.over_http(self.node, self.node.token(role, **more))
        self.addCleanup(self.assistant.close)
        self.assistant.call("connect")
        self.tools = {tool["name"]: tool for tool in self.assistant.call("listTools")["tools"]}

    def works(self, tool, /, **arguments):
        result = self.assistant.use(tool, **arguments)
        self.assertFalse(result.get("isError"), result)
        return result["structuredContent"]

    def test_each_runbook_is_a_tool_for_those_who_may_run_it(self):
        book = {"name": "take-note", "job": {"command": f'echo "$P2P_PARAM_KEY$P2P_PARAM_END" >>{self.mark}'},
                "params": [{"name": "key", "pattern": "[a-z]+"}, {"name": "end", "pattern": ".", "default": "!"}]}
        self.assertEqual(self.node.post("/runbooks", {"runbooks": [book]}).status, 200)
        self.connect("admin")
        tool = "runbook_take-note"
        schema = self.tools[tool]["inputSchema"]["properties"]["params"]
        self.assertEqual((schema["required"], schema["properties"]["end"]["default"]), (["key"], "!"))
        for arguments in ({}, {"params": {"key": "1"}}, {"params": {"key": "a"}, "runbook": "other"}):
            self.assertTrue(self.assistant.use(tool, **arguments)["isError"])
        self.works(tool, params={"key": "plan"}, dry_run=True)
        self.works(tool, params={"key": "yes"})
        self.connect("operator")
        self.assertNotIn(tool, self.tools)
        self.assertTrue(self.assistant.use(tool, params={"key": "no"})["isError"])
        self.assertEqual(self.mark.read_text(), "yes!\n")

    def fails(self, text, tool, /, **arguments):
        result = self.assistant.use(tool, **arguments)
        self.assertTrue(result.get("isError"), result)
        self.assertIn(text, result["content"][0]["text"])
        return result.get("structuredContent")

    def test_plans_and_wrong_arguments_start_nothing(self):
        touch = f"touch {self.mark}"
        for kind, work in (("command", touch), ("reboot", {}), ("unit", {"name": "shop", "action": "stop"}),
                           ("patch", {"security": True}), ("upgrade", {"packages": ["a" * 64]})):
            plan = self.works("plan_job", **{kind: work}, **ALL)
            self.assertEqual((plan["kind"], plan["batches"]), (kind, [[self.node.id]]))
        self.works("plan_job", reboot={}, force=True, **ALL)
        for option in ("keep_available", "ignore_services"):
            self.assertTrue(self.works("plan_job", reboot={}, **{option: True}, **ALL)[option])
        self.works("plan_job", patch={"reboot": True}, wait_jobs=True, **ALL)
        self.fails("dry_run: unknown", "plan_job", command=touch, dry_run=False)
        self.fails("runs nothing", "plan_job", upgrade={"packages": ["a" * 64], "check": True})
        for name, value in (("nodes", ["web"]), ("stdin", True), ("wait_ms", 50001), ("wait_ms", "1"), ("batch", [])):
            self.fails(name, "start_job", command=touch, **{name: value}, **ALL)
        self.fails("id: this argument is required", "cancel_job")
        self.fails("no job", "follow_job", id="../{id}?follow=1")
        self.fails("state: expected", "list_jobs", state="done&limit=1")
        self.fails("the list is empty", "list_facts", node=[])
        self.fails("null", "list_facts", node=None)
        for selection in ({}, {"select": None}, {"select": {}}, {"select": {"labels": []}}):
            self.fails("select", "start_job", command=touch, **selection)
        self.assertEqual((self.works("list_jobs")["total"], self.mark.exists()), (0, False))

    def test_a_risk_is_left_to_the_user(self) -> None:
        """Only plans, because the node's machine is the one that runs this test."""
        (folder := self.folders.home / "shop").mkdir()
        write(folder / "main.py", SOURCE.format(word="one"))
        ran = run_program(self.folders, "deploy", str(folder), "--healthy-for", "0s", "--coord", f"127.0.0.1:{self.node.port}")
        self.assertEqual(ran[0], 0, ran)
        self.assertEqual(self.node.post("/runbooks", {"runbooks": [{"name": "boot", "job": {"reboot": {}}}]}).status, 200)
        for tool, arguments in (("plan_job", {"reboot": {}, **ALL}), ("runbook_boot", {"dry_run": True})):
            refusal = self.fails("ask the user", tool, **arguments)
            self.assertEqual([risk["accept"] for risk in refusal["risks"]], ["outage:shop"])
            self.assertNotIn("--accept", json.dumps(refusal))
            self.fails("ask the user", tool, accept=["outage:other"], **arguments)
            self.assertEqual(self.works(tool, accept=["outage:shop"], **arguments)["batches"], [[self.node.id]])

    def test_a_failed_job_is_retried_until_it_has_succeeded(self):
        request = {"command": f"echo run >>{self.mark}; test $(wc -l <{self.mark}) = 2", "key": "once", **ALL}
        job = self.fails(f"Failed: {self.node.id}", "start_job", **request)["job_id"]
        self.assertTrue(self.fails(job, "start_job", **request)["repeated"])
        self.assertEqual(self.works("retry_job", id=job, dry_run=True)["batches"], [[self.node.id]])
        self.assertEqual(self.works("retry_job", id=job)["status"], "done")
        self.assertIsNone(self.works("retry_job", id=job)["job_id"])
        self.assertEqual(self.mark.read_text(), "run\nrun\n")
        self.assertEqual([row["job_id"] for row in self.works("list_jobs", state="failed")["jobs"]], [job])
        self.fails("too late", "cancel_job", id=job)
        self.assertIn(("job.start", job), [(row["action"], row["object"]) for row in self.node.audit(starts=True)])

    def test_a_running_job_is_no_success_and_outlives_its_tool_call(self):
        self.assistant.call("startTool", name="start_job",
                            arguments={"command": f"echo $$ >{self.mark}; exec sleep 600", **ALL})
        until(lambda: self.mark.exists() and self.mark.read_text(), "the command runs")
        self.assistant.try_call("stopTool")
        job = self.works("list_jobs", state="running")["jobs"][0]["job_id"]
        self.fails("still running", "follow_job", id=job, wait_ms=100)
        self.assertEqual(self.works("cancel_job", id=job, dry_run=True)["status"], "running")
        self.assertEqual(self.works("cancel_job", id=job)["status"], "cancelled")
        until(lambda: not os.path.exists(f"/proc/{int(self.mark.read_text())}"), "the command has ended")
        self.fails("cancelled", "follow_job", id=job)

    def test_a_node_that_stops_ends_the_wait_and_names_the_job(self):
        self.fails("Job ", "start_job", command=f"kill {self.node.process.pid}; exec sleep 600", wait_ms=50000, **ALL)
        self.assertEqual(self.node.wait(), 0)

    def test_pages_of_output_have_each_line_once(self):
        pages = [self.works("start_job", command="seq 1500", **ALL)]
        self.assertIn("remaining output", pages[0]["summary"])
        while pages[-1]["more_output"]:
            pages.append(self.works("follow_job", id=pages[0]["job_id"], after=pages[-1]["next"]))
        self.assertEqual([int(row["text"]) for page in pages for row in page["output"]], list(range(1, 1501)))
        self.assertLess(max(len(json.dumps(page)) for page in pages), 40000)

        self.mark.write_text(f"first\n{LONG_LINE}\nlast\n")
        pages = [self.works("start_job", command=f"cat {self.mark}", **ALL)]
        while pages[-1]["more_output"]:
            pages.append(self.works("follow_job", id=pages[0]["job_id"], after=pages[-1]["next"]))
        self.assertEqual("".join(row["text"] + "\n" * ("continues" not in row) for page in pages for row in page["output"]),
                         self.mark.read_text())
        self.fails("after", "follow_job", id=pages[0]["job_id"], after="1:x")

    def test_roles_and_scopes_are_those_of_the_routes(self):
        names = self.READING | self.CHANGING
        self.assertEqual({name for name in names if self.tools[name]["annotations"]["readOnlyHint"]}, self.READING)
        job = self.works("start_job", command="true", **ALL)["job_id"]
        for role, more, text in (("operator", {}, "admin role"), ("admin", {"scopes": ["read:cluster"]}, "scope")):
            self.connect(role, **more)
            self.assertEqual(self.tools.keys() & {*names, "system-retry_job", "list_facts"}, {"list_facts"})
            self.fails(text, "start_job", command=f"touch {self.mark}", **ALL)
            for tool in ("follow_job", "cancel_job", "retry_job"):
                self.fails(text, tool, id=job)
        self.connect("admin", scopes=["admin:broadcast", "rpc:system/service_action"])
        self.fails("scope", "start_job", command=f"touch {self.mark}", **ALL)
        self.fails("scope", "follow_job", id=job)
        self.assertFalse(self.mark.exists())
        self.works("start_job", unit={"name": "shop", "action": "stop"}, **ALL)
        self.assertRegex(self.mark.with_suffix(".units").read_text(), "stop.*shop")

    def test_a_machine_that_is_off_makes_results_errors(self):
        worker = self.worker(self.node)
        self.wait_all_see([self.node, worker])
        until(lambda: not self.assistant.use("list_facts").get("isError"), "the facts are known", 60)
        [machine] = self.works("list_facts", keys="os.id", node=[worker.id])["machines"]
        self.assertEqual(list(machine["facts"]), ["os.id"])
        self.assertIn("os.id", [row["key"] for row in self.works("list_fact_keys", where=["kernel!=no such"])["keys"]])
        worker.stop()
        self.wait_status(self.node, worker, "left")
        self.fails(worker.id, "broadcast", tool="system-ping")
        self.fails(worker.id, "list_facts")
        self.fails(worker.id, "list_jobs")
        for tool in ("plan_job", "start_job"):
            self.fails(f"Off: {worker.id}", tool, command="true", **ALL)

    def test_an_unknown_outcome_is_an_error_also_when_nothing_is_retried(self):
        command = f"touch {self.mark}; while test -e {self.mark}; do sleep 0.1; done"
        job = self.fails("still running", "start_job", command=command, wait_ms=0, **ALL)["job_id"]
        until(self.mark.exists, "the command runs")
        self.kill(self.node)
        self.mark.unlink()
        self.node = self.coordinator(port=self.node.port)
        self.connect("admin")
        self.fails("Outcome unknown", "follow_job", id=job)
        self.assertIsNone(self.fails("Not retried", "retry_job", id=job)["job_id"])


if __name__ == "__main__":
    unittest.main()

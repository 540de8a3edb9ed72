"""POST /mcp with the official client, and with requests that no official client sends.

List a new test class in CMakeLists.txt, or it does not run.
"""

import json
import os
import pathlib
import re
import select
import subprocess
import sys
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "api"))
import npm_packages  # noqa: E402
from cluster_kit import ClusterCase  # noqa: E402
from node import PROGRAM, Node, environment, write  # noqa: E402
from wire import free_ports, read_line, until  # noqa: E402

NO_REDIS = {"REDIS_URL": ""}
LONG_LINE = "".join(f'\x01"\\я€😀{number}' for number in range(5000))
BENCH = """
from service_framework import BaseService, progress, service_method

class Run(BaseService):
    runs = 0

    @service_method(description="Adds", public=True, role="viewer", idempotent=True)
    async def add(self, a: int, b: int = 1) -> dict:
        return {"sum": a + b}

    @service_method(description="Says hello", public=True, role="viewer")
    async def greet(self, name: str) -> str:
        return f"Hello, {name}"

    @service_method(public=True, role="viewer")
    async def fail(self) -> dict:
        raise ValueError("the printer is out of paper")

    @service_method(public=True, role="viewer", failed_if="broken")
    async def check(self) -> dict:
        return {"broken": "tray 2"}

    @service_method(public=True, role="operator")
    async def restart(self) -> dict:
        return {"restarted": True}
"""
FLOW = """
#include <p2p/service.hpp>
using namespace p2p;

class Run : public BaseService {
 public:
  static constexpr auto SERVICE_NAME = "flow";

  SERVICE_METHOD(copy, (), public = true, role = "viewer");
  Task<int> copy() {
    for (int i = 1; i <= 3; ++i) {
      co_await progress(i / 4.0, "step " + std::to_string(i));
      co_await sleep(20_ms);
    }
    co_return 7;
  }

  SERVICE_METHOD(count, (to), stream = true, public = true, role = "viewer");
  Stream<int> count(int to) {
    for (int i = 1; i <= to; ++i) co_yield i;
  }

  SERVICE_METHOD(endless, (), stream = true, public = true, role = "viewer", timeout = 600);
  Stream<std::string> endless() {
    for (;;) co_yield std::string(65536, 'x');
  }

  SERVICE_METHOD(wait, (), public = true, role = "viewer", timeout = 600);
  Task<int> wait() {
    const Waiting waiting(*this);
    co_await sleep(600_s);
    co_return 1;
  }

  SERVICE_METHOD(get_waiting, (), public = true, role = "viewer");
  int get_waiting() { return waiting_; }

 private:
  struct Waiting {
    explicit Waiting(Run& run) : run_(run) { ++run_.waiting_; }
    ~Waiting() { --run_.waiting_; }
    Run& run_;
  };
  int waiting_ = 0;
};
EXPORT_SERVICE(Run)
"""


class Assistant:
    """The official client in a process of its own. `server`: URL and token, or a command that it starts."""

    def __init__(self, *server, env=None):
        self.process = subprocess.Popen(
            ["node", str(npm_packages.install(HERE) / "client.mjs"), *server],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            env=env,
        )

    @classmethod
    def over_http(cls, node, token):
        return cls(f"http://127.0.0.1:{node.port}/mcp", token)

    def try_call(self, call, **parameters):
        self.process.stdin.write(json.dumps({"call": call, "parameters": parameters}).encode() + b"\n")
        self.process.stdin.flush()
        assert select.select([self.process.stdout], [], [], 60)[0], f"no response to {call}"
        return json.loads(self.process.stdout.readline())

    def call(self, call, **parameters):
        answer = self.try_call(call, **parameters)
        assert "result" in answer, answer
        return answer["result"]

    def use(self, name, /, **arguments):
        result = self.call("callTool", name=name, arguments=arguments)
        assert len(result["content"][0]["text"].encode()) <= 48 * 1024, name
        return result

    def full_text(self, result):
        """Of a truncated result."""
        [name] = re.findall(r"read_result with the id (\w+)", result["content"][0]["text"])
        parts = [{"next": 0, "text": ""}]
        while parts[-1]["next"] is not None:
            parts.append(self.use("read_result", id=name, offset=parts[-1]["next"])["structuredContent"])
        return "".join(part["text"] for part in parts)

    def close(self):
        self.process.kill()
        self.process.wait(30)
        self.process.stdin.close()
        self.process.stdout.close()


class OneNode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = Node(services={"bench": {"main.py": BENCH}, "flow": FLOW}, env=NO_REDIS)
        cls.addClassCleanup(cls.node.close)
        for service in ("bench", "flow"):
            cls.node.wait_service(service, lambda entry: entry["status"] == "running")
        until(lambda: "flow-copy" in cls.names(cls.list("viewer")), "the tools of the services")

    # ---- requests without the official client

    @classmethod
    def send(cls, method, params=None, role="viewer", headers=None, **members):
        body = {"jsonrpc": "2.0", "id": 1, "method": method, **members}
        if params is not None:
            body["params"] = params
        return cls.node.post("/mcp", body, role, headers=headers)

    @classmethod
    def list(cls, role):
        return cls.send("tools/list", role=role).json["result"]["tools"]

    @staticmethod
    def names(tools):
        return [tool["name"] for tool in tools]

    def assistant(self, role="viewer"):
        assistant = Assistant.over_http(self.node, self.node.token(role))
        self.addCleanup(assistant.close)
        assistant.call("connect")
        return assistant

    # ---- the official client

    def test_the_official_client_connects(self):
        assistant = Assistant.over_http(self.node, self.node.token("viewer"))
        self.addCleanup(assistant.close)
        connected = assistant.call("connect")
        self.assertEqual(connected["protocol"], "2025-11-25")
        self.assertEqual(connected["server"]["name"], "p2p_admin")
        self.assertRegex(connected["session"], "^[0-9a-f]{32}$")
        self.assertEqual(assistant.call("ping"), {})

    def test_a_client_without_a_token_is_told_so(self):
        assistant = Assistant.over_http(self.node, "")
        self.addCleanup(assistant.close)
        self.assertEqual(assistant.try_call("connect")["error"]["code"], 401)
        refused = self.node.request("POST", "/mcp", {"jsonrpc": "2.0", "id": 1, "method": "ping"})
        self.assertEqual(refused.status, 401)
        self.assertIn("Bearer", refused.headers["www-authenticate"])

    def test_tools_are_the_methods_that_the_role_permits(self):
        tools = {tool["name"]: tool for tool in self.assistant().call("listTools")["tools"]}
        self.assertIn("system-ping", tools)
        self.assertNotIn("bench-restart", tools)
        self.assertNotIn("broadcast", tools)
        add = tools["bench-add"]
        self.assertEqual(add["description"], "Adds")
        self.assertEqual(add["inputSchema"]["required"], ["a"])
        self.assertTrue(add["annotations"]["readOnlyHint"])
        self.assertFalse(tools["bench-greet"]["annotations"]["readOnlyHint"])
        self.assertIn("bench-restart", self.names(self.assistant("operator").call("listTools")["tools"]))

    def test_results_are_structured_when_they_are_objects(self):
        assistant = self.assistant()
        assistant.call("listTools")  # from now on the client compares results with their schemas
        result = assistant.use("bench-add", a=2, b=3)
        self.assertEqual(result["structuredContent"], {"sum": 5})
        self.assertEqual(json.loads(result["content"][0]["text"]), {"sum": 5})
        self.assertTrue(assistant.use("system-get_system_info")["structuredContent"]["hostname"])
        self.assertEqual(assistant.use("bench-greet", name="you")["content"], [{"type": "text", "text": "Hello, you"}])

    def test_a_failed_method_is_a_result_and_an_unknown_tool_an_error(self):
        assistant = self.assistant()
        assistant.call("listTools")
        failed = assistant.use("bench-fail")
        self.assertTrue(failed["isError"])
        self.assertIn("out of paper", failed["content"][0]["text"])
        broken = assistant.use("bench-check")
        self.assertEqual((broken["isError"], broken["structuredContent"]), (True, {"broken": "tray 2"}))
        wrong = assistant.use("bench-add", a="two")
        self.assertTrue(wrong["isError"])
        self.assertIn("a", wrong["content"][0]["text"])
        forbidden = assistant.use("bench-restart")
        self.assertIn("needs role operator", forbidden["content"][0]["text"])
        unknown = assistant.try_call("callTool", name="bench-ad")["error"]
        self.assertEqual(unknown["code"], -32602)
        self.assertIn("bench-ad", unknown["message"])

    def test_a_truncated_result_can_be_read_whole(self):
        assistant = self.assistant("operator")
        self.assertEqual(assistant.full_text(assistant.use("bench-greet", name=LONG_LINE)), f"Hello, {LONG_LINE}")
        result = assistant.use("broadcast", tool="bench-greet", arguments={"name": LONG_LINE})
        short = result["structuredContent"]
        self.assertEqual((short["truncated"]["members"], short["success_count"]), (["results"], 1))
        self.assertEqual(json.loads(assistant.full_text(result))["results"][0]["result"], f"Hello, {LONG_LINE}")
        as_viewer = self.send("tools/call", {"name": "read_result", "arguments": {"id": short["truncated"]["id"]}})
        self.assertTrue(as_viewer.json["result"]["isError"])

    def test_input_schemas_are_complete_without_references(self):
        schemas = {tool["name"]: tool["inputSchema"] for tool in self.list("admin")}
        self.assertNotIn("$ref", json.dumps(schemas))
        self.assertIn("array", schemas["start_job"]["properties"]["select"]["properties"]["nodes"]["type"])

    def test_progress_is_sent_to_a_client_that_wants_it(self):
        assistant = self.assistant()
        copied = assistant.call("callToolWithProgress", name="flow-copy")
        self.assertEqual(copied["result"]["content"][0]["text"], "7")
        self.assertEqual(copied["progress"][0], {"progress": 0.25, "total": 1, "message": "step 1"})
        counted = assistant.call("callToolWithProgress", name="flow-count", arguments={"to": 3})
        self.assertEqual(counted["result"]["content"][0]["text"], "[1,2,3]")
        self.assertEqual([report["message"] for report in counted["progress"]], ["1", "2", "3"])
        self.assertEqual(assistant.use("flow-count", to=3)["content"][0]["text"], "[1,2,3]")

    def test_a_stream_without_an_end_is_stopped_at_the_limit(self):
        endless = self.assistant().call("callToolWithProgress", name="flow-endless")
        self.assertTrue(endless["result"]["isError"])
        self.assertIn("larger than 16 MiB", endless["result"]["content"][0]["text"])

    def test_a_call_ends_when_the_assistant_goes(self):
        assistant = self.assistant()
        assistant.process.stdin.write(b'{"call": "callTool", "parameters": {"name": "flow-wait"}}\n')
        assistant.process.stdin.flush()
        until(lambda: self.node.call("flow/get_waiting") == 1, "the call runs")
        assistant.process.kill()
        until(lambda: self.node.call("flow/get_waiting") == 0, "the call has ended")

    def test_an_assistant_cancels_its_own_call_only(self):
        token = self.node.token("viewer")
        assistants = [Assistant.over_http(self.node, token) for _ in range(2)]
        for assistant in assistants:  # their requests have the same id
            self.addCleanup(assistant.close)
            assistant.call("connect")
            assistant.call("startTool", name="flow-wait")
        for waiting, assistant in zip((2, 1), reversed(assistants)):
            until(lambda: self.node.call("flow/get_waiting") == waiting, "the calls run")
            assistant.try_call("stopTool")
        until(lambda: self.node.call("flow/get_waiting") == 0, "the calls have ended")

    # ---- the stateless revision

    def test_the_official_client_speaks_the_stateless_revision_over_http_and_through_the_command(self):
        env = {**environment(self.node.folders), "MCP_REVISION": "2026-07-28"}
        for server in ((f"http://127.0.0.1:{self.node.port}/mcp", self.node.token("viewer")),
                       (str(PROGRAM), "mcp", "--coord", f"127.0.0.1:{self.node.port}")):
            with self.subTest(server=server[0]):
                assistant = Assistant(*server, env=env)
                self.addCleanup(assistant.close)
                self.assertEqual(assistant.call("connect")["server"]["name"], "p2p_admin")
                self.assertIn("bench-add", self.names(assistant.call("listTools")["tools"]))
                self.assertEqual(assistant.use("bench-add", a=2)["structuredContent"], {"sum": 3})
                self.assertTrue(assistant.use("bench-fail")["isError"])
                self.assertEqual(assistant.call("callToolWithProgress", name="flow-copy")["progress"][0]["message"], "step 1")
                assistant.call("startTool", name="flow-wait")
                until(lambda: self.node.call("flow/get_waiting") == 1, "the call runs")
                assistant.try_call("stopTool")
                until(lambda: self.node.call("flow/get_waiting") == 0, "the call has ended")

    def test_a_stateless_request_must_agree_with_its_headers(self):
        def send(method="tools/call", revision="2026-07-28", capabilities={}, **changed):
            meta = {"io.modelcontextprotocol/protocolVersion": revision,
                    "io.modelcontextprotocol/clientCapabilities": capabilities}
            headers = {"MCP-Protocol-Version": revision, "Mcp-Method": method, "Mcp-Name": "system-ping"}
            headers |= {name.replace("_", "-"): value for name, value in changed.items()}
            response = self.send(method, {"name": "system-ping", "_meta": meta}, headers=headers)
            return response.status, response.json.get("error", {}).get("code") or response.json["result"]["resultType"]

        self.assertEqual(send(Mcp_Name="=?base64?c3lzdGVtLXBpbmc=?="), (200, "complete"))
        self.assertEqual(send(Mcp_Name="bench-add"), (400, -32020))
        self.assertEqual(send(Mcp_Method="tools/list"), (400, -32020))
        self.assertEqual(send(MCP_Protocol_Version="2025-11-25"), (400, -32020))
        self.assertEqual(send(revision="2099-01-01"), (400, -32022))
        self.assertEqual(send(capabilities=None), (400, -32602))
        self.assertEqual(send("ping"), (404, -32601))

    # ---- the same through p2p_admin mcp

    def through_command(self, *words):
        command = [str(PROGRAM), "mcp", "--coord", f"127.0.0.1:{self.node.port}", *words]
        assistant = Assistant(*command, env=environment(self.node.folders))
        self.addCleanup(assistant.close)
        assistant.call("connect")
        return assistant

    def test_the_command_needs_no_token_and_gives_the_least_role(self):
        assistant = self.through_command()
        tools = self.names(assistant.call("listTools")["tools"])
        self.assertIn("system-ping", tools)
        self.assertNotIn("bench-restart", tools)
        self.assertEqual(assistant.use("bench-add", a=2)["structuredContent"], {"sum": 3})
        copied = assistant.call("callToolWithProgress", name="flow-copy")
        self.assertEqual((copied["result"]["content"][0]["text"], copied["progress"][0]["message"]), ("7", "step 1"))
        self.assertTrue(self.through_command("--role", "operator").use("bench-restart")["structuredContent"]["restarted"])

    def test_the_command_runs_tools_at_once_and_cancels_them(self):
        assistant = self.through_command()
        assistant.call("startTool", name="flow-wait")
        until(lambda: self.node.call("flow/get_waiting") == 1, "the call runs")
        self.assertEqual(assistant.use("bench-add", a=2)["structuredContent"], {"sum": 3})
        self.assertIn("no longer needed", assistant.try_call("stopTool")["error"]["message"])
        until(lambda: self.node.call("flow/get_waiting") == 0, "the call has ended")

    def test_the_command_hears_the_assistant_while_as_many_tools_run_as_may(self):
        command = [str(PROGRAM), "mcp", "--coord", f"127.0.0.1:{self.node.port}"]
        process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=environment(self.node.folders)
        )
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.wait, 30)
        self.addCleanup(process.kill)

        def send(method, params=None, **members):
            message = {"jsonrpc": "2.0", **members, "method": method, "params": params or {}}
            process.stdin.write(json.dumps(message).encode() + b"\n")
            process.stdin.flush()

        def receive():
            return json.loads(read_line(process.stdout.fileno(), 60))

        for number in range(32):
            send("tools/call", {"name": "flow-wait"}, id=number)
        until(lambda: self.node.call("flow/get_waiting") == 32, "all calls run")
        for number in range(100, 103):  # these wait
            send("tools/call", {"name": "bench-add", "arguments": {"a": number}}, id=number)
        send("ping", id="ping")
        self.assertEqual(receive(), {"jsonrpc": "2.0", "id": "ping", "result": {}})
        send("notifications/cancelled", {"requestId": 101})
        send("notifications/cancelled", {"requestId": 17})
        self.assertEqual([receive()["id"] for _ in range(2)], [100, 102])
        until(lambda: self.node.call("flow/get_waiting") == 31, "one call has ended")
        process.stdin.close()
        process.stdout.close()
        until(lambda: self.node.call("flow/get_waiting") == 0, "the others end with the assistant")

    def test_the_command_says_why_it_reaches_no_node(self):
        request = b'{"jsonrpc": "2.0", "id": 7, "method": "ping"}\n'
        command = [str(PROGRAM), "mcp", "--coord", f"127.0.0.1:{free_ports(1)[0]}"]
        done = subprocess.run(
            command, input=request, capture_output=True, env=environment(self.node.folders), timeout=60, check=True
        )
        answer = json.loads(done.stdout)
        self.assertEqual(answer["id"], 7)
        self.assertIn("does not respond", answer["error"]["message"])

    # ---- what no official client sends

    def test_calls_are_recorded_as_all_others(self):
        def runs():
            return [row["outcome"] for row in self.node.audit() if row["object"] == f"bench/restart@{self.node.id}"]

        before = runs()
        self.send("tools/call", {"name": "bench-restart"}, role="operator")
        until(lambda: runs() == [*before, "ok"], lambda: f"the run in the audit log: {runs()}")

    def test_each_message_counts_as_one_request(self):
        for tool, role in (("list_nodes", "viewer"), ("broadcast", "viewer"), ("broadcast", "operator")):
            before = self.node.metric("p2p_http_requests_total", route="/mcp")
            self.send("tools/call", {"name": tool, "arguments": {"tool": "system-ping"}}, role)
            self.assertEqual(self.node.metric("p2p_http_requests_total", route="/mcp") - before, 1, (tool, role))

    def test_versions_are_negotiated(self):
        for wanted, given in (("2025-06-18", "2025-06-18"), ("2031-01-01", "2025-11-25"), (None, "2025-11-25")):
            result = self.send("initialize", {"protocolVersion": wanted}).json["result"]
            self.assertEqual(result["protocolVersion"], given)
        old = self.send("ping", headers={"MCP-Protocol-Version": "2024-11-05"})
        self.assertEqual(old.status, 400)

    def test_messages_that_are_no_requests(self):
        note = self.node.post("/mcp", {"jsonrpc": "2.0", "method": "notifications/initialized"}, "viewer")
        self.assertEqual((note.status, note.body), (202, b""))
        for body, code in (
            (b"{", -32700),
            (b"[]", -32600),
            ({"id": 1, "method": "ping"}, -32600),
            ({"jsonrpc": "2.0", "id": None, "method": "ping"}, -32600),
            ({"jsonrpc": "2.0", "id": 1, "result": {}}, -32600),
            ({"jsonrpc": "2.0", "id": 1, "method": "ping", "params": []}, -32602),
        ):
            refused = self.node.post("/mcp", body, "viewer")
            self.assertEqual((refused.status, refused.json["error"]["code"]), (400, code), body)
        self.assertEqual(self.send("resources/list").json["error"]["code"], -32601)
        self.assertEqual(self.send("tools/call", {"name": 3}).json["error"]["code"], -32602)
        self.assertEqual(self.send("tools/list", {"cursor": "?"}).json["error"]["code"], -32602)
        self.assertEqual(self.node.get("/mcp").status, 405)

    def test_pages_of_other_sites_are_refused(self):
        self.assertEqual(self.send("ping", headers={"Origin": "https://example.com"}).status, 403)
        own = f"http://127.0.0.1:{self.node.port}"
        self.assertEqual(self.send("ping", headers={"Origin": own}).status, 200)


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
        self.assertTrue(assistant.use("system-ping", _node="web-9")["isError"])

        rows = assistant.use("broadcast", tool="system-ping")["structuredContent"]["results"]
        self.assertEqual({row["node_id"]: row["outcome"] for row in rows}, {first.id: "ok", second.id: "ok"})
        rows = assistant.use("broadcast", tool="system-ping", nodes=["worker-*"])["structuredContent"]["results"]
        self.assertEqual([row["node_id"] for row in rows], [second.id])
        self.assertFalse(assistant.use("broadcast", tool="system-ping").get("isError"))
        self.assertTrue(assistant.use("broadcast", tool="system-ping", nodes=["nobody-*"])["isError"])
        empty = assistant.use("broadcast", tool="system-ping", nodes=[])
        self.assertTrue(empty["isError"])
        self.assertIn("the list is empty", empty["content"][0]["text"])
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
            plan = self.works("plan_job", **{kind: work})
            self.assertEqual((plan["kind"], plan["batches"]), (kind, [[self.node.id]]))
        self.works("plan_job", reboot={}, force=True)
        for option in ("keep_available", "ignore_services"):
            self.assertTrue(self.works("plan_job", reboot={}, **{option: True})[option])
        self.works("plan_job", patch={"reboot": True}, wait_jobs=True)
        self.fails("dry_run: unknown", "plan_job", command=touch, dry_run=False)
        self.fails("runs nothing", "plan_job", upgrade={"packages": ["a" * 64], "check": True})
        for name, value in (("nodes", ["web"]), ("stdin", True), ("wait_ms", 50001), ("wait_ms", "1"), ("batch", [])):
            self.fails(name, "start_job", command=touch, **{name: value})
        self.fails("id: this argument is required", "cancel_job")
        self.fails("no job", "follow_job", id="../{id}?follow=1")
        self.fails("state: expected", "list_jobs", state="done&limit=1")
        self.fails("the list is empty", "list_facts", node=[])
        self.assertEqual((self.works("list_jobs")["total"], self.mark.exists()), (0, False))

    def test_a_failed_job_is_retried_until_it_has_succeeded(self):
        request = {"command": f"echo run >>{self.mark}; test $(wc -l <{self.mark}) = 2", "key": "once"}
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
        self.assistant.call("startTool", name="start_job", arguments={"command": f"echo $$ >{self.mark}; exec sleep 600"})
        until(lambda: self.mark.exists() and self.mark.read_text(), "the command runs")
        self.assistant.try_call("stopTool")
        job = self.works("list_jobs", state="running")["jobs"][0]["job_id"]
        self.fails("still running", "follow_job", id=job, wait_ms=100)
        self.assertEqual(self.works("cancel_job", id=job, dry_run=True)["status"], "running")
        self.assertEqual(self.works("cancel_job", id=job)["status"], "cancelled")
        until(lambda: not os.path.exists(f"/proc/{int(self.mark.read_text())}"), "the command has ended")
        self.fails("cancelled", "follow_job", id=job)

    def test_a_node_that_stops_ends_the_wait_and_names_the_job(self):
        self.fails("Job ", "start_job", command=f"kill {self.node.process.pid}; exec sleep 600", wait_ms=50000)
        self.assertEqual(self.node.wait(), 0)

    def test_pages_of_output_have_each_line_once(self):
        pages = [self.works("start_job", command="seq 1500")]
        self.assertIn("remaining output", pages[0]["summary"])
        while pages[-1]["more_output"]:
            pages.append(self.works("follow_job", id=pages[0]["job_id"], after=pages[-1]["next"]))
        self.assertEqual([int(row["text"]) for page in pages for row in page["output"]], list(range(1, 1501)))
        self.assertLess(max(len(json.dumps(page)) for page in pages), 40000)

        self.mark.write_text(f"first\n{LONG_LINE}\nlast\n")
        pages = [self.works("start_job", command=f"cat {self.mark}")]
        while pages[-1]["more_output"]:
            pages.append(self.works("follow_job", id=pages[0]["job_id"], after=pages[-1]["next"]))
        self.assertEqual("".join(row["text"] + "\n" * ("continues" not in row) for page in pages for row in page["output"]),
                         self.mark.read_text())
        self.fails("after", "follow_job", id=pages[0]["job_id"], after="1:x")

    def test_roles_and_scopes_are_those_of_the_routes(self):
        names = self.READING | self.CHANGING
        self.assertEqual({name for name in names if self.tools[name]["annotations"]["readOnlyHint"]}, self.READING)
        job = self.works("start_job", command="true")["job_id"]
        for role, more, text in (("operator", {}, "admin role"), ("admin", {"scopes": ["read:cluster"]}, "scope")):
            self.connect(role, **more)
            self.assertEqual(self.tools.keys() & {*names, "system-retry_job", "list_facts"}, {"list_facts"})
            self.fails(text, "start_job", command=f"touch {self.mark}")
            for tool in ("follow_job", "cancel_job", "retry_job"):
                self.fails(text, tool, id=job)
        self.connect("admin", scopes=["admin:broadcast", "rpc:system/service_action"])
        self.fails("scope", "start_job", command=f"touch {self.mark}")
        self.fails("scope", "follow_job", id=job)
        self.assertFalse(self.mark.exists())
        self.works("start_job", unit={"name": "shop", "action": "stop"})
        self.assertRegex(self.mark.with_suffix(".units").read_text(), "stop.*shop")

    def test_a_machine_that_is_off_makes_results_errors(self):
        worker = self.worker(self.node)
        self.wait_all_see([self.node, worker])
        until(lambda: not self.assistant.use("list_facts").get("isError"), "the facts are known", 60)
        [machine] = self.works("list_facts", keys="os.id", node=[worker.id])["machines"]
        self.assertEqual(list(machine["facts"]), ["os.id"])
        self.assertIn("os.id", [row["key"] for row in self.works("list_fact_keys", where=["os.id!=no such"])["keys"]])
        worker.stop()
        self.wait_status(self.node, worker, "left")
        self.fails(worker.id, "broadcast", tool="system-ping")
        self.fails(worker.id, "list_facts")
        self.fails(worker.id, "list_jobs")
        for tool in ("plan_job", "start_job"):
            self.fails(f"Off: {worker.id}", tool, command="true")

    def test_an_unknown_outcome_is_an_error_also_when_nothing_is_retried(self):
        command = f"touch {self.mark}; while test -e {self.mark}; do sleep 0.1; done"
        job = self.fails("still running", "start_job", command=command, wait_ms=0)["job_id"]
        until(self.mark.exists, "the command runs")
        self.kill(self.node)
        self.mark.unlink()
        self.node = self.coordinator(port=self.node.port)
        self.connect("admin")
        self.fails("Outcome unknown", "follow_job", id=job)
        self.assertIsNone(self.fails("Not retried", "retry_job", id=job)["job_id"])


if __name__ == "__main__":
    unittest.main()

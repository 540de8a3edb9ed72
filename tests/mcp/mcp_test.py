"""POST /mcp with the official client, and with requests that no official client sends."""

import json
import subprocess
import unittest

from mcp_kit import LONG_LINE, NO_REDIS, Assistant
from testbed.local.node import PROGRAM, Node, environment
from testbed.wire import free_ports, read_line, until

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
        self.assertIn("bench: unexpected exception", failed["content"][0]["text"])
        self.assertIn("out of paper", self.assistant("admin").use("bench-fail")["content"][0]["text"])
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


if __name__ == "__main__":
    unittest.main()

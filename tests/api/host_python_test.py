"""Python services: written for the first implementation or for this one, called and calling others."""

import contextlib
import json
import subprocess
import unittest

from stream_kit import EVENTS, LINES, Reading
from testbed.local import node as harness
from testbed.local.hosts import python_service
from testbed.local.node import Folders, Node, NodeCase
from testbed.wire import LOOP, until

TEMPLATE = '''\
from service_framework import BaseService, service_method

class Run(BaseService):
    SERVICE_NAME = "my_service"
    
    def __init__(self, service_name: str, proxy_client=None):
        super().__init__(service_name, proxy_client)
        self.info.description = "My custom service"
        self.info.dependencies = ["system"]
    
    async def initialize(self):
        # Инициализация сервиса
        pass
    
    async def cleanup(self):
        # Очистка ресурсов
        pass
    
    @service_method(description="Public API method", public=True)
    async def my_method(self, param: str) -> dict:
        # Вызов другого сервиса
        system_info = await self.proxy.system.get_system_info()
        
        return {
            "param": param,
            "hostname": system_info.get("hostname"),
            "service": self.service_name
        }
'''  # noqa: W293 (the blanks belong to the text)

MEMBERS = """
    @method()
    async def who(self) -> dict:
        caller = context().caller
        return {"user": caller.user, "role": caller.role, "node": self.node_id, "trace": context().trace_id}

    @method()
    async def ways(self, node: str) -> dict:
        twin = self.proxy.twin
        one = {
            "name": await twin.who(),
            "coordinator": await twin.coordinator.who(),
            "id": await twin[node].who(),
            "role": await twin["role:worker"].who(),
            "own": await twin.as_service().who(),
        }
        many = {"all": await twin.all().who(), "workers": await twin.all("role:worker").who()}
        nodes = {way: answer["node"] for way, answer in one.items()}
        nodes |= {way: sorted(answer.result["node"] for answer in answers) for way, answers in many.items()}
        return {"nodes": nodes, "users": {way: answer["user"] for way, answer in one.items()}}

    @method()
    async def both(self, selector: str, options: dict, node: str = "") -> list:
        twins = self.proxy.twin.all(selector, **options)
        return [answer.node_id for answer in await (twins[node] if node else twins).who()]

    @method()
    async def explain(self) -> dict:
        return await self.proxy.twin.coordinator.who.explain()

    @method()
    async def add(self, a: int, b: int = 10, more: list[int] = [], at: Optional[Point] = None) -> int:
        return a + b + sum(more)

    @method()
    async def status(self) -> str:
        return "a word of BaseService"

    @method()
    async def divide(self, by: int) -> float:
        return 1 / by

    @method()
    async def refuse(self):
        raise RpcError(Errc.conflict, "taken already", {"holder": "another"})

    @method()
    async def odd(self) -> Any:
        return {"rows": [1, object()]}

    @method()
    async def say(self, text: str):
        self.counter("said").add()
        self.gauge("length").set(len(text))
        self.logger.warning("says %s", text, extra={"job": 3})
        print("prints", text)

    @method(stream=True)
    async def count(self, to: int):
        for i in range(to):
            yield {"number": i}

    @method(stream=True)
    def tick(self, to: int):
        yield from range(to)

    @method(stream=True)
    async def wait(self):
        yield 1
        try:
            await asyncio.Event().wait()
        finally:
            self.counter("left").add()

    @method()
    async def hold(self):
        self.progress(0.5)
        try:
            await asyncio.Event().wait()
        finally:
            self.counter("left").add()

    @method(stream=True)
    async def break_off(self):
        yield 1
        raise RuntimeError("the pipe broke")

    @method()
    async def copy(self) -> str:
        for i in (1, 2, 3):
            self.progress(i / 4, f"step {i}")
            await asyncio.sleep(0.05)
        return "copied"
"""
POINT = """
@dataclass
class Point:
    x: int
    y: int = 0
"""

# The same in C++, to compare the responses.
TWIN = r"""
#include <optional>

#include <p2p/service.hpp>
using namespace p2p;
class Run : public BaseService {
 public:
  struct Who { std::string user, role, node, trace; };
  SERVICE_METHOD(who, (), public = true, role = "viewer", idempotent = true);
  Task<Who> who() {
    const Context& context = co_await this_call();
    co_return Who{std::string(context.caller.user), std::string(role_name(context.caller.role)),
                  std::string(node_id()), context.trace_id()};
  }
  SERVICE_METHOD(ask, (service, method, args = {}), public = true, role = "viewer");
  Task<Value> ask(std::string service, std::string method, Value args) {
    co_return co_await proxy[service][method](std::move(args));
  }
  SERVICE_METHOD(sum, (to), public = true, role = "viewer");
  Task<std::int64_t> sum(std::int64_t to) {
    std::int64_t sum = 0;
    auto items = proxy["snake"]["tick"].stream("to"_a = to);
    while (auto item = co_await items.next()) sum += item->as_int();
    co_return sum;
  }
  struct Point { std::int64_t x; std::int64_t y = 0; };
  SERVICE_METHOD(add, (a, b = 10, more = [], at = null), public = true, role = "viewer");
  std::int64_t add(std::int64_t a, std::int64_t b, std::vector<std::int64_t> more, std::optional<Point> at) {
    for (const std::int64_t one : more) a += one;
    return a + b;
  }
};
EXPORT_SERVICE(Run)
"""
SNAKE = python_service(MEMBERS, POINT)
DONE = {"result": None, "error": None, "id": "req1"}


class Template(NodeCase):
    services = {"my_service": {"main.py": TEMPLATE}}

    def test_the_documented_template_runs_unchanged(self):
        self.assertEqual(len(TEMPLATE.encode()), 917, "an editor has trimmed it: its empty lines have blanks")
        answer = self.node.call("my_service/my_method", {"param": "x"})
        hostname = self.node.call("system/get_system_info")["hostname"]
        self.assertEqual(answer, {"param": "x", "hostname": hostname, "service": "my_service"})
        entry = self.node.service("my_service")
        self.assertEqual((entry["status"], entry["language"], entry["isolation"]), ("running", "python", "process"))
        self.assertEqual(entry["info"]["description"], "My custom service")
        self.assertEqual(entry["info"]["dependencies"], ["system"])
        self.assertIn("my_service/my_method", self.node.get("/debug/registry").json["registered_methods"])


# Written for the first implementation: no public=, and another name than its folder has.
VETERAN = """
from layers.service import BaseService, service_method

class Run(BaseService):
    SERVICE_NAME = "named"

    @service_method(description="Adds")
    async def add(self, a: int, b: int) -> int:
        return a + b

    @service_method(description="Secret", public=False)
    async def hide(self) -> int:
        return 1

    @service_method(description="Where it runs", public=True)
    async def where(self) -> list:
        config = self.context.config
        return [config.node_id, config.coordinator_mode, config.port, await self.proxy.veteran.hide()]

    @service_method(description="Starts the job")
    async def start(self, name: str = "") -> str:
        return "started"

    @service_method(description="Deletes old rows")
    async def cleanup(self, days: int) -> int:
        return days

    @service_method(description="The node runs this one")
    async def initialize(self) -> None:
        self.runs = "once"
""" + "".join(
    f"""
    @service_method(description="Has a name that the framework uses")
    async def {name}(self) -> str:
        return self.runs
"""
    for name in ("stop", "status", "health", "name", "info", "metrics", "reload")
)


class FirstImplementation(NodeCase):
    services = {"veteran": {"main.py": VETERAN}}

    def test_operators_can_call_its_methods_by_both_names(self):
        for name in ("named", "veteran"):
            self.assertEqual(self.node.call(f"{name}/add", {"a": 1, "b": 2}), 3)
            self.assertEqual(self.node.call(f"{name}/ping")["service"], "named")
            self.assertEqual(self.node.rpc(f"{name}/hide").status, 404)
        self.assertEqual(self.node.call("named/where"), [self.node.id, True, self.node.port, 1])
        self.assertEqual(self.node.rpc("veteran/add", {"a": 1, "b": 2}, role="viewer").status, 403)

    def test_its_methods_may_have_names_of_the_framework_unless_the_node_calls_them_itself(self):
        self.assertEqual(self.node.call("named/start"), "started")
        self.assertEqual(self.node.call("named/cleanup", {"days": 3}), 3)
        for name in ("stop", "status", "health", "name", "info", "metrics", "reload"):
            self.assertEqual(self.node.call("named/" + name), "once", name)
        self.assertEqual(self.node.rpc("named/initialize").status, 404)

    def test_other_nodes_can_call_it_by_both_names(self):
        folders = self.node.folders
        (folders.path / "none").mkdir()
        args = ["--state-dir", folders.state, "--services-dir", folders.path / "none"]
        args += ["--coord", f"{LOOP}:{self.node.port}"]
        worker = Node("worker", folders=folders, flags=False, args=args)
        self.addCleanup(worker.close)
        for name in ("named", "veteran"):
            add = {"a": 1, "b": 2}
            answer = until(lambda: (worker.rpc(f"{name}/add", add).json or {}).get("result"), "the worker knows it")
            self.assertEqual(answer, 3)


CHATTY = """
import logging
from service_framework import BaseService, service_method

logging.basicConfig(level=logging.DEBUG, format="%(asctime)s %(message)s")

class Run(BaseService):
    @service_method(description="Logs", public=True)
    async def say(self) -> None:
        self.logger.debug("a detail")
        logging.getLogger("jobs").info("a job")
        self.logger.info("the end")
"""


class OwnLogging(unittest.TestCase):
    def test_lines_of_the_levels_that_a_service_sets_reach_the_log_once(self):
        node = Node(services={"chatty": {"main.py": CHATTY}}, verbose=False)
        self.addCleanup(node.close)
        node.wait_call("chatty/say")
        log = until(lambda: "the end" in node.log() and node.log(), "it is logged")
        self.assertEqual([log.count(line) for line in ("a detail", "a job", "the end")], [1, 1, 1], log)


class ManyStarts(unittest.TestCase):
    def test_slow_ones_do_not_hold_up_the_others_and_readyz_tells_how_many_run(self):
        slow = python_service(before='while not os.path.exists("../../go"):\n    time.sleep(0.01)')
        services = {**{f"slow{number}": slow for number in range(5)}, "zealous": python_service()}
        node = Node(services=services, wait=False)
        self.addCleanup(node.close)
        node.wait_call("zealous/pid")
        ready = node.request("GET", "/readyz")
        self.assertEqual(ready.status, 503)
        self.assertIn("2 of 7 running, 0 failed, some are starting", ready.body.decode())
        (node.folders.path / "go").touch()
        node.wait_ready()
        self.assertIn("7 running, 0 failed\n", node.request("GET", "/readyz?verbose").body.decode())


class ByHand(unittest.TestCase):
    def test_a_process_can_be_started_by_hand(self):
        node = Node(services={"debugged": python_service(toml='start = "manual"')})
        self.addCleanup(node.close)
        file = node.folders.state / "nodes" / str(node.port) / "run/debugged.env"
        *variables, command = until(lambda: file.exists() and file.read_text(), "the file is there").splitlines()
        self.assertEqual(file.stat().st_mode & 0o077, 0)
        host = subprocess.Popen(
            ["sh", "-c", command.removeprefix("# ").replace("&& ", "&& exec ")],
            env=dict(line.split("=", 1) for line in variables),
        )
        self.addCleanup(host.wait)
        self.addCleanup(host.kill)
        self.assertEqual(node.wait_call("debugged/pid"), host.pid)


class Calls(unittest.TestCase):
    """Two nodes with the same services, one in Python and its twin in C++."""

    maxDiff = None

    @classmethod
    def setUpClass(cls):
        folders = Folders()
        cls.addClassCleanup(folders.close)
        folders.put("snake", SNAKE)
        folders.put("twin", TWIN)
        cls.first = Node("coordinator", folders=folders)
        cls.addClassCleanup(cls.first.close)
        cls.other = Node("worker", folders=folders, args=["--coord", f"{LOOP}:{cls.first.port}"])
        cls.addClassCleanup(cls.other.close)
        both = sorted([cls.first.id, cls.other.id])
        for node in (cls.first, cls.other):
            until(lambda node=node: sorted(node.get("/methods/snake/who").json["nodes"]) == both, "both know both", 60)

    def test_it_is_called_over_http_from_another_node_and_from_cpp(self):
        for target in (self.first, self.other):
            answer = self.first.rpc("snake/who", target=target.id)
            wanted = {"user": "client", "role": "admin", "node": target.id, "trace": answer.headers["x-trace-id"]}
            self.assertEqual(answer.json["result"], wanted)
        answer = self.first.rpc("twin/ask", {"service": "snake", "method": "who"}, role="viewer")
        wanted = {"user": "client", "role": "viewer", "node": self.first.id, "trace": answer.headers["x-trace-id"]}
        self.assertEqual(answer.json["result"], wanted)

    def test_it_calls_by_name_by_node_by_role_and_all_nodes(self):
        first, other = self.first.id, self.other.id
        answer = self.first.call("snake/ways", {"node": other})
        nodes = {"name": first, "coordinator": first, "id": other, "role": other, "own": first}
        self.assertEqual(answer["nodes"], {**nodes, "all": sorted([first, other]), "workers": [other]})
        users = answer["users"]
        self.assertEqual({users[way] for way in ("name", "coordinator", "id", "role")}, {"client"})
        self.assertEqual(users["own"], f"service:snake@{first}")

    def test_a_broadcast_calls_only_nodes_that_match_all_selectors(self):
        first, other = self.first.id, self.other.id
        for selector in (other, other + "*", "!" + first, "worker", "role:worker"):
            for select in ({"nodes": ["*"]}, {"role": ["worker", "coordinator"]}, {"among": [first, other]}):
                self.assertEqual(self.first.call("snake/both", {"selector": selector, "options": {"select": select}}), [other])
            for more in ({"options": {"select": {"nodes": [first]}}}, {"options": {"select": {"among": [first]}}},
                         {"options": {"target_role": "coordinator"}}, {"options": {}, "node": first}):
                self.assertEqual(self.first.rpc("snake/both", {"selector": selector, **more}).code, "node_not_found", more)
        for select in {}, None, {"nodes": ["!nobody"]}:
            answer = self.first.rpc("snake/both", {"selector": other, "options": {"select": select}})
            self.assertEqual(answer.code, "invalid_params")
        self.assertIn("the selector is empty", str(self.first.rpc("snake/both", {"selector": "", "options": {}}).json))
        untagged = {"selector": "tag:disk=ssd", "options": {"select": {"nodes": ["*"]}}}
        self.assertEqual(self.first.rpc("snake/both", untagged).code, "node_not_found")

    def test_its_methods_may_be_named_like_members_of_the_base_class(self):
        self.assertEqual(self.first.call("snake/status"), "a word of BaseService")
        self.assertEqual(self.first.call("snake/get_service_info")["status"], "running")

    def test_it_can_query_where_a_call_would_run(self):
        self.assertEqual(self.other.call("snake/explain")["chosen"], self.first.id)

    def test_invalid_arguments_are_refused_as_in_cpp(self):
        for wrong in (
            {},
            {"a": "x"},
            {"a": 1.5},
            {"a": True},
            {"a": None},
            {"a": 1, "c": 2},
            {"a": 1, "bb": 2},
            {"b": "x", "more": 3},
            {"a": 1, "more": [1, 2, "x"]},
            {"a": 1, "at": {"x": 1, "y": "x"}},
        ):
            with self.subTest(wrong):
                answers = [self.first.rpc(service + "/add", wrong) for service in ("snake", "twin")]
                told = [json.loads(answer.body.replace(b"snake", b"twin")) for answer in answers]
                for one in told:
                    del one["error"]["data"]["trace_id"]
                self.assertEqual([answer.status for answer in answers], [422, 422])
                self.assertEqual(*told)

    # ---- what goes wrong in it

    def test_an_exception_becomes_the_error_and_its_traceback_is_logged(self):
        answer = self.first.rpc("snake/divide", {"by": 0})
        self.assertEqual((answer.status, answer.code), (500, "method_failed"))
        self.assertEqual(answer.json["error"]["message"], "ZeroDivisionError: division by zero")
        self.assertNotIn(b"main.py", answer.body)
        self.assertNotIn(b"raceback", answer.body)
        logged = lambda: self.first.get("/logs?q=return+1+/+by").json["logs"]
        line = until(logged, "the traceback is in the log")[-1]
        self.assertEqual((line["level"], line.get("trace_id")), ("ERROR", answer.headers["x-trace-id"]))
        self.assertTrue(self.first.get("/logs?q=main.py").json["logs"])

    def test_errors_keep_their_code_between_languages_and_nodes(self):
        for answer in (
            self.first.rpc("snake/refuse"),
            self.first.rpc("snake/refuse", target=self.other.id),
            self.first.rpc("twin/ask", {"service": "snake", "method": "refuse"}),
            self.first.rpc("snake/ask", {"service": "snake", "method": "refuse"}),
        ):
            self.assertEqual((answer.status, answer.code), (409, "conflict"), answer)
            error = answer.json["error"]
            self.assertEqual((error["message"], error["data"]["holder"]), ("taken already", "another"))
        answer = self.first.rpc("snake/ask", {"service": "nobody", "method": "x"})
        self.assertEqual((answer.status, answer.code), (404, "service_not_found"))

    def test_a_result_without_json_form_is_an_error_with_its_position(self):
        answer = self.first.rpc("snake/odd")
        self.assertEqual((answer.status, answer.code), (500, "method_failed"), answer)
        self.assertIn("result.rows[1]", answer.json["error"]["message"])

    # ---- logs, metrics, streams, progress

    def test_its_log_lines_and_metrics_reach_the_node(self):
        answer = self.first.rpc("snake/say", {"text": "hello there"})
        logged = lambda text: until(lambda: self.first.get("/logs?q=" + text).json["logs"], "the line")[-1]
        line = logged("says+hello+there")
        self.assertEqual((line["logger"], line["level"], line["job"]), ("Service.snake", "WARN", 3))
        self.assertEqual(line["trace_id"], answer.headers["x-trace-id"])
        self.assertEqual(logged("prints+hello+there")["level"], "INFO")
        until(lambda: self.first.metric("p2p_service_events_total", service="snake", name="said") == 1, "the counter")
        self.assertEqual(self.first.metric("p2p_service_value", service="snake", name="length"), 11)

    # ---- what comes in pieces

    def test_its_streams_arrive_item_by_item(self):
        for accept in (LINES, EVENTS):
            with Reading(self.first, "snake/count", {"to": 2}, accept=accept) as reading:
                found = reading.lines() if accept == LINES else [document for _, document in reading.events()]
            self.assertEqual(found, [{"item": {"number": 0}}, {"item": {"number": 1}}, DONE])
        for target in (self.first, self.other):
            with Reading(self.first, "snake/tick", {"to": 1000}, target=target.id) as reading:
                self.assertEqual([line["item"] for line in reading.lines()[:-1]], list(range(1000)))
        self.assertEqual(self.first.call("twin/sum", {"to": 1000}), 499500)
        with Reading(self.first, "snake/break_off", role="admin") as reading:
            item, last = reading.lines()
        self.assertEqual((item, last["error"]["message"]), ({"item": 1}, "RuntimeError: the pipe broke"))

    def test_a_client_that_disconnects_cancels_the_method(self):
        left = lambda node: node.metric("p2p_service_events_total", service="snake", name="left")
        nodes = (self.first, self.other)
        with contextlib.ExitStack() as readings:
            for node in nodes:
                for method in ("wait", "hold"):
                    readings.enter_context(Reading(self.first, "snake/" + method, target=node.id)).line()
            self.assertEqual([left(node) for node in nodes], [0, 0])
        until(lambda: [left(node) for node in nodes] == [2, 2], "all of them end")

    def test_it_reports_progress(self):
        with Reading(self.first, "snake/copy") as reading:
            lines = reading.lines()
        # A word may be passed over for a later one.
        self.assertEqual(lines[-2:], [{"progress": {"value": 0.75, "text": "step 3"}}, {**DONE, "result": "copied"}])


if __name__ == "__main__":
    harness.main()

"""One scenario of runbooks, machines and problems gives the same results in all three SDKs, on a node and in the test kits."""

import json
import pathlib
import re
import subprocess
import unittest

import nodejs
from service_framework.testing import Outcome, ServiceHarness
from service_framework.testing_calls import ADMIN_METHODS
from testbed.local import node as harness
from testbed.local.node import Node, NodeCase
from testbed.wire import until

ROOT = pathlib.Path(__file__).resolve().parents[2]

PROBE = """from service_framework import BaseService, Errc, RpcError, cluster, service_method
class Run(BaseService):
    @service_method(public=True)
    async def ask(self, function: str, arguments: dict):
        try:
            return await getattr(cluster, function)(self, **arguments)
        except RpcError as error:
            assert Errc(error.code).name == error.data["code"]
            return {"error": error.data["code"], "reason": error.data.get("reason")}

    @service_method(public=True, timeout=5)
    async def ask_briefly(self, function: str, arguments: dict):
        return await self.ask(function, arguments)

    @service_method(public=True)
    async def refusal(self, node: str):
        system = self.proxy.as_service().system
        try:
            await (system[node] if node else system.all()).execute_command(command="true")
        except RpcError as error:
            return error.message
"""
RUNBOOKS = [
    {"name": "exit", "params": [{"name": "code", "pattern": "[0-9]", "default": "0"}, {"name": "word", "pattern": "[a-z]+"}],
     "job": {"command": "echo first; echo $P2P_PARAM_WORD; exit $P2P_PARAM_CODE", "select": {"nodes": ["off", "web"]}}},
    {"name": "paired", "job": {"command": "sleep 600", "batch": 2}},
    {"name": "slow", "job": {"command": "sleep 600"}}]
WORD = {"word": "done"}


def error(code="invalid_params", reason=None):
    return {"error": code, "reason": reason}


def row(id, status, outcome=None, return_code=None, last_line=None, error=None):
    return {"id": id, "status": status, "outcome": outcome, "return_code": return_code, "last_line": last_line, "error": error}


class Scenario(NodeCase):
    services = {"probe": {"main.py": PROBE}, "probe_cpp": (ROOT / "sdk/cpp/testing/fleet_probe.cpp").read_bytes(),
                "isolated": {"main.py": PROBE, "service.toml": 'isolation = "auto"'}}
    options = {"args": ["--node-id", "ctl"]}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        folders = cls.node.folders
        for name in ("web", "off"):
            worker = Node("worker", folders=folders, flags=False, args=[
                "--node-id", name, "--coord", f"127.0.0.1:{cls.node.port}", "--state-dir", folders.state, "--services-dir", name])
            unittest.addModuleCleanup(worker.close)
            until(lambda: cls.node.rpc("system/ping", target=name).status == 200, f"{name} joins", 60)
        worker.stop()
        until(lambda: "left" in [each["status"] for each in cls.node.get("/cluster/nodes").json["nodes"]], "off leaves", 60)

    def ask(self, function, method="ask", **arguments):
        result = self.send(method, {"function": function, "arguments": arguments})
        is_invalid = isinstance(result, dict) and result.get("error") == "invalid_params"
        return error() if is_invalid else result  # the kits lack the reasons that a node's parser adds

    def start(self, name, **options):
        self.assertIsInstance(id := self.ask("start_runbook", name=name, **options), str)
        return id

    def assert_ends(self, id, status, *rows):
        self.assertEqual(self.ask("job", id=id, wait=60), {
            "id": id, "runbook": "exit", "status": status, "running": False, "ok": status == "done", "nodes": list(rows)})

    def check_machines(self):
        machines = (("ctl", "coordinator", "alive"), ("off", "worker", "left"), ("web", "worker", "alive"))
        self.assertEqual(self.ask("nodes"), [{"id": id, "address": "127.0.0.1", "role": role, "status": status, "labels": {}}
                                             for id, role, status in machines])

    def check_outcomes_and_keys(self):
        done, off = row("web", "done", "ok", 0, "done"), row("off", "unreachable", "not_run")
        self.assert_ends(self.start("exit", nodes=["web"], params=WORD), "done", done)
        self.assert_ends(self.start("exit", nodes=["web"], params={"word": "bad", "code": "3"}), "failed",
                         row("web", "failed", "failed", 3, "bad"))
        id = self.start("exit", nodes=["web", "off"], params=WORD, key="k" * 255)
        self.assert_ends(id, "failed", off | {"error": "not run: the machine is off (left)"}, done)
        self.assertEqual(self.start("exit", nodes=["off", "web"], params=WORD, key="k" * 255), id)
        self.assertEqual(self.ask("start_runbook", name="exit", params=WORD, key="k" * 255), error("conflict"))
        for wait in (-1, 3601):
            self.assertEqual(self.ask("job", id=id, wait=wait), error())

    def check_refusals(self):
        self.assertEqual(self.ask("start_runbook", name="other"), error("forbidden", "not_granted"))
        self.assertEqual(self.ask("job", id="00000000-ctl"), error("not_found"))
        for wrong in ({"nodes": []}, {"nodes": ["web", "ctl"]}, {"nodes": ["web", "absent"]}, {"nodes": ["w*"]}, {"name": "A"},
                      {"params": {}}, {"params": {"word": "a\n"}}, {"params": {"word": "a" * 2049}},
                      {"params": WORD | {"more": "1"}}, {"key": ""}, {"key": "k" * 256}):
            self.assertEqual(self.ask("start_runbook", **{"name": "exit", "params": WORD} | wrong), error(), wrong)

    def check_running_jobs(self, revoke):
        ids = [self.start("paired", nodes=["web"]) for _ in range(2)]
        self.assertEqual(self.ask("start_runbook", name="paired", nodes=["ctl"]), error("conflict"))
        ids += [self.start("slow", nodes=["web"], key=key) for key in "ab"]
        self.assertEqual(self.ask("start_runbook", name="slow"), error("rate_limited", "running"))
        self.assertEqual(self.start("slow", nodes=["web"], key="b"), ids[3])
        job = self.ask("job", "ask_briefly", id=ids[0], wait=3600)
        self.assertEqual(job, job | {"status": "running", "running": True, "ok": False, "nodes": [row("web", "running")]})
        revoke("paired")
        revoke("slow")
        self.assertEqual([self.ask("job", id=id, wait=60)["status"] for id in ids], ["cancelled"] * 4)
        self.assertEqual(self.ask("start_runbook", name="slow"), error("forbidden", "not_granted"))

    def check_problems(self, problems):
        for name, text in (("", "a"), ("a b", "a"), ("a" * 129, "a"), ("a", ""), ("a", "é" * 251)):
            self.assertEqual(self.ask("raise_problem", name=name, text=text), error())
        self.assertEqual(self.ask("clear_problem", name="a b"), error())
        kept, *others = names = ["Az_.:@/-", "a" * 128, *map(str, range(48))]
        self.assertEqual([self.ask("raise_problem", name=name, text="é" * 250) for name in names], [None] * 50)
        self.assertEqual(self.ask("raise_problem", name="more", text="a"), error("conflict"))
        self.assertIsNone(self.ask("raise_problem", name=kept, text="replaced"))
        self.assertEqual([self.ask("clear_problem", name=name) for name in (*others, "more")], [True] * 49 + [False])
        until(lambda: problems() == {kept: "replaced"}, lambda: f"one problem: {problems()}", 30)

    def play(self, send, revoke, problems):
        self.send = send
        self.check_machines()
        self.check_outcomes_and_keys()
        self.check_refusals()
        self.check_running_jobs(revoke)
        self.check_problems(problems)

    def grant(self, services, *names):
        runbooks = [each | {"for": services} for each in RUNBOOKS if each["name"] in names]
        self.assertEqual(self.node.post("/runbooks", {"runbooks": runbooks}).status, 200)

    def play_on_node(self, service):
        def problems():
            _, out, _ = harness.run_program(self.node.folders, "status", "--coord", f"127.0.0.1:{self.node.port}",
                                            env={"P2P_STATE_DIR": str(self.node.folders.state)})
            return dict(re.findall(rf"\b{service} on ctl: (\S+): (.*)", out))
        self.node.wait_service(service, lambda entry: entry["status"] == "running", 300)
        self.grant([service], "exit", "paired", "slow")
        self.play(lambda method, params: self.node.call(f"{service}/{method}", params),
                  lambda name: self.grant([], name), problems)

    def test_the_node_serves_python(self):
        self.play_on_node("probe")

    def test_the_node_serves_cpp(self):
        self.play_on_node("probe_cpp")

    @nodejs.needed
    def test_the_node_serves_nodejs(self):
        self.play_on_node(nodejs.install_probe(self.node))

    @nodejs.needed
    def test_the_kit_serves_nodejs(self):
        with nodejs.probe_in_kit() as send:
            self.play(send, lambda name: send("revoke", name), lambda: send("problems"))

    def test_the_kit_serves_python(self):
        with ServiceHarness(self.node.folders.services / "probe", node_id="ctl") as kit:
            kit.fleet.set_node("ctl", role="coordinator")
            kit.fleet.set_node("web")
            kit.fleet.set_node("off", "left")
            kit.fleet.grant("exit", lambda node, params: Outcome(int(params["code"]), params["word"]), nodes=["off", "web"],
                            params={"code": "[0-9]", "word": "[a-z]+"}, defaults={"code": "0"})
            kit.fleet.grant("paired", batch=2, seconds=600)
            kit.fleet.grant("slow", seconds=600)
            self.play(lambda method, params: kit.call(method, **params), kit.fleet.revoke, lambda: kit.problems)

    def test_the_kit_serves_cpp(self):
        def send(*request):
            print(json.dumps(request), file=kit.stdin, flush=True)
            return json.loads(kit.stdout.readline())
        program = pathlib.Path(harness.PROGRAM).resolve().with_name("p2p_fleet_probe")
        with subprocess.Popen([program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8") as kit:
            self.play(send, lambda name: send("revoke", name), lambda: send("problems"))
        self.assertEqual(kit.returncode, 0)

    def test_the_kits_know_every_admin_method(self):
        methods = self.node.get("/methods?service=system").json["methods"]
        self.assertEqual({each["method"].removeprefix("system/") for each in methods if each["role"] == "admin"}, ADMIN_METHODS)
        self.assertEqual(set(re.findall(r'"(\w+)"', (ROOT / "src/core/model/admin_methods.hpp").read_text())), ADMIN_METHODS)
        listed = re.search("ADMIN_METHODS = `([^`]*)`", (nodejs.SDK / "src/testing_calls.ts").read_text())[1]
        self.assertEqual(set(listed.split()), ADMIN_METHODS)

    def test_the_refusal_of_an_admin_method_points_to_runbooks(self):
        for service in ("probe", "isolated"):
            for node in ("web", "ctl", ""):
                self.assertRegex(self.node.wait_call(f"{service}/refusal", {"node": node}), "--for SERVICE.*start_runbook")


if __name__ == "__main__":
    harness.main()

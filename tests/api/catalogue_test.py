"""Each node lists the services and methods of all nodes, as they are added and removed."""
import hashlib
import json
import re
import shutil
import signal
import time
import unittest

from testbed.local import node as harness
from testbed.local.node import Folders, Node, replace
from testbed.local.tokens import SECRET, signed_for
from testbed.wire import LOOP, until

SHARED = """#include <p2p/service.hpp>
class Run : public p2p::BaseService {
 public:
  SERVICE_METHOD(hello, (NAME), description = "Greets", public = true, role = "viewer", timeout = 7);
  std::string hello(std::string NAME) { return NAME; }
};
EXPORT_SERVICE(Run)
"""


def service(parameter="name"):
    return SHARED.replace("NAME", parameter)


class Catalogue(unittest.TestCase):
    """Nodes of one cluster whose services folders differ."""

    def setUp(self):
        self.folders = Folders()
        self.addCleanup(self.folders.close)

    def node(self, role, *args, services=None):
        """With a services folder of its own."""
        own = Folders()
        self.addCleanup(own.close)
        own.state = self.folders.state
        for name, text in (services or {}).items():
            own.supply(name, text)
        node = Node(role, folders=own, args=args)
        self.addCleanup(node.close)
        return node

    def pair(self, services=None):
        """A coordinator, and a worker that has these services."""
        first = self.node("coordinator")
        worker = self.node("worker", "--coord", f"{LOOP}:{first.port}", services=services)
        return first, worker

    @staticmethod
    def methods(node, query=""):
        return {row["method"]: row for row in node.get("/methods" + query).json["methods"]}

    @staticmethod
    def services(node, query=""):
        return {row["name"]: row for row in node.get("/services" + query).json["services"]}

    def wait_method(self, node, path, fits=lambda row: True):
        return until(lambda: (row := self.methods(node).get(path)) and fits(row) and row,
                     lambda: f"{path}: {self.methods(node).get(path)}\n{node.log()[-3000:]}", 90)

    def row(self, node, other):
        return node.get(f"/cluster/nodes/{other.id}").json

    def test_a_service_is_known_on_other_nodes_until_it_is_removed(self):
        first, worker = self.pair()
        until(lambda: worker.id in self.services(first)["system"]["nodes"], "the worker's catalogue came", 60)
        worker.folders.put("greeter", service())
        worker.wait_call("greeter/hello", {"name": "you"}, "you")
        began = time.monotonic()
        row = self.wait_method(first, "greeter/hello")
        print(f"known on the other node {time.monotonic() - began:.2f} s after it ran", flush=True)
        here = self.methods(worker)["greeter/hello"]
        self.assertEqual(row["nodes"], [worker.id])
        self.assertEqual(row, here, "as its own node shows it")
        listed = self.services(first)["greeter"]
        self.assertEqual((listed["status"], listed["nodes"], listed["methods"]), ("running", [worker.id], 3))
        one, own = (node.get("/methods/greeter/hello").json for node in (first, worker))
        self.assertEqual(one["params_schema"], own["params_schema"])
        self.assertEqual(one["result_schema"], own["result_schema"])
        self.assertEqual(one["statistics"]["calls"], 0)
        self.assertNotIn("greeter", first.get("/local/services").json["services"])
        shutil.rmtree(worker.folders.services / "greeter")
        until(lambda: "greeter/hello" not in self.methods(first), "it is gone on the other node", 60)
        self.assertNotIn("greeter", self.services(first))
        until(lambda: first.get("/methods/greeter/hello").status == 404, "it is unknown once the new catalogue is here", 60)

    def test_a_change_of_services_changes_the_tags_once(self):
        first = self.node("coordinator", "--log-level", "debug")
        worker = self.node("worker", "--coord", f"{LOOP}:{first.port}")
        until(lambda: worker.id in self.services(first)["system"]["nodes"], "the worker's catalogue came", 60)

        def told():
            return len(re.findall(rf"{re.escape(worker.id)} .*has changed its tags or address", first.log()))

        def other_news():  # a busy machine makes a node say that it is not well
            return worker.log().count("Watchdog")

        for change, there in (
            (lambda: worker.folders.put("greeter", service()), True),
            (lambda: shutil.rmtree(worker.folders.services / "greeter"), False),
        ):
            before, others = told(), other_news()
            change()
            until(lambda: ("greeter/hello" in self.methods(first)) == there, "the other node knows", 90)
            changes = told() - before
            self.assertGreaterEqual(changes, 1)
            self.assertLessEqual(changes, 1 + other_news() - others, "names and catalogue travel together")

    def test_a_reload_updates_the_catalogue_on_other_nodes(self):
        first, worker = self.pair({"greeter": service()})
        before = self.wait_method(first, "greeter/hello")
        self.assertEqual(before["parameters"], ["name"])
        hash_before = self.row(first, worker)["catalog"]
        replace(worker.folders.services / "greeter" / "main.cpp", service("whom"))
        self.wait_method(first, "greeter/hello", lambda row: row["parameters"] == ["whom"])
        self.assertNotEqual(self.row(first, worker)["catalog"], hash_before)

    def test_methods_of_a_dead_node_are_not_listed(self):
        first, worker = self.pair({"greeter": service()})
        self.wait_method(first, "greeter/hello")
        worker.signal(signal.SIGKILL)
        worker.process.wait()
        until(lambda: "greeter/hello" not in self.methods(first), "the dead node offers nothing", 60)
        self.assertEqual(self.row(first, worker)["status"], "dead")
        self.assertNotIn(worker.id, self.services(first)["system"]["nodes"])

    def test_nodes_list_the_services_of_others(self):
        first, worker = self.pair({"greeter": service()})
        self.wait_method(first, "greeter/hello")
        row = self.row(first, worker)
        self.assertTrue(row["catalog_known"])
        self.assertRegex(row["catalog"], "^[0-9a-f]{16}$")
        self.assertEqual(row["services"], ["greeter", "system"])
        self.assertEqual(row["service_details"]["greeter"]["methods"], ["get_service_info", "health_check", "hello"])
        self.assertEqual(row["service_details"]["greeter"]["info"]["version"], "1.0.0")
        own = self.row(worker, worker)
        self.assertEqual(own["catalog"], row["catalog"])

    def test_variants_of_a_method_on_different_nodes_are_shown(self):
        first, worker = self.pair({"greeter": service()})
        other = self.node("worker", "--coord", f"{LOOP}:{first.port}", services={"greeter": service("whom")})
        both = sorted([worker.id, other.id])
        row = self.wait_method(first, "greeter/hello", lambda row: sorted(row["nodes"]) == both)
        self.assertEqual(row["variants"], 2)
        only = self.methods(first, f"?node={other.id}")["greeter/hello"]
        self.assertEqual((only["nodes"], only.get("variants")), ([other.id], None))
        self.assertNotIn("greeter/hello", self.methods(first, f"?node={first.id}"))
        self.assertNotIn("variants", self.methods(first)["system/get_system_metrics"])

    def test_a_call_restricted_to_this_node_gets_a_hint_where_the_method_is(self):
        first, worker = self.pair({"greeter": service()})
        self.wait_method(first, "greeter/hello")
        self.assertEqual(first.rpc("greeter/hello", {"name": "you"}).headers["x-p2p-node"], worker.id, "others are passed on")
        answer = first.rpc("greeter/hello", {"name": "you"}, target="local")
        self.assertEqual((answer.status, answer.code), (404, "service_not_found"), answer)
        data = answer.json["error"]["data"]
        self.assertEqual(data["nodes"], [{"node_id": worker.id, "address": LOOP, "port": worker.port}])
        self.assertIn(f"{worker.id} ({LOOP}:{worker.port}) offers it", data["hint"])
        unknown = first.rpc("greeter/nothing", {}, target="local")
        self.assertNotIn("nodes", unknown.json["error"]["data"])
        token = first.token("viewer", scopes=["rpc:greeter/*"])
        narrow = first.request("POST", "/rpc/greeter/hello", {"method": "hello", "id": 1, "target": "local"}, token=token)
        self.assertNotIn("nodes", narrow.json["error"]["data"], "who may not look at the cluster is told nothing of it")

    def test_only_nodes_can_fetch_a_catalogue(self):
        node = self.node("coordinator")
        until(lambda: "catalog" in self.row(node, node), "it has one", 30)
        path = "/peer/catalog/" + self.row(node, node)["catalog"]
        self.assertEqual(node.request("GET", path).status, 401)
        for role in ("viewer", "operator", "admin", "node"):
            self.assertEqual(node.get(path, role=role).status, 401, role)

    def test_nodes_of_earlier_versions_fetch_one_document_and_others_one_for_each_service(self):
        env = {"JWT_SECRET_KEY": SECRET}  # so that the test can sign as a node
        node = Node(folders=self.folders, env=env)
        self.addCleanup(node.close)
        worker = Node("worker", folders=self.folders, env=env, args=("--coord", f"{LOOP}:{node.port}"))
        self.addCleanup(worker.close)
        until(lambda: node.request("GET", "/health").json["active_nodes"] == 2, "the other is a member", 30)
        instance = self.row(node, node)["metadata"]["instance"]

        def ask(path, headers=None):
            return node.request("GET", path, token=signed_for(node, instance, worker.id, "GET", path), headers=headers)

        def fetch(*hashes):
            body = json.dumps({"hashes": hashes}).encode()
            token = signed_for(node, instance, worker.id, "POST", "/peer/catalog", body)
            answer = node.request("POST", "/peer/catalog", body, token=token, headers={"Content-Type": "application/json"})
            self.assertEqual(answer.status, 200, answer)
            return [line for line in answer.body.split(b"\n") if line]

        until(lambda: "catalog" in self.row(node, node), "it has one", 30)
        known = self.row(node, node)["catalog"]
        answer = ask("/peer/catalog/" + known)
        self.assertEqual(answer.status, 200, answer)
        self.assertEqual(hashlib.sha256(answer.body).hexdigest()[:16], known)
        document = json.loads(answer.body)
        self.assertEqual(json.dumps(document, sort_keys=True, separators=(",", ":"), ensure_ascii=False).encode(), answer.body)
        self.assertIn("system", [service["name"] for service in document["services"]])
        again = ask("/peer/catalog/" + known, headers={"If-None-Match": answer.headers["etag"]})
        self.assertEqual(again.status, 304)
        for other in ("0123456789abcdef", "x", known.upper() + "0"):
            self.assertEqual(ask("/peer/catalog/" + other).status, 404, other)
        services = [
            json.dumps({"services": [service], "v": 1}, sort_keys=True, separators=(",", ":"), ensure_ascii=False).encode()
            for service in document["services"]
        ]
        names = [hashlib.sha256(service).hexdigest()[:16] for service in services]
        self.assertEqual(fetch("0123456789abcdef", *names), services, "what it has of the requested documents")
        self.assertEqual(fetch("0123456789abcdef"), [])

    def test_the_command_line_shows_what_other_nodes_offer(self):
        first, worker = self.pair({"greeter": service()})
        self.wait_method(first, "greeter/hello")

        def say(*words):
            return harness.run_program(first.folders, *words, "--coord", f"{LOOP}:{first.port}")

        code, text, _ = say("methods", "greeter.hello")
        self.assertEqual(code, 0)
        self.assertIn(f"on {worker.id}", text)
        self.assertRegex(say("services", "-o", "wide")[1], rf"greeter +running .*{re.escape(worker.id)}")
        self.assertIn("greeter.hello\n", say("methods", "-o", "name")[1])
        code, text, error = say("call", "greeter.hello", "name=you")
        self.assertEqual(code, 0, error)
        self.assertIn(worker.id, error, "where it ran")


if __name__ == "__main__":
    harness.main()

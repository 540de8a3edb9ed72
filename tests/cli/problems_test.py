"""What is wrong on one node is told by every node: GET /cluster/problems, and `status`, `services` and `doctor`."""

import os
import resource
import signal

from session import run
from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.local.hosts import python_service
from testbed.local.node import main
from testbed.wire import LOOP, expect_status, until

HELLO = """
    @service_method(description="Says hello", public=True, role="viewer")
    async def hello(self) -> str:
        return "{}"
"""


class Problems(ClusterCase):
    env = QUICK

    def setUp(self):
        """Two nodes with services of their own."""
        super().setUp()
        self.first = self.coordinator()
        self.others = self.folders.path / "others"
        self.others.mkdir()
        flags = ["--state-dir", self.folders.state, "--services-dir", self.others]
        self.second = self.worker(self.first, flags=False, args=flags, restore_signals=False)  # without SIGXFSZ
        self.wait_all_see([self.first, self.second])

    def put(self, node, name, text):
        """The service with this answer, or with a file that cannot be loaded."""
        folder = (self.others if node is self.second else self.folders.services) / name
        folder.mkdir(exist_ok=True)
        for file, content in python_service(HELLO.format(text) if text else "!").items():
            (folder / (file + "~")).write_text(content)
            (folder / (file + "~")).rename(folder / file)

    def cli(self, node, *words):
        return run(self.folders, *words, env={"P2P_COORD": f"{LOOP}:{node.port}"})

    def problems(self, node):
        response = node.get("/cluster/problems")
        expect_status(response.status == 200, response)
        expect_status({row["outcome"] for row in response.json["nodes"]} == {"ok"}, response.json)
        return response.json["problems"]

    def until_problem(self, fits):
        """The same problem as both nodes tell it."""
        for node in self.first, self.second:
            found = until(
                lambda node=node: next((row for row in self.problems(node) if fits(row)), None),
                lambda node=node: f"{self.problems(node)}\n{self.second.log()[-3000:]}",
            )
        return found

    def test_a_dependency_on_another_node_is_named_with_the_remedy(self):
        needs = "    def __init__(self):\n        super().__init__()\n        self.info.dependencies = ['stock']\n"
        self.folders.put("shop", python_service(needs))
        self.first.wait_log("shop waits for stock")
        self.put(self.second, "stock", "one")
        text = f"stock runs on worker-{self.second.port}, but must run on the same node; deploy stock"
        self.first.wait_log(text)
        for words in ["services"], ["services", "shop"]:
            self.assertIn(text, self.cli(self.first, *words).out)
        self.second.stop()
        self.first.wait_service("shop", lambda entry: entry["step"] == "wait for stock")
        self.put(self.first, "stock", "one")
        self.first.wait_call("shop/pid")

    def test_failed_updates_and_other_files_of_another_node_are_told(self):
        for node in self.first, self.second:
            self.put(node, "shop", "one")
            node.wait_service("shop", lambda entry: entry["status"] == "running")
        self.assertEqual(self.problems(self.first), [])
        self.put(self.second, "shop", "two")
        row = self.until_problem(lambda row: row["kind"] == "versions")
        self.assertEqual(row["service"], "shop")
        self.assertEqual({tuple(version["nodes"]) for version in row["versions"]}, {(self.first.id,), (self.second.id,)})
        self.put(self.second, "shop", None)
        row = self.until_problem(lambda row: row["kind"] == "service")
        self.assertEqual((row["service"], row["status"], row["nodes"]), ("shop", "running", [self.second.id]))
        self.assertIn("main.py", str(row["update"]["reason"]))
        place = f"service shop on {self.second.id} runs its old version because the update failed: "
        more = "p2p_admin services shop"
        for words in ("status",), ("services",), ("doctor",):
            with self.subTest(words):
                shown = self.cli(self.first, *words).out
                self.assertIn(place, shown)
                self.assertIn(more if words == ("services",) else more + "  # service_update_failed", shown)
        self.assertRegex(self.cli(self.first, "status", "--explain").out, r"\nservice_update_failed: .*\n  Fix the new version")
        self.assertIn(("service_update_failed", {"machine": True, "service": "shop"}, 1),
                      [(row["code"], row["scope"], len(row["nodes"]))
                       for row in self.cli(self.first, "status", "-o", "json").json["problems"]])
        events = self.cli(self.first, "events", "--topic", "services", "--since", "1h", "--timeout", "500ms").out
        self.assertRegex(events, rf"{self.second.id} .*shop.*reloaded")
        self.assertRegex(events, rf"{self.second.id} .*shop.*failed")

    def test_the_services_folder_and_the_audit_log_of_another_node_have_problems_too(self):
        (self.others / "main.py").write_text("")
        row = self.until_problem(lambda row: row["kind"] == "folder")
        self.assertEqual(row["nodes"], [self.second.id])
        file = self.folders.state / "nodes" / str(self.second.port) / "audit.jsonl"
        soft, hard = resource.prlimit(self.second.pid, resource.RLIMIT_FSIZE)
        token = self.first.token("viewer"), self.second.token()
        resource.prlimit(self.second.pid, resource.RLIMIT_FSIZE, (file.stat().st_size, hard))
        try:
            self.second.request("POST", "/rpc/system/execute_command", {"params": {"command": "true"}}, token[1])
            response = self.first.request("GET", "/cluster/problems", token=token[0])
            self.assertIn("audit", [row["kind"] for row in response.json["problems"]], response.json)
        finally:
            resource.prlimit(self.second.pid, resource.RLIMIT_FSIZE, (soft, hard))

    def test_a_refused_configuration_is_a_problem_until_the_file_is_corrected(self):
        file = self.folders.path / "third.toml"
        file.write_text("")
        file.chmod(0o644)
        third = self.worker(self.first, args=["--config", file])
        self.wait_all_see([self.first, self.second, third])
        # The second one is valid TOML with valid values, which only the start of a node used to refuse.
        for text in ("[node\n", '[gossip]\nfailure_timeout = "1s"\nprobe_timeout = "10s"\n'):
            file.write_text(text)
            os.kill(third.pid, signal.SIGHUP)
            self.assertEqual(self.until_problem(lambda row: row["kind"] == "config")["nodes"], [third.id])
            for node, command in ((self.first, "status"), (self.first, "doctor"), (third, "doctor")):
                self.assertIn(f"on {third.id}: the configuration was refused", self.cli(node, command).out)
            file.write_text("")
            until(lambda: self.problems(self.first) == [], third.log)

    def test_a_node_that_has_left_is_a_problem_until_it_is_forgotten(self):
        self.second.stop()
        until(lambda: f"node {self.second.id} has left, last seen" in self.cli(self.first, "status").out, self.first.log)
        row = self.rows(self.first)[self.second.id]
        self.assertEqual((row["in_inventory"], row["hostname"]), (True, os.uname().nodename))
        self.cli(self.first, "forget", self.second.id)
        until(lambda: "problem" not in self.cli(self.first, "status").out, self.first.log)

    def test_a_drained_node_still_tells_its_problems_and_its_log(self):
        self.assertEqual(self.first.post(f"/admin/nodes/{self.second.id}/drain", role="operator").status, 200)
        until(lambda: self.rows(self.first)[self.second.id]["state"] == "draining", "it is drained")
        self.assertEqual(self.problems(self.first), [])
        self.assertEqual(self.problems(self.second), [])
        for node in self.first, self.second:
            lines = node.get("/cluster/logs?limit=1000").json["logs"]
            self.assertEqual({line["node"] for line in lines}, {self.first.id, self.second.id})
        self.assertEqual(self.second.rpc("system/execute_simple_test").code, "draining")
        self.assertEqual(self.first.rpc("system/execute_simple_test", {}, target=self.second.id).code, "draining")


if __name__ == "__main__":
    main()

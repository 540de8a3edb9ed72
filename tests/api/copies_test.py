"""The copies of a service on all nodes: /cluster/services, /cluster/activity and the command `services`."""

import signal
import unittest

from testbed.local.node import Folders, Node, main, run_program
from testbed.wire import until

SHOP = """
from service_framework import BaseService, service_method

class Run(BaseService):
    async def initialize(self) -> None:
        if self.node_id == "broken":
            raise RuntimeError("no printer \\x1b[2J")

    @service_method(public=True, role="viewer")
    async def buy(self, works: bool = True) -> None:
        self.logger.info("sold on %s", self.node_id)
        if not works:
            raise ValueError("sold out")
"""


class Copies(unittest.TestCase):
    """`control`, which is asked, has no copy of its own."""

    @classmethod
    def start(cls, name: str, *services: str) -> Node:
        folder = cls.folders.path / name
        folder.mkdir()
        for service in services:
            (folder / service).mkdir()
            (folder / service / "main.py").write_text(SHOP)
        args = ["--state-dir", cls.folders.state, "--services-dir", folder, "--node-id", name]
        seed = ["--coord", f"127.0.0.1:{cls.control.port}"] if services else []
        node = Node("worker" if seed else "coordinator", folders=cls.folders, flags=False, args=args + seed)
        cls.addClassCleanup(node.close)
        for service in services:
            until(lambda s=service: cls.copies(s).get(name, {}).get("status") in ("running", "failed", "error"), name, 60)
        return node

    @classmethod
    def setUpClass(cls) -> None:
        cls.folders = Folders()
        cls.addClassCleanup(cls.folders.close)
        cls.control = cls.start("control")
        cls.first, cls.second = cls.start("web-1", "shop"), cls.start("web-2", "shop", "spare")
        cls.start("broken", "shop")
        for node, works in (cls.first, True), (cls.first, True), (cls.second, False):
            node.rpc("shop/buy", {"works": works})

    @classmethod
    def copies(cls, service: str, role: str = "operator") -> dict[str, dict]:
        return {copy["node_id"]: copy for copy in cls.control.get(f"/cluster/services/{service}", role).json["copies"]}

    def shown(self, *words: str) -> str:
        code, text, error = run_program(self.folders, "services", *words, "--coord", f"127.0.0.1:{self.control.port}")
        self.assertEqual(code, 0, error)
        return text

    def test_each_copy_has_its_own_metrics_and_log_lines(self) -> None:
        copies = self.copies("shop")
        self.assertEqual({name: (copy["calls"], copy["errors"]) for name, copy in copies.items()},
                         {"broken": (0, 0), "web-1": (2, 0), "web-2": (1, 1)})
        self.assertGreater(copies["web-1"]["p95_ms"], 0)
        until(lambda: (self.copies("shop")["web-1"]["memory_bytes"] or 0) > 2**20, "its memory is measured")
        text = self.shown("shop")
        self.assertRegex(text, r"(?m)^web-2 +running .* 1 +1 +[\d.]+ m?s ")
        self.assertRegex(text, r"(?m)^web-1 \|.*sold on web-1")
        self.assertNotIn("sold on web-1", self.shown("shop", "--node", "web-2"))

    def test_a_failed_copy_is_listed_with_its_reason(self) -> None:
        until(lambda: "no printer" in (self.copies("shop")["broken"]["reason"] or ""), "the reason")
        self.assertNotIn("\x1b", self.shown("shop"))

    def test_the_table_counts_the_cluster_and_the_json_of_services_this_node(self) -> None:
        self.assertRegex(self.shown(), r"(?m)^shop +running .* 3 +1$")
        self.assertRegex(self.shown("--sort", "-calls", "--service", "s[hp]*"), r"ERRORS\nshop ")
        self.assertEqual(self.control.get("/services?service=shop").json["services"][0]["calls"], 0)

    def test_a_viewer_gets_no_log_lines(self) -> None:
        response = self.control.get("/cluster/services/shop", "viewer").json
        self.assertEqual((response["logs_omitted"], response["calls"]), ("role", 3))
        self.assertNotIn("sold on", str(response))

    def test_restarts_are_counted_and_a_stopped_copy_stays_listed(self) -> None:
        self.second.post("/admin/services/spare/restart")
        until(lambda: self.copies("spare")["web-2"]["restarts"] == 1, "the restart")
        self.second.post("/admin/services/spare/disable")
        until(lambda: not self.control.get("/services?service=spare").json["services"], "it is no longer offered")
        self.assertRegex(self.shown("spare"), r"(?m)^web-2 +stopped ")
        self.assertRegex(self.shown(), r"(?m)^spare +stopped ")

    def test_a_machine_that_hangs_or_is_off_is_named(self) -> None:
        node = self.start("gone", "lonely")
        until(lambda: self.control.get("/services?service=lonely").json["services"], "it is offered")
        node.signal(signal.SIGSTOP)
        try:
            self.assertEqual(self.copies("lonely")["gone"]["health"], {"state": "unknown"})
        finally:
            node.signal(signal.SIGCONT)
        node.stop()
        self.assertIn("no data from gone", self.shown())
        self.assertIn("no data from gone", self.shown("shop"))

    def test_the_history_has_calls_that_nobody_watched(self) -> None:
        def counts(query: str) -> list[int]:
            history = self.control.get("/cluster/activity?" + query, "viewer").json
            return [round(sum(filter(None, history["series"][name])) * history["step_seconds"])
                    for name in ("calls_per_second", "errors_per_second")]

        until(lambda: counts("service=shop") == [3, 1], "the calls are recorded")
        self.assertEqual(counts("service=shop&node=web-1"), [2, 0])
        self.assertEqual(counts("node=web-2"), [1, 1], "reading the copies is not counted")

    def test_wrong_requests_are_refused(self) -> None:
        for path in ("activity?seconds=3601", "activity?service=a&service=b", "services?status=odd", "services/" + "x" * 300):
            self.assertEqual(self.control.get("/cluster/" + path).status, 400, path)
            self.assertEqual(self.control.request("GET", "/cluster/" + path).status, 401, path)
        self.assertEqual(self.copies("nothing"), {})


if __name__ == "__main__":
    main()

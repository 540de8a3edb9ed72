"""What tests/api/fleet_kits_test.py cannot compare with a node: simulated time, injected failures and warnings."""

import unittest
from typing import Any

import fake_node  # noqa: F401 (puts the SDK on the path)
from service_framework import BaseService, Errc, RpcError, cluster, service_method
from service_framework.testing import Outcome, ServiceFailure, ServiceHarness


class Watcher(BaseService):
    SERVICE_NAME = "watcher"

    @service_method(timeout=600)
    async def heal(self, key: int = 1, nodes: Any = None) -> Any:
        try:
            id = await cluster.start_runbook(self, "heal", nodes=nodes, key=str(key))
            return (await cluster.job(self, id, wait=300)).status
        except RpcError as error:
            return error.data["reason"] if error.data else error.message

    @service_method
    async def act(self, node: str, action: str) -> None:
        await (self.proxy.system[node] if node else self.proxy.system.all()).service_action(action=action)


class Runbooks(unittest.TestCase):
    def setUp(self) -> None:
        self.watcher = ServiceHarness(Watcher, replace={"system.service_action": None}).start()
        self.addCleanup(self.watcher.stop)
        self.fleet = self.watcher.fleet
        self.fleet.grant("heal")

    def test_a_successor_waits_for_the_rest_of_a_job(self) -> None:
        self.fleet.grant("heal", lambda node, params: Outcome(None), seconds=420)
        self.assertEqual(self.watcher.call("heal"), "running")
        self.watcher.stop()
        with ServiceHarness(Watcher, fleet=self.fleet) as successor:
            self.assertEqual((successor.call("heal"), successor.elapsed), ("interrupted", 120))

    def test_only_a_lost_response_may_have_started_a_job(self) -> None:
        for reason, applied in (("no_writer", True), ("not_placed", True), ("outcome_unknown", False), ("outcome_unknown", True)):
            self.assertEqual(self.fleet.started, [])
            self.fleet.fail_start(reason, applied=applied)
            self.assertEqual(self.watcher.call("heal"), reason)
        self.assertEqual((len(self.fleet.started), self.watcher.call("heal"), len(self.fleet.started)), (1, "done", 1))

    def test_starts_and_keys_count_for_a_day(self) -> None:
        ends = [self.watcher.call("heal", key=key) for key in (*range(201), 180, 179)]
        self.assertEqual(ends, ["done"] * 200 + ["daily", "done", "key_used"])
        self.watcher.advance(86400)
        self.assertEqual(self.watcher.call("heal", key=179), "done")

    def test_mistakes_do_not_pass_as_success(self) -> None:
        self.assertRaisesRegex(RpcError, "must be a list", self.watcher.call, "heal", nodes="web-1")
        returns_false: Any = lambda node, params: False
        self.fleet.grant("heal", returns_false)
        self.assertRaisesRegex(ServiceFailure, "None or an Outcome", self.watcher.call, "heal")

    def test_an_older_node_is_named_as_the_cause(self) -> None:
        self.watcher.replace("_node.start_runbook", RpcError(Errc.method_not_found, "no method"))
        self.assertIn("too old", self.watcher.call("heal"))

    def test_an_admin_method_of_another_node_gets_one_warning(self) -> None:
        self.watcher.call("act", node="test-node", action="restart")
        self.watcher.call("act", node="web-1", action="status")
        self.assertEqual(self.watcher.logs, [])
        with self.assertWarnsRegex(UserWarning, "nodes refuse.*--for"):
            for node in ("web-1", "web-2"):
                self.watcher.call("act", node=node, action="restart")
        self.assertEqual(len(self.watcher.logs), 1)

    def test_so_does_a_broadcast(self) -> None:
        self.assertWarnsRegex(UserWarning, "nodes refuse", self.watcher.call, "act", node="", action="status")

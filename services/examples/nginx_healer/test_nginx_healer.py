import pathlib
import unittest
from typing import Any
from unittest import mock

from service_framework import Errc, RpcError
from service_framework.testing import Fleet, Outcome, ServiceHarness

RUNBOOK = "heal-nginx"


class Healer(unittest.TestCase):
    def setUp(self) -> None:
        self.down: set[str] = set()
        self.fleet = Fleet()
        self.fleet.grant(RUNBOOK, lambda node, params: self.down.discard(node), batch=1)
        self.watch("web-1")
        self.watch("web-2")
        self.healer = self.start()

    def watch(self, node: str, status: str = "alive") -> None:
        self.fleet.set_node(node, status, labels={"server": "nginx"}, address=node)

    def start(self, **options: Any) -> ServiceHarness:
        healer = ServiceHarness(pathlib.Path(__file__).parent, fleet=self.fleet, **options)
        probe = mock.patch("main.speaks_http", side_effect=lambda address, port: address not in self.down)
        probe.start()
        self.addCleanup(probe.stop)
        self.addCleanup(healer.stop)
        return healer.start()

    def move(self) -> None:
        self.healer.stop()
        self.healer = self.start(store=self.healer.store, node_id="successor")

    def crash(self, *nodes: str, seconds: float = 30) -> None:
        self.down.update(nodes)
        self.healer.advance(seconds)

    def restarted(self) -> list[str]:
        return [node for job in self.fleet.started for node in job.nodes]

    def test_it_restarts_only_watched_machines_that_are_on_and_do_not_respond(self) -> None:
        self.watch("web-3", "dead")
        self.fleet.set_node("db-1", address="db-1")
        self.crash("web-2", "web-3", "db-1")
        self.assertEqual((self.restarted(), self.healer.problems), (["web-2"], {}))
        self.assertEqual(self.healer.call("incidents")["web-2"]["restarts"], 1)

    def test_one_failed_probe_restarts_nothing(self) -> None:
        self.crash("web-1", seconds=6)
        self.down.clear()
        self.healer.advance(30)
        self.assertEqual(self.restarted(), [])

    def test_a_machine_that_shuts_down_between_two_probes_is_left_alone(self) -> None:
        self.crash("web-1", seconds=6)
        self.watch("web-1", "left")
        self.healer.advance(30)
        self.assertEqual((self.restarted(), self.healer.problems), ([], {}))

    def test_a_failed_restart_is_reported_until_nginx_responds(self) -> None:
        self.fleet.grant(RUNBOOK, lambda node, params: Outcome(1, "unknown directive " + "é" * 400))
        self.crash("web-1", seconds=300)
        self.assertEqual(self.restarted(), ["web-1"] * 2)
        self.assertRegex(self.healer.problems["web-1"], r"gave up after 2 restarts; job .* failed: unknown directive é+\.\.\.$")
        self.down.clear()
        self.healer.advance(5)
        self.assertEqual(self.healer.problems, {})
        self.crash("web-1")
        self.assertIn("responded again", self.healer.problems["web-1"])

    def test_a_successful_job_without_effect_is_reported_also_by_a_successor(self) -> None:
        self.fleet.grant(RUNBOOK)
        self.crash("web-1")
        self.move()
        self.assertIn("gave up", self.healer.problems["web-1"])
        self.assertEqual(len(self.restarted()), 2)

    def test_a_machine_that_goes_off_keeps_its_problem_but_gets_no_new_one(self) -> None:
        self.fleet.grant(RUNBOOK)
        self.crash("web-1", "web-2")
        self.down.remove("web-2")
        self.healer.advance(5)
        self.watch("web-1", "dead")
        self.watch("web-2", "dead")
        self.healer.advance(5)
        self.assertEqual(list(self.healer.problems), ["web-1"])
        self.move()
        self.assertEqual(list(self.healer.problems), ["web-1"])

    def test_a_server_that_keeps_crashing_gets_more_restarts_only_after_a_stable_time(self) -> None:
        for _ in range(3):
            self.crash("web-1")
        self.assertEqual((len(self.restarted()), list(self.healer.problems)), (2, ["web-1"]))
        self.down.clear()
        self.healer.advance(605)
        self.crash("web-1")
        self.assertEqual((self.down, self.healer.problems), (set(), {}))

    def test_neither_a_lost_response_nor_a_move_starts_a_second_job(self) -> None:
        self.fleet.grant(RUNBOOK, seconds=1000)
        self.fleet.fail_start("outcome_unknown")
        self.crash("web-1")
        self.move()
        self.healer.advance(300)
        self.assertEqual(self.restarted(), ["web-1"])
        self.assertIn("still running", self.healer.problems["web-1"])

    def test_the_key_of_a_job_that_is_gone_is_not_repeated(self) -> None:
        self.healer.replace("_node.start_runbook", RpcError(Errc.conflict, "gone", {"reason": "key_used"}))
        self.crash("web-1")
        self.assertIn("gave up after 2 restarts; gone", self.healer.problems["web-1"])

    def test_a_missing_grant_is_reported_for_any_number_of_machines(self) -> None:
        self.fleet.revoke(RUNBOOK)
        nodes = [f"web-{number}" for number in range(60)]
        for node in nodes:
            self.watch(node)
        self.crash(*nodes, seconds=130)
        self.assertIn("--for", self.healer.problems["web-1"])
        self.assertIn("20 more", self.healer.problems["machines/more"])

    def test_removed_machines_leave_only_the_problem_that_nothing_is_watched(self) -> None:
        self.fleet.grant(RUNBOOK)
        self.crash("web-1")
        self.fleet.remove_node("web-1")
        self.fleet.remove_node("web-2")
        self.healer.advance(5)
        self.assertEqual((list(self.healer.problems), self.healer.store), (["labels/none"], {}))

"""Health checks run continuously, and every interface shows the same problems."""

import json
import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor

from event_stream import stream
from health_kit import QUICK_CHECKS, SHOP, UNHEALTHY, HealthCase
from testbed.local import node as harness
from testbed.local.hosts import python_service
from testbed.wire import until


class Checks(HealthCase):
    def wait_health(self, node, state):
        return node.wait_service("shop", lambda service: service.get("health", {}).get("state") == state)

    def wait_more_checks(self, node):
        before = len(self.lines(node, "checks"))
        until(lambda: len(self.lines(node, "checks")) >= before + 15, "more checks")

    def announced(self, node):
        return self.rows(node)[node.id]["catalog"]

    def test_a_restart_succeeds_only_if_the_check_passes_afterwards(self):
        self.start(QUICK_CHECKS)
        self.file(self.bad, "health").write_text(UNHEALTHY)
        self.file(self.good, "health").write_text(f"{UNHEALTHY} if time.time() < {time.time() + 3} else None")
        code, out, _ = self.cli("service", "restart", "shop", "--node", f"{self.good.id},{self.bad.id}", "-o", "json")
        rows = {row["node_id"]: row for row in json.loads(out)["results"]}
        self.assertEqual((code, rows[self.good.id]["success"]), (7, True))
        self.assertRegex(rows[self.bad.id]["error"]["message"], "does not work: .*no database")

    def test_an_unhealthy_copy_is_a_problem_everywhere_and_is_announced_once(self):
        self.start(QUICK_CHECKS)
        until(lambda: self.cli("status", "--check")[0] == 0, "no problems")
        with stream(self.entry, "topics=services") as events:
            self.file(self.bad, "health").write_text(UNHEALTHY)
            text = f"shop: 1 of 2 copies unhealthy ({self.bad.id}, for "
            self.wait_listed(text)
            self.assertEqual([self.cli("status", *words)[0] for words in ([], ["--check"], ["--check", "-o", "json"])], [0, 1, 1])
            self.assertIn(text, self.cli("doctor")[1])
            self.assertRegex(self.cli("services", "shop")[1], f"{self.bad.id}.* unhealthy")
            tool = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "list_problems"}}
            self.assertIn(text, self.entry.post("/mcp", tool, "viewer").json["result"]["content"][0]["text"])
            self.assertEqual(self.good.metric("p2p_service_healthy", service="shop"), 1)
            self.assertIn(b'p2p_service_healthy{service="shop"} 0', self.bad.request("GET", "/metrics").body)
            until(lambda: self.entry.metric("p2p_cluster_problems", kind="health", service="shop"), "the metric", 45)
            self.assertEqual(self.bad.request("GET", "/readyz").status, 200)
            first = self.announced(self.bad)
            self.wait_more_checks(self.bad)
            self.assertEqual(self.announced(self.bad), first)
            self.file(self.bad, "health").unlink()
            changes = []
            while "healthy" not in changes:
                changes.append(json.loads(events.block().get("data", "{}")).get("change"))
        self.assertEqual(changes.count("unhealthy"), 1)
        self.assertEqual(self.cli("status", "--check")[0], 0)

    def test_healthy_copies_and_warnings_cause_no_gossip_and_no_statistics(self):
        self.start(QUICK_CHECKS + '[methods.health_check]\nrole = "operator"\ncache_ttl = 600\n')
        self.wait_health(self.bad, "healthy")
        first = self.announced(self.bad)
        self.file(self.bad, "health").write_text('{"status": "degraded"}')
        self.wait_listed(f'shop on {self.bad.id}: its status is "degraded"', "warning")
        self.wait_more_checks(self.bad)
        self.assertEqual((self.announced(self.bad), self.skipped(self.entry)), (first, {}))
        self.assertEqual(self.cli("status", "--check")[0], 0)
        self.assertEqual(self.bad.metric("p2p_rpc_requests_total", service="shop"), 0)
        self.assertNotIn("health_check", json.dumps([self.bad.audit(), self.bad.get("/traces").json]))

    def test_a_check_that_reports_failure_in_its_own_words_is_a_problem(self):
        self.start(QUICK_CHECKS)
        for result, text in ('"down"', 'returned "down"'), ('{"ok": False, "error": "no queue"}', "no queue"):
            self.file(self.bad, "health").write_text(result)
            self.wait_listed(text)
            self.assertEqual(self.cli("status", "--check")[0], 1)
        until(lambda: self.skipped(self.entry) == {self.bad.id: "unhealthy"}, "calls avoid it")

    def test_a_check_that_alternates_gets_a_warning_and_counts_as_healthy(self):
        self.start(QUICK_CHECKS)
        self.file(self.bad, "health").write_text('(self.data_dir / "checks").read_text().count("True") % 2 == 0')
        self.wait_listed("alternates", "warning")
        self.assertIn("alternates", self.cli("services", "shop")[1])
        self.assertEqual(self.bad.service("shop")["health"]["state"], "healthy")
        self.assertEqual(self.cli("status", "--check")[0], 0)
        self.file(self.bad, "health").unlink()
        self.bad.wait_service("shop", lambda service: "warning" not in service["health"])

    def start_cold(self, node):
        """Starts the copy again, with calls and checks that fail. Returns the command, which waits for the warm-up."""
        self.assertEqual(self.cli("service", "disable", "shop", "--node", node.id, "--yes")[0], 0)
        until(lambda: self.skipped(self.entry).get(node.id) not in (None, "unhealthy"), "it is withdrawn")
        self.file(node, "health").write_text("False")
        self.file(node, "broken").touch()
        enabling = ThreadPoolExecutor().submit(self.cli, "service", "enable", "shop", "--node", node.id)
        node.wait_service("shop", lambda service: service["status"] == "running")
        return enabling

    def test_copies_that_warm_up_get_no_calls_and_are_no_problem(self):
        self.start('interchangeable = true\n[health]\ninterval = "1h"\nwarm_up = "5m"\n')
        third = self.worker(self.entry, verbose=False)
        until(lambda: len(self.explain(self.entry)["candidates"]) == 3, "the third copy")

        def is_skipped(cold):
            for caller in self.entry, cold:
                self.assertEqual(caller.rpc("shop/order").status, 200)
            return self.skipped(self.entry).get(cold.id) == "unhealthy"

        for cold in self.bad, third:
            enabling = self.start_cold(cold)
            until(lambda cold=cold: is_skipped(cold), "it is announced")
        self.assertEqual(self.answers(self.entry, 40, "shop/order"), {self.good.id: 40})
        until(lambda: len(self.lines(third, "checks")) > 3, "more checks")
        self.assertEqual(self.cli("status", "--check")[0], 0)
        self.assertRegex(self.cli("services", "shop")[1], f"{third.id}.* warming up")
        self.assertNotIn("unhealthy", third.log())
        for gone in self.good, self.bad:
            gone.stop()
        self.file(third, "broken").unlink()
        until(lambda: self.answers(self.entry, 4) == {third.id: 4}, "the only copy answers")
        self.assertFalse(enabling.done())
        self.file(third, "health").unlink()
        self.wait_health(third, "healthy")
        self.assertEqual(enabling.result()[0], 0)

    def test_a_copy_is_unhealthy_when_its_warm_up_has_elapsed(self):
        self.start(QUICK_CHECKS + 'warm_up = "1s"\n')
        enabling = self.start_cold(self.bad)
        self.wait_listed("1 of 2 copies unhealthy")
        self.assertEqual(enabling.result()[0], 7)

    def test_checks_that_hang_do_not_pile_up(self):
        self.start(QUICK_CHECKS)
        pid = self.bad.call("shop/pid")
        self.file(self.bad, "hangs").touch()
        self.wait_listed("did not return within 2s")
        begun = self.lines(self.bad, "checks")
        for _ in range(2):
            self.wait_more_checks(self.good)
        self.assertEqual(self.lines(self.bad, "checks"), begun)
        self.file(self.bad, "hangs").unlink()
        self.wait_health(self.bad, "healthy")
        self.assertEqual(self.bad.call("shop/pid"), pid)

    def test_a_new_version_is_checked_only_when_it_runs_and_starts_afresh(self):
        self.start(QUICK_CHECKS)
        self.file(self.bad, "health").write_text(f"os.getpid() != {self.bad.call('shop/pid')}")
        self.wait_health(self.bad, "unhealthy")
        old = self.bad.service("shop")["generation"]
        self.file(self.bad, "slow").touch()
        main = self.folders.services / "shop" / "main.py"
        harness.replace(main, main.read_text() + "# version 2\n")
        self.wait_more_checks(self.good)
        self.file(self.bad, "slow").unlink()
        self.bad.wait_service("shop", lambda service: service["generation"] > old)
        self.assertNotEqual(self.bad.service("shop").get("health", {}).get("state"), "unhealthy")
        until(lambda: not self.skipped(self.entry), "it gets calls again")
        self.assertEqual(set(self.lines(self.bad, "checks")), {"True"})

    def test_a_failing_timer_is_a_problem_that_steers_nothing(self):
        self.start('[health]\ninterval = "0s"\n')
        self.file(self.bad, "timer").touch()
        self.wait_listed("sweep has failed at least three times")
        self.assertEqual(self.skipped(self.entry), {})
        self.file(self.bad, "timer").unlink()
        until(lambda: self.cli("status", "--check")[0] == 0, "the problem ends")
        self.assertEqual(self.lines(self.bad, "checks"), [], "an interval of 0s")

    def test_a_service_that_keeps_crashing_is_a_problem_while_it_runs(self):
        self.start()
        for _ in range(2):
            pid = self.bad.call("shop/pid", target="local")
            os.kill(pid, signal.SIGKILL)
            until(lambda pid=pid: self.bad.call("shop/pid", target="local") != pid, "it is restarted", 60)
        self.wait_listed("was restarted several times")

    def test_failed_services_start_again_even_if_a_former_setting_says_otherwise(self):
        database = self.folders.path / "database"
        connect = f"open({str(database)!r}).close()"
        services = {"early": python_service(before=connect),
                    "late": python_service(f"    async def initialize(self): {connect}", toml="restart.max_failures = 1")}
        for name, files in services.items():
            self.folders.supply(name, files)
        harness.write(config := self.folders.path / "config.toml", "[services]\nretry_failed = false\n")
        node = harness.Node("coordinator", folders=self.folders, args=["--config", config],
                            env={"P2P_SERVICES_RETRY_FAILED": "false"})
        self.addCleanup(node.close)
        self.assertNotIn("retry_failed", (node.log() + json.dumps(node.get("/config").json)).lower())
        for name in services:
            node.wait_service(name, lambda service: service["status"] == "failed" and "retry_at" in service)
        harness.write(database, "")
        for name in services:
            node.wait_service(name, lambda service: service["status"] == "running", 60)

    def test_the_same_version_is_checked_anew_when_it_is_deployed_again(self):
        self.entry = self.coordinator()
        folder = self.folders.path / "shop"
        folder.mkdir(mode=0o755)
        harness.write(folder / "main.py", python_service(SHOP)["main.py"])
        self.assertEqual(self.cli("deploy", folder, "--healthy-for", "2s")[0], 0)
        for result in "False", '{"ok": False}':
            self.file(self.entry, "health").write_text(result)
            self.assertEqual(self.cli("deploy", folder, "--healthy-for", "2s")[0], 7, result)

    def test_a_method_whose_calls_nearly_all_fail_is_a_problem_until_they_succeed(self):
        self.start()
        self.file(self.bad, "broken").touch()
        self.assertEqual(self.answers(self.bad, 40), {None: 40})
        self.wait_listed(f"shop on {self.bad.id}: the method price fails nearly all of its calls")
        self.assertEqual(self.cli("status", "--check")[0], 1)
        self.file(self.bad, "broken").unlink()
        self.answers(self.bad, 20)
        until(lambda: self.cli("status", "--check")[0] == 0, "the problem ends")

    def test_faults_from_before_the_upgrade_are_warnings_until_the_service_changes(self):
        self.folders.supply("shop", python_service(SHOP, toml='restart.if_unhealthy_for = "1s"\n' + QUICK_CHECKS))
        self.entry = node = self.coordinator()
        node.args[node.args.index("--port") + 1] = node.port  # its state belongs to the port
        node.stop()
        self.file(node, "health").write_text('{"ok": False}')
        self.file(node, "broken").touch()
        (self.folders.state / f"nodes/{node.port}/inherited-faults").unlink()  # release 1.5.0 has no such file
        for _ in range(2):
            node.start()
            pid = node.wait_call("shop/pid")
            self.answers(node, 40)
            self.wait_listed('returned {"ok":false}; this failure is only a warning', "warning")
            self.wait_listed("fails nearly all of its calls; this is only a warning", "warning")
            self.wait_more_checks(node)
            self.assertEqual((self.cli("status", "--check")[0], node.call("shop/pid")), (0, pid))
            node.stop()
        main = self.folders.services / "shop" / "main.py"
        harness.replace(main, main.read_text() + "# version 2\n")
        node.start()
        self.wait_listed("1 of 1 copy unhealthy")

    def test_a_healthy_rollout_is_no_problem(self):
        self.entry = self.coordinator(verbose=False)
        workers = []
        for name in ("first", "second"):  # in one folder, both would load the new version at once
            (services := self.folders.path / name).mkdir(mode=0o755)
            workers.append(self.worker(self.entry, args=["--services-dir", str(services)], verbose=False))
        until(lambda: self.cli("nodes", "-o", "name")[1].count("worker") == 2, "both workers have joined", 60)
        folder = self.folders.path / "till"
        folder.mkdir(mode=0o755)
        source = python_service()["main.py"]
        harness.write(folder / "main.py", source)
        self.assertEqual(self.cli("deploy", folder, "--role", "worker", "--batch", "2", "--healthy-for", "0s")[0], 0)
        harness.write(folder / "main.py", source + "# version 2\n")
        self.assertEqual(self.cli("deploy", folder, "--batch", "1", "--healthy-for", "4s", "--detach")[0], 0)
        differed = 0
        while self.entry.get("/deployments/till").json["rollout"]["status"] == "running":
            differed += workers[0].service("till")["program"] != workers[1].service("till")["program"]
            self.assertEqual(self.entry.get("/cluster/problems").json["summary"], [])
            time.sleep(0.1)
        self.assertGreater(differed, 0)

    def test_a_copy_whose_tags_are_full_is_callable_and_announces_its_health(self):
        self.start(QUICK_CHECKS, args=["--tag", "a=" + "x" * 346])  # the longest that is accepted
        self.file(self.bad, "health").write_text("False")
        until(lambda: self.skipped(self.entry) == {self.bad.id: "unhealthy"}, "it is announced")
        self.assertEqual(self.answers(self.entry, 20), {self.good.id: 20})

    def test_a_deployed_service_that_runs_nowhere_is_a_problem(self):
        self.start()
        folder = self.folders.path / "till"
        folder.mkdir(mode=0o755)
        for name, text in python_service().items():
            harness.write(folder / name, text)
        self.assertEqual(self.cli("deploy", folder, "--role", "worker", "--batch", "2", "--healthy-for", "1s")[0], 0)
        self.good.stop()
        self.assertNotIn("till", self.cli("status")[1])
        self.bad.stop()
        self.wait_listed("till: it is deployed, but runs on no node")
        self.cli("deploy", "rm", "till", "--yes")
        self.assertNotIn("till", self.cli("status")[1])


if __name__ == "__main__":
    harness.main()

"""Jobs through the Python client. Reboots and upgrades start only on db-1, which is off, so that this machine is not changed."""

import asyncio
import contextlib
import datetime
import hashlib
import os
import pathlib
import random
import signal
import tempfile
import unittest
import warnings
from collections.abc import Iterator
from unittest import mock

import p2p_client as p2p
from testbed.local.node import Folders, Node, main
from testbed.wire import LOOP, until

ROOT = pathlib.Path(__file__).resolve().parents[2]


class Jobs(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        folders = cls.enterClassContext(contextlib.closing(Folders()))
        env = {"PATH": f"{ROOT}/tests/guide/programs:{os.environ['PATH']}", "P2P_SYSTEM_SERVICES_ALLOW": "*.service"}

        def start(role: str, name: str, *args: str) -> Node:
            node = Node(role, folders=folders, args=["--node-id", name, *args], env=env)
            cls.addClassCleanup(node.close)
            return node

        cls.ctl = start("coordinator", "ctl")
        *_, off = (start("worker", name, "--coord", f"{LOOP}:{cls.ctl.port}") for name in ("web-1", "web-2", "db-1"))
        until(lambda: cls.ctl.get("/cluster/status").json["live_nodes"] == 4, "all nodes are there", 60)
        off.stop()
        until(lambda: cls.ctl.get("/cluster/nodes/db-1").json["status"] == "left", "db-1 has left")

    def setUp(self) -> None:
        self.place = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.mark = self.place / "mark"
        self.environ = {"HOME": str(self.place), "P2P_COORD": f"{LOOP}:{self.ctl.port}"}
        self.cluster = self.enterContext(p2p.Cluster(environ=self.environ))

    def test_a_plan_has_the_batches_and_runs_nothing(self) -> None:
        self.assertEqual(self.cluster.plan(p2p.Command(["touch", self.mark], batch=1), role="worker").batches,
                         [["web-1"], ["web-2"]])
        self.assertFalse(self.mark.exists())
        plan = self.cluster.plan(p2p.Reboot(if_needed=True), node="ctl,db-1")
        self.assertEqual((plan.title, sorted(plan.nodes), plan.batches), ("reboot if needed", ["ctl", "db-1"], [["ctl"]]))

    def test_a_retry_inherits_keep_available_unless_it_ignores_services(self) -> None:
        job = self.cluster.start(p2p.Reboot(keep_available=True), node="db-1")  # it is off
        self.cluster.attach(job.id)
        self.assertTrue(self.cluster.plan_retry(job.id).raw["keep_available"])
        self.assertNotIn("keep_available", self.cluster.plan_retry(job.id, ignore_services=True).raw)

    def test_a_key_runs_a_command_once(self) -> None:
        for _ in range(2):
            result, = self.cluster.run(["tee", "-a", self.mark], stdin="x", key="once", node="web-1").check()
            self.assertEqual((result.stdout, result.notices, self.mark.read_text()), ("x", [], "x"))
        self.assertRaises(p2p.Conflict, self.cluster.run, "true", key="once")
        self.assertRaises(p2p.InvalidParams, self.cluster.run, "true", key="")

    def test_a_retry_keeps_the_options_and_repeats_no_success(self) -> None:
        first = self.cluster.run(script='#!/bin/sh\nmkdir lock && echo "$1 $A $(cat)" >>mark', args=["x"], cwd=self.place,
                                 env={"A": "a"}, stdin="one", batch=1, node="web-*")[0].job_id
        (self.place / "lock").rmdir()
        self.assertEqual(self.cluster.plan_retry(first).nodes, ["web-2"])
        self.assertRaisesRegex(p2p.InvalidParams, "env", self.cluster.retry, first, stdin=True)
        self.assertIsNone(self.cluster.retry(first, nodes=[], env={"A": "b"}, stdin=True))
        self.cluster.attach(self.cluster.retry(first, env={"A": "b"}, stdin=True).id, stdin="two").check()
        self.assertEqual(self.mark.read_text(), "x a one\nx b two\n")
        self.assertIsNone(self.cluster.retry(first))

    def test_a_job_is_found_by_its_state_and_cancelled(self) -> None:
        job = self.cluster.start(p2p.Command(f"touch {self.mark}; exec sleep 60", name="nap", batch=1), node="web-*")
        until(self.mark.exists, "the command runs")
        self.assertEqual([each.status for each in self.cluster.job(job.id).machines], ["running", "waiting"])
        with self.assertWarnsRegex(p2p.ClusterWarning, "db-1"):
            found = self.cluster.jobs(state=["running"], kind="command", node="web-2", since="1h")
            self.assertEqual([(each.id, each.title) for each in found], [(job.id, "nap")])
            self.assertEqual(self.cluster.jobs(since=datetime.datetime.now() + datetime.timedelta(minutes=1)), [])
        self.cluster.cancel(job.id)
        self.assertEqual([each.outcome for each in self.cluster.attach(job.id)], ["failed", "not_run"])

    def test_units_and_reboots_are_jobs_with_asyncio(self) -> None:
        async def outcomes(spec: p2p.JobSpec, node: str) -> list[str]:
            async with p2p.AsyncCluster(environ=self.environ) as cluster:
                job = await cluster.start(spec, node=node)
                results = await cluster.attach(job.id)
                if again := await cluster.retry(job.id):
                    results += await cluster.attach(again.id)
                return [job.kind, *(each.outcome for each in results)]

        self.assertEqual(asyncio.run(outcomes(p2p.Unit("restart", "nginx"), "web-*")), ["unit", "ok", "ok"])
        self.assertEqual(asyncio.run(outcomes(p2p.Unit("start", "shop"), "web-1")), ["unit", "failed", "failed"])
        self.assertEqual(asyncio.run(outcomes(p2p.Reboot(), "db-1")), ["reboot", "not_run", "not_run"])

    def test_an_upgrade_uploads_its_package_and_a_rollback_cancels_it(self) -> None:
        package = self.place / "new.tar.gz"
        package.write_text("<html>")
        upgrade = p2p.Upgrade(package, healthy_for=0, timeout=7)
        self.assertRaisesRegex(p2p.InvalidParams, "not a Debian package", self.cluster.start, upgrade, node="db-1")
        package.write_bytes(b"\x1f\x8b" + random.Random(1).randbytes(1_500_000))
        stored = f"/packages/{hashlib.sha256(package.read_bytes()).hexdigest()}"
        self.assertEqual(self.cluster.plan(upgrade, node="db-1").title, "upgrade new.tar.gz")
        self.assertFalse(self.cluster.request("GET", stored)["complete"])
        job, again = (self.cluster.start(upgrade, key="new", node="db-1") for _ in range(2))
        self.assertEqual((job.state, again.id, again.repeated), ("running", job.id, True))
        self.assertIn("--healthy-for 0 --timeout 7", job.raw["command"])
        self.assertTrue(self.cluster.request("GET", stored)["complete"])
        self.cluster.attach(self.cluster.start(p2p.Rollback(wait_offline=0), node="db-1").id)
        self.assertEqual(self.cluster.job(job.id).state, "cancelled")
        self.assertEqual(self.cluster.start(p2p.FinishUpgrade(), node="db-1").title, "upgrade finish")

    @contextlib.contextmanager
    def resuming_the_node(self) -> Iterator[None]:
        try:
            yield
        finally:
            os.kill(self.ctl.pid, signal.SIGCONT)

    def freeze(self, *_: object) -> None:
        os.kill(self.ctl.pid, signal.SIGSTOP)

    def test_a_silent_connection_is_reported_and_the_job_is_not_cancelled(self) -> None:
        def on_warning(*_: object) -> None:
            self.mark.touch()
            os.kill(self.ctl.pid, signal.SIGCONT)

        with self.resuming_the_node(), warnings.catch_warnings(action="always", category=p2p.ClusterWarning):
            warnings.showwarning = on_warning
            self.enterContext(mock.patch("p2p_client.job_following._MAX_SILENCE_SECONDS", 1))
            results = self.cluster.run(f"echo; until test -e {self.mark}; do sleep 0.1; done", node="web-1", timeout=60,
                                       on_output=self.freeze)
        self.assertIn("the connection was lost", results.check().warnings[0])

    def test_a_silent_node_is_noticed_while_it_prepares_an_upgrade(self) -> None:
        self.cluster.nodes()  # for a token
        with self.resuming_the_node(), mock.patch.multiple("p2p_client.calls", _PROBE_PAUSE=0.1, _PROBE_SECONDS=0.2):
            self.freeze()
            self.assertRaises(p2p.OutcomeUnknown, self.cluster.plan, p2p.FinishUpgrade())


if __name__ == "__main__":
    main()

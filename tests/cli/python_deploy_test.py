"""Deployments through the Python client. Each node has its own services folder, and db-1 is off."""

import asyncio
import contextlib
import unittest
import warnings
from collections.abc import Callable
from unittest import mock

import p2p_client as p2p
from p2p_client import service_archive
from testbed.local.deployed_service import BROKEN, SOURCE
from testbed.local.node import Folders, Node, main
from testbed.wire import LOOP, until

AT_ONCE = {"batch": "100%", "healthy_for": 0, "timeout": 120}
BOTH = ["ctl", "web-1"]


class Deployments(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folders = cls.enterClassContext(contextlib.closing(Folders()))

        def start(role, name, *args):
            (cls.folders.path / name).mkdir()
            flags = ["--state-dir", cls.folders.state, "--services-dir", cls.folders.path / name, "--node-id", name, *args]
            return cls.enterClassContext(contextlib.closing(Node(role, folders=cls.folders, flags=False, args=flags)))

        cls.ctl = start("coordinator", "ctl")
        cls.web, off = (start("worker", name, "--coord", f"{LOOP}:{cls.ctl.port}") for name in ("web-1", "db-1"))
        until(lambda: cls.ctl.get("/cluster/status").json["live_nodes"] == 3, "all nodes are there", 60)
        off.stop()
        until(lambda: cls.ctl.get("/cluster/nodes/db-1").json["status"] == "left", "db-1 has left")
        cls.environ = {"HOME": str(cls.folders.home), "P2P_COORD": f"{LOOP}:{cls.ctl.port}"}
        cls.cluster = cls.enterClassContext(p2p.Cluster(environ=cls.environ))

    def setUp(self):
        self.enterContext(warnings.catch_warnings(action="error", category=p2p.ClusterWarning))

    def folder(self, name, word="one", source=SOURCE):
        folder = self.folders.path / "work" / name
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "main.py").write_text(source.format(word=word))
        return folder

    def versions(self, name):
        """What the copies on ctl and web-1 respond now."""
        return [node.rpc(f"{name}/version").json["result"] if (self.folders.path / node.id / name).exists() else None
                for node in (self.ctl, self.web)]

    def test_a_service_is_deployed_tried_rolled_back_and_removed(self):
        seen = []
        done = self.cluster.deploy(self.folder("shop"), node=BOTH, on_progress=seen.append, **AT_ONCE)
        self.assertEqual((self.versions("shop"), done.status, seen[-1]), (["one", "one"], "done", done))
        self.assertIn(("shop", done.version), [(each.service, each.version) for each in self.cluster.deployments()])
        second = self.folder("shop", "two")

        async def try_and_remove():
            async with p2p.AsyncCluster(environ=self.environ) as cluster:
                await cluster.deploy(second, node="web-1", canary=True, **AT_ONCE)
                self.assertEqual((await cluster.roll_back_deployment("shop", dry_run=True)).status, "planned")
                self.assertEqual(self.versions("shop"), ["one", "two"])
                with self.assertRaisesRegex(p2p.P2PError, "max_failures"):
                    await cluster.roll_back_deployment("shop", max_failures="some")
                await cluster.roll_back_deployment("shop", batch=1, timeout=120)
                self.assertEqual(self.versions("shop"), ["one", "one"])
                await cluster.remove_deployment("shop")
                self.assertEqual(self.versions("shop"), [None, None])
                await cluster.deploy(second, node=BOTH, **AT_ONCE)  # while the removed copies may still be loaded
                self.assertEqual(self.versions("shop"), ["two", "two"])

        asyncio.run(try_and_remove())

    def test_a_failed_node_raises_even_if_the_rollout_tolerates_it(self):
        source = f"import os\nif '/web-1/' in os.path.realpath(__file__):\n    {BROKEN}{SOURCE}"
        for name, options in (("undone", {}), ("kept", {"rollback": False}), ("tolerated", {"max_failures": 1})):
            with self.assertRaisesRegex(p2p.PartialFailure, "nothing_of_this_name") as raised:
                self.cluster.deploy(self.folder(name, source=source), node=BOTH, **AT_ONCE, **options)
            self.assertEqual(raised.exception.detail["nodes"], ["web-1"])
            self.assertEqual((self.folders.path / "web-1" / name).exists(), name != "undone", name)
            self.assertRaises(p2p.PartialFailure, self.cluster.watch_deployment, name)

    def test_an_unfinished_rollout_is_no_success_and_can_be_undone(self):
        self.assertEqual(self.cluster.deploy(self.folder("slow"), node="ctl", healthy_for=600, detach=True).status, "running")
        self.assertRaisesRegex(p2p.OutcomeUnknown, "still running", self.cluster.watch_deployment, "slow", timeout=0.1)
        with warnings.catch_warnings(action="ignore"):
            self.assertEqual(self.cluster.roll_back_deployment("slow", timeout=120).status, "rolled_back")
        self.assertEqual(self.versions("slow"), [None, None])

    def test_the_success_of_a_later_change_is_not_taken_for_its_own(self):
        with self.assertRaisesRegex(p2p.OutcomeUnknown, "changed the deployment"):
            self.cluster.deploy(self.folder("raced"), node="ctl", healthy_for=600, timeout=120,
                                on_progress=lambda _: self.cluster.remove_deployment("raced", detach=True))

    def test_an_update_keeps_its_machines_unless_their_loss_is_accepted(self) -> None:
        self.cluster.deploy(self.folder("stock"), node="web-1", **AT_ONCE)
        self.cluster.deploy(second := self.folder("stock", "two"), **AT_ONCE)
        self.assertEqual(self.versions("stock"), [None, "two"])
        for options in ({}, {"dry_run": True}, {"accept": "removal:other"}):
            with self.assertRaisesRegex(p2p.RiskNotAccepted, r"web-1.*accept=\['removal:stock'\]") as raised:
                self.cluster.deploy(second, node="ctl", **options, **AT_ONCE)
        self.assertEqual([(risk.kind, risk.subject) for risk in raised.exception.risks], [("removal", "stock")])
        self.assertEqual(self.versions("stock"), [None, "two"])
        self.cluster.deploy(second, node="ctl", accept=raised.exception.accept, **AT_ONCE)
        until(lambda: not (self.folders.path / "web-1" / "stock").exists(), "web-1 has removed its copy")

    def test_a_reboot_of_the_only_copy_must_be_accepted(self) -> None:
        """Only plans, because every node's machine is the one that runs this test."""
        self.cluster.deploy(self.folder("lonely"), node="web-1", **AT_ONCE)
        with self.assertRaises(p2p.RiskNotAccepted) as raised:
            self.cluster.plan(p2p.Reboot(), node="web-1")
        self.assertIn("outage:lonely", raised.exception.accept)
        self.assertEqual(self.cluster.plan(p2p.Reboot(), node="web-1", accept=raised.exception.accept).batches, [["web-1"]])
        self.cluster.set_runbook("boot", p2p.Reboot(accept="outage"), node="web-1")
        self.assertEqual(self.cluster.runbooks()[0].accept, ["outage"])
        self.assertEqual(self.cluster.plan(p2p.Runbook("boot")).batches, [["web-1"]])

    def test_a_rollback_after_a_failed_deployment_goes_no_further(self) -> None:
        for word in ("one", "two"):
            self.cluster.deploy(self.folder("cart", word), node="web-1", **AT_ONCE)
        self.assertRaises(p2p.PartialFailure, self.cluster.deploy, self.folder("cart", source=BROKEN + SOURCE), **AT_ONCE)
        self.assertRaises(p2p.Conflict, self.cluster.roll_back_deployment, "cart")
        self.assertEqual(self.versions("cart"), [None, "two"])

    def test_a_machine_that_is_off_is_an_error(self):
        with self.assertRaisesRegex(p2p.PartialFailure, "db-1") as raised:
            self.cluster.deploy(self.folder("wide"), node=["web-1", "db-1"], **AT_ONCE)
        self.assertEqual((self.versions("wide"), raised.exception.detail["nodes"]), ([None, "one"], ["db-1"]))
        self.assertRaisesRegex(p2p.PartialFailure, "db-1", self.cluster.watch_deployment, "wide")

    def test_a_dry_run_knows_the_settings_and_uploads_nothing(self):
        folder = self.folder("single", "single")
        (folder / "service.toml").write_text("exclusive = true\n")
        with warnings.catch_warnings(action="ignore"):
            plan = self.cluster.deploy(folder, copies=1, failover=20, replace_after=5, replace_unhealthy=7, dry_run=True)
        wanted = {"wanted": 1, "exclusive": True, "failover_ms": 20_000, "replace_after_ms": 5000, "replace_unhealthy_ms": 7000}
        self.assertEqual({key: plan.raw["copies"][key] for key in wanted}, wanted)
        self.assertEqual(self.ctl.get(f"/packages/{plan.version}").json["received"], 0)
        self.assertRaises(p2p.NotFound, self.cluster.deployment, "single")

    def test_a_file_that_is_written_while_it_is_packed_is_refused(self) -> None:
        (data := self.folder("busy") / "data").write_bytes(bytes(4 * 1024 * 1024))
        blocking = service_archive.blocking

        def writing_first(work: Callable[[], bool]) -> object:
            data.touch()
            return blocking(work)

        with mock.patch.object(service_archive, "blocking", writing_first):
            self.assertRaisesRegex(p2p.Conflict, "data: it was written", self.cluster.deploy, data.parent, node="ctl")
        self.assertRaises(p2p.NotFound, self.cluster.deployment, "busy")

    def test_mistakes_deploy_nothing(self):
        folder = self.folder("never")
        for options in ({"node": []}, {"node": "!db-2"}, {"batch": 0}, {"copies": 0}, {"canary": True}, {"timeout": -1},
                        {"same_nodes": True, "node": "ctl"}):
            self.assertRaises(p2p.InvalidParams, self.cluster.deploy, folder, **options)
        for selectors in ({"node": ["ctl", "wbe-1"]}, {"tag": "no=such"}):
            self.assertRaises(p2p.NodeNotFound, self.cluster.deploy, folder, **selectors)
        self.assertRaises(p2p.InvalidParams, self.cluster.deploy, self.folder("No Name"))
        self.assertRaises(p2p.NotFound, self.cluster.remove_deployment, "never")


if __name__ == "__main__":
    main()

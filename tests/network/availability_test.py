"""Drains, plans and placements that protect deployed services. tests/machines has the real reboots."""

import json
import os
import pathlib
import time
import unittest

from testbed.network.machines import NetworkCase, cluster
from testbed.wire import until

# A file such as sick-web1 breaks the service on that node.
SOURCE = '''
import pathlib, time
from service_framework import BaseService, service_method

if (slow := pathlib.Path({marks!r}, "slow")).exists():
    slow.write_text("loading")
while slow.exists():
    time.sleep(0.05)

class Run(BaseService):
    def is_marked(self, name):
        return pathlib.Path({marks!r}, f"{{name}}-{{self.node_id}}").exists()

    async def initialize(self):
        assert not self.is_marked("down"), "no database"

    async def health_check(self):
        return {{"healthy": not self.is_marked("sick"), "reason": "no database"}}

    @service_method(public=True)
    async def where(self) -> str:
        assert not self.is_marked("sick"), "no database"
        return self.node_id
'''
OUTAGE_SECONDS = 600 if os.environ.get("P2P_LONG_TESTS") else 25


class Availability(NetworkCase):
    def setUp(self):
        self.net = self.enterContext(cluster("ctl", "web1", "web2"))
        self.ctl = self.net["ctl"]

    def mark(self, name):
        return pathlib.Path(self.net.folder, name)

    def deploy(self, name, *options, settings="", code=0):
        folder = self.ctl.home / name
        folder.mkdir(exist_ok=True)
        (folder / "main.py").write_text(SOURCE.format(marks=str(self.net.folder)))
        (folder / "service.toml").write_text(f'health.interval = "1s"\n{settings}\n')
        said = self.said("deploy", folder, "--healthy-for", "1s", *options, code=code)
        if code == 0:
            until(lambda: self.where(name), self.ctl.text)
        return said

    def said(self, *args, code=0):
        ran = self.ctl.ran(*args)
        self.assertEqual(ran.returncode, code, ran.stdout + ran.stderr)
        return ran.stdout + ran.stderr

    def where(self, service="shop"):
        ran = self.ctl.ran("call", f"{service}.where", "-o", "json")
        return json.loads(ran.stdout) if ran.returncode == 0 else None

    def under_calls(self, *args):
        command = self.ctl.beside(*args)
        while command.poll() is None:
            self.assertIsNotNone(self.where(), self.ctl.text()[-3000:])
            time.sleep(0.05)
        return command.returncode

    def test_a_drain_does_not_trade_a_ready_copy_for_a_broken_one(self):
        self.deploy("shop", "--copies", "1", "--role", "worker")
        self.mark("sick-web2").touch()
        self.assertEqual(self.under_calls("drain", "web1"), 1)
        self.assertIn("web1 was not drained: shop: no ready copy remains without web1", self.ctl.text())
        self.assertEqual(self.where(), "web1")
        self.assertIn("shop did not work on web2 (it is unhealthy: no database)", self.ctl.text())

        self.assertIn("the copy of shop cannot move", self.said("drain", "web1", "--accept", "outage:shop", code=7))
        self.assertEqual(self.ctl.text().count("placed shop on [web1, web2]"), 2, "each drain tries the spare")
        self.assertEqual(self.ctl.json("nodes", "web1")["state"], "draining")
        self.ctl.run("resume", "web1")
        until(lambda: self.where() == "web1", self.ctl.text)

        self.mark("sick-web2").unlink()
        self.assertEqual(self.under_calls("drain", "web1"), 0)
        self.assertEqual(self.where(), "web2")

    def test_a_stopped_copy_that_is_starting_again_is_protected(self):
        self.deploy("shop", "--copies", "1", "--node", "web1", settings="exclusive = true")
        self.said("service", "disable", "shop", "--node", "web1", "--yes")
        until(lambda: self.ctl.ran("drain", "web1", "--dry-run").returncode == 0, self.ctl.text)
        self.mark("slow").touch()
        self.mark("slow").chmod(0o666)
        enabling = self.ctl.beside("service", "enable", "shop", "--node", "web1", "--yes")
        until(self.mark("slow").read_text, self.ctl.text, 60)
        plan = self.said("drain", "web1", "--dry-run", code=1)
        self.mark("slow").unlink()
        enabling.wait(60)
        self.assertIn("shop: no ready copy remains without web1", plan)

    def test_plans_and_drains_name_the_outages_that_they_cannot_avoid(self):
        self.deploy("shop", "--role", "worker")
        self.assertIn("shop: 1 ready copy remains without web1", self.said("drain", "web1", "--dry-run"))
        self.assertNotIn("shop", self.said("reboot", "--role", "worker", "--dry-run"))
        self.assertIn("shop: no ready copy remains without web1, web2",
                      self.said("reboot", "--role", "worker", "--batch", "100%", "--dry-run", "--accept", "outage"))
        self.assertNotIn("warning", self.said("drain", "web1"))
        self.assertIn("repeat with --accept outage:shop", self.said("drain", "web2", "--yes", code=1))
        self.assertEqual(self.where(), "web2")
        self.assertIn("shop: no ready copy remains without web2", self.said("drain", "web2", "--accept", "outage:shop"))
        self.ctl.run("resume", "web1")
        self.deploy("solo", "--copies", "1", "--node", "web1", settings="exclusive = true")
        self.assertIn("solo: is exclusive, and stops", self.said("reboot", "--node", "ctl", "--dry-run", code=1))

    def test_a_copy_whose_label_has_gone_does_not_count_and_a_moved_canary_is_reported(self):
        self.ctl.run("label", "web1", "web2", "env=prod")
        self.deploy("shop", "--copies", "2", "--label", "env=prod")
        self.assertIn("shop has 2 copies", self.said("service", "disable", "shop", code=2))
        self.said("label", "web1", "env-")
        self.assertIn("no ready copy remains", self.said("label", "web2", "env-", code=1))
        self.deploy("mail", "--copies", "1", "--node", "web1")
        self.deploy("mail", "--role", "worker")
        self.deploy("mail", "--canary", "--node", "web1", settings="# another version")
        self.assertIn("its canary on web1 has ended", self.said("drain", "web1"))

    def test_a_drain_outlasts_a_restart_and_a_service_that_is_down_needs_no_acceptance(self) -> None:
        self.deploy("shop", "--role", "worker")
        self.said("drain", "web1")
        self.net["web1"].stop()
        self.net["web1"].start("worker", ready=False)
        until(lambda: self.ctl.json("nodes", "web1")["status"] == "alive", self.ctl.text, 60)
        until(lambda: self.net["web1"].ran("deploy", "ls").returncode == 0, self.ctl.text, 60)
        self.assertEqual({self.where() for _ in range(10)}, {"web2"})
        self.mark("sick-web2").touch()
        until(lambda: self.ctl.ran("drain", "web2", "--dry-run").returncode == 0, self.ctl.text, 60)
        self.said("drain", "web2")
        self.ctl.run("resume", "web1")
        until(lambda: self.where() == "web1", self.ctl.text, 60)

    def test_copies_outlast_the_outage_of_their_database(self):
        self.deploy("shop", "--copies", "1", "--role", "worker", settings="restart.max_failures = 2")
        marks = [self.mark(f"down-{node}") for node in ("web1", "web2")]
        for mark in marks:
            mark.touch()
        self.net["web1"].stop()
        self.net["web1"].start("worker", ready=False)
        until(lambda: "retrying every" in self.net["web2"].text(), self.ctl.text, 60)
        time.sleep(OUTAGE_SECONDS)
        self.assertIn("shop", self.said("status", "--check", code=1))
        for mark in marks:
            mark.unlink()
        until(self.where, self.ctl.text, 90)
        self.assertEqual(self.ctl.text().count("placed shop"), 1)

    def test_a_rollout_waits_for_a_declared_warm_up_and_an_unhealthy_copy_moves_on_request(self):
        self.mark("sick-web1").touch()
        self.assertIn("health.warm_up", self.deploy("cold", "--node", "web1", code=7))
        self.deploy_warming()
        self.mark("sick-web1").touch()
        until(lambda: self.where() == "web2", self.ctl.text, 60)

    def deploy_warming(self):
        folder = self.ctl.home / "shop"
        (self.ctl.home / "cold").rename(folder)
        (folder / "service.toml").write_text('health = { interval = "1s", warm_up = "5m" }\n')
        rollout = self.ctl.beside("deploy", folder, "--copies", "1", "--role", "worker", "--healthy-for", "1s",
                                  "--replace-unhealthy", "2s")
        time.sleep(20)  # longer than a rollout waits otherwise
        self.assertIsNone(rollout.poll(), self.ctl.text()[-3000:])
        self.mark("sick-web1").unlink()
        self.assertEqual(rollout.wait(60), 0)


if __name__ == "__main__":
    unittest.main()

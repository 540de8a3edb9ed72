"""A dry run names the machines that would refuse a job, and the real job agrees with it."""

import json
import os
import pathlib
import signal
import unittest

from testbed.local.node import Folders, Node, main, run_program
from testbed.wire import until

SYSTEMCTL = pathlib.Path(__file__).resolve().parents[1] / "guide/programs"  # a stand-in


def causes(obstacles):
    return {node: each["cause"] for each in obstacles for node in each["nodes"]}


class Permissions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folders = Folders()
        cls.addClassCleanup(cls.folders.close)
        cls.ctl = cls.start("coordinator", "ctl", P2P_SYSTEM_SERVICES_ALLOW="ng*.service")
        cls.coord = "--coord", f"127.0.0.1:{cls.ctl.port}"
        cls.web, off = (cls.start("worker", name, *cls.coord) for name in ("web", "off"))
        until(lambda: cls.ctl.get("/cluster/status").json["live_nodes"] == 3, "all nodes are there", 60)
        off.stop()
        until(lambda: cls.ctl.get("/cluster/nodes/off").json["status"] == "left", "one has left")

    @classmethod
    def start(cls, role, name, *args, **env):
        env.update(PATH=f"{SYSTEMCTL}:{os.environ['PATH']}", REDIS_URL="")
        node = Node(role, folders=cls.folders, args=("--node-id", name, *args), env=env)
        cls.addClassCleanup(node.close)
        return node

    def cli(self, line, status=0):
        code, out, err = run_program(self.folders, *line.split(), *self.coord)
        self.assertEqual(code, status, out + err)
        return out, err

    def plan(self, nodes, **job):
        return self.ctl.post("/jobs", {**job, "select": {"nodes": nodes}, "dry_run": True}).json

    def test_a_denial_is_predicted_until_its_hint_is_followed(self):
        line = "unit enable nginx --node ctl,web"
        out, err = self.cli(f"{line},off --dry-run")
        self.assertIn("denied   web\noff      off\n", out)
        self.assertIn("on 1 of 2 nodes (1 denied)", out)
        rows = {row["node_id"]: row for row in json.loads(self.cli(f"{line} -o json", 7)[0])["results"]}
        self.assertEqual((rows["ctl"]["outcome"], rows["web"]["outcome"]), ("ok", "denied"))
        self.assertIn(rows["web"]["error"]["message"], err)
        (denied,) = json.loads(self.cli(f"{line} --dry-run -o json")[0])["denied"]
        self.cli(denied["hint"].removeprefix("p2p_admin"))
        self.assertEqual(self.cli(f"{line} --dry-run")[1], "")
        self.cli(line)

    def test_a_denial_stops_the_batches(self):
        self.assertIn("stop in batch 1 of 2", self.cli("unit stop cron --node ctl,web --batch 1 --dry-run")[1])

    def test_a_status_needs_no_permission(self):
        self.assertEqual(self.cli("unit status cron --node web --dry-run")[1], "")

    def test_a_pattern_is_not_the_name_of_a_unit(self):
        self.assertEqual(causes(self.plan(["ctl"], unit={"name": "ng*", "action": "stop"})["denied"]), {"ctl": "unit_name"})

    def test_a_runbook_is_checked_like_its_job(self):
        job = {"unit": {"name": "cron", "action": "stop"}, "select": {"nodes": ["web"]}}
        self.ctl.post("/runbooks", {"runbooks": [{"name": "halt", "job": job}]})
        self.assertEqual(causes(self.plan(["web"], runbook="halt")["denied"]), {"web": "allow_list"})

    def test_an_account_is_checked_where_the_machine_is_on(self):
        plan = self.plan(["web", "off"], command="true", wait_offline_ms=60000, **{"as": "no-such-account"})
        self.assertEqual((list(causes(plan["denied"])), causes(plan["unchecked"])), (["web"], {"off": "off"}))

    def test_without_a_response_a_machine_does_not_count_as_allowed(self):
        os.kill(self.web.pid, signal.SIGSTOP)
        self.addCleanup(os.kill, self.web.pid, signal.SIGCONT)
        plan = self.plan(["ctl", "web"], unit={"name": "nginx", "action": "stop"})
        self.assertEqual((plan["denied"], causes(plan["unchecked"])), ([], {"web": "no_response"}))


if __name__ == "__main__":
    main()

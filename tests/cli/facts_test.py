"""`facts`, its routes and --where, on a coordinator and a worker with facts.d folders of their own."""

import csv
import io
import json
import os
import shutil
import subprocess

from session import run
from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.local.node import Node, main
from testbed.wire import LOOP, until


class Facts(ClusterCase):
    env = QUICK

    def setUp(self):
        super().setUp()
        self.put("ctl", {"tier": "db", "size": 10})
        self.put("web", {"tier": "web", "size": 2, "note": "=1+1\x1b[2J"})
        self.ctl = self.coordinator("--node-id", "ctl", env=self.settings("ctl"))
        self.web = self.worker(self.ctl, args=["--node-id", "web"], env=self.settings("web"))
        self.wait_all_see([self.ctl, self.web])
        until(lambda: self.cli("facts").code == 0, lambda: self.cli("facts"))

    def settings(self, name):
        return {"P2P_FACTS_DIR": str(self.folders.path / name)}

    def put(self, name, facts):
        (self.folders.path / name).mkdir(mode=0o755, exist_ok=True)
        (self.folders.path / name / "app.json").write_text(facts if isinstance(facts, str) else json.dumps(facts))

    def cli(self, *words, at=None):
        return run(self.folders, *words, env={"P2P_COORD": f"{LOOP}:{(at or self.ctl).port}"})

    def machines(self, *words, at=None):
        return {row["node_id"]: row for row in self.cli("facts", *words, "-o", "json", at=at).json["machines"]}

    def test_every_node_tells_the_true_facts_in_every_format(self):
        facts = self.machines("--node", "ctl", at=self.web)["ctl"]["facts"]
        self.assertEqual((facts["hostname"], facts["kernel"], facts["arch"]), os.uname()[1:3] + (os.uname().machine,))
        self.assertEqual(facts["cpu.count"], os.cpu_count())
        self.assertEqual(facts["disks./.size"], shutil.disk_usage("/").total)
        self.assertEqual([key for key in facts if key.startswith("packages.")], [])
        self.assertIn(self.web.port, self.machines("ports.tcp", "--refresh")["ctl"]["facts"]["ports.tcp"])
        if shutil.which("dpkg-query"):
            version = subprocess.check_output(["dpkg-query", "-W", "-f", "${Version}", "bash"], text=True)
            self.assertEqual(self.machines("packages.bash")["web"]["facts"], {"packages.bash": version})

        table = self.cli("facts", "local.app.tier", "local.app.note", "nonsense")
        self.assertRegex(table.out, r"NODE +local.app.tier +local.app.note +nonsense +AGE\nctl +db +- +- +\d+\w*s\nweb +web ")
        self.assertNotIn("\x1b", table.out)
        self.assertIn("no selected machine has the fact 'nonsense'", table.err)
        rows = list(csv.DictReader(io.StringIO(self.cli("facts", "local.*", "-o", "csv").out)))
        self.assertEqual([(row["NODE"], row["local.app.size"], row["local.app.note"][:5]) for row in rows],
                         [("ctl", "10", ""), ("web", "2", "'=1+1")])
        self.assertRegex(self.cli("facts", "arch", "--count").out, r"COUNT +arch +NODES\n2 +\w+ +ctl, web\n2 machines in 1 group")
        self.assertRegex(self.cli("facts", "--node", "web").out, r"KEY +VALUE\n(.*\n)*memory.total +[\d.]+ .iB\n")
        self.assertEqual(self.cli("facts", "--keys", "local.*.?i*", "-o", "name").lines, ["local.app.size", "local.app.tier"])

        first = self.web.get("/cluster/facts?limit=1", role="viewer").json
        second = self.web.get("/cluster/facts?limit=1&cursor=" + first["next_cursor"], role="viewer").json
        self.assertEqual([page["machines"][0]["node_id"] for page in (first, second)], ["ctl", "web"])
        self.assertEqual((second["total"], second["next_cursor"]), (2, None))
        for query in "where=os.id", "limit=0", "cursor=x", "key=os.id", "keys=" + "a," * 101:
            self.assertEqual(self.web.get("/cluster/facts?" + query).status, 400, query)
        self.assertEqual(self.web.request("GET", "/cluster/facts").status, 401)
        self.assertEqual(self.web.post("/cluster/facts/refresh", role="viewer").status, 403)

    def test_where_selects_by_facts_and_reports_machines_that_lack_them(self):
        for node in self.ctl, self.web:
            self.assertEqual(self.cli("nodes", "--where", "local.app.size<9", "-o", "name", at=node).lines, ["web"])
            done = self.cli("facts", "--where", "local.app.note!=x", "-o", "name", at=node)
            self.assertEqual((done.code, done.lines), (0, ["web"]))
            self.assertRegex(done.err, "leaves out ctl .*no such fact")
        self.assertEqual(self.cli("facts", "--where", "local.app.size>1K").code, 8)
        self.assertEqual(self.cli("facts", "--where", "local.app.size").code, 2)

    def test_a_refresh_brings_changes_and_a_bad_file_leaves_stale_values(self):
        self.put("web", {"tier": "cache"})
        self.assertEqual(self.machines("local.*", "--refresh", "--where", "local.app.tier=cache")["web"]["facts"],
                         {"local.app.tier": "cache"})
        self.put("web", '{"tier": ')
        done = self.cli("facts", "local.app.tier", "--refresh", at=self.web)
        self.assertRegex(done.out, r"web +cache \(stale\)")
        self.assertRegex(done.err, r"warning: web: local.app cannot be collected: .*app.json: line 1")
        self.assertEqual(self.cli("facts", "kernel").err, "")
        self.assertRegex(self.cli("nodes", "--where", "local.app.tier=db").err, "leaves out web .*but is stale")
        self.assertEqual(self.ctl.get("/cluster/facts?where=local.app.tier=cache").json["stale_facts"], ["web"])

    def test_stale_values_outlast_a_restart_of_their_node(self):
        self.put("ctl", "{")
        self.put("web", "{")
        self.web.stop()
        self.ctl.stop()
        self.ctl = self.coordinator("--node-id", "ctl", port=self.ctl.port, env=self.settings("ctl"))
        self.web = self.worker(self.ctl, args=["--node-id", "web"], port=self.web.port, env=self.settings("web"))
        until(lambda: self.cli("facts", "local.app.tier").err.count("cannot be collected") == 2, self.web.log)
        self.assertRegex(self.cli("facts", "local.app.tier").out, r"ctl +db \(stale\).*\nweb +web \(stale\)")

    def test_a_machine_without_any_of_many_keys_has_a_row(self):
        self.put("web", {f"many{n}": n for n in range(7)})
        self.assertRegex(self.cli("facts", "local.app.many*", "--refresh").out, r"\nctl +- +- .*\n(web .*\n){7}7 facts of 2")

    def test_the_facts_of_a_machine_that_is_off_are_kept_until_it_is_forgotten(self):
        self.web.stop()
        self.wait_status(self.ctl, self.web, "left")
        web = self.machines("local.app.tier")["web"]
        self.assertEqual((web["status"], web["facts"]), ("left", {"local.app.tier": "web"}))
        done = self.cli("facts", "local.app.tier", "--refresh")
        self.assertRegex(done.out, r"web +web +\w+ \(left\)")
        self.assertEqual((done.code, done.err), (7, "warning: web: not refreshed: the machine is off\n"))
        self.cli("forget", "web")
        self.assertEqual(list(self.machines()), ["ctl"])
        self.ctl.stop()
        stored = self.folders.state / "nodes" / str(self.ctl.port) / "facts"
        self.assertEqual(sorted(file.name for file in stored.iterdir()), ["ctl.general", "ctl.packages"])

    def test_without_a_coordinator_a_worker_knows_only_itself_and_reports_again_later(self):
        self.ctl.stop()
        self.wait_status(self.web, self.ctl, "left")
        done = self.cli("facts", "local.app.tier", at=self.web)
        self.assertRegex(done.out, r"ctl +- .*\nweb +web ")
        self.assertEqual((done.code, done.err), (7, "warning: ctl: no facts: no coordinator is reachable\n"))
        done = self.cli("nodes", "--where", "os.id=*", at=self.web)
        self.assertEqual((done.code, done.out), (3, ""))
        shutil.rmtree(self.folders.state / "nodes" / str(self.ctl.port) / "facts")
        self.ctl = self.coordinator("--node-id", "ctl", port=self.ctl.port)
        until(lambda: self.machines("local.app.tier").get("web", {}).get("facts"), self.web.log)


class OneNode(ClusterCase):
    def test_changes_are_noticed_and_a_full_disk_is_a_problem(self):
        node = Node(folders=self.folders, env={"P2P_FACTS_INTERVAL": "1s", "P2P_FACTS_DISK_FULL_PERCENT": "1"})
        self.addCleanup(node.close)
        env = {"P2P_COORD": f"{LOOP}:{node.port}"}
        until(lambda: "problem: disk / is " in run(self.folders, "status", env=env).out, node.log)
        (self.folders.path / "facts.d").mkdir(mode=0o755)
        (self.folders.path / "facts.d" / "rack.json").write_text("7")
        until(lambda: node.get("/cluster/facts?where=local.rack%3D7").json["total"] == 1, node.log)


if __name__ == "__main__":
    main()

"""Rules in a cluster: what each action allows on every method and channel, and for whom and where it does not."""

import concurrent.futures
import json
import os
import pathlib
import shutil
import subprocess
import unittest

from testbed.network.machines import Machines, NetworkCase, cluster
from testbed.wire import until

SERVICE = '''
import asyncio
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(description="For administrators", public=True, role="admin")
    async def flush(self) -> str:
        return "flushed"

    @service_method(description="Calls flush", public=True, role="admin")
    async def relay(self, node: str) -> str:
        return await getattr(self.proxy.shop, node).flush()

    @service_method(description="Takes long", public=True, role="admin")
    async def wait(self, mark: str) -> str:
        open(mark, "w").close()
        await asyncio.sleep(25)
        return "done"
'''

# A user for each action, with one rule for web1.
RULES = {
    "run": ["run", "--as", "nobody"],
    "shell": ["shell", "--as", "nobody"],
    "cp": ["cp", "--as", "nobody"],
    "forward": ["forward", "--port", "7000"],
    "reboot": ["reboot"],
    "logs": ["logs"],
    "unit": ["unit:nginx"],
    "call": ["call:system/get_process_*"],
    "deploy": ["deploy:greeter"],
    "runbook": ["runbook:vacuum"],
}
OWN_JOBS = {"list_jobs", "get_job", "read_job", "cancel_job", "retry_job"}
METHODS = {"run": OWN_JOBS, "reboot": OWN_JOBS, "logs": {"read_journal"}, "unit": {"service_action", *OWN_JOBS},
           "call": {"get_process_info"}, "runbook": OWN_JOBS}
CHANNELS = {"run": {"input", "exec"}, "shell": {"shell", "recording"}, "cp": {"files"}, "forward": {"forward"}}
CHANNEL_QUERIES = {
    "exec": {"as": "nobody"},
    "shell": {"as": "nobody"},
    "recording": {"params": '{"id":"abc"}'},
    "files": {"as": "nobody", "params": '{"to":"/tmp/x"}'},
    "forward": {"params": '{"port":7000}'},
    "input": {"params": '{"job":"abc-ctl"}'},
}


def is_refusal(message):
    return any(words in message for words in ("no rule allows", "needs role", "requires the"))


class Rules(NetworkCase):
    @classmethod
    def setUpClass(cls):
        net = cls.enterClassContext(cluster("ctl", "web1", "db1", spare=("laptop",), services={"shop": {"main.py": SERVICE}}))
        cls.ctl, cls.web, cls.db, cls.laptop = (net[name] for name in ("ctl", "web1", "db1", "laptop"))
        cls.pool = cls.enterClassContext(concurrent.futures.ThreadPoolExecutor(2))
        cls.ctl.run("label", "web1", "team=shop")
        cls.keys = {}
        for action, words in RULES.items():
            cls.add_user(action)
            cls.ctl.run("allow", action, *words, "--label", "team=shop")

    @classmethod
    def add_user(cls, name, role="viewer"):
        cls.keys[name] = cls.ctl.run("user", "add", name, "--role", role, "--api-key", "-q").strip()

    def allow(self, *words):
        return self.ctl.json("allow", *words)["rule"]["id"]

    def ran(self, user, *args):
        return self.laptop.ran(*args, env={"P2P_COORD": self.ctl.at, "P2P_API_TOKEN": self.keys[user]})

    def assert_refused(self, done, text="no rule allows"):
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn(text, done.stdout + done.stderr)

    def curl(self, token, path, *options, at=None):
        words = self.laptop.words("-sk", "-m", "20", "-H", f"Authorization: Bearer {token}", *options,
                                  f"https://{(at or self.ctl).at}{path}", program="curl")
        return subprocess.run(words, capture_output=True, timeout=60, check=False).stdout.decode(errors="replace")

    def post(self, token, path, body, at=None):
        return json.loads(self.curl(token, path, "-H", "Content-Type: application/json", "-d", json.dumps(body), at=at))

    def token(self, user, **request):
        return self.post(self.keys[user], "/auth/token", request)["access_token"]

    def flush(self, token, node, at=None):
        answer = self.post(token, "/rpc/shop/flush", {"target": node}, at)
        return answer.get("result") or answer["error"]["message"]

    def test_each_action_opens_only_its_own_methods_and_only_on_its_machines(self):
        names = {row["name"] for row in self.ctl.json("methods", "system")["methods"] if row["role"] != "viewer"}
        self.assertGreater(len(names), 15)
        params = {"service_action": {"service_name": "nginx", "action": "status"},
                  "start_command": {"job": "x", "user": "nobody"}}
        for action in RULES:
            token = self.token(action)
            for node in ("web1", "db1"):
                batch = [{"jsonrpc": "2.0", "id": name, "method": f"system/{name}", "target": node,
                          "params": params.get(name, {})}
                         for name in names]
                admitted = {answer["id"] for answer in self.post(token, "/rpc", batch)
                            if not is_refusal(answer.get("error", {}).get("message", ""))}
                expected = METHODS.get(action, set())
                self.assertEqual(admitted, expected if node == "web1" else expected & OWN_JOBS, (action, node))

    def test_each_action_opens_only_its_own_channels_and_only_on_its_machines(self):
        for action in RULES:
            token = self.token(action)
            for node in ("web1", "db1"):
                admitted = set()
                for kind, query in CHANNEL_QUERIES.items():
                    options = [word for item in query.items() for word in ("--data-urlencode", "=".join(item))]
                    answer = self.curl(token, f"/channels/{node}/{kind}", "-G", "-m", "1", "-H", "Connection: Upgrade",
                                       "-H", "Upgrade: p2p-channel/1", *options)
                    if not is_refusal(answer):
                        admitted.add(kind)
                self.assertEqual(admitted, CHANNELS.get(action, set()) if node == "web1" else set(), (action, node))

    def test_a_rule_with_an_unclear_selection_is_not_added(self):
        before = self.ctl.json("allow", "ls")
        self.assertIn("would exclude nothing", self.ctl.run("allow", "unit", "logs", "--node", "*,!dbl", code=2))
        admin = self.ctl.run("token", "issue", "--role", "admin", "-q").strip()
        rule = {"user": "unit", "action": "logs", "nodes": None, "labels": ["team=shop"]}
        self.assertEqual(self.post(admin, "/admin/rules", rule)["code"], "invalid_params")
        self.assertEqual(self.ctl.json("allow", "ls"), before)

    def test_a_selection_beyond_the_rules_is_refused_before_anything_starts(self):
        self.assert_refused(self.ran("unit", "unit", "restart", "nginx", "--yes"), "no rule allows unit:nginx on ctl, db1")
        self.assert_refused(self.ran("unit", "unit", "restart", "ssh", "--node", "web1"))
        self.assert_refused(self.ran("unit", "broadcast", "system.ping", "--node", "web1"))
        self.assert_refused(self.ran("run", "run", "--as", "nobody", "--node", "web1,db1", "--", "true"))
        self.assert_refused(self.ran("run", "run", "--node", "web1", "--", "true"), "add --as")
        self.assert_refused(self.ran("run", "reboot", "--node", "web1", "--yes"))
        self.assert_refused(self.ran("reboot", "reboot", "--node", "web1", "--check", "id", "--yes"), "as root, which")
        self.assert_refused(self.ran("logs", "logs", "--unit", "nginx"))
        self.assert_refused(self.ran("forward", "forward", "web1", "7001", "--stdio"))
        self.assert_refused(self.ran("forward", "forward", "web1", f"{self.db.address}:7000", "--stdio"), "another host")
        self.assertEqual([job for job in self.ctl.json("jobs")["jobs"] if "true" in job["command"] or "reboot" in job], [])

    def test_a_rule_for_copying_runs_no_command_and_is_checked_for_all_machines_first(self):
        words = ("cp", "cp", "/etc/passwd", f":{self.web.home}/copy", "--as", "nobody", "--node")
        self.assert_refused(self.ran(*words, "web1", "--validate", "true %s"), "no rule allows run")
        done = self.ran(*words, "web1,db1")
        self.assert_refused(done, "nothing was copied")
        self.assertNotIn("web1", done.stdout)

    def test_a_rule_needs_her_own_credential_and_a_path_through_the_coordinator(self):
        self.add_user("eve")
        self.allow("eve", "call:shop/*", "--node", "*")
        token = self.token("eve")
        self.assertEqual([self.flush(token, "web1"), self.flush(token, "web1", at=self.web)], ["flushed"] * 2)
        self.assertIn("needs role admin", self.flush(token, "web1", at=self.db))
        named = self.ctl.run("token", "issue", "-q", "--role", "viewer", "--subject", "eve").strip()
        self.assertIn("needs role admin", self.flush(named, "web1"))
        self.assertIn("needs role admin", self.flush(self.token("eve", role="viewer"), "web1"))
        self.assertIn("lacks the scope", self.flush(self.token("eve", scopes=["rpc:shop/relay"]), "web1"))
        self.assertEqual(self.flush(self.token("eve", scopes=["rpc:shop/flush"]), "web1"), "flushed")
        for node in ("ctl", "db1"):
            self.assertIn("flushed", self.ctl.run("call", "shop.relay", f"node={node}", "--target", "ctl"))
            self.assert_refused(self.ran("eve", "call", "shop.relay", f"node={node}", "--target", "ctl"), "needs role admin")
        self.ctl.run("user", "rm", "eve", "--yes")
        self.add_user("eve")
        self.assertIn("needs role admin", self.flush(self.token("eve"), "web1"))

    def test_a_label_decides_at_once_and_removing_the_rule_ends_her_call(self):
        self.add_user("kim")
        rule = self.allow("kim", "call:shop/*", "--label", "shift=night")
        token = self.token("kim")
        self.assertIn("no rule allows", self.flush(token, "db1"))
        self.ctl.run("label", "db1", "shift=night")
        self.assertEqual(self.flush(token, "db1"), "flushed")
        records = self.ctl.run("audit", "--node", "db1", "--user", "kim", "-o", "json")
        self.assertRegex(records, f'"rule": ?"{rule}"')
        mark = self.db.home / "began"
        call = self.pool.submit(self.ran, "kim", "call", "shop.wait", f"mark={mark}", "--target", "db1")
        until(mark.exists, "the call runs")
        self.ctl.run("allow", "rm", rule)
        self.assert_refused(call.result(10), "revoked")
        self.assertIn("needs role admin", self.flush(token, "db1"))

    def test_a_user_sees_only_her_own_jobs_and_broadcasts(self):
        other = json.loads(self.ctl.run("run", "-o", "json", "--node", "web1", "--detach", "--", "echo", "secret"))["job_id"]
        self.ran("run", "run", "--as", "nobody", "--node", "web1", "--", "id")
        self.assertEqual([job["command"] for job in json.loads(self.ran("run", "jobs", "-o", "json").stdout)["jobs"]], ["id"])
        token = self.token("run")
        self.assertEqual([len(json.loads(self.curl(token, f"/jobs?node={node}"))["jobs"]) for node in ("web1", "db1")], [1, 0])
        for path, verb in (("", "GET"), ("/output", "GET"), ("/output?follow=1", "GET"), ("", "DELETE")):
            self.assertIn(f"no job {other}", self.curl(token, f"/jobs/{other}{path}", "-X", verb))
        body = {"method": "system/get_process_info", "params": {"pid": 1}, "select": {"nodes": ["web1"]}}
        path = "/admin/broadcast/" + self.post(self.token("call"), "/admin/broadcast", body)["broadcast_id"]
        self.assertIn('"results"', self.curl(self.token("call"), path))
        self.assertIn("cannot read this broadcast", self.curl(self.token("unit"), path))

    def test_she_deploys_her_service_to_her_machines_only(self):
        for name in ("greeter", "other"):
            folder = self.laptop.home / name
            folder.mkdir()
            (folder / "main.py").write_text(SERVICE + f"# {name}\n")
            os.chown(folder, self.laptop.user, self.laptop.user)
        quick = ("--healthy-for", "0s", "--yes")
        self.assert_refused(self.ran("deploy", "deploy", "greeter", *quick))
        self.assert_refused(self.ran("deploy", "deploy", "other", "--node", "web1", *quick))
        done = self.ran("deploy", "deploy", "greeter", "--label", "team=shop", *quick)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual([(one.home / "services/greeter").exists() for one in (self.ctl, self.web, self.db)],
                         [False, True, False])
        self.assertEqual(json.loads(self.curl(self.token("deploy"), "/deployments/greeter"))["select"], {"nodes": ["web1"]})
        self.assertEqual(self.ran("deploy", "deploy", "rm", "greeter", "--yes").returncode, 0)

    def test_she_deploys_one_folder_under_two_names_only_if_she_may_deploy_both(self):
        for user, names in (("sam", ("till", "staging")), ("tom", ("theirs",))):
            self.add_user(user)
            for name in names:
                self.allow(user, "deploy:" + name, "--node", "web1")
        (self.laptop.home / "till").mkdir()
        (self.laptop.home / "till/main.py").write_text(SERVICE + "# till\n")
        words = ("deploy", "till", "--node", "web1", "--healthy-for", "0s", "--yes", "--name")
        for name in ("staging", "till"):
            done = self.ran("sam", *words, name)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.addCleanup(self.ctl.run, "deploy", "rm", name, "--yes")
        self.assertIn("already deployed as another service", self.ran("tom", *words, "theirs").stderr)

    def test_her_copies_follow_the_selector_only_as_far_as_her_rule(self):
        self.add_user("cleo")
        rule = self.allow("cleo", "deploy:probe", "--node", "web1", "--node", "ctl")
        (self.laptop.home / "probe").mkdir()
        (self.laptop.home / "probe/main.py").write_text(SERVICE + "# probe\n")
        self.ctl.run("label", "web1", "probed=yes")
        self.assert_refused(self.ran("cleo", "deploy", "probe", "--copies", "1"))
        done = self.ran("cleo", "deploy", "probe", "--copies", "all", "--label", "probed=yes", "--healthy-for", "0s")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.addCleanup(self.ctl.run, "deploy", "rm", "probe", "--yes")
        for name in ("db1", "ctl"):
            self.ctl.run("label", name, "probed=yes")
        until((self.ctl.home / "services/probe").exists, self.ctl.text)
        self.assertEqual(json.loads(self.curl(self.token("cleo"), "/deployments/probe"))["select"], {"nodes": ["ctl", "web1"]})
        self.assertNotIn("no copy can be", self.ctl.ran("status").stdout)
        self.ctl.run("allow", "rm", rule)
        until(lambda: "probe: no copy can be added or replaced" in self.ctl.ran("status").stdout, self.ctl.text)

    def test_her_rollback_stores_the_checked_machines_and_not_the_earlier_selector(self):
        self.add_user("ria")
        self.allow("ria", "deploy:clock", "--node", "web1")
        folder = self.ctl.home / "clock"
        folder.mkdir()
        self.addCleanup(self.ctl.run, "deploy", "rm", "clock", "--yes")
        for version, nodes in (("one", "web*"), ("two", "web1")):
            (folder / "main.py").write_text(SERVICE + f"# {version}\n")
            self.ctl.run("deploy", "./clock", "--node", nodes, "--healthy-for", "0s", "--accept", "removal")
        done = self.ran("ria", "deploy", "rollback", "clock", "--yes")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("# one", (self.web.home / "services/clock/main.py").read_text())
        self.assertEqual(json.loads(self.curl(self.token("ria"), "/deployments/clock"))["select"], {"nodes": ["web1"]})

    def test_a_call_without_a_target_goes_to_a_machine_that_her_rule_allows(self):
        self.add_user("uma")
        self.allow("uma", "call:shop/flush", "--node", "db1")
        token = self.token("uma")
        self.assertEqual({self.flush(token, target) for target in ("auto", "worker") * 10}, {"flushed"})
        self.assertIn("no rule allows", self.flush(token, "local"))

    def test_an_assistant_lists_and_uses_the_tools_of_her_rules(self):
        self.add_user("ada")
        self.allow("ada", "call:shop/flush", "--node", "web1")
        token = self.token("ada")

        def ask(method, **params):
            return self.post(token, "/mcp", {"jsonrpc": "2.0", "id": 1, "method": method, "params": params})["result"]

        self.assertEqual({tool["name"] for tool in ask("tools/list")["tools"]} & {"shop-flush", "shop-wait"}, {"shop-flush"})
        for node, text in (("web1", "flushed"), ("db1", "no rule allows")):
            for name, arguments in (("shop-flush", {"_node": node}), ("broadcast", {"tool": "shop-flush", "nodes": [node]})):
                self.assertIn(text, ask("tools/call", name=name, arguments=arguments)["content"][0]["text"])

        self.assertNotIn("start_job", [tool["name"] for tool in ask("tools/list")["tools"]])
        token = self.token("reboot")
        self.assertIn("start_job", [tool["name"] for tool in ask("tools/list")["tools"]])
        for node, text in (("web1", "This is a plan"), ("db1", "no rule allows")):
            plan = ask("tools/call", name="plan_job", arguments={"reboot": {}, "select": {"nodes": [node]}})
            self.assertIn(text, plan["structuredContent"]["summary"])

    def test_allow_warns_and_lists_and_can_names_the_rule(self):
        self.assertIn("amounts to root", self.ctl.ran("allow", "unit", "deploy:x", "--node", "web1", "--dry-run").stderr)
        self.assertIn("add --as", self.ctl.run("allow", "unit", "shell", "--node", "web1", code=2))
        planned = self.ctl.json("allow", "unit", "logs", "--node", "web[9-10]", "--dry-run")
        self.assertEqual(planned["rule"]["nodes"], ["web9", "web10"])
        self.assertIn("exists already", self.ctl.run("allow", "unit", "unit:nginx", "--label", "team=shop"))
        [rule] = json.loads(self.ran("unit", "allow", "ls", "-o", "json").stdout)["rules"]
        self.assertEqual(rule["machines"], ["web1"])
        self.assertIn(f"yes  web1: rule {rule['id']}", self.ctl.run("can", "unit", "unit:nginx", "--node", "web1"))
        done = self.ran("unit", "can", "unit", "unit:nginx")
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn("no   ctl, db1", done.stdout)
        self.assert_refused(self.ran("unit", "can", "run", "logs"), "requires the admin role")
        self.assert_refused(self.ran("unit", "allow", "unit", "logs", "--node", "*"), "requires the admin role")


class OwnCluster(NetworkCase):
    def test_a_repeated_allow_names_the_machine_that_still_lacks_the_rule(self):
        with cluster("ctl", "web1") as net:
            ctl, words = net["ctl"], ("allow", "eve", "logs", "--node", "web1")
            ctl.run("user", "add", "eve", "--role", "viewer")
            net["web1"].stop()
            for sentence in ("eve may use logs", "exists already"):
                done = ctl.ran(*words)
                self.assertEqual(done.returncode, 7, done.stdout + done.stderr)
                self.assertIn(sentence, done.stdout)
                self.assertIn("unreachable: web1", done.stdout)
            net["web1"].start("worker")
            ctl.wait_nodes("ctl", "web1")
            self.assertIn("confirmed by 1 other node", ctl.run(*words))
            self.assertEqual(len(ctl.json("allow", "ls")["rules"]), 1)

    def test_only_an_administrator_gets_older_journal_lines_with_a_unit(self):
        with Machines("ctl") as net:
            ctl = net["ctl"]
            programs = ctl.home / "bin"
            shutil.copytree(pathlib.Path(__file__).resolve().parents[1] / "guide/programs", programs)
            (programs / "journalctl").write_text('#!/bin/sh\ncase "$*" in *--since=*) ;; *) echo "an older line" ;; esac\n')
            ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl",
                      env={"PATH": f"{programs}:{ctl.env['PATH']}", "P2P_SYSTEM_SERVICES_ALLOW": "shop.service"})
            keys = {name: ctl.run("user", "add", name, "--role", role, "--api-key", "-q").strip()
                    for name, role in (("ada", "admin"), ("olga", "operator"), ("eve", "viewer"))}
            ctl.run("allow", "eve", "unit:shop", "--node", "ctl")

            def unit(user, verb):
                done = ctl.ran("unit", verb, "shop", "--node", "ctl", env={"P2P_API_TOKEN": keys[user], "P2P_COORD": ctl.at})
                self.assertIn("failed", done.stdout, done.stderr)
                return "an older line" in done.stdout, "omits the unit's journal lines" in done.stderr

            self.assertEqual([unit(user, "restart") for user in ("ada", "eve")], [(True, False), (False, False)])
            self.assertEqual([unit(user, "status") for user in keys], [(True, False), (False, True), (False, True)])


if __name__ == "__main__":
    unittest.main()

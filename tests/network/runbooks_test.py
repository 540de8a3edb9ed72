"""What a user can do with only a rule for a runbook, and how rules expire."""

import pathlib
import shutil
import signal
import unittest

from credentials import request
from testbed.local.notify_kit import Receiver
from testbed.network.dial_out import HubCase, hub_cluster
from testbed.network.machines import network_of
from testbed.network.quorum import QuorumCase, table_of
from testbed.wire import until

WORD = {"name": "word", "pattern": "[a-z]+", "default": "plain"}


class User:
    def __init__(self, coordinator, name, role="viewer"):
        self.coordinator = coordinator
        self.token = coordinator.run("user", "add", name, "--role", role, "--api-key", "-q").strip()
        self.token = self.does("POST", "/auth/token", {})["access_token"]

    def asks(self, verb, path, body=None, at=None):
        machine = at or self.coordinator
        machine.token = self.token
        return request(machine, verb, path, body)

    def does(self, *args, **more):
        answer = self.asks(*args, **more)
        assert answer.status == 200, answer
        return answer.json

    def sets(self, name, job, **more):
        return self.does("POST", "/runbooks", {"runbooks": [{"name": name, "job": job, **more}]})

    def runs(self, name, node, **more):
        return self.does("POST", "/jobs", {"runbook": name, "select": {"nodes": [node]}, **more})

    def awaits(self, job):
        path = "/jobs/" + job["job_id"]
        until(lambda: self.asks("GET", path).json.get("ended_at"), lambda: self.asks("GET", path), 60)
        return self.does("GET", path + "?request=1")


def sleeper(machine):
    """The process of the runbook `sleep` on that machine, once it has started."""
    file = machine.home / "pid"
    pid = until(lambda: file.exists() and file.read_text().strip(), "the command runs")
    file.unlink()
    return pathlib.Path("/proc", pid)


class HelpDesk(HubCase):
    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(hub_cluster(hubs=(), edges=("edge",), workers=("web",)))
        cls.ctl, cls.web, edge = (cls.net[name] for name in ("ctl", "web", "edge"))
        programs = shutil.copytree(pathlib.Path(__file__).resolve().parents[1] / "guide/programs", edge.home / "bin")
        cls.net.dial("edge", env={"PATH": f"{programs}:{edge.env['PATH']}", "P2P_SYSTEM_SERVICES_ALLOW": "nginx.service"})
        cls.ann = User(cls.ctl, "ann", "admin")
        cls.ann.sets("sleep", {"command": f"echo $$ > {cls.web.home}/pid; exec sleep 120", "select": {"nodes": ["web"]}})

    def user(self, name, *runbooks, nodes="*"):
        user = User(self.ctl, name)
        for runbook in runbooks:
            self.ctl.run("allow", name, "runbook:" + runbook, "--node", nodes)
        return user

    def test_she_runs_it_with_masked_secrets_also_behind_a_hub_and_never_sees_its_text(self):
        self.ann.does("POST", "/vars", {"set": [{"name": "KEY", "value": "hunter2", "secret": True}], "nodes": ["*"]})
        self.ann.sets("show", {"script": "echo $P2P_PARAM_WORD $KEY ${#KEY} # private", "vars": ["KEY"]}, params=[WORD])
        eve = self.user("eve", "show")
        job = eve.awaits(eve.runs("show", "*", params={"word": "hers"}))
        output = eve.does("GET", f"/jobs/{job['job_id']}/output")["output"]
        self.assertEqual({row["node_id"]: row["text"] for row in output}, dict.fromkeys(("ctl", "edge", "web"), "hers *** 7"))
        listed = eve.does("GET", "/runbooks")["runbooks"]
        self.assertEqual([row["name"] for row in listed], ["show"])
        self.assertNotIn("private", str([job, listed, eve.runs("show", "*", dry_run=True), eve.does("GET", "/jobs")]))
        self.assertIn(job["rules"][0], self.ctl.run("audit", "--node", "web", "--user", "eve", "-o", "json"))
        self.assertIn(job["rules"][0], self.ann.does("DELETE", "/runbooks/show")["warnings"][0])
        self.assertIn("there is no runbook show", self.ctl.ran("allow", "eve", "runbook:show", "--node", "web").stderr)

    def test_the_rule_allows_nothing_else_and_no_direct_call_to_a_worker(self):
        mark = self.web.home / "mark"
        command, web = {"command": f"touch {mark}"}, {"select": {"nodes": ["web"]}}
        self.ann.sets("mark", command)
        dan = self.user("dan", "mark", nodes="web")
        for body in (command | web, {"reboot": {}, "dry_run": True} | web, {"runbook": "sleep"}, {"runbook": "mark"}):
            self.assertEqual(dan.asks("POST", "/jobs", body).status, 403, body)
        for line in ("GET /runbooks?export=1", "GET /runbooks/sleep", "DELETE /runbooks/mark", "GET /vars"):
            self.assertEqual(dan.asks(*line.split()).status, 403, line)
        self.assertIn("coordinator", dan.asks("POST", "/jobs", {"runbook": "mark"} | web, at=self.web).json["detail"])
        for at in (self.web, self.ctl):
            call = {"target": "web", "params": {"job": "x", **command}}
            self.assertEqual(dan.asks("POST", "/rpc/system/start_command", call, at=at).status, 403)
        self.assertFalse(mark.exists())
        other = self.ann.awaits(self.ann.runs("mark", "web"))["job_id"]
        self.assertTrue(mark.exists())
        self.assertEqual([dan.asks(verb, "/jobs/" + other).status for verb in ("GET", "DELETE")], [404, 404])

    def test_units_reboots_and_patches_need_no_further_rule(self):
        jobs = {"unit": {"name": "nginx", "action": "restart"}, "reboot": {"check": "private"}, "patch": {"check": "private"}}
        kim = self.user("kim", *jobs)
        for kind, work in jobs.items():
            self.ann.sets(kind, {kind: work})
            plan = kim.runs(kind, "edge", dry_run=True)
            self.assertEqual((plan["kind"], "private" in str(plan)), (kind, False))
        self.assertEqual(kim.awaits(kim.runs("unit", "edge"))["nodes"][0]["last_line"], "active (running)")

    def test_a_schedule_outlasts_its_author_and_user_rm_lists_it(self):
        User(self.ctl, "bob", "admin").sets("leap", {"command": "true"}, schedule={"cron": "0 0 29 2 *"})
        self.assertIn("the schedules that bob wrote continue: leap", self.ctl.run("user", "rm", "bob", "--yes"))
        self.assertEqual(len(self.ann.does("GET", "/runbooks/leap")["schedule"]["next"]), 3)

    def test_work_ends_with_its_rule_also_on_a_machine_that_is_cut_off(self):
        uma = self.user("uma")
        rules = [("allow", "uma", action, "--node", "web") for action in ("runbook:sleep", "call:system/list_processes")]
        self.ctl.run(*rules[0], "--expires", "0", code=2)
        end = self.ctl.json(*rules[0], "--expires", "30d")["rule"]["expires"]
        self.assertIn(end, self.ctl.run("allow", "ls", "uma"))
        self.assertIn(end, self.ctl.run("can", *rules[0][1:]))
        receiver = Receiver(self)
        with network_of(self.ctl):
            url = receiver.listen()
        self.ann.does("POST", "/notify/receivers", {"name": "ops", "url": url, "on": ["failed"]})
        cancelled = uma.runs("sleep", "web")["job_id"]
        sleeper(self.web)
        uma.awaits(uma.does("DELETE", "/jobs/" + cancelled))
        job = uma.runs("sleep", "web")
        process = sleeper(self.web)
        self.assertIn("no longer expires", self.ctl.run(*rules[0]))
        self.ctl.run(*rules[1], "--expires", "1h")
        uma.does("POST", "/rpc/system/list_processes", {}, at=self.web)
        self.assertTrue(process.exists())
        for rule in rules:
            self.assertIn("has a new expiry", self.ctl.run(*rule, "--expires", "3s"))
        with self.net.dropping(self.web.space, "input", f"ip saddr {self.ctl.address}"):
            until(lambda: not process.exists(), "the command ends")
            until(lambda: uma.asks("POST", "/rpc/system/list_processes", {}, at=self.web).status == 403, "the rule ends")
            until(lambda: "until:" not in str(table_of(self.ctl)), "the rules are removed")
            self.assertIn("may have expired", uma.asks("POST", "/jobs", {"runbook": "sleep"}).json["detail"])
        self.ctl.wait_nodes("ctl", "edge", "web")
        self.assertEqual(self.ann.awaits(job)["status"], "cancelled")
        receiver.wait("failed", "access has ended", job_id=job["job_id"])
        self.assertNotIn(cancelled, receiver.texts())


class Takeover(QuorumCase):
    def test_her_job_continues_and_she_cancels_and_retries_it_through_any_coordinator(self):
        self.start_three("web")
        web, writer = self.net["web"], self.writer()
        one, other = self.others(writer)
        ann, eve = User(one, "ann", "admin"), User(writer, "eve")
        go = web.home / "go"
        job = {"command": f"until [ $(hostname) != web -o -e {go} ]; do sleep 0.1; done; echo $P2P_PARAM_WORD; "
                          "test $(hostname) != web", "select": {"nodes": ["web", one.name]}, "first": ["web"]}
        ann.sets("steps", job, params=[WORD])
        one.run("allow", "eve", "runbook:steps", "--node", "*", "--expires", "1h")
        ann.sets("paced", {"command": "sleep 100", "batch": 2})
        one.run("allow", "eve", "runbook:paced", "--node", "*")
        paced = [ann.runs("paced", "web"), eve.runs("paced", one.name)]
        third = {"runbook": "paced", "select": {"nodes": [other.name]}}
        for at in (writer, other):
            self.assertIn("exceed its batch", eve.asks("POST", "/jobs", third, at=at).json["detail"])
        for each in paced:
            ann.awaits(ann.does("DELETE", "/jobs/" + each["job_id"]))
        first = eve.runs("steps", "*", params={"word": "hers"})
        writer.stop(signal.SIGKILL)
        go.touch()
        eve.coordinator = other
        self.assertEqual([row["last_line"] for row in eve.awaits(first)["nodes"]], ["hers", "hers"])
        go.unlink()
        retry = f"/jobs/{first['job_id']}/retry"
        for at in (one, other):
            self.assertEqual(eve.asks("POST", retry, {"allow_outage": True}, at=at).status, 403)
            again = eve.does("POST", retry, {}, at=at)
            eve.does("DELETE", "/jobs/" + again["job_id"], at=at)
            self.assertEqual([eve.awaits(again)[key] for key in ("status", "params")], ["cancelled", {"word": "hers"}])
        ann.sets("steps", job | {"command": "true"}, params=[WORD])
        self.assertEqual([eve.asks("POST", retry, {}, at=at).status for at in (one, other)], [409, 409])
        self.assertFalse((web.state / "runbooks.json").exists())


if __name__ == "__main__":
    unittest.main()

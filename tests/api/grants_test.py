"""Services start runbooks in local mode: grants, keys, limits and owners."""

import signal
import unittest

from runbooks_kit import WORD, apply, book, ended
from testbed.local import node as harness
from testbed.local.grants_kit import SOURCE, Watcher, Work, refusal, source_named
from testbed.local.notify_kit import Receiver
from testbed.wire import free_ports, until


class Grants(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = harness.Node(services={"watcher": {"main.py": SOURCE, "service.toml": 'role = "admin"\n'},
                                          "looper": {"main.py": source_named("healer")},
                                          "isolated": {"main.py": SOURCE, "service.toml": 'isolation = "auto"\n'}},
                                port=free_ports(1)[0])
        cls.addClassCleanup(cls.node.close)
        cls.watcher, cls.looper = (Watcher(cls.node.socket, name).ready() for name in ("watcher", "healer"))

    def setUp(self):
        self.work = Work(self.node.folders.home / self.id())
        self.addCleanup(self.work.release)

    def grant(self, name, command, to=("watcher",), **more):
        return apply(self.node, book(name, {"command": command}, **{"for": to}, **more))

    def test_a_key_starts_one_job_whatever_the_order_of_its_parameters(self):
        change = self.grant("say", self.work.note + "; echo $P2P_PARAM_WORD $P2P_PARAM_TO", params=[WORD, WORD | {"name": "to"}])
        self.assertIn("anyone who can deploy watcher", str(change["warnings"]))
        [job] = set(self.watcher.ask(*[("start_runbook", "say", {"key": "k", "params": params})
                                       for params in ({"word": "hi", "to": "you"}, {"to": "you", "word": "hi"}) * 4]))
        row = {"id": job.partition("-")[2], "status": "done", "outcome": "ok", "return_code": 0, "error": None,
               "last_line": "hi you"}
        self.assertEqual(self.watcher.job(job),
                         {"id": job, "runbook": "say", "status": "done", "running": False, "ok": True, "nodes": [row]})
        self.assertEqual(refusal(self.watcher.start("say", key="k")), "conflict")
        self.assertEqual(len(self.work.runs()), 1)

    def test_the_warnings_of_a_start_are_logged(self):
        apply(self.node, book("typo", {"command": "true", "select": {"where": ["kernel!=none"]}}, **{"for": ["watcher"]}))
        until(lambda: isinstance(self.watcher.start("typo"), str), "the facts are known", 60)
        until(lambda: "excludes nothing" in self.node.log(), "the warning is logged")

    def test_bad_arguments_start_nothing(self):
        self.grant("strict", self.work.note, params=[WORD])
        for options in ({"params": {"word": "a b"}}, {"params": {"word": 7}}, {"params": {"other": "a"}}, {"nodes": []},
                        {"nodes": ["*"]}, {"nodes": ["!nobody"]}, {"nodes": [""]}, {"key": ""}, {"key": "k" * 256}):
            self.assertEqual(self.watcher.start("strict", **options)["error"], "invalid_params", options)
        for wait in (-1, 3601):
            self.assertEqual(self.watcher.job("any", wait)["error"], "invalid_params")
        self.assertEqual(self.node.get("/jobs?runbook=strict").json["jobs"], [])
        for services in ("watcher", ["*"], ["a", "a"], ["system"], [f"s{n}" for n in range(17)]):
            self.assertEqual(self.node.post("/runbooks", {"runbooks": [book(**{"for": services})]}).status, 422, services)

    def test_neither_the_admin_role_nor_a_services_name_replaces_a_grant(self):
        self.grant("theirs", self.work.note, to=["healer"])
        for service, runbook, folder in ((self.watcher, "theirs", "watcher"), (self.watcher, "absent", "watcher"),
                                         (self.looper, "theirs", "looper")):
            error = service.start(runbook)
            self.assertEqual(refusal(error), "forbidden/not_granted")
            self.assertIn("--for " + folder, error["message"])
        self.assertEqual(self.node.get("/jobs?runbook=theirs").json["jobs"], [])
        until(lambda: [row for row in self.node.audit() if (row["object"], row["decision"]) == ("runbook theirs", "deny")],
              "the refusal is recorded")

    def test_it_sees_only_its_own_jobs(self):
        self.grant("shared", "true", to=["watcher", "looper", "isolated"])
        own = Watcher(self.node.socket, "isolated").ready().run("shared")["id"]
        users = ended(self.node, self.node.post("/jobs", {"runbook": "shared"}))["job_id"]
        for service, job in ((self.looper, own), (self.watcher, users), (self.watcher, "none")):
            self.assertEqual([refusal(service.job(job, wait)) for wait in (0, 5)], ["not_found"] * 2)

    def test_a_token_with_its_name_shares_neither_keys_nor_jobs(self):
        apply(self.node, book("unit", {"unit": {"name": "p2p-test-absent", "action": "restart"}}, **{"for": ["watcher"]}))
        own = self.watcher.run("unit", key="named")["id"]
        token = self.node.token(node_id="for:watcher")
        self.grant("named", "sleep 1.2", to=[])  # a service's job would be cancelled meanwhile
        users = ended(self.node, self.node.request("POST", "/jobs", {"runbook": "named", "key": "named"}, token))
        self.assertEqual((users["by"], users["status"], users.get("automatic")), ("for:watcher", "done", None))
        self.assertEqual(refusal(self.watcher.job(users["job_id"])), "not_found")
        narrow = self.node.token(node_id="for:watcher", scopes=["admin:broadcast", "rpc:system/service_action"])
        self.assertNotIn(own, str(self.node.request("GET", "/jobs", token=narrow).json["jobs"]))

    def test_a_job_survives_a_pause_but_not_the_end_of_its_grant(self):
        self.grant("long", self.work.hold)
        job = self.watcher.start("long", key="long")
        self.work.wait_running(1)
        self.assertEqual(self.node.post("/runbooks/long/pause", {}).status, 200)
        self.grant("long", self.work.hold, schedule={"cron": "0 0 29 2 *"})
        self.assertEqual(self.node.get("/runbooks/long").json["schedule"]["recent"], [])
        self.grant("long", self.work.hold)
        self.assertEqual(refusal(self.watcher.start("long")), "forbidden/paused")
        self.assertEqual(self.node.post("/runbooks/long/resume", {}).status, 200)
        unaware = self.node.post("/runbooks", {"runbooks": [book("long")]})
        self.assertEqual((unaware.status, self.node.get("/runbooks/long").json["for"]), (409, ["watcher"]))
        self.assertEqual([self.watcher.job(job, 1.2)[key] for key in ("running", "ok")], [True, False])
        self.assertIn("watcher loses its grant", str(self.grant("long", self.work.hold, to=[])["warnings"]))
        self.assertEqual(refusal(self.watcher.start("long")), "forbidden/not_granted")
        self.assertEqual(self.watcher.job(job)["status"], "cancelled")
        self.work.wait_running(0)
        [exported] = [each for each in self.node.get("/runbooks?export=1").json["runbooks"] if each["name"] == "long"]
        self.assertNotIn("for", exported)

    def test_receivers_learn_of_a_failure_that_the_service_has_seen(self):
        receiver = Receiver(self)
        self.node.post("/notify/receivers", {"name": "ops", "url": receiver.listen(), "on": ["failed"], "skip_watched": True})
        self.grant("fails", "exit 3")
        job = self.watcher.run("fails")
        self.assertEqual((job["ok"], job["nodes"][0]["return_code"]), (False, 3))
        receiver.wait("failed", "by for:watcher", job_id=job["id"])

    def test_a_loop_is_limited_also_after_a_crash_and_others_are_not(self):
        self.grant("loop", self.work.hold, to=["looper", "watcher"])
        results = self.looper.ask(*[("start_runbook", "loop", {})] * 10)
        self.assertEqual(list(map(refusal, results)).count("rate_limited/running"), 6)
        self.work.release()
        for _ in range(49):
            self.looper.ask(*[("job", job, {"wait": 60}) for job in results if isinstance(job, str)])
            key = str(len(self.work.runs()))
            results = self.looper.ask(*[("start_runbook", "loop", options) for options in ({"key": key}, {}, {}, {})])
        self.assertEqual([self.looper.job(job)["ok"] for job in results], [True] * 4)
        self.node.signal(signal.SIGKILL)
        self.node.wait()
        self.node.start()
        self.node.wait_ready()
        self.assertEqual(refusal(self.looper.ready().start("loop")), "rate_limited/daily")
        self.assertEqual((self.looper.start("loop", key=key), len(self.work.runs())), (results[0], 200))
        until(lambda: "looper starts too many runbooks" in str(self.node.get("/cluster/problems").json), "the problem is listed")
        self.assertTrue(self.watcher.ready().run("loop", key=key)["ok"])
        self.assertEqual(ended(self.node, self.node.post("/jobs", {"runbook": "loop", "key": key}))["status"], "done")
        self.assertEqual(len(self.work.runs()), 202)


if __name__ == "__main__":
    unittest.main()

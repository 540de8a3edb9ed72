"""/jobs: commands on many nodes, and what happens to them when nodes and connections are lost."""

import concurrent.futures
import json

from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.local.node import main
from testbed.wire import until

ENDED = ("done", "failed", "cancelled", "interrupted")


class Jobs(ClusterCase):
    env = QUICK

    def setUp(self):
        super().setUp()
        self.first = self.coordinator()
        self.others = [self.worker(self.first) for _ in range(2)]
        self.wait_all_see([self.first, *self.others])

    def started(self, role, args, port, env=None, **more):
        node = super().started(role, args, port, env, **more)
        node.args[node.args.index("--port") + 1] = node.port  # also after a restart
        return node

    def start(self, command, node=None, **more):
        answer = (node or self.first).post("/jobs", {"command": command, "select": {"nodes": ["*"]}, **more})
        self.assertEqual(answer.status, 200, answer)
        return answer.json["job_id"]

    def job(self, job, node=None):
        return (node or self.first).get(f"/jobs/{job}").json

    def wait_end(self, job, node=None):
        until(lambda: self.job(job, node)["status"] in ENDED, lambda: f"the end of {self.job(job, node)}", 60)
        return self.job(job, node)

    def output(self, job, node=None, query=""):
        rows, after = [], 0
        while True:
            page = (node or self.first).get(f"/jobs/{job}/output?after={after}{query}").json
            if not page["output"]:
                return [(row["node_id"], row["text"]) for row in rows]
            rows += page["output"]
            after = page["next"]

    def test_an_empty_list_of_nodes_starts_nothing(self):
        for route, body in (("/jobs", {"command": "true"}), ("/admin/broadcast", {"method": "system/ping"}),
                            ("/deployments", {"service": "shop", "package": "a" * 64})):
            answer = self.first.post(route, {**body, "select": {"nodes": []}})
            self.assertEqual(answer.status, 404, answer)
            self.assertIn("the list is empty", answer.json["detail"])
        self.assertEqual([self.first.get(route).json["total"] for route in ("/jobs", "/deployments")], [0, 0])

    def test_a_job_must_say_which_machines_it_means(self):
        mark = self.folders.home / "ran"
        unclear = (None, {}, {"labels": []}, {"nodes": None}, {"nodes": [], "role": "worker"}, {"nodes": ["!typo"]})
        for more in ({}, {"dry_run": True}, *({"select": select} for select in unclear)):
            answer = self.first.post("/jobs", {"command": f"touch {mark}", **more})
            self.assertEqual((answer.status, answer.code), (422, "invalid_params"), more)
        self.assertEqual(self.first.get("/jobs").json["total"], 0)
        self.assertEqual(self.wait_end(self.start("true", select={"nodes": ["*"]}))["success_count"], 3)
        self.assertFalse(mark.exists())

    def test_one_request_starts_and_follows_a_job_and_both_are_audited(self):
        body = {"command": "echo one", "select": {"nodes": [self.others[0].id]}, "strict_select": True, "key": "once"}
        for _ in range(2):
            rows = [json.loads(line) for line in self.first.post("/jobs?follow=1", body).body.splitlines() if line]
            self.assertEqual([row["text"] for row in rows if "text" in row], ["one"])
            self.assertEqual((rows[-1]["job"]["job_id"], rows[-1]["job"]["status"]), (rows[0]["job_id"], "done"))
        self.assertTrue(rows[0]["repeated"])
        until(lambda: all(action in self.first.get("/audit").body for action in (b"job.start", b"job.read")), "both records")

    def test_a_wrong_format_or_a_strict_selector_without_effect_starts_nothing(self):
        self.assertEqual(self.first.post("/jobs?follow=1&format=xml", {"command": "true"}).status, 400)
        for select in ({"nodes": ["*", "!typo"]}, {"nodes": [self.first.id, "typo"]}, {"tags": ["!typo"]}):
            answer = self.first.post("/jobs", {"command": "true", "select": select, "strict_select": True})
            self.assertIn("typo", answer.json["detail"])
        self.assertEqual(self.first.get("/jobs").json["total"], 0)

    def test_any_node_shows_a_job_and_its_output(self):
        job = self.start("echo $((6 * 7))")
        every = [self.first, *self.others]
        for node in every:
            document = self.wait_end(job, node)
            self.assertEqual((document["status"], document["success_count"], document["by"]), ("done", 3, "client"))
            self.assertEqual({row["last_line"] for row in document["nodes"]}, {"42"})
            self.assertEqual(sorted(self.output(job, node)), sorted((each.id, "42") for each in every))
            self.assertEqual(self.output(job, node, f"&node={self.first.id}"), [(self.first.id, "42")])
            listed = node.get("/jobs").json
            self.assertEqual([row["job_id"] for row in listed["jobs"]], [job])
            self.assertEqual({row["outcome"] for row in listed["nodes"]}, {"ok"})

    def test_rows_are_streamed_until_the_job_ends(self):
        job = self.start("echo one; echo two >&2; exit 3", select={"nodes": [self.others[0].id]})
        answer = self.others[1].get(f"/jobs/{job}/output?follow=1")
        rows = [json.loads(line) for line in answer.body.decode().splitlines() if line]
        texts = {(row["stream"], row["text"]) for row in rows if "text" in row}
        self.assertEqual(texts, {("stdout", "one"), ("stderr", "two")})
        changes = [row["node"]["status"] for row in rows if "node" in row]
        self.assertEqual(changes, ["running", "failed"])
        self.assertEqual((rows[-1]["job"]["status"], rows[-1]["job"]["nodes"][0]["return_code"]), ("failed", 3))

    def test_much_output_arrives_whole_and_in_order(self):
        job = self.start("seq 100000", select={"nodes": [self.others[0].id]})
        self.assertEqual(self.wait_end(job)["status"], "done")
        self.assertEqual([text for _, text in self.output(job)], [str(i) for i in range(1, 100001)])

    def test_the_text_of_a_command_stands_once_in_the_audit_log_of_each_node(self):
        self.wait_end(self.start("echo in the audit log"))
        for node in (self.first, self.others[0]):
            with_text = [record for record in node.audit() if "echo in the audit log" in json.dumps(record)]
            self.assertEqual(len(with_text), 1, with_text)
        until(lambda: [record["action"] for record in self.first.audit() if record["action"].startswith("job")]
              == ["job.start", "job.end"], "both are written")

    def test_a_job_goes_on_when_the_node_that_keeps_it_is_killed(self):
        go = self.folders.path / "go"
        job = self.start(f"echo before; until test -e {go}; do sleep 0.1; done; echo after",
                         select={"role": "worker"}, batch=1)
        until(lambda: len(self.output(job)) == 1, "the first line")
        self.kill(self.first)
        go.touch()
        self.first.start()
        self.first.wait_ready()
        document = self.wait_end(job)
        self.assertEqual((document["status"], document["success_count"]), ("done", 2), document)
        for node in self.others:
            self.assertEqual(self.output(job, query=f"&node={node.id}"), [(node.id, "before"), (node.id, "after")])

    def test_a_command_that_ended_with_the_node_that_keeps_the_job_is_interrupted(self):
        count = self.folders.path / "count"
        job = self.start(f"echo x >> {count}; exec sleep 600", select={"nodes": [self.first.id]})
        until(lambda: count.exists() and count.read_text(), "it runs")
        self.assertEqual(self.first.stop(), 0)
        self.first.start()
        self.first.wait_ready()
        document = self.wait_end(job)
        self.assertEqual(document["status"], "interrupted", document)
        self.assertIn("restarted", document["nodes"][0]["error"])
        self.assertEqual(count.read_text(), "x\n", "it is not started again")

    def test_a_node_that_dies_is_named_and_the_job_ends(self):
        job = self.start("echo ready; exec sleep 600", select={"nodes": [self.others[0].id]})
        until(lambda: self.output(job), "it runs")
        self.kill(self.others[0])
        document = self.wait_end(job)
        self.assertEqual((document["status"], document["nodes"][0]["status"]), ("failed", "unreachable"), document)

    def test_a_drained_node_still_runs_them(self):
        worker = self.others[0]
        self.assertEqual(self.first.post(f"/admin/nodes/{worker.id}/drain").status, 200)
        until(lambda: self.rows(self.first)[worker.id]["state"] == "draining", "the others are told", 30)
        self.assertEqual(self.first.rpc("system/ping", target=worker.id).code, "draining")
        document = self.wait_end(self.start("true", select={"nodes": [worker.id]}))
        self.assertEqual(document["status"], "done", document)

    def test_a_busy_machine_queues_a_job_until_its_time_limit(self):
        there, ran = {"nodes": [self.others[0].id]}, self.folders.path / "ran"
        jobs = [self.start("echo begun; exec sleep 600", select=there) for _ in range(8)]
        until(lambda: all(self.output(job) for job in jobs), "eight run")
        queued = self.start(f"echo x >> {ran}", select=there)
        [impatient] = self.wait_end(self.start(f"echo y >> {ran}", select=there, timeout_ms=500))["nodes"]
        self.assertEqual(impatient["outcome"], "not_run")
        self.assertIn("8 job commands are already running on this node", impatient["error"])
        until(lambda: "busy" in self.job(queued)["nodes"][0].get("waits_for", ""), "it is queued")
        for job in jobs:
            self.assertEqual(self.first.request("DELETE", f"/jobs/{job}", token=self.first.token()).status, 200)
            self.assertEqual(self.wait_end(job)["status"], "cancelled")
        self.assertEqual((self.wait_end(queued)["status"], ran.read_text()), ("done", "x\n"))

    def test_of_200_pairs_of_simultaneous_retries_none_runs_twice(self):
        folder, runs = self.folders.path, self.folders.path / "runs"
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for wave in range(25):
                jobs = [self.start(f"test -e ready{wave} && echo $N >> runs", working_dir=str(folder), env={"N": "-"},
                                   select={"nodes": [self.others[1].id]}) for _ in range(8)]
                for job in jobs:
                    self.wait_end(job)
                (folder / f"ready{wave}").touch()
                for job in jobs:
                    concurrent.futures.wait([pool.submit(node.post, f"/jobs/{job}/retry", {"env": {"N": job}})
                                             for node in (self.first, self.others[0])])
                until(lambda: self.first.get("/jobs?state=running").json["total"] == 0, "their end")
                self.assertCountEqual(runs.read_text().split(), jobs)
                runs.unlink()

    def test_a_retry_shows_its_plan_and_needs_the_variables_again(self):
        job = self.wait_end(self.start("false", env={"A": "b"}, batch=2))["job_id"]
        plan = self.others[0].post(f"/jobs/{job}/retry", {"dry_run": True}).json
        self.assertEqual(([len(batch) for batch in plan["batches"]], plan["request"]["env"]), ([2, 1], {"A": None}))
        for body in ({}, {"env": {"A": "b", "PATH": "/"}}, {"env": {"A": "b"}, "stdin": True}, {"unknown": 1}):
            self.assertEqual(self.first.post(f"/jobs/{job}/retry", body).code, "invalid_params", body)
        for query, total in (("state=failed,done", 1), ("state=done", 0), ("kind=unit", 0), ("since=1h", 1),
                             ("since=2200-01-01", 0), ("state=broken", None)):
            self.assertEqual(self.first.get(f"/jobs?{query}").json.get("total"), total, query)

    def test_only_administrators_may_and_errors_name_the_member(self):
        for role in ("viewer", "operator"):
            self.assertEqual(self.first.post("/jobs", {"command": "true"}, role=role).status, 403)
            self.assertEqual(self.first.get("/jobs", role=role).status, 403)
        self.assertEqual(self.first.request("POST", "/jobs", {"command": "true"}).status, 401)
        for body, what in (({}, "command"), ({"command": "a", "batch": "x"}, "batch"), ({"comand": "a"}, "comand")):
            answer = self.first.post("/jobs", body)
            self.assertIn(answer.status, (400, 422), answer)
            self.assertIn(what, answer.json["detail"])
        self.assertEqual(self.first.get("/jobs/nothing").status, 404)
        self.assertEqual(self.first.get(f"/jobs/nothing-{self.first.id}").status, 404)
        self.assertEqual(self.first.get(f"/jobs/nothing-{self.first.id}/output?follow=1").status, 404)
        self.assertEqual(self.first.get(f"/jobs/nothing-{self.first.id}/output?after=x").status, 400)

    def test_a_time_limit_ends_the_command(self):
        document = self.wait_end(self.start("exec sleep 600", select={"nodes": [self.others[0].id]}, timeout_ms=200))
        self.assertEqual(document["nodes"][0]["error"], "terminated at its time limit")


if __name__ == "__main__":
    main()

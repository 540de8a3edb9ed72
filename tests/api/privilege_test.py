"""Least privilege: what scopes and the operator role do not permit, and which secrets are neither shown nor stored."""

import json
import subprocess

from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.local.node import in_background, main, run_program
from testbed.wire import until

SECRET = "hunter2-7f3a9c41"
ALL = {"select": {"nodes": ["*"]}}


class Privilege(ClusterCase):
    env = QUICK

    def setUp(self):
        super().setUp()
        self.first = self.coordinator("--verbose")
        self.first.args[self.first.args.index("--port") + 1] = self.first.port  # also after a restart

    def add_worker(self):
        worker = self.worker(self.first, args=["--verbose"])
        self.wait_all_see([self.first, worker])
        until(lambda: self.first.rpc("system/ping", target=worker.id).status == 200, "its methods")
        return worker

    def cli(self, *words, **env):
        return run_program(self.folders, *words, env={"P2P_COORD": f"127.0.0.1:{self.first.port}", **env})

    def start(self, **body):
        answer = self.first.post("/jobs", ALL | body)
        self.assertEqual(answer.status, 200, answer)
        return answer.json["job_id"]

    def wait_end(self, job):
        until(lambda: self.first.get(f"/jobs/{job}").json["status"] != "running", "the end of the job", 60)
        return self.first.get(f"/jobs/{job}").json

    def waiting_command(self, name):
        """A command that creates the first file, and ends when the second one exists."""
        began, ends = self.folders.path / f"{name}-began", self.folders.path / f"{name}-ends"
        self.addCleanup(ends.touch)
        return f"touch {began}; until test -e {ends}; do sleep 0.05; done", began, ends

    def records(self, action):
        return [row for row in self.first.audit() if row["action"] == action]

    def assert_not_stored(self):
        files = [path for path in self.folders.path.rglob("*") if path.is_file()]
        self.assertLessEqual({"audit.jsonl", self.first.log_path.name}, {path.name for path in files})
        self.assertEqual([path for path in files if SECRET.encode() in path.read_bytes()], [])

    def test_the_scopes_for_units_do_not_permit_jobs(self):
        job, ran = self.start(command="true"), self.folders.path / "ran"
        for scopes in (["rpc:system/service_action", "read:cluster", "admin:broadcast"], ["admin:broadcast"],
                       ["admin:broadcast", "rpc:system/execute_command@other"], ["rpc:system/execute_command"]):
            token = self.first.token(scopes=scopes)
            for verb, path, body in (("POST", "/jobs", {"command": f"touch {ran}", **ALL}), ("POST", f"/jobs/{job}/retry", {}),
                                     ("POST", "/jobs", {"script": f"touch {ran}", **ALL}), ("DELETE", f"/jobs/{job}", None),
                                     ("GET", f"/jobs/{job}?request=1", None), ("GET", f"/jobs/{job}/output", None)):
                self.assertEqual(self.first.request(verb, path, body, token).status, 403, (scopes, verb, path))
            self.assertEqual(self.first.request("GET", "/jobs", None, token).json.get("jobs", []), [])
        self.assertFalse(ran.exists())
        for scopes in (["admin:broadcast", "rpc:system/execute_command"], ["admin:broadcast", "rpc:*"], ["admin:*"]):
            token = self.first.token(scopes=[*scopes, "read:cluster"])
            self.assertEqual(self.cli("run", "--yes", "--", "true", P2P_API_TOKEN=token)[0], 0, scopes)

    def test_an_operator_cannot_end_the_command_of_an_administrator(self):
        worker = self.add_worker()

        def disturb(began):
            until(began.exists, "the command")
            for action in ("restart", "reload", "disable"):
                path = f"/admin/services/system/{action}"
                self.assertEqual(worker.post(path, role="operator").code, "conflict")
                self.assertEqual(self.first.post(f"{path}?role=worker", role="operator").json["success_count"], 0)
            for action in ("drain", "resume"):
                for node in (worker, self.first):
                    self.assertEqual(node.post(f"/admin/nodes/{node.id}/{action}", role="operator").status, 200)

        command, began, ends = self.waiting_command("job")
        job = self.start(command=command, select={"role": "worker"})
        disturb(began)
        ends.touch()
        self.assertEqual(self.wait_end(job)["status"], "done")

        command, began, ends = self.waiting_command("broadcast")
        body = {"method": "system/execute_command", "params": {"command": command}}
        thread, results = in_background(self, self.first.post, "/admin/broadcast", body)
        disturb(began)
        ends.touch()
        thread.join(30)
        self.assertEqual(results[0].json["success_count"], 1, results)

        path = "/admin/broadcast/" + results[0].json["broadcast_id"]
        for token in (self.first.token("operator"), self.first.token(scopes=["admin:broadcast", "rpc:system/service_action"])):
            self.assertEqual([self.first.request(verb, path, token=token).status for verb in ("GET", "DELETE")], [403, 403])
        self.assertEqual(self.first.get(path).status, 200)

        for action in ("restart", "reload"):
            self.assertEqual(worker.post(f"/admin/services/system/{action}", role="operator").status, 200)
            self.assertTrue(worker.call("system/execute_command", {"command": "true"})["success"])
        command, began, _ = self.waiting_command("ended")
        job = self.start(command=command, select={"role": "worker"})
        until(began.exists, "the command")
        self.assertEqual(worker.post("/admin/services/system/restart").status, 200)
        self.assertNotEqual(self.wait_end(job)["status"], "done")

    def test_only_administrators_see_secrets_in_arguments(self):
        title = f"python3-with-a-long-name --password={SECRET}"
        script = "import ctypes, sys; ctypes.CDLL(None).prctl(15, b'python3-with-a-'); print(flush=True); sys.stdin.read()"
        cut = "redis://:" + 300 * SECRET + "@db"  # the @ is beyond the 4 KiB that are read
        with subprocess.Popen([title, "-c", script, "--token", SECRET, "--port", "80", cut], executable="/usr/bin/python3",
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
            process.stdout.readline()
            for role, is_shown in (("admin", True), ("operator", False)):
                info = self.first.call("system/get_process_info", {"pid": process.pid}, role=role)
                self.assertEqual(SECRET in json.dumps(info), is_shown, info)
                self.assertEqual(info["cmdline"][5:7], ["--port", "80"])
                found = self.first.call("system/list_processes", {"filter_name": SECRET[:7]}, role=role)
                self.assertEqual(found["total"], int(is_shown))
                kept = self.first.rpc("system/get_process_info", {"pid": process.pid}, role, headers={"Idempotency-Key": "k"})
                self.assertEqual(SECRET in json.dumps(kept.json), is_shown, kept)

    def test_a_variable_reaches_the_command_and_is_never_stored(self):
        worker, ready = self.add_worker(), self.folders.path / "ready"
        command = f'test -e {ready} && echo "$KEY" | tr a-z A-Z && echo "[$EMPTY] $HOME"'
        words = ["run", "--yes", "--env", "KEY", "--env", "EMPTY", "--env", "HOME", "--", command]
        code, _, said = self.cli(*words)
        self.assertEqual((code, self.first.get("/jobs").json["jobs"]), (2, []))
        self.assertIn("--env KEY: the variable is not set", said)
        self.assertNotIn(SECRET, self.cli("run", "--env", f"KEY={SECRET}", "--", "true")[2])
        self.assertEqual(self.cli(*words, KEY=SECRET, EMPTY="")[0], 7)
        job = self.first.get("/jobs").json["jobs"][0]
        self.assertEqual(job["env"], ["KEY", "EMPTY", "HOME"])
        self.assertEqual(self.records("job.start")[0]["params"]["env"], job["env"])

        ready.touch()
        self.assertIn("--env KEY: the variable is not set", self.cli("jobs", "retry", job["job_id"])[2])
        request = self.first.get(f"/jobs/{job['job_id']}?request=1").json["request"]
        self.assertIn("KEY has no value", self.first.post("/jobs", request).json["detail"])
        code, out, said = self.cli("jobs", "retry", job["job_id"], KEY=SECRET, EMPTY="")
        self.assertEqual((code, out.count(SECRET.upper()), out.count(f"[] {self.folders.home}\n")), (0, 2, 2), out + said)

        for env in ({"1A": SECRET}, {"A=B": SECRET}, {"A": [SECRET]}, {"A": SECRET + "\0"}, {"A": SECRET * 9000}, [SECRET]):
            for answer in (self.first.post("/jobs", {"command": "true", "env": env, **ALL}),
                           self.first.rpc("system/start_command", {"job": "j", "command": "true", "env": env})):
                self.assertEqual(answer.code, "invalid_params", answer)
                self.assertNotIn(SECRET, json.dumps(answer.json))
        self.assertNotIn(SECRET, json.dumps(self.first.get("/cluster/traces").json))
        self.assertEqual((worker.stop(), self.first.stop()), (0, 0))
        self.assert_not_stored()

    def test_after_a_restart_a_job_does_not_start_commands_without_their_variables(self):
        worker = self.add_worker()
        command, began, _ = self.waiting_command("first")
        job = self.start(command=command, batch=1, env={"KEY": SECRET})
        until(began.exists, "the first command")
        self.kill(self.first)
        self.first.start()
        self.first.wait_ready()
        self.first.tokens.clear()
        row = next(row for row in self.wait_end(job)["nodes"] if row["node_id"] == worker.id)
        self.assertEqual((row["status"], row["outcome"]), ("failed", "not_run"))
        self.assertIn("the values of --env are never stored", row["error"])
        self.assertEqual(self.first.rpc("system/start_command", {"job": job}).code, "invalid_params")
        self.assert_not_stored()

    def test_arguments_of_a_script_and_each_reading_of_output_are_recorded(self):
        job = self.start(script="seq 20000", arguments=["a b", "c"])
        self.wait_end(job)
        self.assertEqual(self.records("job.start")[0]["params"]["args"], ["a b", "c"])
        self.assertEqual(self.cli("jobs", "log", job)[0], 0)
        self.assertEqual(self.cli("jobs", "attach", job)[0], 0)
        after = self.first.get(f"/jobs/{job}/output").json["next"]
        self.first.get(f"/jobs/{job}/output?after={after}")
        self.assertEqual(self.first.get(f"/jobs/nope00-{self.first.id}/output").status, 404)
        self.first.request("GET", f"/jobs/{job}/output?after={after}", token=self.first.token(node_id="eve"))
        until(lambda: self.records("job.read")[-1]["actor"] == "eve", "the last record")
        self.assertEqual([row["object"] for row in self.records("job.read")], [job] * 4)


if __name__ == "__main__":
    main()

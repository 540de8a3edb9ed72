"""The command line asks the node to plan a job, lists the results, and claims nothing that it cannot know."""

import csv
import json
import os
import pathlib
import signal

from fleet import Fleet
from session import StubNode, start
from testbed.local.node import Node, main
from testbed.wire import until

PROGRAMS = pathlib.Path(__file__).parents[1] / "guide/programs"
RELOAD = ("unit", "reload", "nginx", "--role", "worker", "--batch", "1")


class Jobs(Fleet):
    @classmethod
    def add(cls, role, args=()):
        cls.reloads = cls.folders.path / "reloads"
        program = cls.folders.path / "bin/systemctl"
        program.parent.mkdir(exist_ok=True)
        program.write_text(f'#!/bin/sh\ncase " $* " in *" reload "*) echo >>{cls.reloads} ;; esac\n'
                           f'exec {PROGRAMS}/systemctl "$@"\n')
        program.chmod(0o755)
        env = {"PATH": f"{program.parent}:{os.environ['PATH']}", "P2P_SYSTEM_SERVICES_ALLOW": "nginx.service"}
        node = Node(role, folders=cls.folders, args=args, env=env)
        cls.addClassCleanup(node.close)
        return node

    def setUp(self):
        self.reloads.write_text("")

    def listed(self, *words):
        return self.works("jobs", "-o", "name", *words).lines

    def test_a_script_is_listed_by_name_and_shown_by_machine(self):
        (self.folders.path / "patch.sh").write_text("echo a,b; exit 3\n")
        job = self.cli("run", "--node", self.ids[0], "--script", "./patch.sh", "-o", "json").json["job"]["job_id"]
        self.assertRegex(self.works("jobs").out, rf"{job} .* patch.sh\n")
        self.assertIn(job, self.listed("--state", "failed", "--node", self.ids[0], "--since", "1h"))
        for words in ("--state", "done"), ("--node", self.ids[1]), ("--since", "2099-01-01T00:00:00Z"):
            self.assertNotIn(job, self.listed(*words))
        for words in ("--state", "broken"), ("--node", "web-*"), ("--since", "then"):
            self.assertNotEqual(self.cli("jobs", *words).code, 0)
        (row,) = csv.DictReader(self.works("jobs", "show", job, "-o", "csv").lines)
        self.assertEqual([row[key] for key in ("NODE", "OUTCOME", "EXIT", "OUTPUT")], [self.ids[0], "failed", "3", "a,b"])
        self.assertEqual(self.works("jobs", "show", job).lines[-1], "0 of 1 ok, 1 failed")

    def test_a_unit_job_has_the_members_of_a_broadcast(self):
        job, broadcast = self.works(*RELOAD, "-o", "json").json, self.works("unit", "status", "nginx", "-o", "json").json
        self.assertEqual(set(job), {*broadcast, "job_id"})
        self.assertEqual(job["target_domain"], broadcast["target_domain"])
        self.assertEqual(set(job["results"][0]), set(broadcast["results"][0]))

    def test_a_detached_unit_job_needs_no_client(self):
        job = self.works(*RELOAD, "--detach").out.strip()
        until(lambda: job in self.listed("--state", "done"), "the job ends", 30)
        self.assertEqual(self.reloads.read_text(), "\n\n")

    def test_ctrl_c_leaves_a_unit_job_that_a_retry_completes(self):
        with start(self.folders, *RELOAD, "--batch-wait", "1h", env=self.environment()) as process:
            self.assertIn(" ok ", process.stdout.readline())
            process.send_signal(signal.SIGINT)
            self.assertIn("1 of 2 ok, 1 cancelled", process.stdout.read())
        self.assertEqual((process.returncode, self.reloads.read_text()), (130, "\n"))
        self.works("jobs", "retry", self.listed("--state", "cancelled")[0])
        self.assertEqual(self.reloads.read_text(), "\n\n")

    def test_a_time_limit_cancels_a_unit_job(self):
        done = self.cli(*RELOAD, "--batch-wait", "1h", "--timeout", "3s", "-o", "json")
        self.assertEqual((done.code, done.json["stopped_by"]), (7, "total_timeout"))
        self.assertEqual(self.listed("--state", "running"), [])

    def test_when_the_node_goes_silent_the_outcome_is_unknown(self):
        with start(self.folders, *RELOAD, "--batch-wait", "1h", env=self.environment()) as process:
            process.stdout.readline()
            self.coordinator.signal(signal.SIGSTOP)
            try:
                process.wait(45)
            finally:
                process.kill()
                self.coordinator.signal(signal.SIGCONT)
            self.assertEqual(process.returncode, 7)
            self.assertIn("1 of 2 ok, 1 unknown", process.stdout.read())
            self.works("jobs", "cancel", process.stderr.read().split()[-1])

    def test_a_broadcast_that_breaks_off_is_not_reported_as_cancelled(self):
        def answer(method, path, body):
            if path != "/admin/broadcast":
                return 200, {"nodes": [], "methods": []}
            return 200, b'{"start":{"nodes":["web-1"]}}\n', {"Content-Type": "application/x-ndjson"}

        with StubNode(answer) as node:
            self.assertIn("0 of 1 ok, 1 unknown", self.cli("broadcast", "shop.order", "-y", "--coord", node.at).out)

    def test_release_1_5_0_gets_an_acceptance_in_its_own_terms_or_not_at_all(self):
        planned = []

        def answer(method, path, body):
            if "accept" in (request := json.loads(body)):
                return 400, {"code": "invalid_request", "detail": "unknown member accept"}
            planned.append(request["allow_outage"])
            return 200, {"nodes": [], "batches": []}

        with StubNode(answer) as node:
            codes = [self.cli("reboot", "--dry-run", "--accept", risks, "--coord", node.at).code
                     for risks in ("outage", "cluster", "outage:db")]
            codes.append(self.cli("reboot", "--dry-run", "--allow-outage", "--coord", node.at).code)
        self.assertEqual((codes, planned), ([0, 0, 1, 0], [False, True, True]))

    def test_a_job_with_warnings_is_never_a_plain_success(self):
        outage = "shop: no ready copy remains without a"
        job = {"job_id": "abc-a", "status": "done", "command": "reboot", "total_count": 1, "warning_count": 1,
               "protocol_level": 11, "nodes": [{"node_id": "a", "status": "done", "outcome": "ok", "warnings": [outage]}]}

        def answer(method, path, body):
            if "/output" in path:
                return 200, json.dumps({"job": job}).encode() + b"\n", {"Content-Type": "application/octet-stream"}
            return 200, {"jobs": [job], "nodes": []} if path.startswith("/jobs?") else job | {"warnings": ["planned"]}

        with StubNode(answer) as node:
            for command in ("reboot -y", "reboot -y -q", "patch --reboot -y"):
                self.assertRegex(self.works(*command.split(), "--coord", node.at).err,
                                 f"(?s)warning: planned.*1 of 1 ok, 1 with warnings\n  a: warning: {outage}")
            self.assertIn(outage, self.works("jobs", "show", "abc-a", "--coord", node.at).err)
            self.assertIn("warnings on 1 machine", self.works("jobs", "--coord", node.at).out)


if __name__ == "__main__":
    main()

"""Retries, idempotency keys and the restart rule with three coordinators."""

import concurrent.futures
import os
import signal
import unittest

from credentials import request
from testbed.network.quorum import QuorumCase, etcd_of
from testbed.wire import until


class QuorumJobs(QuorumCase):
    def ended(self, machine, job):
        until(lambda: request(machine, "GET", f"/jobs/{job}").json.get("ended_at"), self.logs, 60)
        return job

    def test_no_success_is_repeated_whichever_coordinator_is_asked_and_after_a_takeover(self):
        self.start_three("web")
        token = self.hub.run("token", "issue", "--role", "admin").strip()
        for each in self.hubs:
            each.token = token
        home = self.net["web"].home
        runs, ready, go = home / "runs", home / "ready", home / "go"
        body = {"command": f"test -e {ready} || exit 1; echo x >> {runs}; until [ -e {go} ]; do sleep 0.1; done",
                "select": {"nodes": ["web"]}, "key": "migration"}
        with concurrent.futures.ThreadPoolExecutor() as pool:
            [first] = set(pool.map(lambda each: request(each, "POST", "/jobs", body).json["job_id"], self.hubs))
            self.ended(self.hub, first)
            ready.touch()
            responses = list(pool.map(lambda each: request(each, "POST", f"/jobs/{first}/retry", {}), self.hubs))
        self.assertEqual(sorted(each.status for each in responses), [200, 409, 409], responses)
        retry = next(each.json for each in responses if each.status == 200)
        until(runs.exists, self.logs)

        keeper = self.net[retry["node_id"]]
        other = self.others(keeper)[0]
        request(self.hub, "POST", "/vars", {"set": [{"name": "KEY", "value": "hunter2", "secret": True}], "nodes": ["*"]})
        with_secret = request(keeper, "POST", "/jobs", {
            "command": f"until [ $(hostname) != web -o -e {go} ]; do sleep 0.1; done; echo $KEY ${{#KEY}}", "vars": ["KEY"],
            "select": {"nodes": ["web", other.name]}, "first": ["web"]}).json["job_id"]
        keeper.stop(signal.SIGKILL)
        go.touch()
        self.ended(other, retry["job_id"])
        self.assertEqual(other.run("jobs", "attach", self.ended(other, with_secret)).count("| *** 7"), 2)
        self.assertEqual(request(other, "POST", "/jobs", body).json["job_id"], first)
        reboot = {"reboot": {}, "batch": "100%", "dry_run": True, "select": {"nodes": ["*"]}}
        self.assertRegex(request(other, "POST", "/jobs", reboot).json["detail"], "no majority.*--accept cluster$")
        plan = request(other, "POST", "/jobs", reboot | {"accept": ["cluster"]}).json
        self.assertEqual(plan["batches"], [["web"], [self.others(keeper)[1].name], [other.name]])
        self.assertIn("no majority", plan["notes"][0])

        keeper.start("coordinator")
        self.wait_for_all()
        for each in self.hubs:
            until(lambda each=each: request(each, "POST", f"/jobs/{first}/retry", {}).json.get("total_count") == 0, self.logs)
        self.assertEqual(runs.read_text(), "x\n")

    def test_a_coordinator_that_has_lost_its_vote_refuses_to_restart_another(self):
        self.start_three()
        voteless, other = self.others(self.hub)
        for pid in etcd_of(voteless):
            os.kill(pid, signal.SIGSTOP)
            self.addCleanup(os.kill, pid, signal.SIGCONT)

        def plan(machine):
            return voteless.ran("reboot", "--node", machine.name, "--dry-run", "--accept", "outage")

        until(lambda: f"no majority (missing: {voteless.name})" in plan(other).stderr, lambda: plan(other), 60)
        self.assertNotIn("no majority", plan(voteless).stderr)


if __name__ == "__main__":
    unittest.main()

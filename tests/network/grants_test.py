"""Services start runbooks in a cluster: which copies may, and what faults, a takeover and a restore do to their jobs."""

import json
import signal
import unittest

from credentials import INTERNAL_NAME
from testbed.local.grants_kit import SOURCE, Watcher, Work, refusal
from testbed.network.dial_out import HubCase, hub_cluster
from testbed.network.quorum import QuorumCase, frozen
from testbed.network.store_kit import POOL
from testbed.wire import until


def deploy(coordinator, name, *options):
    (coordinator.home / name).mkdir(exist_ok=True)
    (coordinator.home / name / "main.py").write_text(SOURCE)
    coordinator.run("deploy", coordinator.home / name, "--yes", "--healthy-for", "0s", *options)


def copy_on(machine, name="watcher"):
    return Watcher(machine.state / "nodes/8001/run/api.sock", name).ready()


def grant(coordinator, name, command, *options, to="watcher"):
    coordinator.run("runbook", "set", name, "--node", "web", "--for", to, *options, "--", command)


def start_record(coordinator, job):
    [log] = (coordinator.state / "nodes").rglob("audit.jsonl")
    [record] = [row for row in map(json.loads, log.read_text().splitlines())
                if (row["action"], row["object"]) == ("job.start", job)]
    return record


def as_node(sender, coordinator, body):
    files = sender.state / f"tls/node-{sender.name}"
    _, text = sender.tool("curl", "-sk", "--noproxy", "*", "--cert", f"{files}.pem", "--key", f"{files}.key",
                          "--connect-to", f"{INTERNAL_NAME}:443:{coordinator.at}", "--json", json.dumps(body),
                          f"https://{INTERNAL_NAME}/peer/service-jobs")
    return json.loads(text)


def job_ids(coordinator, runbook):
    return coordinator.run("jobs", "ls", "--runbook", runbook, "-o", "name").split()


class OneCoordinator(HubCase):
    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(hub_cluster(hubs=(), edges=("edge",), spare=("web",)))
        cls.ctl, cls.web, cls.edge = (cls.net[name] for name in ("ctl", "web", "edge"))
        cls.web.serve("manual", {"main.py": SOURCE + "# edited"})
        deploy(cls.ctl, "manual")
        cls.web.joins(cls.ctl, "--tag", "kind=shop")
        cls.ctl.wait_nodes("ctl", "web")
        cls.net.dial("edge")
        deploy(cls.ctl, "watcher", "--node", "web", "--node", "edge")
        cls.near, cls.far = copy_on(cls.web), copy_on(cls.edge)

    def setUp(self):
        self.work = Work(self.web.home / self.id())
        self.addCleanup(self.work.release)

    def test_copies_share_keys_jobs_and_the_batch_also_behind_a_hub(self):
        grant(self.ctl, "heal", self.work.hold, "--batch", "1")
        for nodes in (["ctl"], ["web", "ctl"], ["web", "nobody"], []):
            self.assertEqual(self.far.start("heal", nodes=nodes)["error"], "invalid_params", nodes)
        trace = "5a" * 16
        [job] = self.far.ask(("start_runbook", "heal", {"nodes": ["web"], "key": "incident"}),
                             headers={"traceparent": f"00-{trace}-{trace[:16]}-01"})
        self.assertEqual(self.near.start("heal", nodes=["web"], key="incident"), job)
        self.assertEqual(refusal(self.near.start("heal")), "conflict")
        self.work.release()
        self.assertEqual((self.near.job(job)["ok"], self.far.job(job)["ok"], len(self.work.runs())), (True, True, 1))
        record = start_record(self.ctl, job)
        self.assertEqual((record["actor"], record["params"]["service_node"]), ("for:watcher", "edge"))
        self.assertEqual(record["trace_id"], trace)

    def test_an_export_keeps_a_grant_and_set_without_it_warns(self):
        grant(self.ctl, "kept", "true")
        (self.ctl.home / "all.toml").write_text(self.ctl.run("runbook", "export"))
        self.assertIn("watcher loses its grant", self.ctl.ran("runbook", "set", "kept", "--node", "web", "--", "true").stderr)
        self.assertEqual(refusal(self.near.start("kept")), "forbidden/not_granted")
        self.ctl.run("runbook", "apply", "all.toml")
        self.assertIn("granted to watcher", self.ctl.run("runbook", "ls"))
        self.assertTrue(self.near.run("kept")["ok"])

    def test_only_a_copy_that_an_administrator_has_placed_may_start(self):
        grant(self.ctl, "placed", self.work.hold, to="manual")
        copy = copy_on(self.web, "manual")
        self.assertEqual(refusal(copy.start("placed")), "forbidden/not_placed")
        for withdraw in (lambda: deploy(self.ctl, "manual", "--tag", "kind=shop", "--accept", "removal"),
                         lambda: self.ctl.run("deploy", "rm", "manual", "--yes")):
            deploy(self.ctl, "manual", "--node", "web", "--replace", "--accept", "removal")
            job = copy.ready().start("placed")
            self.work.wait_running(1)
            withdraw()
            self.work.wait_running(0)
            until(lambda j=job: j in self.ctl.run("jobs", "ls", "--state", "cancelled", "-o", "name"), self.ctl.text)
        deploy(self.ctl, "manual", "--tag", "kind=shop", "--replace")
        self.assertEqual((refusal(copy.ready().start("placed")), len(self.work.runs())), ("forbidden/not_placed", 2))

    def test_lost_responses_start_no_second_job(self):
        grant(self.ctl, "lossy", self.work.note)
        rule = f"ip daddr {self.web.address} tcp sport 8001 tcp flags & psh == psh numgen inc mod 9 == 8 counter"
        with self.ctl.output_rule(rule + " reject with tcp reset") as has_dropped:
            jobs = [self.near.run("lossy")["id"] for _ in range(8)]
            self.assertTrue(has_dropped())
        self.assertEqual((sorted(job_ids(self.ctl, "lossy")), len(self.work.runs())), (sorted(jobs), 8))

    def test_without_a_writer_nothing_starts_even_later(self):
        grant(self.ctl, "late", self.work.note)
        with frozen(self.ctl):
            error = self.near.start("late")
        self.assertEqual((refusal(error), error["sent"]), ("unavailable/no_writer", False))
        for machine in (self.web, self.ctl):
            machine.wait_nodes("ctl", "edge", "web")
        job = self.near.run("late")["id"]
        self.assertEqual(job_ids(self.ctl, "late"), [job])

    def test_restarts_keep_a_job_and_a_restore_pauses_grants(self):
        grant(self.ctl, "saved", self.work.hold)
        self.ctl.run("backup", "all.tar.gz")
        job = self.near.start("saved")
        self.work.wait_running(1)
        self.ctl.stop(signal.SIGKILL)
        self.ctl.start("coordinator")
        self.web.wait_nodes("ctl", "edge", "web")
        self.assertTrue(self.near.job(job, 1.2)["running"])
        self.work.release()
        self.assertTrue(self.near.job(job)["ok"])
        self.ctl.run("runbook", "rm", "saved")
        self.ctl.stop()
        self.ctl.run("restore", "all.tar.gz")
        self.ctl.start("coordinator")
        for machine in (self.web, self.ctl):
            machine.wait_nodes("ctl", "edge", "web")
        self.assertEqual(refusal(self.near.start("saved")), "forbidden/paused")
        until(lambda: "services cannot start saved: paused by a restore" in self.ctl.ran("status").stdout, self.ctl.text)
        self.ctl.run("runbook", "resume", "saved")
        self.assertEqual((self.near.run("saved")["ok"], len(self.work.runs())), (True, 2))


class ThreeCoordinators(QuorumCase):
    def check_outdated_requests(self, web, writer, epoch, job):
        """What a node sends that has not learned of its copy's replacement, or whose request was held up."""
        holder, third = self.others(writer)
        start = {"verb": "start", "folder": "watcher", "node": "web", "epoch": epoch, "not_after": 2**32,
                 "start": {"name": "kept", "key": "incident"}}
        for to in (writer, holder):
            self.assertEqual(as_node(web, to, start), {"result": job})
            new = start | {"start": {"name": "kept", "key": "new"}}
            for sender, changes, code in ((web, {"epoch": epoch - 1}, "forbidden"), (third, {}, "forbidden"),
                                          (web, {"not_after": 1}, "unavailable")):
                self.assertEqual(as_node(sender, to, new | changes)["code"], code)

    def test_keys_jobs_and_revocations_outlast_the_writer(self):
        self.start_three("web")
        web, writer = self.net["web"], self.writer()
        other = self.others(writer)[0]
        kept, revoked, quick = (Work(web.home / name) for name in ("kept", "revoked", "quick"))
        for name, command in (("kept", kept.hold), ("revoked", revoked.hold), ("quick", quick.note)):
            grant(writer, name, command)
        deploy(writer, "watcher", "--node", "web", "--node", other.name, "--copies", "2")
        copy, successor = copy_on(web), copy_on(other)
        first, second = copy.start("kept", key="incident"), copy.start("revoked")
        params = start_record(writer, first)["params"]
        self.assertEqual((params["service_node"], params["service_epoch"] > 0), ("web", True))
        self.check_outdated_requests(web, writer, params["service_epoch"], first)
        kept.wait_running(1)
        revoked.wait_running(1)
        follower, racer = POOL.submit(copy.job, first, 90), POOL.submit(copy.start, "quick", key="race")
        writer.stop(signal.SIGKILL)
        racer.result()
        until(lambda: successor.start("kept", key="incident") == first, self.logs, 60)
        raced = successor.start("quick", key="race")
        if refusal(raced) != "conflict/key_used":
            successor.job(raced)
        other.run("runbook", "rm", "revoked", code=7)  # the former writer is unreachable
        self.assertEqual(copy.job(second)["status"], "cancelled")
        revoked.wait_running(0)
        kept.release()
        self.assertEqual((follower.result()["ok"], len(kept.runs())), (True, 1))
        self.assertLessEqual(len(quick.runs()), 1)


if __name__ == "__main__":
    unittest.main()

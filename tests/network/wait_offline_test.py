"""`run --wait-offline`: a job that runs its command on machines when they return."""

import json
import signal
import unittest

from testbed.network.machines import NetworkCase, cluster
from testbed.network.quorum import QuorumCase, claim_of
from testbed.wire import until


class Waiting:
    def mark(self, machine):
        path = machine.home / "ran"
        return path.read_text() if path.exists() else ""

    def start_job(self, machine, *options, wait="1h"):
        command = f"echo x >> {self.net.folder}/{self.net.prefix}$(hostname)/ran; echo rotated"
        return machine.run("run", "--detach", "--wait-offline", wait, *options, "--", command).strip()

    def job(self, machine, job_id):
        return next(job for job in machine.json("jobs")["jobs"] if job["job_id"] == job_id)

    def stop_worker(self, worker, coordinator):
        worker.stop()
        until(lambda: worker.name not in coordinator.nodes(), coordinator.text)


class WaitOffline(Waiting, NetworkCase):
    def setUp(self):
        self.net = self.enterContext(cluster("hub", "on", "off", spare=("laptop",)))
        self.hub, self.on, self.off, self.laptop = (self.net[name] for name in ("hub", "on", "off", "laptop"))
        self.stop_worker(self.off, self.hub)

    def test_the_command_runs_once_when_the_machine_returns_also_after_restarts_of_the_coordinator(self):
        command = f"echo x >> {self.net.folder}/{self.net.prefix}$(hostname)/ran; echo rotated"
        self.assertIn("off: off; the job waits for up to 7 days",
                      self.hub.run("run", "--role", "worker", "--wait-offline", "7d", "--dry-run", "--", command))
        ran = self.hub.ran("run", "--role", "worker", "--wait-offline", "7d", "--", command)
        self.assertEqual((ran.returncode, ran.stdout), (7, "on  | rotated\n"), ran)
        self.assertRegex(ran.stderr, "1 of 2 ok, 1 waiting\n  off: off; the job waits until ")
        job = self.hub.run("jobs", "-o", "name").strip()
        for how in (signal.SIGKILL, signal.SIGTERM):
            self.hub.stop(how)
            self.hub.start("coordinator")
        self.assertEqual((self.job(self.hub, job)["offline_count"], self.mark(self.off)), (1, ""))
        self.off.start("worker")
        self.assertEqual(self.hub.run("jobs", "attach", job).count("rotated"), 2)
        self.assertEqual([self.mark(each) for each in (self.on, self.off)], ["x\n"] * 2)

    def test_nothing_runs_after_the_time_a_cancel_or_forget_and_waiting_jobs_block_no_other(self):
        jobs = [self.start_job(self.hub, "--node", "off") for _ in range(33)]
        self.hub.run("run", "--node", "on", "--", "true")
        self.hub.run("jobs", "cancel", jobs[0])
        self.assertEqual(self.job(self.hub, jobs[0])["status"], "cancelled")
        expiring = self.start_job(self.hub, "--node", "off", wait="1s")
        self.assertIn("not run: the machine did not return within 1.0 s", self.hub.run("jobs", "attach", expiring, code=7))
        self.hub.run("forget", "off", "--yes")
        self.assertIn("removed from the inventory", self.hub.run("jobs", "attach", jobs[-1], code=7))
        until(lambda: all(job["status"] != "running" for job in self.hub.json("jobs", "--limit", "100")["jobs"]), self.hub.text)
        self.off.start("worker")
        self.hub.wait_nodes("hub", "on", "off")
        self.assertEqual(self.mark(self.off), "")

    def test_the_rights_of_the_author_are_checked_again(self):
        self.hub.ran("label", "on", "off", "team=shop", "--yes")
        jobs = {}
        for name in ("ann", "bob"):
            self.laptop.run("login", self.hub.at, "--claim", claim_of(self.hub.run("user", "add", name)))
            self.hub.ran("allow", name, "run", "--as", "nobody", "--label", "team=shop")
            jobs[name] = self.start_job(self.laptop, "--node", "off", "--as", "nobody")
        self.hub.ran("user", "rm", "bob", "--yes")
        self.hub.ran("label", "off", "team=bank", "--yes")
        self.off.start("worker")
        self.assertIn("the rules of ann no longer allow", self.hub.run("jobs", "attach", jobs["ann"], code=7))
        self.assertEqual((self.job(self.hub, jobs["bob"])["status"], self.mark(self.off)), ("cancelled", ""))

    def test_a_machine_that_goes_off_before_its_batch_is_waited_for_too(self):
        gate = self.hub.home / "go"
        command = f"[ $(hostname) = on ] && echo x >> {self.on.home}/ran || until [ -e {gate} ]; do sleep 0.1; done"
        job = self.hub.run("run", "--detach", "--wait-offline", "1h", "--batch", "1", "--node", "hub,on", "--", command).strip()
        self.stop_worker(self.on, self.hub)
        gate.touch()
        until(lambda: self.job(self.hub, job)["offline_count"] == 1, lambda: json.dumps(self.job(self.hub, job)))
        self.on.start("worker")
        self.hub.run("jobs", "attach", job)
        self.assertEqual(self.mark(self.on), "x\n")

    def test_values_that_are_never_stored_are_refused(self):
        for option in (("--stdin",), ("--env", "HOME")):
            self.assertIn("never stored",
                          self.hub.run("run", "--node", "off", "--wait-offline", "1h", *option, "--", "true", code=2))
        self.assertIn("90 days", self.hub.run("run", "--node", "off", "--wait-offline", "91d", "--", "true", code=2))
        self.assertEqual(self.hub.run("jobs", "-o", "name"), "")


class WaitOfflineWithQuorum(Waiting, QuorumCase):
    def test_another_coordinator_continues_to_wait(self):
        self.start_three("on", "off")
        on, off = self.workers
        self.stop_worker(off, self.hub)
        job = self.start_job(self.hub, "--role", "worker")
        until(lambda: self.job(self.hub, job)["success_count"] == 1, self.logs)
        self.hub.stop(signal.SIGKILL)
        until(lambda: job in self.hub2.ran("jobs", "-o", "name").stdout, self.logs, 60)
        off.start("worker")
        self.assertEqual(self.hub2.run("jobs", "attach", job).count("rotated"), 2)
        self.assertEqual([self.mark(each) for each in (on, off)], ["x\n"] * 2)

    def test_waiting_jobs_neither_prevent_the_removal_of_a_coordinator_nor_leave_with_it(self):
        self.start_three("off")
        off, = self.workers
        self.stop_worker(off, self.hub)
        jobs = [self.start_job(each, "--node", "off") for each in self.hubs]
        self.hub.ran("coordinators", "rm", "hub3", "--yes")
        self.assertNotIn("hub3", self.hub.run("coordinators"))
        off.start("worker")
        for job in jobs:
            self.assertIn("rotated", self.hub.run("jobs", "attach", job))
        self.assertEqual(self.mark(off), "x\n" * 3)

    def test_output_and_the_newest_facts_outlast_the_loss_of_each_coordinator(self):
        self.start_three("on", "off")
        on, off = self.workers

        def report(use, coordinator):
            (off.home / "facts.d").mkdir(exist_ok=True)
            (off.home / "facts.d/app.json").write_text(json.dumps({"use": use}))
            until(lambda: use in coordinator.run("facts", "local.app.use", "--node", "off", "--refresh"), self.logs)
        report("test", self.hub)
        self.hub2.stop()
        report("live", self.hub)
        self.stop_worker(off, self.hub)
        job = self.start_job(self.hub, "--role", "worker")
        until(lambda: self.job(self.hub, job)["success_count"] == 1, self.logs)
        on.stop()  # it forgets the output
        on.start("worker")
        self.hub.stop()
        self.hub2.start("coordinator")
        for each in (self.hub2, self.hub3):
            self.assertEqual(until(lambda each=each: [each.run("nodes", "--where", "local.app.use=live", "-o", "name")],
                                   self.logs), ["off\n"])
        until(lambda: job in self.hub2.ran("jobs", "-o", "name").stdout, self.logs, 60)
        self.hub.start("coordinator")
        until(lambda: not list(self.hub.state.glob(f"nodes/*/jobs/**/{job}*")), self.logs, 60)
        self.assertEqual(self.hub.run("jobs", "log", job), "on  | rotated\n")


if __name__ == "__main__":
    unittest.main()

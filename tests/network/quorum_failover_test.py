"""Three coordinators, one of which is killed or cut off while changes, jobs and rollouts run."""

import concurrent.futures
import json
import signal
import subprocess
import time
import unittest

from testbed.network.quorum import IS_LONG, QuorumCase, frozen, greeter_on, join_as, table_of, users
from testbed.wire import until


class Failover(QuorumCase):
    def in_background(self, machine, *args):
        process = subprocess.Popen(machine.words(*args), cwd=machine.home, env=machine.env, stdin=subprocess.DEVNULL,
                                   stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def test_changes_work_again_after_any_coordinator_is_killed_and_no_call_fails(self):
        self.start_three("web", "db")
        self.log_in()
        web, times, is_over = self.net["web"], [], False
        token = self.hub.run("token", "join", "--uses", "50", "-q").strip()

        def call_until_the_end():
            while not is_over:
                web.run("call", "system.ping", "--target", "db")
                time.sleep(0.05)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            calls = pool.submit(call_until_the_end)
            try:
                for number in range(21 if IS_LONG else 3):
                    victim = self.writer() if number else self.others(self.writer())[0]
                    began = time.monotonic()
                    victim.stop(signal.SIGKILL)
                    self.laptop.run("user", "add", f"user-{number}")
                    times.append(time.monotonic() - began)
                    self.assertEqual(join_as(f"new-{number}", token, self.laptop, self.others(victim)[0]).status, 200)
                    self.laptop.run("deploy", greeter_on(self.laptop, f"hello-{number}"), "--node", "web", "--healthy-for", "0s")
                    self.assertIn(f"hello-{number}", web.run("call", "greeter.version", "--target", "local"))
                    victim.start("coordinator")
                    self.wait_for_all()
            finally:
                is_over = True
            calls.result()
        print("\nseconds from the kill of the writer to the end of `user add`:", *(f"{each:.1f}" for each in times[1:]))
        for machine in self.hubs:
            self.assertEqual(users(machine), ["ann", *(f"user-{number}" for number in range(len(times)))])

    def test_a_minority_refuses_changes_serves_commands_and_heals_by_itself(self):
        self.start_three("web")
        alone = self.writer()
        majority = self.others(alone)[0]
        self.net.unplug(alone.name)
        refused = alone.run("user", "add", "eve", code=3)
        self.assertIn("does not reach a majority of the coordinators (2 of 3 are needed)", refused)
        self.assertIn("no other one could continue",
                      alone.ran("run", "--node", alone.name, "--", "touch", alone.home / "ran").stderr)
        self.assertTrue((alone.home / "ran").exists())
        self.assertTrue(alone.run("logs", "--tail", "1", "--node", alone.name))
        until(lambda: "bob" in majority.ran("user", "add", "bob").stdout + " ".join(users(majority)), self.logs)
        self.net["web"].stop()
        until(lambda: majority.ran("forget", "web", "--remove", "--yes").returncode in (0, 7), self.logs)

        # The removed worker now reaches only the coordinator that does not know of its removal.
        for machine in self.others(alone):
            self.net.unplug(machine.name)
        self.net.unplug(alone.name, out=False)
        tls = self.net["web"].state / "tls"
        request = self.net["web"].tool("openssl", "req", "-new", "-subj", "/CN=web", "-key", tls / "node-web.key")[1]
        renewal = self.net["web"].tool(
            "curl", "-sk", "--resolve", f"node.p2p-admin.internal:8001:{alone.address}", "--cert", tls / "node-web.pem",
            "--key", tls / "node-web.key", "--json", json.dumps({"certificate_request": request}),
            "https://node.p2p-admin.internal:8001/peer/certificate")[1]
        self.assertEqual(json.loads(renewal)["reason"], "no_writer", renewal)

        for machine in self.others(alone):
            self.net.unplug(machine.name, out=False)
        self.workers.clear()
        self.wait_for_all()
        alone.run("user", "add", "zoe")
        self.assertEqual(users(alone), ["bob", "zoe"])

    def test_a_batched_job_is_finished_by_another_coordinator_and_no_command_runs_twice(self):
        self.start_three("w1", "w2", "w3", "w4")
        self.log_in()
        marks = self.net.folder / "marks"
        marks.mkdir()
        marks.chmod(0o777)
        command = (f"name=$(hostname); echo x >> {marks}/$name; echo begun; "
                   f"while [ $name != w1 ] && [ ! -e {marks}/go ]; do sleep 0.1; done; echo ended")
        run = self.in_background(self.laptop, "run", "--role", "worker", "--batch", "1", "--", command)
        until((marks / "w2").exists, self.logs)
        job = self.hub.run("jobs", "-o", "name").strip()
        self.assertIn("needs three coordinators", self.hub.run("coordinators", "rm", "hub3", "--yes", code=1))
        self.hub.stop(signal.SIGKILL)
        (marks / "go").touch()
        printed = run.communicate(timeout=90)[0]
        self.assertEqual(run.returncode, 0, printed + self.logs())
        self.assertEqual([printed.count(word) for word in ("| begun", "| ended")], [4, 4], printed)

        self.hub.start("coordinator")
        self.wait_for_all()
        until(lambda: not list(self.hub.state.glob(f"nodes/*/jobs/{job}.json")), self.logs)
        self.assertEqual([(marks / each.name).read_text() for each in self.workers], ["x\n"] * 4)
        for machine in self.hubs:
            self.assertEqual(machine.run("jobs", "-o", "name"), job + "\n")
            self.assertEqual(machine.run("jobs", "attach", job).count("| ended"), 4)

    def test_a_coordinator_that_is_cut_off_starts_no_more_commands_of_a_job_that_was_taken_over(self):
        self.start_three("w1", "w2")
        marks = self.net.folder / "marks"
        marks.mkdir()
        marks.chmod(0o777)
        run = self.in_background(self.hub, "run", "--node", "w1,w2", "--batch", "1", "--",
                                 f"echo x >> {marks}/$(hostname); until [ -e {marks}/go ]; do sleep 0.1; done; echo ended")
        until((marks / "w1").exists, self.logs)
        self.net.unplug("hub")
        (marks / "go").touch()
        until((marks / "w2").exists, self.logs, 60)
        self.net.unplug("hub", out=False)
        printed = run.communicate(timeout=90)[0]
        self.assertEqual((run.returncode, printed.count("| ended")), (0, 2), printed + self.logs())
        self.assertEqual([(marks / each.name).read_text() for each in self.workers], ["x\n"] * 2)

    def test_a_cancel_is_acknowledged_only_when_a_majority_knows_of_it(self):
        self.start_three("w1", "w2")
        first, second = (worker.home / "ran" for worker in self.workers)
        command = f"touch {self.net.folder}/{self.net.prefix}$(hostname)/ran; sleep 600"
        job = self.hub.run("run", "--detach", "--role", "worker", "--batch", "1", "--", command).strip()
        until(first.exists, self.logs)
        with frozen(self.hub2), frozen(self.hub3):
            self.assertIn("may continue the job", self.hub.run("jobs", "cancel", job, code=3))
        self.wait_for_all()
        until(lambda: self.hub2.json("jobs")["jobs"][0]["status"] == "cancelled", self.logs)
        self.assertFalse(second.exists())

        first.unlink()
        job = self.hub.run("run", "--detach", "--role", "worker", "--batch", "1", "--", command).strip()
        until(first.exists, self.logs)
        self.hub.stop(signal.SIGKILL)
        self.hub2.run("jobs", "cancel", job)  # it waits for the takeover
        self.assertFalse(second.exists())

    def test_a_rollout_finishes_although_the_disk_of_its_coordinator_is_lost(self):
        self.start_three("w1", "w2")
        writer = self.writer()
        survivor = self.others(writer)[0]
        writer.run("user", "add", "eve")
        copy = survivor.state / f"audit-copies/{writer.name}.jsonl"
        until(lambda: copy.exists() and '"user.add"' in copy.read_text(), self.logs)
        for worker in self.workers:
            worker.node.send_signal(signal.SIGSTOP)  # so that they cannot fetch the package in time
        begun = writer.ran("deploy", greeter_on(writer, "hello"), "--role", "worker", "--batch", "1", "--healthy-for", "0s",
                           "--detach")
        self.assertIn("the rollout has started", begun.stdout)  # its status is 7 if the workers already count as silent
        writer.stop(signal.SIGKILL)
        writer.forget_state()
        for worker in self.workers:
            worker.node.send_signal(signal.SIGCONT)
        until(lambda: "greeter" in survivor.run("deploy", "ls"), self.logs)
        survivor.run("deploy", "watch", "greeter")
        for worker in self.workers:
            until(lambda w=worker: "hello" in w.ran("call", "greeter.version", "--target", "local").stdout, worker.text, 60)

    def test_a_change_of_the_gossip_key_is_finished_by_the_next_writer(self):
        self.start_three("web", "slow")
        writer, web = self.writer(), self.net["web"]
        old = table_of(web)["gossip_keys"][0]
        self.net["slow"].node.send_signal(signal.SIGSTOP)  # each step waits for its confirmation
        self.in_background(writer, "keys", "rotate", "gossip")
        until(lambda: len(table_of(writer)["gossip_keys"]) == 2, self.logs)
        writer.stop(signal.SIGKILL)
        self.net["slow"].node.send_signal(signal.SIGCONT)
        until(lambda: len(table_of(web)["gossip_keys"]) == 1 and old not in table_of(web)["gossip_keys"], self.logs)
        writer.start("coordinator")
        self.wait_for_all()


if __name__ == "__main__":
    unittest.main()

"""Five machines are killed, cut off and get full disks while jobs run. Every command writes what it really did into a ledger
outside these disks, and every reported outcome is compared with that.

The faults follow from a seed: P2P_TEST_SEED=7 P2P_TEST_ROUNDS=40 tries others, and more."""

import collections
import contextlib
import itertools
import json
import os
import random
import re
import signal
import subprocess
import time
import unittest

from testbed.network.machines import IP, NFT, Machines, NetworkCase, done, until

SEED = int(os.environ.get("P2P_TEST_SEED", "1"))
ROUNDS = int(os.environ.get("P2P_TEST_ROUNDS", "8"))
NAMES = ("hub", "m1", "m2", "m3", "m4")
LINES = 3000
NO_TCP = ("add table inet f; add chain inet f i { type filter hook input priority 0; }; "
          "add rule inet f i iifname eth0 meta l4proto tcp drop")


class Faults:
    """Each method causes a fault and returns what repairs it."""

    def __init__(self, net):
        self.net = net

    def kill(self, machine):
        machine.stop(signal.SIGKILL)
        return lambda: machine.start("coordinator" if machine.name == "hub" else "worker")

    def partition(self, machine):
        self.net.unplug(machine.name)
        return lambda: self.net.unplug(machine.name, out=False)

    def only_udp(self, machine):
        done(IP, "netns", "exec", machine.space, NFT, NO_TCP)
        return lambda: done(IP, "netns", "exec", machine.space, NFT, "flush ruleset")

    def full_disk(self, machine):
        filler = machine.home / "filler"
        with contextlib.suppress(OSError), filler.open("wb", buffering=0) as out:
            while True:
                out.write(bytes(1 << 20))
        return filler.unlink


class Job:
    """One `run` on all machines, with its client attached."""

    def __init__(self, hub, ledger, name, chance):
        self.hub, self.ledger, self.name = hub, ledger, name
        self.failing = chance.choice([*NAMES, None, None, None])
        command = (f'me=$(hostname); echo start >> {ledger}/{name}.$me; seq {LINES // 2}; sleep {chance.uniform(0, 2):.2f}; '
                   f'seq {LINES // 2 + 1} {LINES}; code=0; [ $me = {self.failing} ] && code=3; '
                   f'echo "end $code" >> {ledger}/{name}.$me; exit $code')
        options = chance.choice([[], ["--batch", "1", "--max-failures", "5"], ["--batch", "2"], ["--timeout", "20s"]])
        self.out, self.err = ledger / f"{name}.out", ledger / f"{name}.err"
        with self.out.open("w") as out, self.err.open("w") as err:
            self.client = subprocess.Popen(hub.words("run", "--yes", "-o", "json", *options, "--", command), cwd=hub.home,
                                           env=hub.env, stdin=subprocess.DEVNULL, stdout=out, stderr=err)

    @property
    def id(self):
        found = re.search(r"^job (\S+) on", self.err.read_text(), re.MULTILINE)
        return found and found[1]

    def really(self, node):
        path = self.ledger / f"{self.name}.{node}"
        return path.read_text().splitlines() if path.exists() else []

    def record(self):
        """The job as its node has it now."""
        return json.loads(self.hub.ran("jobs", "log", self.id, "-o", "json").stdout)

    def is_settled(self):
        job = self.record().get("job")
        return job and job["status"] != "running" and not any(node.get("may_still_run") for node in job["nodes"])


@unittest.skipIf(NFT is None, "nft is needed (Debian: apt install nftables)")
class JobFaults(NetworkCase):
    def setUp(self):
        self.net = self.enterContext(Machines(*NAMES))
        self.hub, self.ledger = self.net["hub"], self.net.folder / "ledger"
        self.ledger.mkdir()
        self.ledger.chmod(0o777)
        for name in NAMES:
            machine = self.net[name]
            done("mount", "-t", "tmpfs", "-o", f"size=48m,mode=700,uid={machine.user},gid={machine.user}", "disk", machine.home)
            self.addCleanup(done, "umount", "--lazy", machine.home)
            machine.log = self.ledger / f"{name}.log"
        self.hub.start("coordinator", "--listen", "0.0.0.0", "--node-id", "hub")
        for name in NAMES[1:]:
            self.net[name].joins(self.hub)
        self.hub.wait_nodes(*NAMES)
        self.counts = collections.Counter()

    def wait_healthy(self):
        until(lambda: self.hub.ran("run", "--yes", "--", "true").returncode == 0, self.hub.text, 120)

    def check_report(self, job, report):
        """`report`: what `run` or `jobs log` has printed."""
        self.assertEqual(sorted(node["node_id"] for node in report["job"]["nodes"]), sorted(NAMES))
        for node in report["job"]["nodes"]:
            name, really = node["node_id"], job.really(node["node_id"])
            where = f"seed {SEED}, {job.name}: reported {node}, really {really}"
            if node["outcome"] == "not_run":
                self.assertEqual(really, [], where)
            if node["outcome"] == "ok":
                self.assertEqual(really, ["start", "end 0"], where)
            if node["outcome"] == "failed" and node["status"] != "cancelled":
                self.assertEqual(really, ["start", f"end {node['return_code']}"], where)
            lines = [row["text"] for row in report["output"] if row["node_id"] == name and row["stream"] == "stdout"]
            if report["job"]["output_complete"]:
                count = LINES if node["return_code"] is not None else len(lines)
                self.assertTrue(lines == [str(i + 1) for i in range(count)], f"{len(lines)} lines; {where}")

    def check(self, job):
        status, report = job.client.returncode, json.loads(job.out.read_text())
        ran = [job.really(name) for name in NAMES]
        where = f"seed {SEED}, {job.name}: exit status {status}, really {ran}\n{job.err.read_text()}{report.get('error')}"
        self.assertTrue(all(really.count("start") <= 1 for really in ran), where)
        if status == 0:
            self.assertEqual((ran, report["job"]["output_complete"]), ([["start", "end 0"]] * len(NAMES), True), where)
        if job.id is None:
            self.counts["jobs refused"] += 1
            if "may have started" not in json.dumps(report):
                self.assertFalse(any(ran), where)
            return
        self.assertNotIn("error", report, where)
        self.check_report(job, report)
        self.check_report(job, job.record())
        self.counts.update(node["outcome"] for node in report["job"]["nodes"])

    def play_round(self, number, fault, victim, chance):
        """The pauses are part of the scenario: they decide in which step of the jobs a fault strikes."""
        faults, jobs = Faults(self.net), []

        def start_job():
            jobs.append(Job(self.hub, self.ledger, f"job-{number}-{len(jobs)}", chance))
            self.addCleanup(jobs[-1].client.kill)
            time.sleep(chance.choice([0.02, 0.2, 1]))

        start_job()
        start_job()
        repairs = [getattr(faults, fault)(self.net[victim])]
        start_job()
        if chance.random() < 0.5:
            other = chance.choice([name for name in NAMES[1:] if name != victim])
            repairs.append(chance.choice([faults.kill, faults.partition, faults.full_disk])(self.net[other]))
        if chance.random() < 0.3 and jobs[0].id:
            self.hub.ran("jobs", "cancel", jobs[0].id, "--timeout", "4s")
        time.sleep(chance.choice([0.5, 3, 12]))
        for repair in repairs:
            repair()
        for job in jobs:
            job.client.wait(180)
            if job.id:
                until(job.is_settled, job.record, 120)
        return jobs

    def test_every_reported_outcome_is_what_really_happened(self):
        chance, jobs = random.Random(SEED), []
        plans = itertools.cycle(itertools.product(("kill", "partition", "only_udp", "full_disk"), (True, False)))
        for number, (fault, strikes_hub) in zip(range(ROUNDS), plans):
            self.wait_healthy()
            jobs += self.play_round(number, fault, "hub" if strikes_hub else chance.choice(NAMES[1:]), chance)
        self.wait_healthy()
        for job in jobs:  # at the end, so that a command that starts late or again is found
            self.check(job)
        print(f"\nseed {SEED}: {ROUNDS} rounds, {len(jobs)} jobs; reported and confirmed: {dict(sorted(self.counts.items()))}")
        self.assertTrue(all(self.counts[outcome] > 0 for outcome in ("ok", "not_run", "unknown")), "the faults had no effect")

    def test_a_cancel_reaches_a_machine_that_was_cut_off_even_across_a_restart(self):
        self.wait_healthy()
        pid = self.ledger / "pid"
        job = self.hub.run("run", "--node", "m1", "--detach", "--", f"echo $$ > {pid}; exec sleep 600").strip()
        until(lambda: pid.exists() and pid.read_text(), "it runs")
        process = f"/proc/{pid.read_text().strip()}"
        repair = Faults(self.net).partition(self.net["m1"])
        self.assertIn("may still be running on m1", self.hub.run("jobs", "cancel", job, "--timeout", "4s", code=7))
        self.assertIn("m1: outcome unknown", self.hub.run("jobs", "attach", job, code=7))
        self.assertIn("not retried", self.hub.run("jobs", "retry", job, code=7))
        Faults(self.net).kill(self.hub)()
        self.assertTrue(os.path.exists(process))
        repair()
        until(lambda: not os.path.exists(process), "the command ends", 90)
        until(lambda: self.hub.json("jobs", "log", job)["job"]["nodes"][0]["status"] == "cancelled", "the record says so", 30)

    def test_a_full_disk_stops_the_job_and_says_what_was_done(self):
        self.wait_healthy()
        ran, go = self.ledger / "ran", self.ledger / "go"
        command = f"hostname >> {ran}; until test -e {go}; do sleep 0.1; done; seq 5000"
        job = self.hub.run("run", "--role", "worker", "--batch", "1", "--detach", "--", command).strip()
        until(ran.exists, "it runs")
        repair = Faults(self.net).full_disk(self.hub)
        for spare in self.hub.state.glob("nodes/*/jobs/.spare-*"):  # as if earlier jobs had used them up
            spare.rename(self.hub.home / spare.name)
        go.touch()
        attached = self.hub.ran("jobs", "attach", job)
        self.assertEqual((attached.returncode, attached.stdout.count("\n")), (7, 5000), attached.stderr)
        self.assertRegex(attached.stderr, r"1 of 4 ok, 3 not started\n  m2, m3, m4: .*disk full \(No space left on device\)")
        refused = self.hub.run("run", "--node", "m1", "--", command, code=3)
        self.assertRegex(refused, r"(?s)(?=.*disk full \(No space left on device\))(?=.*not started on any node)")
        self.hub.stop(signal.SIGKILL)
        repair()
        self.hub.start("coordinator")
        self.assertIn("1 of 4 ok, 3 not started", self.hub.run("jobs", "attach", job, code=7))
        self.assertEqual(ran.read_text(), "m1\n")


if __name__ == "__main__":
    unittest.main()

"""Calls are in the audit log before they run, and other machines notice records that a log has lost."""

import json
import shlex
import signal
import subprocess
import unittest

from testbed.network.machines import NetworkCase, cluster
from testbed.wire import until

PARTIAL = 7


def log_of(machine):
    return machine.state / "nodes/8001/audit.jsonl"


class Witnesses(NetworkCase):
    @classmethod
    def setUpClass(cls):
        net = cls.enterClassContext(cluster("hub", "db"))
        cls.hub, cls.db = net["hub"], net["db"]

    def verify(self, name, code=0):
        ran = self.hub.ran("audit", "verify", "--node", name)
        self.assertEqual(ran.returncode, code, ran)
        return ran.stdout + ran.stderr

    def start(self, machine):
        machine.start("coordinator" if machine is self.hub else "worker")
        for one in self.hub, self.db:
            one.wait_nodes("hub", "db")
        until(lambda: self.hub.ran("call", "system.ping", "--node", "db").returncode == 0, self.hub.text, 30)

    def test_1_a_call_whose_node_crashed_has_an_unknown_outcome(self):
        self.assertIn("complete and unchanged", self.verify("db"))
        begun = self.db.home / "begun"
        words = self.hub.words("call", "system.execute_command", f"command=touch {shlex.quote(str(begun))}; sleep 20",
                               "--node", "db")
        with subprocess.Popen(words, env=self.hub.env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
            until(begun.exists, "the command runs")
            self.db.stop(signal.SIGKILL)
        self.assertIn("no response from witness db", self.verify("hub"))
        self.start(self.db)
        [line] = self.hub.run("audit", "--action", "run").splitlines()[1:]
        self.assertRegex(line, r" db +started, outcome unknown +run -- touch ")

    def test_2_a_restored_log_fails_until_the_gap_is_acknowledged(self):
        for machine in self.db, self.hub:
            backup = log_of(machine).read_bytes()
            self.hub.run("call", "system.execute_command", "true", "--node", machine.name)
            machine.stop()
            log_of(machine).write_bytes(backup)
            self.start(machine)
            for _ in range(3):  # more records than were lost
                self.hub.run("call", "system.execute_command", "true", "--node", machine.name)
            machine.stop()
            self.start(machine)
            self.assertIn("restored from a backup", self.verify(machine.name, PARTIAL))
            self.assertIn("records are missing", self.hub.run("audit", "acknowledge", machine.name, "--reason", "a drill"))
            self.assertRegex(self.verify(machine.name), "records, unchanged; .* acknowledged, last by .*: a drill")
        self.assertIn("audit.acknowledge db: a drill", self.hub.run("audit", "--node", "db"))

    def test_3_a_worker_cannot_acknowledge_for_another_node(self):
        self.assertIn("coordinator", self.db.ran("audit", "acknowledge", "hub", "--reason", "mine").stderr)
        self.assertNotIn("mine", log_of(self.hub).read_text())

    def test_4_a_reinstalled_machine_begins_a_log_of_its_own(self):
        self.db.forget_state()
        token = self.hub.run("token", "join", "-q", "--replace", "db").strip()
        self.db.start("worker", "--coord", self.hub.at, "--join-token", token)
        until(lambda: self.hub.ran("call", "system.ping", "--node", "db").returncode == 0, self.hub.text, 30)
        self.assertIn("complete and unchanged; an earlier installation", self.verify("db"))

    def test_5_a_change_of_users_is_recorded_before_and_after_and_shown_once(self):
        self.hub.run("user", "add", "zoe")
        start, end = [record for record in map(json.loads, log_of(self.hub).read_text().splitlines())
                      if record["object"] == "zoe"]
        self.assertEqual((start["action"], start["starts"], end["action"]), ("call.start", "user.add", "user.add"))
        self.assertEqual(start["call"], end["call"])
        self.assertEqual(self.hub.run("audit").count("user.add zoe"), 1)


if __name__ == "__main__":
    unittest.main(verbosity=2)

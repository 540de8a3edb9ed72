"""`deploy --failover`, and calls during planned moves. The limits here only tell a short lease from the default;
bench/failover_tables.py measures the times."""

import contextlib
import json
import time
import unittest

from testbed.files import find
from testbed.local.programs import program_files
from testbed.network.failover_kit import FailoverCase
from testbed.network.quorum import IS_LONG
from testbed.wire import until


class Failover(FailoverCase):
    def test_planned_moves_lose_no_call_and_faults_cause_no_overlap(self):
        self.start_cluster()
        self.web1, self.web2 = self.workers
        self.first_deployment()
        self.planned_moves()
        self.power_cut()
        self.power_cut_of_the_writer()
        self.faults_while_the_setting_changes()
        if IS_LONG:
            self.power_cut_of_a_program()

    @contextlib.contextmanager
    def losing_nothing(self, successor, *callers):
        with self.calling(*callers) as outcomes:
            yield
            self.assertEqual(self.solo.next_run().node, successor.name)
        self.assertEqual([each for each in outcomes if each[1] != str(each[0])], [], self.logs())
        ran = self.solo.pids("calls")
        self.assertEqual({ran.count(number) for number, _, _ in outcomes}, {1})

    def newcomers(self, machine):
        """Its calls begin at every stage of a move, instead of waiting for the first one that is held."""
        def call(number):
            time.sleep(max(number, 0) % 4 * 0.3)
            return by_command(number)
        by_command = self.by_command(machine)
        return call

    def first_deployment(self):
        options = ("--node", "web1,web2", "--failover", "10s")
        permit = self.writer().state / "format-5.allowed"
        hidden = permit.rename(permit.with_name("hidden"))
        self.assertIn("upgrade finish", self.deploy(*options, status=1))
        hidden.rename(permit)
        # A coordinator tells the writer that it permits format 5 only a moment after it has joined.
        until(lambda: self.hub.ran("deploy", self.net.folder / "solo", "--copies", "1", *options, "--dry-run").returncode == 0,
              self.logs)
        printed = self.deploy(*options)
        self.assertIn("5 s without a writer", printed)
        self.assertIn("failover: 10s", printed)
        self.assertEqual(self.solo.next_run().node, "web1")
        for machine in self.hubs:
            until(lambda m=machine: json.loads((m.state / "cluster.json").read_text())["format"] == 5, self.logs)

    def planned_moves(self):
        third = [self.over_http(self.hub2), self.newcomers(self.hub3)]
        services = [self.from_service(machine) for machine in self.workers]
        on_web2 = [self.over_http(self.web2), self.newcomers(self.web2)]
        with self.losing_nothing(self.web2, *third, *services, *on_web2):
            self.hub.run("drain", "web1")
        self.hub.run("resume", "web1")
        with self.losing_nothing(self.web2, *third, *services, *on_web2):
            self.deploy(is_new=True)
            self.solo.next_run()
            self.hub.run("service", "restart", "solo", "--node", "web2", "--yes")
        with self.losing_nothing(self.web1, *third, *services, *on_web2):
            self.deploy("--node", "web1", "--accept", "removal")
        with self.losing_nothing(self.web1, *third, *on_web2):
            self.web1.stop()
            self.web1.start("worker")

    def assert_replaced(self, holder, successor, within):
        self.deploy("--node", f"{holder.name},{successor.name}", "--accept", "removal")
        cut_at = self.power_off(holder)
        run = self.solo.next_run(45)
        self.assertEqual(run.node, successor.name)
        self.assertLess(run.first - cut_at, within, self.logs())
        self.assertEqual(until(lambda: successor.run("call", "solo.note", "number=-1"), self.logs).strip(), "-1")
        self.power_on(holder)

    def power_cut(self):
        self.first_writer = self.writer()
        self.assert_replaced(self.web1, self.first_writer, 20)

    def power_cut_of_the_writer(self):
        self.elect(self.first_writer)
        self.assert_replaced(self.first_writer, self.web2, 25)

    def faults_while_the_setting_changes(self):
        """The holder is cut off with a grant of 15 s, and the next writer finds a setting of 10 s."""
        writer = self.writer()
        self.power_off(writer)
        self.solo.keeps_running(8)
        self.power_on(writer)
        self.deploy("--node", "web1,web2", "--failover", "20s", "--accept", "removal")
        self.solo.keeps_running(2.5)
        successor = self.others(self.writer())[0]
        self.deploy("--failover", "10s", "--detach")
        self.net.unplug("web2")
        cut_at = time.monotonic()
        self.elect(successor)
        run = self.solo.next_run(45)
        self.assertEqual(run.node, "web1")
        self.assertGreater(run.first - cut_at, 17)

    def power_cut_of_a_program(self):
        def has_started(machine):
            return any("started" in file.read_text() for file in find(machine.state, "till/events"))
        self.net.unplug("web2", out=False)
        self.wait_for_all()
        (folder := self.net.folder / "till").mkdir()
        for file, text in program_files('linger = "0s"', "exclusive = true").items():
            (folder / file).write_text(text)
        self.hub.run("deploy", folder, "--copies", "1", "--role", "worker", "--failover", "10s", "--healthy-for", "0s")
        spare, holder = sorted(self.workers, key=has_started)
        self.assertFalse(has_started(spare))
        self.power_off(holder)
        until(lambda: has_started(spare), self.logs, 20)


if __name__ == "__main__":
    unittest.main()

"""Services start runbooks and raise problems in a cluster with release 1.3.0. Run it like mixed_test.py."""

import unittest

from mixed_cluster import OLD, check_programs
from testbed.network.machines import PROGRAM as NEW
from testbed.network.machines import Machines, NetworkCase, done
from testbed.network.receivers import receiver_on
from testbed.network.watcher_kit import ask, deploy
from testbed.seeded.host import Host
from testbed.seeded.ledger import Ledger
from testbed.wire import until


def setUpModule():
    check_programs()


def grant(unit):
    return "runbook", "set", unit, "--unit", unit, "--node", "other", "--for", "watcher"


class ServiceActions(NetworkCase):
    def start(self, coordinator_program):
        self.net = self.enterContext(Machines("ctl", "web", "other"))
        self.ctl, self.web, self.other = self.net.all.values()
        for machine in self.net.all.values():
            machine.env |= {"P2P_GOSSIP_PROBE_INTERVAL": "500ms", "P2P_GOSSIP_PROBE_TIMEOUT": "300ms"}
        self.ctl.program, self.other.program = coordinator_program, OLD
        self.ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl")
        self.web.joins(self.ctl)
        self.ctl.wait_nodes("ctl", "web")
        deploy(self.ctl, "--node", "web")

    def test_an_old_machine_restarts_only_the_units_that_it_allows(self):
        self.start(NEW)
        ledger = Ledger(self.net.folder / "traces")
        other = self.net.all["other"] = Host(self.other, "worker", ledger)
        self.addCleanup(done, "umount", "--lazy", other.home)
        self.addCleanup(other.namespaces.communicate)
        other.env["P2P_SYSTEM_SERVICES_ALLOW"] = "nginx.service"
        other.boot("--coord", self.ctl.at, "--join-token", self.ctl.run("token", "join", "-q").strip())
        until(other.is_ready, other.text, 60)
        self.ctl.wait_nodes("ctl", "web", "other")
        for unit, restarts in ("nginx", 1), ("sshd", 0):
            ledger.open_trace(unit)
            self.ctl.run(*grant(unit))
            job_id = ask(self.web, "start_runbook", name=unit)
            job = until(lambda: not (found := ask(self.web, "job", id=job_id, wait=10))["running"] and found, other.text, 90)
            self.assertEqual((job["ok"], ledger.runs(unit)["other"]), (restarts == 1, restarts), job)
        self.assertIn("services_allow", job["nodes"][0]["error"])

    def test_an_old_standby_prevents_a_grant_and_what_else_it_cannot_read(self):
        self.start(OLD)
        token = self.ctl.run("token", "join", "--coordinator", "-q").strip()
        self.other.start("coordinator", "--listen", "0.0.0.0", "--node-id", "other", "--coord", self.ctl.at,
                         "--join-token", token)
        self.upgrade(self.ctl)
        self.ctl.wait_nodes("ctl", "web", "other")
        self.assert_grant_is_refused("other runs an earlier release")
        for words in (("--cron", "0 4 * * tue#2"), ("--cron", "0 22-6 * * *"), ("--param", r"name=\pL{1,64}")):
            self.assertIn("other runs an earlier release", self.ctl.ran("runbook", "set", "a", *words, "--", "true").stderr)
        self.other.stop()
        self.assert_grant_is_refused("other runs an earlier release")
        self.upgrade(self.other)
        until(lambda: self.ctl.run(*grant("nginx")) is not None, self.ctl.text, 60)
        self.assertEqual(self.ctl.json("runbook", "ls")["runbooks"][0]["for"], ["watcher"])

    def test_an_old_writer_refuses_a_grant_but_sends_problems(self):
        self.start(OLD)
        self.other.joins(self.ctl)
        self.ctl.wait_nodes("ctl", "web", "other")
        self.ctl.program = NEW  # only its command line
        self.assert_grant_is_refused("release")
        refused = ask(self.web, "start_runbook", name="nginx")
        self.assertIn("upgrade", refused["message"])
        until(lambda: [row["id"] for row in ask(self.web, "nodes")] == ["ctl", "other", "web"], self.web.text, 60)

        ops = receiver_on(self, [self.ctl], 9001, "ops", "--after", "1s")
        ask(self.web, "raise_problem", name="nginx/other", text="down")
        ops.wait("problem", "watcher on web: nginx/other: down")
        self.upgrade(self.ctl)
        ask(self.web, "raise_problem", name="later", text="a marker")
        ops.wait("problem", "a marker")
        self.assertEqual(ops.events("resolved", "nginx/other"), [])
        ask(self.web, "clear_problem", name="nginx/other")
        ops.wait("resolved", "nginx/other")

    def upgrade(self, coordinator):
        coordinator.stop()
        coordinator.program = NEW
        coordinator.start("coordinator")

    def assert_grant_is_refused(self, reason):
        ran = self.ctl.ran(*grant("nginx"))
        self.assertNotEqual(ran.returncode, 0, ran)
        self.assertIn(reason, ran.stderr)
        self.assertEqual(self.ctl.json("runbook", "ls")["runbooks"], [])


if __name__ == "__main__":
    unittest.main()

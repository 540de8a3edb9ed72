"""Planned work and notifications in a cluster that still has nodes of release 1.3.0. Run it like mixed_test.py."""

import unittest

from mixed_cluster import OLD, Cluster, check_programs, result, rows
from testbed.local.notify_kit import Receiver
from testbed.network.machines import PROGRAM as NEW
from testbed.network.machines import NetworkCase, network_of
from testbed.wire import until


def setUpModule():
    check_programs()


class OldWorker(Cluster, NetworkCase):
    coordinator_program, other_program = NEW, OLD

    def restart_coordinator(self, program):
        self.hub.stop()
        self.hub.program = program
        self.hub.start("coordinator")
        self.wait_until_whole()

    def test_its_copy_moves_and_the_plan_says_what_cannot_be_checked(self):
        self.assert_exit(self.deploy("shop", "one", "--copies", "1", "--node", "web"))
        plan = self.hub.ran("reboot", "--node", "web", "--dry-run", "--accept", "outage")
        self.assertIn("web: the health and stores of services cannot be checked", plan.stdout + plan.stderr)
        self.assertIn("shop: no ready copy remains without web", plan.stdout + plan.stderr)
        self.assertIn("repeat with --accept outage:shop", self.hub.run("drain", "web", code=1))
        self.assert_exit(self.deploy("shop", "one", "--role", "worker"))
        self.assertIn("shop is now on db", self.hub.run("drain", "web"))
        self.assertEqual(result(self.db, "shop.version"), "one")
        self.hub.run("resume", "web")

    def test_new_options_survive_a_downgrade_that_rewrites_their_tables(self):
        def replaced_after():
            deployed = {each["service"]: each for each in self.hub.json("deploy", "ls")["deployments"]}
            return deployed["mail"]["copies"].get("replace_unhealthy_ms")

        self.assert_exit(self.deploy("mail", "one", "--copies", "1", "--node", "db", "--replace-unhealthy", "5m"))
        self.restart_coordinator(OLD)
        self.assert_exit(self.deploy("mail", "two"))
        self.assertIsNone(replaced_after())
        self.restart_coordinator(NEW)
        until(lambda: replaced_after() == 300_000, self.hub.text, 30)


class OldWriter(Cluster, NetworkCase):
    coordinator_program, other_program = OLD, NEW

    def test_acceptances_and_dry_runs_are_not_passed_to_a_writer_that_would_ignore_them(self):
        for machine in (self.laptop, self.extra):
            token = self.hub.run("token", "join", "--coordinator", "-q").strip()
            machine.start("coordinator", "--coord", self.hub.at, "--join-token", token)
        until(lambda: self.extra.ran("label", "db", "env=prod", "--yes").returncode == 0, self.extra.text, 90)
        refused = self.extra.run("label", "db", "env=lab", "--yes", "--accept", "outage", code=1)
        self.assertIn("the writer hub runs an earlier release", refused)
        self.refuses_dry_runs()
        self.assertEqual(rows(self.hub)["db"]["labels"], {"env": "prod"})

    def refuses_dry_runs(self):
        """The old release is the writer behind a new coordinator, and then the connected node."""
        self.hub.run("user", "add", "bob")
        self.hub.run("runbook", "set", "kept", "--", "true")

        def state():
            return [self.hub.run(noun, "ls", "-o", "name") for noun in ("user", "token", "runbook")]

        before = state()
        self.hub.program = NEW  # only its command line
        for machine in self.extra, self.hub:
            for change in "user add eve", "user rm bob", "label db env=lab", "token join", "keys rotate jwt", "runbook rm kept":
                self.assertIn("nothing was changed", machine.run(*change.split(), "--dry-run", code=1), change)
        self.assertEqual(state(), before)


class Receivers(Cluster, NetworkCase):
    coordinator_program, other_program = NEW, OLD
    restart_coordinator = OldWorker.restart_coordinator

    def test_after_a_downgrade_each_receiver_gets_its_events_or_is_a_problem(self):
        ops, teams = Receiver(self), Receiver(self)
        for receiver, words in (ops, ["ops", "--skip-watched", "--after", "1s"]), (teams, ["teams", "--format", "teams"]):
            with network_of(self.hub):
                url = receiver.listen()
            self.assertEqual(self.hub.tool(NEW, "notify", "set", *words, text=url)[0], 0)
        self.restart_coordinator(OLD)
        self.hub.ran("run", "--node", "hub", "--", "false")
        job = ops.wait("failed")["job_id"]
        ops.wait("problem", "receiver teams")
        self.assertEqual(teams.attempts, [])
        self.restart_coordinator(NEW)
        until(lambda: job in str(teams.messages), self.hub.text, 60)
        self.assertEqual(teams.messages[0]["type"], "message")

        self.restart_coordinator(OLD)
        self.hub.run("notify", "mute", "--node", "web", "--for", "1h")
        self.restart_coordinator(NEW)
        self.assertRegex(self.hub.ran("status").stdout, "receiver teams.*format-needs-release-1-4")

    def test_new_options_are_refused_while_a_standby_lacks_them(self):
        token = self.hub.run("token", "join", "--coordinator", "-q").strip()
        self.extra.start("coordinator", "--coord", self.hub.at, "--join-token", token)
        until(lambda: "extra" in self.hub.nodes(), self.extra.text, 60)
        with network_of(self.hub):
            url = Receiver(self).listen()
        _, printed = self.hub.tool(NEW, "notify", "set", "chat", "--format", "discord", text=url)
        self.assertIn("extra runs an earlier release", printed)
        self.assertNotIn("chat", self.hub.run("notify", "ls", "-o", "name"))
        self.assertEqual(self.hub.tool(NEW, "notify", "set", "chat", text=url)[0], 0)


if __name__ == "__main__":
    unittest.main()

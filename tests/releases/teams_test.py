"""Single sign-on, `user set` and the removal of a device, in clusters that have release 1.3.0."""

import unittest

from mixed_cluster import NEW, OLD, check_programs
from testbed.network.machines import Machines, NetworkCase
from testbed.sso.sso_kit import Provider, Team, ask, users_of
from testbed.wire import until


class Teams(Team, NetworkCase):
    def start(self, coordinator):
        check_programs()
        self.net = self.enterContext(Machines("ctl", "web", "other", "laptop"))
        self.ctl, self.web, self.other, self.laptop = self.net.all.values()
        for machine in self.net.all.values():  # short probes suspect a healthy but unoptimised node
            machine.env |= {"P2P_GOSSIP_PROBE_INTERVAL": "500ms", "P2P_GOSSIP_PROBE_TIMEOUT": "300ms"}
        self.ctl.program, self.web.program = coordinator, OLD
        self.ctl.start("coordinator", "--listen", "0.0.0.0", "--node-id", "ctl")
        self.web.joins(self.ctl)
        self.ctl.wait_nodes("ctl", "web")

    def restart(self, machine, program, role="coordinator"):
        machine.stop()
        machine.program = program
        machine.start(role)
        running = [each for each in self.net.all.values() if each.node]
        for each in running:  # the others hear of its return a moment after it has seen them
            each.wait_nodes(*(one.name for one in running))

    def test_an_old_worker_keeps_working_and_the_rules_of_groups_say_that_they_have_no_effect_there(self):
        self.start(NEW)
        self.idp = self.enterContext(Provider([self.ctl]))
        self.ca_hash = self.ctl.json("sso", "set", *self.idp.options())["ca_hash"]
        self.ctl.run("user", "add", "group:admins", "--role", "admin")
        self.ctl.run("user", "add", "group:shop", "--role", "viewer")
        action = "call:system/list_processes"
        self.assertIn("no effect on web", self.ctl.ran("allow", "group:shop", action, "--node", "*").stderr)
        self.idp.account("bob", groups=["shop"])
        alice, token = self.member("alice", "admins"), self.token_of("bob")

        def statuses():
            return [ask(self.laptop, node, "POST", "/rpc/system/list_processes", {"params": {}}, token).status
                    for node in (self.ctl, self.web)]
        self.assertEqual(statuses(), [200, 403])
        self.assertEqual([row["allowed"] for row in self.ctl.ran_json("can", "bob@example.com", action)["nodes"]], [True, False])
        self.restart(self.web, OLD, "worker")
        job = self.job(alice)
        self.ctl.run("user", "rm", "group:admins", "--yes")
        self.assert_ends(job)
        self.restart(self.web, NEW, "worker")
        until(lambda: statuses() == [200, 200], statuses)

    def test_sso_is_refused_until_all_coordinators_are_upgraded_and_the_upgrade_is_finished(self):
        self.start(OLD)
        self.other.program = OLD
        self.other.start("coordinator", "--coord", self.ctl.at, "--join-token",
                         self.ctl.run("token", "join", "--coordinator", "-q").strip())
        self.idp = self.enterContext(Provider([self.ctl]))
        first_uses = (("sso", "set", *self.idp.options()), ("user", "add", "group:ops"), ("user", "add", "eve", "--sso"))

        def assert_refused(cause):
            for words in first_uses:
                code, text = self.ctl.tool(NEW, *words)
                self.assertNotEqual(code, 0, text)
                self.assertIn(cause, text)
            self.assertEqual(users_of(self.ctl), {})
        assert_refused("upgrade")
        self.restart(self.ctl, NEW)
        assert_refused("other runs an earlier release")
        self.restart(self.other, NEW)
        until(lambda: "is not finished" in self.ctl.ran(*first_uses[0]).stderr, self.ctl.text)
        assert_refused("is not finished")
        for machine in (self.ctl, self.other):
            machine.tool("install", "-m", "600", "/dev/null", machine.state / "format-5.allowed")
        until(lambda: self.ctl.run(*first_uses[0]), self.ctl.text, 60)
        self.ctl.stop()
        code, text = self.ctl.tool(OLD, "coordinator")
        self.assertNotEqual(code, 0, text)
        self.assertIn("format", text)

    def test_the_release_reads_the_state_after_a_change_of_role_and_the_removal_of_a_device(self):
        self.start(OLD)
        lost = self.invite("carol", "--role", "admin")
        self.restart(self.ctl, NEW)
        (device,), job = users_of(self.ctl)["carol"]["devices"], self.job(lost)
        kept, demoted = self.invite("carol"), self.invite("dan", "--role", "admin")
        others = self.job(demoted)
        self.ctl.run("token", "revoke", device["id"], "--yes")
        self.ctl.run("user", "set", "dan", "--role", "viewer", "--yes")
        self.assert_ends(job, others)
        for program in (OLD, NEW):
            self.restart(self.ctl, program)
            self.assert_is_out(lost)
            self.assert_is(kept, "carol", "admin")
            self.assert_is(demoted, "dan", "viewer")
            self.assertEqual(users_of(self.web)["dan"]["role"], "viewer")
            self.ctl.run("user", "add", "again", "--api-key")  # rewrites the table


if __name__ == "__main__":
    unittest.main(verbosity=2)

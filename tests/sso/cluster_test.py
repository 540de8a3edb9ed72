"""Logins and rights through what happens to a cluster: a restore, a new CA, a hub, and the loss of the writer."""

import signal
import unittest

from testbed.network.dial_out import HubCase, hub_cluster
from testbed.network.quorum import QuorumCase
from testbed.sso.sso_kit import UNCONFIRMED, Provider, Team, TeamCase, device_on, forget_tokens, log_in_at, users_of
from testbed.wire import until


class Restoring(TeamCase):
    def restore(self, backup):
        self.ctl.forget_state()
        self.ctl.run("restore", backup)
        self.ctl.start("coordinator")

    def test_a_restore_undoes_no_change_of_rights_whether_the_worker_runs_or_returns_later(self):
        ctl, backup = self.ctl, self.ctl.home / "backup.tar.gz"
        promoted, demoted = self.invite("up", "--role", "viewer"), self.invite("down", "--role", "admin")
        lost, lost_login = self.invite("carol"), self.member("mobile", "ops")
        lost_ids = [users_of(ctl)[name]["devices"][0]["id"] for name in ("carol", "mobile@example.com")]
        kept, kept_login = self.invite("carol"), self.log_in("mobile")
        removed, revoked, moved = self.member("gone", "ops"), self.member("fired", "ops"), self.member("mover", "admins", "ops")
        ctl.run("backup", backup)
        self.member("newcomer", "ops")
        ctl.run("user", "set", "up", "--role", "admin")
        ctl.run("user", "set", "down", "--role", "viewer", "--yes")
        for device in lost_ids:
            ctl.run("token", "revoke", device, "--yes")
        for name in ("gone", "newcomer"):
            ctl.run("user", "rm", f"{name}@example.com", "--yes")
        ctl.run("token", "revoke", "--user", "fired@example.com")
        self.member("mover", "ops")

        def check():
            for device in (lost, lost_login, removed, revoked):
                self.assert_is_out(device)
            for account in ("gone", "newcomer"):
                self.assertIn("was removed", self.refusal(account))
            for device, name, role in ((promoted, "up", "admin"), (demoted, "down", "viewer"), (kept, "carol", "viewer")):
                self.assert_is(device, name, role)
            self.assertNotEqual(moved.ran("run", "--node", "web", "--", "true").returncode, 0)
            self.assert_is(self.log_in("mover"), "mover@example.com", "operator")

        self.restore(backup)
        check()
        self.assert_is(kept_login, "mobile@example.com", "operator")

        self.web.stop()
        self.restore(backup)
        job = self.job(demoted, on=ctl)
        for number in range(12):  # its version passes that of the worker
            ctl.run("user", "add", f"new{number}")
        self.web.start("worker")
        until(lambda: "gone@example.com" not in users_of(ctl), ctl.text, 60)
        self.assert_ends(job)
        check()
        self.assert_is(kept_login, "mobile@example.com", "operator")
        until(lambda: "new11" in users_of(self.web), self.web.text)
        self.assertEqual([users_of(self.web)[name]["role"] for name in ("up", "down")], ["admin", "viewer"])


class NewAuthority(TeamCase):
    def test_sso_show_prints_the_hash_of_the_new_ca_and_only_that_one_logs_in(self):
        device, old_hash = self.member("alice", "admins"), self.ca_hash
        self.ctl.run("keys", "rotate", "ca", "--yes")
        self.ca_hash = self.ctl.json("sso", "show")["ca_hash"]
        self.assertNotEqual(self.ca_hash, old_hash)
        meanwhile = self.log_in("alice")
        device.run("ca", "--update")
        until(lambda: self.ctl.run("keys", "rotate", "ca", "--finish"), self.ctl.text)
        self.assertIn(f"--sso {self.ca_hash}", self.ctl.run("sso", "show"))
        for each in (device, meanwhile, self.log_in("alice")):
            self.assert_is(each, "alice@example.com", "admin")
        requests = self.idp.requests()
        status, text = log_in_at(self.idp, "alice", device_on(self.laptop), self.ctl.at, old_hash)
        self.assertEqual((status != 0, self.idp.requests()), (True, requests), text)
        self.assertIn("sso show", text)


class BehindHub(Team, HubCase):
    def test_a_user_logs_in_at_a_hub_and_loses_work_on_a_machine_that_dials_out(self):
        net = self.enterContext(hub_cluster(edges=("web", "laptop")))
        self.ctl, self.web, self.laptop, hub = net.ctl, net.dial("web"), net["laptop"], net.hubs[0]
        self.idp, address = self.enterContext(Provider([self.ctl])), f"{hub.address}:443"
        self.ca_hash = self.ctl.json("sso", "set", *self.idp.options())["ca_hash"]
        self.ctl.run("user", "add", "group:admins", "--role", "admin")
        self.idp.account("alice", groups=["admins"])
        self.refusal("alice", at=address)
        self.assertNotIn("authorization", self.idp.requests())
        self.ctl.run("hub", "add", hub.name, "--address", address, "--users")
        job = self.job(self.log_in("alice", at=address))
        self.ctl.run("user", "rm", "group:admins", "--yes")
        self.assert_ends(job)


class Writers(Team, QuorumCase):
    def test_logins_outlast_the_writer_and_the_majority(self):
        self.start_three("web")
        self.ctl, self.web, name = self.hub, self.net["web"], "alice@example.com"
        self.idp = self.enterContext(Provider(self.hubs, client_secret="secret"))
        self.ca_hash = until(lambda: self.hub2.json("sso", "set", *self.idp.options(self.hub2)), self.logs)["ca_hash"]
        self.hub.run("user", "add", "group:admins", "--role", "admin")
        self.idp.account("alice", groups=["admins"])
        first = self.writer()
        second, third = self.others(first)
        device = self.log_in("alice", at=second.at)  # which is not the writer
        job = self.job(device)

        for change in (lambda _: self.elect(third), lambda _: (third.stop(signal.SIGKILL), self.wait_for_writer(second, third))):
            interrupted = device_on(self.laptop)
            status, text = log_in_at(self.idp, "alice", interrupted, second.at, self.ca_hash, meanwhile=change)
            if status != 0:
                self.assertIn("start the login again", text)
                self.log_in("alice", device=interrupted, at=second.at)
            self.assert_is(interrupted, name, "admin")

        first.stop(signal.SIGKILL)
        until(lambda: "majority" in second.ran("user", "add", "late", "--dry-run").stderr, self.logs, 60)
        second.stop()
        second.start("coordinator", ready=False)
        forget_tokens(device)
        until(lambda: "pong" in device.run("call", "system.ping", "--target", "web"), self.logs, 60)
        self.assertIn("majority", self.refusal("alice", at=second.at))
        self.assert_continues(job)

        third.start("coordinator")
        until(lambda: second.ran("user", "add", "late", "--dry-run").returncode == 0, self.logs, 60)
        self.assert_is(self.log_in("alice", at=third.at), name, "admin")
        second.run("user", "rm", name, "--yes", code=UNCONFIRMED)
        self.assert_ends(job)

    def wait_for_writer(self, asked, lost):
        until(lambda: self.writer(asked) is not lost, self.logs, 60)


if __name__ == "__main__":
    unittest.main(verbosity=2)

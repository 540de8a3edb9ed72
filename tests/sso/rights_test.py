"""People are promoted, lose rights, devices and groups, and leave. Their work on a worker ends exactly then."""

import json
import unittest

from testbed.sso.sso_kit import HOLD, UNAUTHORIZED, TeamCase, ask, audit, forget_tokens, users_of


class Rights(TeamCase):
    def devices(self, name):
        return [device["id"] for device in users_of(self.ctl)[name].get("devices", ())]

    def test_a_promotion_keeps_keys_and_work_and_a_demotion_keeps_only_the_keys(self):
        device = self.invite("bob", "--role", "operator")
        key = {"P2P_COORD": self.ctl.at, "P2P_API_TOKEN": self.ctl.run("user", "add", "bob", "--api-key", "-q").strip()}
        self.assert_is(device, "bob", "operator")
        self.ctl.run("user", "set", "bob", "--role", "admin")
        job, others = self.job(device), self.job(self.ctl)
        token = device.run("token", "issue", "--role", "admin", "-q").strip()
        self.ctl.run("user", "set", "bob", "--role", "admin")
        self.ctl.run("user", "set", "bob", "--role", "viewer", "--dry-run")
        self.assert_is(device, "bob", "admin")
        self.assert_continues(job)

        self.assertEqual(self.ctl.json("user", "set", "bob", "--role", "viewer", "--yes")["ended_work"], ["bob"])
        self.assert_ends(job)
        self.assert_continues(others)
        self.assertEqual(ask(self.laptop, self.web, "GET", "/cluster/nodes", token=token).status, 401)
        self.assert_is(device, "bob", "viewer")
        device.run("run", "--node", "web", "--", "true", code=UNAUTHORIZED)
        self.assertEqual(json.loads(self.laptop.run("whoami", "-o", "json", env=key))["role"], "viewer")
        changes = [row for record in audit(self.ctl, "--action", "user.set") if record["object"] == "bob"
                   for row in record.get("params", {}).get("changes", ()) if row["member"] == "role"]
        self.assertEqual([(row["old"], row["new"]) for row in changes], [("operator", "admin"), ("admin", "viewer")])

    def test_a_lost_device_is_removed_by_itself(self):
        self.idp.account("mobile", groups=["admins"])
        for name, add in (("carol", lambda: self.invite("carol", "--role", "admin")),
                          ("mobile@example.com", lambda: self.log_in("mobile"))):
            with self.subTest(name):
                lost, (lost_id,), kept = add(), self.devices(name), add()
                job = self.job(lost)
                self.assertEqual(self.ctl.json("token", "revoke", lost_id, "--yes")["device_of"], name)
                self.assert_ends(job)
                self.assert_is_out(lost)
                self.assert_is(kept, name, "admin")
                self.assertEqual([each == lost_id for each in self.devices(name)], [False])
                self.assertIn(name, json.dumps(audit(self.ctl, "--action", "token.revoke")[-1]))

    def test_a_new_login_replaces_that_of_its_device_and_the_17th_device_ends_the_oldest(self):
        name, oldest = "busy@example.com", self.member("busy", "ops")
        second = self.log_in("busy")
        self.log_in("busy", device=second)
        self.assertEqual(len(self.devices(name)), 2)
        for _ in range(14):
            self.log_in("busy")
        self.assert_is(oldest, name, "operator")
        self.assertIn("the oldest login", self.log_in("busy").text())
        forget_tokens(oldest)
        self.assert_is_out(oldest)
        self.assert_is(second, name, "operator")

    def test_the_rules_of_a_group_apply_on_a_worker_until_the_group_is_removed(self):
        self.ctl.run("label", "web", "team=shop")
        self.ctl.run("runbook", "set", "hold", "--node", "web", "--param", "file=.+", "--", HOLD.format("$P2P_PARAM_FILE"))
        for group in ("shop", "night"):
            self.ctl.run("user", "add", f"group:{group}", "--role", "viewer")
        self.ctl.run("allow", "group:shop", "call:system/list_processes", "--label", "team=shop")
        for group in ("shop", "night"):
            self.ctl.run("allow", f"group:{group}", "runbook:hold", "--node", "web")
        shop, night = self.member("seller", "shop"), self.member("owl", "night")

        def statuses(token):
            return [ask(self.laptop, node, "POST", "/rpc/system/list_processes", {"params": {}}, token).status
                    for node in (self.ctl, self.web)]
        shop_token, night_token = self.token_of("seller"), self.token_of("owl")
        self.assertEqual((statuses(shop_token), statuses(night_token)), ([403, 200], [403, 403]))
        self.assertIn("group:shop", self.ctl.run("can", "seller@example.com", "call:system/list_processes", "--node", "web"))
        ended, kept = (self.watch(lambda file, by=device: by.run("run", "--runbook", "hold", f"file={file}", "--detach"))
                       for device in (shop, night))

        self.ctl.run("user", "rm", "group:shop", "--yes")
        self.assert_ends(ended)
        self.assertEqual(statuses(shop_token), [401, 401])
        self.assert_is_out(shop)
        self.assertIn("has no access", self.refusal("seller"))
        self.assert_continues(kept)
        rule, = (rule["id"] for rule in self.ctl.json("allow", "ls")["rules"] if rule["user"] == "group:night")
        self.ctl.run("allow", "rm", rule, "--yes")
        self.assert_ends(kept)

    def test_a_group_that_is_lost_at_the_provider_ends_work_at_the_next_login(self):
        name, first = "mover@example.com", self.member("mover", "admins", "ops")
        job = self.job(first)
        self.assert_is(self.member("mover", "ops"), name, "operator")
        self.assert_ends(job)
        self.assert_is(first, name, "operator")
        self.idp.account("mover", groups=[])
        self.assertIn("has no access", self.refusal("mover"))
        self.assert_is_out(first)

    def test_a_lower_role_of_a_group_ends_the_work_of_its_members(self):
        self.ctl.run("user", "add", "group:leads", "--role", "admin")
        lowered, unchanged = self.member("lead", "leads"), self.member("boss", "leads", "admins")
        ended, kept = self.job(lowered), self.job(unchanged)
        self.ctl.run("user", "set", "group:leads", "--role", "viewer", "--yes")
        self.assert_ends(ended)
        self.assert_is(lowered, "lead@example.com", "viewer")
        self.assert_continues(kept)

    def test_revoking_a_user_whom_the_provider_has_disabled_ends_everything_at_once(self):
        devices = self.member("fired", "admins"), self.log_in("fired")
        self.idp.account("fired", disabled=True)
        self.assertIn("access_denied", self.refusal("fired"))
        jobs = [self.job(device) for device in devices]
        self.ctl.run("token", "revoke", "--user", "fired@example.com")
        self.assert_ends(*jobs)
        for device in devices:
            self.assertIn("--sso", self.assert_is_out(device))

    def test_a_removed_user_is_blocked_under_any_address_until_added_again(self):
        name, device = "gone@example.com", self.member("gone", "admins")
        job = self.job(device)
        self.ctl.run("user", "rm", name, "--yes")
        self.assert_ends(job)
        self.assertIn(f"user add {name} --sso", self.refusal("gone"))
        self.idp.account("gone", email="renamed@example.com")
        self.assertIn("was removed", self.refusal("gone"))
        self.assertIn(name, self.ctl.json("user", "ls")["blocked"])
        self.idp.account("gone", email=name)
        self.ctl.run("user", "add", name, "--sso")
        self.assert_is(self.log_in("gone"), name, "admin")
        self.assert_is_out(device)


class Leaving(TeamCase):
    def test_user_rm_names_what_remains_and_warns_when_no_administrator_can_log_in(self):
        dan, eve = self.member("dan", "admins"), self.invite("eve", "--role", "admin")
        key = dan.run("user", "add", "robot", "--role", "operator", "--api-key", "-q").strip()
        dan.run("runbook", "set", "nightly", "--cron", "0 0 29 2 *", "--node", "web", "--", "true")
        rule = dan.json("allow", "robot", "logs", "--node", "web")["rule"]["id"]
        self.ctl.run("user", "add", "invited", "--role", "admin")  # who never logs in
        ran = eve.ran("user", "rm", "dan@example.com", "--yes")
        self.assertEqual(ran.returncode, 0, ran)
        said, key_id = ran.stdout + ran.stderr, key.split(".")[1]
        for text in (f"token revoke {key_id}", "user rm robot", "nightly", rule):
            self.assertIn(text, said)
        self.assertNotIn("can log in", said)
        robot = {"P2P_COORD": self.ctl.at, "P2P_API_TOKEN": key}
        self.laptop.run("nodes", env=robot)
        eve.run("token", "revoke", key_id, "--yes")
        self.laptop.run("nodes", env=robot, code=UNAUTHORIZED)
        self.assertRegex(self.ctl.ran("user", "rm", "eve", "--yes").stderr, "administrator .*log in")

    def test_sso_rm_ends_all_logins_and_their_work_and_setting_it_again_revives_none(self):
        device, local = self.member("alice", "admins"), self.invite("local", "--role", "admin")
        self.addCleanup(self.ctl.run, "user", "rm", "local", "--yes")
        ended, kept = self.job(device), self.job(local)
        self.ctl.run("sso", "rm", "--yes")
        self.assert_ends(ended)
        self.assert_is_out(device)
        self.assertIn("not set up", self.refusal("alice"))
        self.ctl.run("sso", "set", *self.idp.options())
        self.assert_is_out(device)
        self.assert_continues(kept)
        self.assert_is(self.log_in("alice", device=device), "alice@example.com", "admin")
        self.ctl.run("user", "rm", "alice@example.com", "--yes")


if __name__ == "__main__":
    unittest.main(verbosity=2)

"""Users, groups and rules in the cluster's file."""

import re
import shlex
import unittest
from unittest.mock import patch

from testbed.network.apply_kit import DIFFERS, REMAINS, ApplyCase
from testbed.sso.sso_kit import UNAUTHORIZED, Provider, Team, device_on, users_of


class Access(Team, ApplyCase):
    NAMES, SPARE = ("hub", "web"), ("laptop",)

    def setUp(self):
        self.ctl, self.web, self.laptop = self.net.all.values()

    def acting_as(self, device):
        return patch.object(self, "user", device)

    def test_a_new_user_gets_no_credential_until_user_add(self):
        printed = self.apply('users.bob = { role = "operator" }', "-v")
        self.assertIn("p2p_admin user add bob", printed)
        self.assertNotRegex(printed, r"p2p[a-z]1\.")
        self.assertNotIn("bob", self.hub.run("token", "ls"))
        self.assert_is(self.invite("bob"), "bob", "operator")
        self.matches('users.bob = { role = "operator" }')

    def test_a_change_of_role_keeps_logins_and_api_keys(self):
        device, key = self.invite("carol"), self.hub.run("user", "add", "carol", "--api-key", "-q").strip()
        for role in "operator", "viewer":
            self.differs(f'users.carol.role = "{role}"')
            self.apply(f'users.carol.role = "{role}"')
            self.assertEqual(users_of(self.web)["carol"]["role"], role)
        self.assert_is(device, "carol", "viewer")
        self.laptop.run("nodes", env={"P2P_COORD": self.hub.at, "P2P_API_TOKEN": key})

    def test_the_rules_of_a_listed_user_are_replaced_except_those_that_expire(self):
        def allowed(action):
            return [row["node_id"] for row in self.hub.ran_json("can", "dan", action)["nodes"] if row["allowed"]]
        self.hub.run("user", "add", "dan")
        self.hub.run("allow", "dan", "unit:nginx", "--node", "*")
        self.hub.run("allow", "dan", "reboot", "--node", "web", "--expires", "1h")
        text = 'users.dan = { role = "viewer", rules = [{ action = "unit:nginx", nodes = ["web"] }] }'
        self.apply(text)
        self.assertEqual((allowed("unit:nginx"), allowed("reboot")), (["web"], ["web"]))
        self.assertEqual(self.exported()["users"]["dan"]["rules"], [{"action": "unit:nginx", "nodes": ["web"]}])
        self.hub.run("allow", "rm", next(row["id"] for row in self.hub.json("allow", "ls", "dan")["rules"]
                                         if row["action"] == "unit:nginx"))
        self.apply(text)
        self.assertEqual(allowed("unit:nginx"), ["web"])

    def test_a_listed_rule_that_exists_with_an_expiry_becomes_lasting(self):
        self.hub.run("user", "add", "oncall")
        self.hub.run("allow", "oncall", "logs", "--node", "web", "--expires", "1h")
        text = 'users.oncall = { role = "viewer", rules = [{ action = "logs", nodes = ["web"] }] }'
        self.apply(text)
        self.matches(text)

    def test_every_member_of_a_rule_is_compared(self):
        text = """
            [users.frank]
            role = "viewer"
            rules = [{ action = "run", as = "www", nodes = ["web-[1-3]", "db"], labels = ["env=prod", "team=shop"] },
                     { action = "forward", ports = [443, 80], nodes = ["*"] }, { action = "rights" }]
        """
        self.apply(text)
        self.matches(text)
        self.matches(text.replace('"env=prod", "team=shop"', '"team=shop", "env=prod"').replace("443, 80", "80, 443"))
        for old, new in ('"run"', '"cp"'), ("www", "root"), ("1-3", "1-4"), ("env=prod", "env=*"), ("443, ", ""):
            self.check(text.replace(old, new), code=DIFFERS)
        self.round_trip()

    def test_a_removed_user_is_skipped_with_their_rules_until_user_add(self):
        text = 'users.eve = { role = "operator", rules = [{ action = "reboot", nodes = ["web"] }] }\n'
        self.apply(text)
        self.hub.run("user", "rm", "eve")
        text += 'users.grace = { role = "viewer" }\nlabels.web = { env = "prod" }'
        self.assertIn("p2p_admin user add eve --role operator", self.apply(text, code=REMAINS))
        self.assertEqual(users_of(self.hub).keys() & {"eve", "grace"}, {"grace"})
        self.assertNotIn("eve", self.hub.run("allow", "ls"))
        self.assertEqual(self.hub.json("nodes", "web")["labels"], {"env": "prod"})
        self.check(text, code=DIFFERS)
        self.assertIn("cannot apply user eve", self.dry_run(text, code=REMAINS))
        self.hub.run("user", "add", "eve", "--role", "operator")
        self.apply(text)
        self.matches(text)

    def test_the_caller_and_the_last_administrator_who_can_log_in_stay(self):
        alice = self.invite("alice", "--role", "admin")
        self.hub.run("user", "add", "never", "--role", "admin")
        others = 'labels.hub = { changed = "yes" }\n[users]\nnever = { role = "admin" }\n'
        demoted = others + 'alice = { role = "operator" }'
        self.refused(others, "alice, the last administrator who can log in", "--prune", at="[users]")
        self.refused(demoted, "alice, the last administrator who can log in", at="alice =")
        second = self.invite("never")
        with self.acting_as(alice):
            self.refused(others, "remove or demote you", "--prune", at="[users]")
            self.refused(demoted, "remove or demote you", at="alice =")
        with self.acting_as(second):
            self.apply(others, "--prune")
        self.assert_is_out(alice)

    def test_even_a_check_needs_an_administrator(self):
        with self.acting_as(self.invite("heidi", "--role", "operator")):
            self.assertIn("admin", self.check("[labels]", code=UNAUTHORIZED))
            self.assertEqual(self.export(code=UNAUTHORIZED), "")

    def test_a_program_applies_with_its_api_key(self):
        program = device_on(self.laptop)
        key = self.hub.run("user", "add", "ci", "--role", "admin", "--api-key", "-q").strip()
        program.env |= {"P2P_COORD": self.hub.at, "P2P_API_TOKEN": key}
        with self.acting_as(program), self.audited() as records:
            self.apply('users.ivan = { role = "viewer" }')
            self.refused('users.ci = { role = "viewer" }', "remove or demote you")
        self.assertEqual({record["actor"] for record in records}, {"ci"})


class Groups(Team, ApplyCase):
    NAMES, SPARE = ("hub",), ("laptop",)

    def test_groups_are_listed_like_users_and_their_members_are_left_alone(self):
        self.ctl, self.laptop = self.net.all.values()
        self.idp = self.enterContext(Provider([self.ctl]))
        self.ca_hash = self.ctl.json("sso", "set", *self.idp.options())["ca_hash"]
        admins = '[users]\n"group:admins" = { role = "admin", claim_value = "Cluster Admins" }\n'
        shop = '"group:shop" = { role = "viewer", rules = [{ action = "reboot", nodes = ["hub"] }] }\n'
        carol = '"carol@example.com" = { role = "operator", sso = true }\n'
        self.apply(admins + shop + carol)
        alice, bob = self.member("alice", "Cluster Admins"), self.member("bob", "shop")
        self.assert_is(self.member("carol"), "carol@example.com", "operator")
        self.hub.run("can", "bob@example.com", "reboot", "--node", "hub")
        self.assertEqual(set(self.exported()["users"]), {"group:admins", "group:shop", "carol@example.com"})
        self.round_trip()
        self.refused('[groups]\nops = { role = "admin" }', "group:ops", at="[groups]")
        self.user = alice
        self.refused("[users]\n" + shop, "remove or demote you", "--prune")
        self.refused(admins.replace("Cluster Admins", "Others"), "remove or demote you")
        later = admins + carol + '"group:till" = { role = "viewer" }\n[labels]\nhub = { env = "prod" }'
        self.assertEqual(self.plan(later, "--prune")["steps"], ["user rm group:shop", "label hub", "user add group:till"])
        self.apply(later, "--prune")
        self.assert_is_out(bob)
        self.assert_is(alice, "alice@example.com", "admin")


class ClaimValues(Team, ApplyCase):
    NAMES, SPARE = ("hub",), ("laptop",)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.ctl, cls.laptop = cls.net.all.values()
        cls.idp = cls.enterClassContext(Provider([cls.ctl]))
        cls.ca_hash = cls.ctl.json("sso", "set", *cls.idp.options())["ca_hash"]

    @staticmethod
    def person(name, account):
        return f'users.{name} = {{ role = "operator", sso = true, claim_value = "{account}@example.com" }}\n'

    def run_offered(self, printed):
        for command in re.findall(r"p2p_admin (user [^&\n]+)", printed):
            self.hub.run(*shlex.split(command), *(["--yes"] if " rm " in command else []))

    def test_a_user_passes_to_another_account_only_by_a_removal(self):
        self.apply(self.person("lead", "ann"))
        ann, text = self.member("ann"), self.person("lead", "ben")
        self.run_offered(self.refused(text, "after the first login", at="lead"))
        self.matches(text)
        self.assert_is_out(ann)
        self.assert_is(self.member("ben"), "lead", "operator")

    def test_a_name_at_the_provider_that_is_taken_is_refused_before_any_change(self):
        self.apply(self.person("day", "cy") + self.person("night", "di"))
        for users in self.person("other", "cy"), self.person("day", "di") + self.person("night", "cy"):
            self.refused('labels.hub = { new = "1" }\n' + users, "already stands for", at="users.")
        self.apply(self.person("other", "cy"), "--prune")
        self.assert_is(self.member("cy"), "other", "operator")

    def test_the_command_that_readmits_a_group_admits_no_other(self):
        text = """users."group:staff" = { role = "admin", claim_value = "Cluster's Staff" }"""
        self.apply(text)
        self.hub.run("user", "rm", "group:staff", "--yes")
        self.run_offered(self.apply(text, code=REMAINS))
        self.idp.account("clerk", groups=["staff"])
        self.refusal("clerk")
        self.matches(text)

    def test_a_group_loses_its_rules_before_it_gets_other_members(self):
        self.apply('users."group:db" = { role = "viewer", rules = [{ action = "reboot", nodes = ["hub"] }] }')
        steps = self.plan('users."group:db" = { role = "viewer", claim_value = "everyone" }')["steps"]
        self.assertEqual([step.split()[:2] for step in steps], [["allow", "rm"], ["user", "set"]])


if __name__ == "__main__":
    unittest.main()

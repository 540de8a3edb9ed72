"""Who may log in at the provider and as whom, also when the provider changes or misbehaves."""

import base64
import contextlib
import json
import time
import unittest
import uuid

from testbed.sso.login_key import LoginKey, query_of
from testbed.sso.sso_kit import UNAUTHORIZED, Provider, TeamCase, ask, audit, device_on, forget_tokens, log_in_at, users_of
from testbed.wire import until

SECRET = "client-secret_of.the~test+with/signs%and:more"


class Logins(TeamCase):
    provider_options = {"https": True, "client_secret": SECRET}

    def assert_in_no_file(self, text, *folders):
        for file in (file for folder in folders for file in folder.rglob("*") if file.is_file()):
            with contextlib.suppress(FileNotFoundError):
                self.assertFalse(text.encode() in file.read_bytes(), file)

    def assert_audited(self, cause):
        """The latest attempt to log in was denied for this cause."""
        def latest():
            return [record for record in audit(self.ctl, "--node", "ctl")
                    if record["action"] == "user.login" or record["object"] == "POST /auth/sso/finish"][-1:]
        until(lambda: any(record["decision"] == "deny" and cause in record["outcome"] for record in latest()), latest, 10)

    def test_nobody_has_access_by_default_and_a_dry_run_shows_why(self):
        self.idp.account("stranger", groups=["sales"])
        self.assertIn("has no access", self.refusal("stranger"))
        self.assertIn("sales", self.refusal("stranger", "--dry-run"))
        self.idp.account("stranger", groups=["sales", "ops"])
        device = self.log_in("stranger", "--dry-run")
        self.assertIn("operator", device.text())
        self.assertNotEqual(device.ran("whoami").returncode, 0)
        self.assertNotIn("stranger@example.com", users_of(self.ctl))
        self.assertIn("has no access", json.dumps(audit(self.ctl, "--user", "sso:stranger@example.com")))

    def test_a_user_gets_the_highest_role_and_the_log_says_so(self):
        device = self.member("high", "ops", "admins", "unnamed", email="High@Example.COM")
        self.assert_is(device, "high@example.com", "admin")
        self.assertEqual(users_of(self.ctl)["high@example.com"]["groups"], ["group:admins", "group:ops"])
        record, = audit(self.ctl, "--user", "high@example.com", "--action", "user.login")
        self.assertEqual([record["params"][key] for key in ("role", "sub", "groups")],
                         ["admin", "sub-high", ["group:admins", "group:ops"]])

    def test_the_next_login_succeeds_after_new_keys_or_a_503(self):
        self.member("keys", "ops")
        self.idp.replace_keys()
        self.log_in("keys")
        with self.idp.changed(algorithm="ES256"):
            self.log_in("keys")
        for endpoint in ("token", "keys", "userinfo"):
            with self.subTest(endpoint):
                self.idp.set(fail_once=endpoint)
                self.assertIn("503", self.refusal("keys"))
                self.assertEqual(users_of(self.ctl)["keys@example.com"]["groups"], ["group:ops"])
                self.assert_is(self.log_in("keys"), "keys@example.com", "operator")

    def test_nodes_start_and_existing_logins_work_while_the_provider_is_down(self):
        device, invitation = self.member("early", "admins"), self.ctl.run("user", "add", "local")
        with self.idp.changed(down=True):
            for machine, role in ((self.ctl, "coordinator"), (self.web, "worker")):
                machine.stop()
                machine.start(role)
            self.ctl.wait_nodes("ctl", "web")
            forget_tokens(device)
            self.assertIn("pong", device.run("call", "system.ping", "--target", "web"))
            device_on(self.laptop).run(*invitation.split()[1:])
            self.assertIn("identity provider", self.refusal("early"))
        self.idp.set(fail_once="discovery")
        self.assertIn("503", self.refusal("early"))
        self.log_in("early")

    def test_groups_may_be_only_in_the_token_or_only_in_userinfo_and_there_may_be_200(self):
        many = [f"/departments/team-{uuid.uuid4()}" for _ in range(200)]
        self.assertGreater(len(json.dumps(many)), 11_000)
        self.ctl.run("user", "add", "group:last", "--role", "operator", "--claim-value", many[-1])
        variants = ((True, "userinfo"), (False, "userinfo"), (False, "id_token"), (False, "both"))
        for number, (conform, place) in enumerate(variants):
            with self.subTest(conform=conform, place=place), self.idp.changed(conform=conform, groups_in=place):
                self.assert_is(self.member(f"many{number}", *many), f"many{number}@example.com", "operator")
                with self.idp.changed(userinfo={"sub": "another"}):
                    self.assertIn("another sub", self.refusal(f"many{number}"))

    def use_groups_claim(self, claim):
        self.ctl.run("sso", "set", "--groups-claim", claim)
        self.addCleanup(self.ctl.run, "sso", "set", "--groups-claim", "groups")

    def test_roles_as_zitadel_sends_them_are_groups(self):
        claim = "urn:zitadel:iam:org:project:roles"
        self.use_groups_claim(claim)
        self.idp.account("zita")
        with self.idp.changed(userinfo={claim: {"ops": {"2840": "example.com"}, "admins": False}}):
            self.assert_is(self.log_in("zita"), "zita@example.com", "operator")

    def test_the_domain_as_google_sends_it_admits_only_its_accounts(self):
        self.use_groups_claim("hd")
        self.ctl.run("user", "add", "group:example.com", "--role", "viewer")
        self.idp.account("gail")
        for claims in {}, {"hd": "example.com.example.org"}:
            with self.idp.changed(id_token=claims):
                self.assertIn("has no access", self.refusal("gail"))
        with self.idp.changed(id_token={"hd": "example.com"}):
            self.assert_is(self.log_in("gail"), "gail@example.com", "viewer")

    def test_invalid_scope_gets_a_remedy_that_works(self):
        def start(key):
            return ask(self.laptop, self.ctl, "POST", "/auth/sso/start", key.start()).json
        key = LoginKey("script")
        address = f"http://127.0.0.1:8019/callback?error=invalid_scope&state={start(key)['state']}"
        refusal = json.dumps(ask(self.laptop, self.ctl, "POST", "/auth/sso/finish", key.finish(address)).json)
        self.assertRegex(refusal, "scopes 'openid email profile groups'.*p2p_admin sso set --scope openid")
        self.ctl.run("sso", "set", "--scope", "openid")
        self.addCleanup(self.ctl.run, "sso", "set", "--scope", "")
        self.assertEqual(query_of(start(key)["authorization_url"])["scope"], "openid email profile")

    def test_claims_as_entra_sends_them_get_a_remedy_that_works(self):
        self.idp.account("entra", email_verified=None)
        with self.idp.changed(id_token={"_claim_names": {"groups": "src1"},
                                        "_claim_sources": {"src1": {"endpoint": self.idp.issuer + "/groups"}}}):
            self.assertIn("group filter", self.refusal("entra"))
        self.idp.account("entra", groups=["ops"])
        self.assertIn("--name-claim preferred_username", self.refusal("entra"))
        self.idp.account("unverified", groups=["ops"], email_verified=False)
        self.assertIn("not verified", self.refusal("unverified"))
        self.ctl.run("sso", "set", "--name-claim", "preferred_username")
        self.addCleanup(self.ctl.run, "sso", "set", "--name-claim", "email")
        self.assert_is(self.log_in("entra"), "entra", "operator")

    def test_unsupported_settings_of_the_provider_are_refused_with_their_remedy(self):
        for settings, remedy in (({"refuses_basic": True}, "client_secret_basic"), ({"signs_userinfo": True}, "turn off signing"),
                                 ({"userinfo": {"groups": [{"name": "admins"}]}}, "flat list")):
            device = self.member("setup", "ops")
            with self.subTest(settings), self.idp.changed(**settings):
                self.assertIn(remedy, self.refusal("setup"))
            self.assert_is(device, "setup@example.com", "operator")

    def test_sso_set_refuses_a_provider_whose_document_or_keys_it_cannot_get(self):
        before = self.ctl.json("sso", "show")
        for endpoint in "discovery", "keys":
            with self.subTest(endpoint), self.idp.changed(redirects=endpoint):
                self.assertIn("redirects are not followed", self.ctl.ran("sso", "set", "--scope", "groups").stderr)
                self.assertEqual(self.ctl.json("sso", "show"), before)

    def test_rules_precede_the_first_login_and_stay_when_the_address_changes(self):
        name, call = "rita@example.com", ("call", "system.list_processes", "--target")
        self.ctl.run("user", "add", name, "--sso", "--role", "viewer")
        self.ctl.run("allow", name, "call:system/list_processes", "--node", "web")
        before = set(users_of(self.ctl))
        for address in (name, "married@example.com"):
            device = self.member("rita", email=address)
            self.assert_is(device, name, "viewer")
            device.run(*call, "web")
            device.run(*call, "ctl", code=UNAUTHORIZED)
            self.assertEqual(set(users_of(self.ctl)), before)

    def test_an_address_that_is_no_user_name_needs_a_claim_value(self):
        self.idp.account("irish", groups=["ops"], email="o'brien+p2p@example.com")
        self.assertIn("--claim-value", self.refusal("irish"))
        self.ctl.run("user", "add", "obrien", "--sso", "--claim-value", "O'Brien+p2p@example.com")
        self.assert_is(self.log_in("irish"), "obrien", "operator")
        self.idp.account("irish", sub="created-anew")
        self.assertIn("user add obrien --sso --role none --claim-value", self.refusal("irish"))

    def test_a_claim_value_changes_only_before_the_first_login(self):
        self.ctl.run("user", "add", "lead", "--sso", "--claim-value", "typo@example.com")
        self.ctl.run("user", "set", "lead", "--claim-value", "former@example.com", "--yes")
        self.assert_is(self.member("former"), "lead", "viewer")
        self.assertIn("user rm lead", self.ctl.run("user", "set", "lead", "--claim-value", "next@example.com", "--yes", code=1))
        self.assertEqual(users_of(self.ctl)["lead"]["claim_value"], "former@example.com")

    def test_another_account_gets_a_known_name_only_after_the_remedy(self):
        name, first = "twin@example.com", self.member("twin", "ops")
        self.idp.account("second", groups=["admins"], email=name)
        self.assertIn(f"p2p_admin user rm {name}", self.refusal("second"))
        self.assert_is(first, name, "operator")
        self.ctl.run("user", "rm", name, "--yes")
        self.ctl.run("user", "add", name, "--sso")
        self.assert_is(self.log_in("second"), name, "admin")
        self.assert_is_out(first)

    def test_local_and_sso_users_never_share_a_name(self):
        local = self.invite("mixed@example.com")
        self.idp.account("mixed", groups=["admins"])
        self.assertIn("a local user", self.refusal("mixed"))
        self.assert_is(local, "mixed@example.com", "viewer")
        self.member("pure", "ops")
        for options in ((), ("--api-key",)):
            self.assertIn("uses single sign-on", self.ctl.run("user", "add", "pure@example.com", *options, code=1))

    def test_a_wrong_token_is_refused_and_audited_without_the_code(self):
        self.idp.account("forged", groups=["admins"])
        now, addresses = int(time.time()), []
        faults = [("audience", {"id_token": {"aud": "other"}}),
                  ("azp", {"id_token": {"aud": ["p2p", "other"], "azp": "other"}}),
                  ("issuer", {"id_token": {"iss": "https://id.example.com"}}),
                  ("nonce", {"id_token": {"nonce": "other"}}),
                  ("nonce", {"id_token": {"nonce": None}}),
                  ("expired", {"id_token": {"iat": now - 900, "exp": now - 600}}),
                  ("not valid yet", {"clock": 3600}),
                  ("RS256", {"forgery": "none"}),
                  ("RS256", {"forgery": "HS256"}),
                  ("signature", {"forgery": "misplaced_padding"}),
                  ("signature", {"forgery": "unknown_key"})]
        for cause, settings in faults:
            with self.subTest(settings):
                self.member("honest", "ops")  # a success resets the count of failed logins from this address
                with self.idp.changed(**settings):
                    self.assertRegex(self.refusal("forged", meanwhile=addresses.append), f"ID token.*{cause}")
                self.assert_audited(cause)
        self.assertNotIn("forged@example.com", users_of(self.ctl))
        self.assertEqual(len(addresses), len(faults))
        for address in addresses:
            self.assert_in_no_file(query_of(address)["code"], self.ctl.home)

    def test_a_callback_works_once_and_only_with_the_key_that_began_the_login(self):
        def post(step, body):
            return ask(self.laptop, self.ctl, "POST", f"/auth/sso/{step}", body)

        def assert_refused(key, address, cause):
            requests, answer = self.idp.requests(), post("finish", key.finish(address))
            self.assertEqual((answer.status, self.idp.requests()), (401, requests), answer)
            self.assertIn(cause, answer.json["detail"])
            self.assert_audited(cause)
            self.assert_in_no_file(query_of(address)["code"], self.ctl.home)

        self.idp.account("once", groups=["ops"])
        own, other = LoginKey("own"), LoginKey("other")
        first, second = (self.idp.walk(post("start", own.start()).json["authorization_url"], "once") for _ in range(2))
        assert_refused(other, first, "another browser")
        assert_refused(own, first, "already used")
        login = post("finish", own.finish(second)).json
        assert_refused(own, second, "already used")
        self.assertEqual([ask(self.laptop, self.ctl, "POST", "/auth/token", {}, key.assertion(login, "ctl", "sso")).status
                          for key in (own, other)], [200, 401])

    def test_the_client_secret_is_in_no_response_no_log_and_on_no_worker(self):
        device, options = self.member("curious", "admins"), self.idp.options(self.ctl)
        token, said = device.run("token", "issue", "--role", "admin", "-q").strip(), [device.text()]
        for words in (("sso", "show"), ("sso", "set", *options), ("sso", "set", *options, "--dry-run"),
                      ("sso", "rm", "--dry-run"), ("audit", "--tail", "1000"), ("user", "ls"), ("logs",), ("status",)):
            for form in ("table", "json"):
                ran = self.ctl.ran(*words, "-v", "-o", form)
                self.assertEqual(ran.returncode, 0, ran)
                said.append(ran.stdout + ran.stderr)
        for node in (self.ctl, self.web):
            said += [ask(self.laptop, node, "GET", path, token=token).body.decode()
                     for path in ("/auth/sso", "/admin/sso", "/peer/sso", "/config")]
        with self.idp.changed(client_secret="replaced"):
            said.append(self.refusal("curious"))
            self.assertIn("check the client's id and secret", said[-1])
        said += [self.ctl.text(), *(file.read_text() for file in self.ctl.state.glob("nodes/*/audit*.jsonl"))]
        recognisable = SECRET[:20]  # no encoding of a URL changes this part
        self.assertIn(recognisable, (self.ctl.state / "sso.json").read_text())
        for text in (recognisable, base64.b64encode(f"p2p:{recognisable}".encode()).decode()):
            self.assertEqual([each for each in said if text in each], [])
            self.assert_in_no_file(text, self.web.home, self.laptop.home)


class OtherProvider(TeamCase):
    def test_another_issuer_ends_all_logins_and_cannot_take_over_a_name(self):
        device = self.member("alice", "admins")
        job = self.job(device)
        other = self.enterContext(Provider([self.ctl], https=True))
        other.account("alice", groups=["admins"])  # with the same sub
        without_ca = self.ctl.ran("sso", "set", *other.options()[:4], "--yes")
        self.assertIn("nothing was changed", without_ca.stderr)
        self.assert_is(device, "alice@example.com", "admin")
        self.ctl.run("sso", "set", *other.options(), "--yes")
        self.assert_ends(job)
        self.assert_is_out(device)
        status, text = log_in_at(other, "alice", device, self.ctl.at, self.ca_hash)
        self.assertEqual(status, UNAUTHORIZED, text)
        self.assertIn("another account or provider", text)
        self.assertIn("p2p_admin user rm alice@example.com", text)


if __name__ == "__main__":
    unittest.main(verbosity=2)

"""Each dry run changes nothing, fails as the command would, and predicts what the command then does."""

import json
import re
import unittest
from unittest.mock import ANY, patch

from testbed.files import find
from testbed.network.machines import NetworkCase, cluster
from testbed.network.quorum import QuorumCase, claim_of
from testbed.network.recorded_changes import changes_recorded
from testbed.network.store_kit import ask, deploy
from testbed.wire import until

CACHED = {"main.py": '''from service_framework import BaseService, service_method

class Run(BaseService):
    calls = 0

    @service_method(public=True, cache_ttl=600, cache_tags="stock")
    async def get(self) -> int:
        self.calls += 1
        return self.calls
'''}
FILES = "access.json", "enrolment.json", "deployments.json", "tls/ca.next.key"


def state_of(machines):
    """The files of the tables, and the audit records of changes."""
    files = {(each.name, name): (each.state / name).read_text() for each in machines for name in FILES
             if (each.state / name).exists()}
    return files, [record for each in machines for record in changes_recorded(each)]


def witnessed(witness, node):
    """The number of the oldest audit record of `node` that `witness` remembers, or 0."""
    files = find(witness.state, f"witnessed/{node}.json")
    return min((head["seq"] for file in files for head in json.loads(file.read_text())), default=0)


def outcome_of(ran):
    return ran.returncode, re.findall("(?m)^error: .*", ran.stderr)


class Previews:
    def preview(self, *words, code=0):
        """The differences, as {(object, member): (old, new)}."""
        before = state_of(self.watched)
        ran = self.user.ran(*words, "--dry-run", "-o", "json")
        self.assertEqual(ran.returncode, code, ran)
        self.assertNotRegex(ran.stdout, r"p2p[a-z]1\.|PRIVATE")
        self.assertEqual(state_of(self.watched), before)
        return {(row["object"], row["member"]): (row["old"], row["new"]) for row in json.loads(ran.stdout)["changes"]}

    def fails_alike(self, *words):
        tried, real = self.user.ran(*words, "--dry-run"), self.user.ran(*words)
        self.assertNotEqual(real.returncode, 0, real)
        self.assertEqual(outcome_of(tried), outcome_of(real))


class ThroughAWorker(Previews, NetworkCase):
    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(cluster("hub", "web", "old", services={"prices": CACHED}, spare=["laptop"]))
        cls.hub, cls.web, cls.user = cls.net["hub"], cls.net["web"], cls.net["laptop"]
        cls.watched = [cls.hub]
        cls.user.run("login", cls.hub.at, "--claim", claim_of(cls.hub.run("user", "add", "ann", "--role", "admin")))
        cls.user.env["P2P_COORD"] = cls.web.at

    def test_users_rules_and_their_keys(self):
        add = "user", "add", "eve", "--role", "operator"
        self.assertEqual(self.preview(*add, "--api-key"),
                         {("user eve", "role"): (None, "operator"), ("API key (new)", "user"): (None, "eve")})
        self.assertEqual(self.preview(*add)["claim token (new)", "uses_left"], (None, 1))
        key = self.user.run(*add, "--api-key").split(".")[1]
        claim = claim_of(self.user.run(*add)).split(".")[1]
        self.fails_alike("user", "add", "eve", "--role", "admin")
        allow = "allow", "eve", "logs", "--node", "web"
        self.assertEqual(self.preview(*allow)["rule (new)", "nodes"], (None, ["web"]))
        rule = self.user.json(*allow)["rule"]["id"]
        self.assertEqual(list(self.preview(*allow, "--expires", "1h")), [(f"rule {rule}", "expires")])
        self.assertEqual(self.preview("allow", "rm", rule)[f"rule {rule}", "action"], ("logs", None))
        self.assertEqual(self.preview("token", "revoke", key),
                         {(f"API key {key}", "user"): ("eve", None), ("access tokens of eve", "revoked"): (False, True)})
        self.assertEqual({name for name, _ in self.preview("user", "rm", "eve")},
                         {"user eve", f"rule {rule}", f"API key {key}", "access tokens of eve", f"claim token {claim}"})
        self.assertEqual(self.user.json("user", "rm", "eve")["ended_tokens"], [claim])
        for words in ("user", "rm", "eve"), ("user", "rm", "ann"), ("allow", "rm", rule), ("token", "revoke", key):
            self.fails_alike(*words)

    def test_a_dry_run_needs_the_rights_of_the_change(self):
        viewer = self.hub.run("token", "issue", "--role", "viewer").strip()
        self.enterContext(patch.object(self, "user", self.hub))
        for words in ("user", "add", "mal"), ("label", "web", "a=b"), ("service", "restart", "prices"), ("resume", "web"):
            self.fails_alike(*words, "--token", viewer)

    def test_join_tokens(self):
        join = "token", "join", "--uses", "3", "--label", "env=prod"
        predicted = self.preview(*join)
        token = self.user.json(*join)["id"]
        revoked = self.preview("token", "revoke", token)
        for member, value in ("uses_left", 3), ("labels.env", "prod"):
            self.assertEqual(predicted["join token (new)", member], (None, value))
            self.assertEqual(revoked[f"join token {token}", member], (value, None))
        self.fails_alike("token", "join", "--replace", "nobody")

    def test_keys(self):
        for key in "jwt", "gossip":
            self.assertEqual(self.preview("keys", "rotate", key), {(f"key {key}", "key"): ("(secret)", "(secret)")})
        self.assertEqual(self.preview("keys", "rotate", "ca")["CA", "rotating"], (False, True))
        self.fails_alike("keys", "rotate", "ca", "--finish")

    def test_labels_are_printed_with_their_old_and_new_values(self):
        self.user.run("label", "web", "env=test", "team=shop")
        self.assertEqual(self.user.run("label", "we*", "env=prod", "team-", "--dry-run"),
                         'would change machine web\n  labels.env: "test" -> "prod"\n  labels.team: "shop" -> (none)\n'
                         "dry run: nothing was changed\n")
        self.assertEqual(self.hub.json("nodes", "web")["labels"], {"env": "test", "team": "shop"})
        self.assertEqual(self.preview("label", "web", "env=test"), {})

    def test_hubs(self):
        add = "hub", "add", "web", "--address", f"{self.web.address}:8443"
        self.assertEqual(self.preview(*add)["hub web", "port"], (None, 8443))
        self.fails_alike("hub", "rm", "web")
        self.assertEqual(self.user.json(*add)["port"], 8443)
        self.assertEqual(self.preview(*add, "--users"), {("hub web", "users"): (False, True)})
        self.assertEqual(self.preview("hub", "rm", "web")["hub web", "port"], (8443, None))
        self.user.run("hub", "rm", "web")

    def test_drain_resume_and_forget(self):
        self.assertEqual(self.preview("drain", "old"), {("machine old", "drained"): (False, True)})
        self.assertEqual(self.preview("resume", "old"), {})
        self.user.run("drain", "old")
        self.assertEqual(self.preview("resume", "old"), {("machine old", "drained"): (True, False)})
        self.assertEqual(self.net["old"].json("nodes", "old")["state"], "draining")
        self.assertEqual(self.preview("forget", "old", "--remove")["certificate of old", "revoked"], (False, True))
        self.net["old"].stop()
        for machine in self.hub, self.web:
            machine.wait_nodes("hub", "web")
        self.assertEqual(self.preview("forget", "old")["machine old", "role"], ("worker", None))
        self.assertEqual(self.user.ran("resume", "old", "--dry-run").returncode, self.user.ran("resume", "old").returncode)
        self.assertIn("no preview for old", self.user.ran("service", "reload", "prices", "--node", "old", "--dry-run").stdout)
        self.user.run("forget", "old")

    def test_services_and_their_caches(self):
        def calls():
            return self.web.json("call", "prices.get", "--node", "web")
        first, there, name = calls(), ("--node", "web"), "service prices on web"
        self.enterContext(patch.object(self, "watched", [self.hub, self.web]))
        self.assertIn("web", self.preview("cache", "invalidate", "--tag", "stock")["cached results of prices.get", "nodes"][0])
        self.assertEqual(self.preview("cache", "invalidate", "--tag", "sto", code=8), {})
        for action in "reload", "restart":
            self.assertEqual(self.preview("service", action, "prices", *there), {(name, "generation"): (ANY, "(new)")})
        self.assertEqual(self.preview("service", "enable", "prices"), {})
        self.assertEqual(self.preview("service", "disable", "prices", *there),
                         {(name, "disabled"): (False, True), (name, "status"): ("running", "stopped")})
        self.assertEqual(calls(), first)
        self.assertEqual(self.user.json("service", "disable", "prices")["status"], "stopped")
        for words in ("reload", "prices"), ("disable", "system"), ("restart", "nothing"):
            self.fails_alike("service", *words)
        self.assertEqual(self.preview("service", "enable", "prices")[name, "status"], ("stopped", "running"))
        self.assertEqual(self.preview("service", "restart", "prices", "--node", "hub,web", code=7),
                         {("service prices on hub", "generation"): (ANY, "(new)")})
        self.user.run("service", "enable", "prices")

    def test_stores_and_deployments(self):
        deploy(self.hub, "--node", "web")
        until(lambda: isinstance(ask(self.web, "store_put", "k", "hunter2"), str), self.web.text)
        self.assertEqual(self.preview("store", "rm", "notes", "k")["key k in the store of notes", "value"], ("(secret)", None))
        self.assertEqual(self.preview("store", "rm", "notes"), {("store of notes", "keys"): (1, 0)})
        self.fails_alike("store", "rm", "notes", "other")
        self.assertEqual(self.user.json("store", "rm", "notes", "--yes")["removed"], 1)
        package = self.hub.json("deploy", "ls")["deployments"][0]["package"]
        self.assertEqual(self.preview("deploy", "rm", "notes")["deployment notes", "package"], (package, None))
        with (self.hub.home / "notes/main.py").open("a") as source:
            source.write("# changed\n")
        self.enterContext(patch.object(self, "user", self.hub))
        old, new = self.preview("deploy", self.hub.home / "notes", "--same-nodes")["deployment notes", "package"]
        self.hub.run("deploy", self.hub.home / "notes", "--same-nodes", "--healthy-for", "0s")
        self.assertEqual((old, new), (package, self.hub.json("deploy", "ls")["deployments"][0]["package"]))
        self.assertEqual(self.preview("deploy", "rollback", "notes")["deployment notes", "package"], (new, old))

    def test_a_gap_in_the_audit_log(self):
        [log] = find(self.web.state, "audit.jsonl")
        for _ in range(3):
            self.web.run("token", "issue")
        lines = log.read_bytes().splitlines(keepends=True)
        # A witness of the damaged record would add a fault of its own, but only until it learns of the next one.
        last = json.loads(lines[-1])["seq"]
        until(lambda: all(witnessed(self.net[name], "web") >= last for name in ("hub", "old")), "the witnesses catch up")
        with log.open("r+b") as file:  # of the same length, since the node appends
            file.seek(sum(map(len, lines[:-2])))
            file.write(lines[-2].replace(b"token.issue", b"token.ISSUE"))
        self.enterContext(patch.object(self, "watched", [self.hub, self.web]))
        self.enterContext(patch.object(self, "user", self.hub))
        words = "audit", "acknowledge", "web", "--reason", "a test"
        faults = [member for _, member in self.preview(*words)]
        self.assertTrue(faults)
        self.assertEqual(self.hub.json(*words)["acknowledged"], faults)
        self.assertEqual(self.preview(*words), {})


class ThroughAnotherCoordinator(Previews, QuorumCase):
    def test_coordinators_and_the_ca(self):
        self.start_three()
        writer = self.writer()
        self.user, other = self.others(writer)
        self.watched = [writer]
        self.assertEqual(self.preview("user", "add", "eve")["user eve", "role"], (None, "viewer"))
        for machine in other, writer:
            self.assertEqual({name for name, _ in self.preview("coordinators", "rm", machine.name)},
                             {f"machine {machine.name}", f"coordinator {machine.name}", f"certificate of {machine.name}",
                              "key jwt", "key gossip"})
        self.assertIs(self.writer(), writer)
        self.fails_alike("coordinators", "recover")
        self.fails_alike("coordinators", "dismiss")
        token = self.user.json("token", "join")["id"]
        for machine in other, writer:
            machine.stop()
        self.watched = [self.user]
        until(lambda: "--accept data" in self.user.ran("coordinators", "recover", "--dry-run").stderr, self.logs, 90)
        predicted = {name for name, _ in self.preview("coordinators", "recover", "--accept", "data")}
        self.assertIn(f"join token {token}", predicted)
        removed = self.user.json("coordinators", "recover", "--yes", "--accept", "data")["removed"]
        self.assertEqual({name for name in predicted if name.startswith("certificate")},
                         {f"certificate of {name}" for name in removed})
        self.assertEqual(list(self.preview("coordinators", "dismiss")), [(f"coordinator {self.user.name}", "warning")])
        self.user.run("coordinators", "dismiss")
        key = self.user.run("user", "add", "ci", "--api-key").split(".")[1]
        self.user.run("keys", "rotate", "ca", "--yes")
        predicted = self.preview("keys", "rotate", "ca", "--finish")
        self.assertEqual((predicted["CA", "rotating"], predicted[f"API key {key}", "user"]), ((True, False), ("ci", None)))
        self.user.run("keys", "rotate", "ca", "--finish", "--yes")
        self.assertNotIn(key, self.user.run("user", "ls"))


if __name__ == "__main__":
    unittest.main()

"""Steps of `apply` that share a request, and the routes that take them."""

import contextlib
import http.client
import json
import ssl
import unittest

from testbed.network.apply_kit import ApplyCase
from testbed.network.quorum import network_of
from testbed.sso.sso_kit import users_of
from testbed.wire import exchange

READER = """
from service_framework import BaseService, service_method


class Run(BaseService):
    @service_method(public=True)
    async def value(self) -> str:
        return self.config["value"]
"""


def variable(name, service, value="one"):
    return f'vars.{name} = [{{ nodes = ["web"], for = ["{service}"], value = "{value}", healthy_for_ms = 0 }}]\n'


def user_part(name, digest="absent", **members):
    return {"path": "/admin/users", "if_match": digest, "body": {"name": name, "invite": False} | members}


class Batches(ApplyCase):
    NAMES = "hub", "web", "db"

    def post(self, path, *parts):
        token = self.hub.run("token", "issue", "--role", "admin").strip()
        context = ssl.create_default_context(cafile=self.hub.state / "tls/ca.pem")
        context.check_hostname = False
        with network_of(self.hub), contextlib.closing(http.client.HTTPSConnection(self.hub.address, 8001, context=context)) as to:
            return exchange(to, "POST", path, {"parts": list(parts)}, token)

    def outcomes(self, records, action):
        """Each has its own start record."""
        ends = [each for each in records if each["action"] == action]
        self.assertEqual([(each["call"], each["object"]) for each in records if each.get("starts") == action],
                         [(each["call"], each["object"]) for each in ends])
        return ends

    def assert_one_request(self, records):
        self.assertEqual(len({each["trace_id"] for each in records}), 1)

    def changed_objects(self, record):
        return {row["object"] for row in record["params"]["changes"]}

    def test_users_and_rules_share_a_request_and_keep_their_records(self):
        text = "".join(f'users.u{n} = {{ role = "viewer", rules = [{{ action = "unit:app{n}", nodes = ["web"] }}] }}\n'
                       for n in range(60))
        with self.audited() as records:
            self.apply(text)
        users, rules = self.outcomes(records, "user.add"), self.outcomes(records, "rule.add")
        self.assert_one_request(users + rules)
        self.assertEqual(sorted(each["object"] for each in users), sorted(f"u{n}" for n in range(60)))
        for user, rule in zip(users, rules, strict=True):
            self.assertEqual((user["outcome"], self.changed_objects(user)), ("ok", {"user " + user["object"]}))
            self.assertEqual((rule["params"]["user"], self.changed_objects(rule)),
                             (user["object"], {"rule " + rule["params"]["id"]}))
        self.assertIn("u59", users_of(self.net["web"]))
        self.hub.run("can", "u59", "unit:app59", "--node", "web")
        self.matches(text)

    def test_a_refused_batch_stops_at_the_step_that_fails(self):
        self.hub.run("user", "add", "full1")
        self.hub.run("allow", "full1", "logs", "--node", "web", "--expires", "1h")   # it counts, but is not compared
        rules = ", ".join(f'{{ action = "unit:a{n}", nodes = ["web"] }}' for n in range(100))
        ran = self.ran_apply(f'users.full1 = {{ role = "viewer", rules = [{rules}] }}\nusers.later.role = "viewer"', "--yes")
        self.assertNotEqual(ran.returncode, 0)
        self.assertRegex(ran.stderr, r"(?s)allow full1 unit:a99: full1 has reached the limit.*stopped at step 100 of 101")
        self.assertEqual(len(self.hub.json("allow", "ls", "full1")["rules"]), 100)
        self.assertNotIn("later", users_of(self.hub))

    def test_runbooks_keep_their_own_records_and_warnings(self):
        text = "".join(f'runbooks.r{n}.job = {{ command = "echo {n}", select = {{ nodes = ["{node}"] }} }}\n'
                       for n, node in enumerate(("web", "nowhere", "web")))
        warnings = self.plan(text)["warnings"]
        self.assertEqual({each.split(":")[0] for each in warnings}, {"set runbook r1"})
        with self.audited() as records:
            self.assertEqual(json.loads(self.ran_apply(text, "--yes", "-o", "json").stdout)["warnings"], warnings)
        ends = self.outcomes(records, "runbook.set")
        self.assert_one_request(ends)
        self.assertEqual([(each["params"]["added"], self.changed_objects(each)) for each in ends],
                         [([f"r{n}"], {f"runbook r{n}"}) for n in range(3)])
        self.assertIn("2", self.hub.run("run", "--runbook", "r2"))
        self.matches(text)

    def test_different_labels_share_a_request(self):
        text = "".join(f'labels.{name} = {{ slot = "{name}-slot" }}\n' for name in self.NAMES)
        with self.audited() as records:
            self.apply(text)
        ends = self.outcomes(records, "node.label")
        self.assert_one_request(ends)
        self.assertEqual([self.changed_objects(each) for each in ends], [{"machine " + each["object"]} for each in ends])
        for name in self.NAMES:
            self.assertEqual(self.net[name].json("nodes", name)["labels"], {"slot": name + "-slot"})

    def test_services_share_a_change_of_variables_only_until_they_read_them(self):
        def text(value):
            return "".join(variable(f"V{n}", f"reader{n}", value) for n in range(3)) + "".join(
                f'deployments.reader{n} = {{ folder = "r{n}", select = {{ nodes = ["web"] }}, healthy_for_ms = 0 }}\n'
                for n in range(3))
        for n in range(3):
            self.write(f"r{n}/main.py", READER)
            self.write(f"r{n}/service.toml", f'vars = {{ value = "V{n}" }}')
        for value, changes in ("one", 1), ("two", 3):
            with self.audited() as records:
                self.apply(text(value))
            self.assertEqual([self.changed_objects(each) for each in self.outcomes(records, "var.set")],
                             [{f"variable V{n} --node 'web'"} for n in range(3)])
            self.assertEqual(len({row["version"] for row in self.hub.json("var", "ls")["vars"]}), changes)
            self.assertEqual([self.hub.json("call", f"reader{n}.value") for n in range(3)], [value] * 3)

    def test_one_outdated_digest_refuses_the_whole_batch(self):
        def part(path, digest, **body):
            return {"path": path, "if_match": digest, "body": body}
        outdated = "0" * 32
        plain = {"nodes": ["web"], "for": ["shop"]}
        batches = {
            "access": [user_part("ann"), user_part("ben", outdated)],
            "runbooks": [part("/runbooks", digest, runbooks=[{"name": name, "job": {"command": "true"}}])
                         for name, digest in (("a", "absent"), ("b", outdated))],
            "vars": [part("/vars", digest, set=[{"name": name, "value": "1", "secret": False}], **plain)
                     for name, digest in (("A", "absent"), ("B", outdated))],
            "labels": [part("/admin/labels", outdated, nodes=["web"], set={"a": "b"})]}
        before = self.export()
        for name, parts in batches.items():
            with self.subTest(name):
                response = self.post("/batch/" + name, *parts)
                self.assertEqual((response.status, response.json["reason"]), (409, "changed"))
        self.assertEqual(self.export(), before)

    def test_a_batch_refuses_what_it_would_not_do(self):
        def variables(name, **members):
            return {"path": "/vars", "if_match": "absent",
                    "body": {"set": [{"name": name, "value": "1", "secret": False}], "nodes": ["web"]} | members}
        cases = (("access", [user_part("cy", invite=True)], "no credentials"),
                 ("access", [user_part("cy", dry_run=True)], "dry_run"),
                 ("access", [user_part("cy", rol="admin")], "rol"),
                 ("access", [user_part("cy", claim_value="cy@example.com")], "claim_value"),
                 ("access", [variables("A")], "cannot have requests to /vars"),
                 ("access", [user_part(f"n{n}") for n in range(1001)], "parts"),
                 ("vars", [variables("A"), variables("B", nodes=["db"])], "may differ only"),
                 ("vars", [variables("A"), variables("A")], "given twice"))
        for name, parts, words in cases:
            with self.subTest(words), self.nothing_written():
                response = self.post("/batch/" + name, *parts)
                self.assertEqual(response.status, 422)
                self.assertIn(words, response.json["detail"])
        with self.nothing_written():
            self.assertEqual(self.post("/batch/access?if_match=absent", user_part("cy")).status, 400)


if __name__ == "__main__":
    unittest.main()

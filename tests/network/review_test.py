"""The rule `review` shows an administrator's plan, changes nothing, and neither shows nor confirms a secret."""

import hashlib
import json
import subprocess
import unittest

from testbed.network.machines import NetworkCase, cluster

SECRET, URL = "correct-horse-battery", "http://127.0.0.1:9/hook-secret-path"
FILE = """format = 1
[labels]
web1 = { team = "data" }
[deployments.shop]
folder = "shop"
select = { labels = ["team=data"] }
[runbooks.uptime]
job = { command = "uptime -p" }
[users]
carol = { role = "viewer" }
"""
REQUESTS = """import http.client, json, ssl, sys
node = http.client.HTTPSConnection(sys.argv[1], context=ssl._create_unverified_context())
node.request("POST", "/auth/token", headers={"Authorization": "Bearer " + sys.argv[2]})
headers = {"Authorization": "Bearer " + json.load(node.getresponse())["access_token"], "Content-Type": "application/json"}
results = []
for verb, target, body in json.loads(sys.argv[3]):
    node.request(verb, target, body and json.dumps(body), headers)
    response = node.getresponse()
    results.append([response.status, response.read().decode()])
print(json.dumps(results))
"""


class Review(NetworkCase):
    def setUp(self):
        self.net = self.enterContext(cluster("ctl", "web1"))
        self.ctl = self.net["ctl"]
        self.write("shop/service.toml", '[program]\nrun = ["sleep", "600"]\n')
        self.ctl.run("label", "web1", "team=shop")
        self.ctl.run("deploy", "shop", "--label", "team=shop", "--healthy-for", "0s", "--yes")
        self.write("secret.env", f"PASSWORD={SECRET}\n")
        self.ctl.run("var", "import", "secret.env", "--node", "web1", "--for", "shop", "--force")
        self.set_receiver(URL)
        self.ctl.run("runbook", "set", "old", "--", "true")
        self.ctl.run("user", "add", "carol", "--role", "operator", "-q")
        self.key = self.ctl.run("user", "add", "ci", "--role", "viewer", "--api-key", "-q").strip()
        self.ctl.run("allow", "ci", "review")
        self.rule = self.ctl.run("allow", "ls", "ci", "-o", "name").strip()

    def write(self, name, text):
        path = self.ctl.home / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text)

    def set_receiver(self, url):
        subprocess.run(self.ctl.words("notify", "set", "ops"), input=url, env=self.ctl.env, cwd=self.ctl.home, text=True,
                       capture_output=True, timeout=120, check=True)

    def reviewer(self, *words):
        return self.ctl.ran(*words, env={"P2P_COORD": self.ctl.at, "P2P_API_TOKEN": self.key})

    def request(self, *requests):
        status, out = self.ctl.tool("/usr/bin/python3", "-c", REQUESTS, self.ctl.at, self.key, json.dumps(requests))
        self.assertEqual(status, 0, out)
        return json.loads(out)

    def test_a_reviewer_sees_what_an_administrator_sees_and_cannot_apply_it(self):
        before = self.ctl.run("export")
        exported = self.reviewer("export")
        self.assertEqual((exported.returncode, exported.stdout), (0, before))
        self.write("shop/service.toml", '[program]\nrun = ["sleep", "700"]\n')
        self.write("cluster.toml", FILE)
        for options, status in ((["--dry-run"], 0), (["--check"], 1), (["--dry-run", "--prune", "--keep-available"], None)):
            theirs = self.ctl.ran("apply", "cluster.toml", *options, "-o", "json")
            own = self.reviewer("apply", "cluster.toml", *options, "-o", "json")
            self.assertEqual((own.returncode, own.stdout), (theirs.returncode, theirs.stdout), own.stderr)
            self.assertIn(status, (None, own.returncode))
            self.assertIn("user set carol", json.loads(own.stdout)["steps"])
        refused = self.reviewer("apply", "cluster.toml", "--yes")
        self.assertIn("allows --dry-run and --check", refused.stderr)
        self.assertEqual(self.ctl.run("export"), before)
        self.ctl.run("allow", "rm", self.rule, "--yes")
        self.assertIn("requires the admin role", self.reviewer("export").stderr)

    def test_no_request_changes_anything_however_it_claims_to_be_a_dry_run(self):
        before = self.ctl.run("export")
        package = json.loads(self.ctl.run("deploy", "ls", "shop", "-o", "json"))["package"]
        changes = [("POST", "/admin/labels", {"nodes": ["web1"], "set": {"a": "b"}}),
                   ("POST", "/admin/users/ci", {"role": "admin"}), ("DELETE", "/admin/users/carol", None),
                   ("DELETE", f"/admin/rules/{self.rule}", None), ("DELETE", "/runbooks/old", None),
                   ("POST", "/runbooks", {"runbooks": [{"name": "new", "job": {"command": "id"}}]}),
                   ("POST", "/deployments", {"service": "shop", "package": package, "select": {"nodes": ["ctl"]}}),
                   ("DELETE", "/deployments/shop", None), ("POST", "/deployments/shop/rollback", {"batch": 1}),
                   ("POST", "/admin/users", {"name": "mallory", "role": "admin", "api_key": True})]
        for (verb, path, _), (status, text) in zip(changes, self.request(*changes)):
            self.assertEqual(status, 403, f"{verb} {path}: {text}")
        for query, member in (("?dry_run=0", {"dry_run": True}), ("?dry_run=1", {"dry_run": False}), ("", {"dry_run": True}),
                              ("?dry_run=1&dry_run=0", {}), ("?dry%5Frun=1", {}), ("", {"dry_run": "true"})):
            self.request(*((verb, path + query, (body or {}) | member) for verb, path, body in changes))
        self.assertEqual(self.ctl.run("export"), before)

    def test_a_secret_is_neither_shown_nor_confirmed(self):
        self.ctl.ran("notify", "test", "ops")
        reads = [("GET", path, None) for path in ("/vars", "/vars?node=web1", "/notify", "/runbooks?export=1", "/admin/users")]
        first = self.request(*reads, ("POST", "/cluster/config", {"select": {}}))
        self.assertEqual({status for status, _ in first}, {200})
        for text in (SECRET, hashlib.sha256(SECRET.encode()).hexdigest()[:16], "hook-secret-path"):
            self.assertNotIn(text, json.dumps(first))
        guesses = [("POST", "/vars", {"set": [{"name": "PASSWORD", "value": guess}], "nodes": ["web1"], "dry_run": True})
                   for guess in (SECRET, "wrong")]
        guesses.append(("POST", "/notify/receivers?dry_run=1", {"name": "ops", "url": URL}))
        self.assertEqual([status for status, _ in self.request(*guesses)], [403] * 3)

        def digests():
            variables, _, receivers = (json.loads(text) for _, text in self.request(*reads[:3]))
            return [row["digest"] for row in variables["vars"] + receivers["receivers"]]
        known = digests()
        self.write("secret.env", "PASSWORD=another-value\n")
        self.ctl.run("var", "import", "secret.env", "--node", "web1", "--force")
        self.set_receiver(URL + "2")
        self.assertEqual(digests(), known)


if __name__ == "__main__":
    unittest.main()

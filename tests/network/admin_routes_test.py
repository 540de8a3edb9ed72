"""No administrative route ignores a request for a dry run, and a unit change can be read as a broadcast."""

import os
import re
import unittest

from credentials import request
from testbed.network.machines import Machines, NetworkCase
from testbed.wire import until

SYSTEMCTL = "#!/bin/sh\nprintf '%s\\n' LoadState=loaded Type=notify Result=success ActiveState=active SubState=running\n"
PREVIEWS = {"/admin/broadcast", "/admin/rules", "/deployments", "/deployments/{service}/rollback", "/jobs", "/jobs/{id}/retry",
            "/runbooks", "/vars", "/deployments/{service}/accept-loss", "/deployments/{service}/move"}
READS = {"/admin/removal-plan", "/auth/can", "/cluster/config"}


class AdminRoutes(NetworkCase):
    @classmethod
    def setUpClass(cls):
        net = cls.enterClassContext(Machines("hub", "web"))
        cls.hub = net["hub"]
        for machine in cls.hub, net["web"]:
            (machine.home / "systemctl").write_text(SYSTEMCTL)
            (machine.home / "systemctl").chmod(0o755)
            machine.env.update(PATH=f"{machine.home}:{os.environ['PATH']}", P2P_SYSTEM_SERVICES_ALLOW="shop.service")
        cls.hub.start("coordinator", "--listen", "0.0.0.0", "--node-id", "hub")
        net["web"].joins(cls.hub)
        cls.hub.wait_nodes("hub", "web")
        cls.admin = cls.hub.run("token", "issue", "--role", "admin").strip()

    def ask(self, verb, path, body=None, token=None):
        self.hub.token = token or self.admin
        return request(self.hub, verb, path, body)

    def test_every_route_previews_or_refuses_a_dry_run(self):
        routes = [(verb.upper(), pattern, operation) for pattern, verbs in self.ask("GET", "/openapi.json").json["paths"].items()
                  for verb, operation in verbs.items()
                  if verb != "get" and not pattern.startswith(("/rpc", "/local/call", "/mcp"))]
        self.assertGreater(len(routes), 45)
        for verb, pattern, operation in routes:
            with self.subTest(f"{verb} {pattern}"):
                path = re.sub("{.*?}", "x", pattern)
                if not any(parameter.get("name") == "dry_run" for parameter in operation.get("parameters", [])):
                    self.assertRegex(self.ask(verb, path + "?dry_run=true").json["detail"], "unknown.*dry_run")
                if verb != "PUT":  # whose body is a package
                    answer = self.ask(verb, path, {"dry_run": True})
                    is_refused = answer.status == 400 and answer.json["detail"].startswith("dry_run: this route")
                    self.assertEqual(is_refused, pattern not in PREVIEWS | READS, answer)

    def test_a_dry_run_neither_creates_nor_removes_a_user(self):
        for value in True, "true", 1, False:
            self.ask("POST", "/admin/users", {"name": "dora", "role": "viewer", "dry_run": value})
            self.assertEqual("dora" in self.hub.run("user", "ls"), value is False)
        self.assertIn("?dry_run=true", self.ask("DELETE", "/admin/users/dora", {"dry_run": True}).json["hint"])
        self.assertIs(self.ask("DELETE", "/admin/users/dora?dry_run=true").json["dry_run"], True)
        self.assertIn("dora", self.hub.run("user", "ls"))

    def test_a_misspelt_member_issues_no_credential_and_is_named_without_its_value(self):
        for path, body in ("/admin/users", {"name": "finn"}), ("/admin/join-tokens", {}):
            before = self.ask("GET", path).json
            refusal = self.ask("POST", path, {**body, "ttl": "hunter2"}).json
            self.assertIn("members of the request: ttl;", refusal["detail"])
            self.assertNotIn("hunter2", str(refusal))
            self.assertEqual(self.ask("GET", path).json, before)
            self.assertNotIn("warnings", self.ask("POST", path, body).json)

    def test_a_parameter_named_dry_run_reaches_the_method(self):
        self.assertRegex(self.ask("POST", "/local/call/system/ping", {"dry_run": True}).body.decode(), "invalid_params")

    def test_a_unit_change_is_a_broadcast_for_those_who_may_see_its_job(self):
        tokens = {}
        for user in "ann", "bob":
            key = self.hub.run("user", "add", user, "--role", "viewer", "--api-key", "-q").strip()
            self.hub.run("allow", user, "unit:shop", "--node", "*")
            tokens[user] = self.ask("POST", "/auth/token", {}, key).json["access_token"]
        printed = self.hub.json("unit", "restart", "shop", "--node", "*", "--token", tokens["ann"])
        path = f"/admin/broadcast/{printed['broadcast_id']}"
        real = self.ask("POST", "/admin/broadcast", {"method": "system/ping"}).json
        for token in self.admin, tokens["ann"]:
            shown = self.ask("GET", path, token=token).json
            self.assertEqual(shown | {"duration_ms": 0}, printed | {"duration_ms": 0})
            self.assertLessEqual(set(real), set(shown))
        operator = self.hub.run("token", "issue", "--role", "operator").strip()
        scoped = self.hub.run("token", "issue", "--role", "admin", "--scope", "admin:broadcast").strip()
        command = self.hub.run("run", "--node", "web", "--detach", "--", "true").strip()
        for verb in "GET", "DELETE":
            for token in tokens["bob"], operator, scoped:
                self.assertIn(self.ask(verb, path, token=token).status, (403, 404))
            for other in command, "bc-0", "aaaaaa-nowhere":
                self.assertEqual(self.ask(verb, f"/admin/broadcast/{other}").json["code"], "not_found")

    def test_deleting_the_broadcast_cancels_the_unit_change(self):
        job = {"unit": {"name": "shop", "action": "restart"}, "select": {"nodes": ["*"]}, "batch": 1, "batch_wait_ms": 300_000}
        path = f"/admin/broadcast/{self.ask('POST', '/jobs', job).json['job_id']}"
        until(lambda: self.ask("GET", path).json["success_count"] == 1, self.hub.text)
        self.assertTrue(self.ask("GET", path).json["running"])
        self.assertEqual(self.ask("DELETE", path).json["stopped_by"], "deleted")
        until(lambda: not self.ask("GET", path).json["running"], self.hub.text)
        self.assertEqual(self.ask("GET", path).json["outcomes"], {"ok": 1, "cancelled": 1})


if __name__ == "__main__":
    unittest.main()

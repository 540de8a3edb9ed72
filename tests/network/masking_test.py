"""Secrets in jobs and in what services print, and the commands that give or take access to them."""

import json
import subprocess
import unittest

from credentials import request
from testbed.network.machines import Machines, NetworkCase
from testbed.network.quorum import claim_of
from testbed.wire import until

MARK = "zq7-leak"  # every line of every secret contains it
SERVICE = {"service.toml": 'vars = { key = "KEY" }\n', "main.py": '''
import os
from service_framework import BaseService, service_method

class Run(BaseService):
    async def initialize(self):
        if "broken" in __file__:
            raise ValueError("no start with " + self.config["key"])

    async def health_check(self):
        return {"status": "degraded", "reason": "no login with " + self.config["key"]}

    @service_method(description="Fails", public=True, role="admin")
    async def spill(self) -> None:
        self.logger.error("logged %r", self.config)
        for stream in (1, 2):
            os.write(stream, f"{'.' * 8180}{self.config['key']} written\\n".encode())
        raise ValueError("raised " + self.config["key"])
'''}


class Masking(NetworkCase):
    @classmethod
    def setUpClass(cls):
        net = cls.enterClassContext(Machines("hub", "web"))
        cls.hub, cls.web = net["hub"], net["web"]
        for machine in (cls.hub, cls.web):
            machine.env["P2P_LOG_LEVEL"] = "debug"
        cls.hub.start("coordinator", "--listen", "0.0.0.0", "--node-id", "hub")
        cls.web.joins(cls.hub)
        cls.hub.wait_nodes("hub", "web")
        cls.hub.token = cls.hub.run("token", "issue", "--role", "admin").strip()
        cls.hub.run("label", "web", "env=prod", "team=shop")

    def tearDown(self):
        for machine, store in ((self.hub, "vars.json"), (self.web, "own-vars.json")):
            for path in machine.home.rglob("*"):
                if path.is_file() and not path.name.startswith(store) and path.name != f".{store}.new":   # while it is saved
                    self.assertFalse(MARK.encode() in path.read_bytes(), path)
        self.assertEqual(self.web.tool("grep", "-rls", f"{MARK}-job", self.web.home)[1], "")

    def set(self, name, value, secret=True, **selection):
        body = {"set": [{"name": name, "value": value, "secret": secret}], "force": True, **(selection or {"nodes": ["web"]})}
        change = request(self.hub, "POST", "/vars", body)
        self.assertEqual(change.status, 200, change)
        path = f"/vars/changes/{change.json['change_id']}"
        until(lambda: request(self.hub, "GET", path).json["status"] != "running", self.hub.text)
        return change.json

    def test_output_is_masked_before_it_is_saved_also_in_a_task(self):
        self.set("WORD", f"{MARK}-job", nodes=["*"])
        self.set("DOC", json.dumps({"a": f"{MARK}-job-a", "b": f"{MARK}-job-b"}, indent=1), nodes=["*"])
        command = ('printf %s "${WORD%-job}"; echo "$WORD" >&2; sleep 0.1; echo -job ${#WORD}; echo "$DOC"; '
                   'cat /proc/[0-9]*/cmdline 2>&- | grep -acFf /dev/fd/3 3<<END\n$WORD\nEND\nprintf zq; exit 1')
        for node, *options in (["web"], ["hub"], ["web", "--stdin"]):
            words = self.hub.words("run", "--node", node, "--var", "WORD", "--var", "DOC", *options, "--", command)
            ran = subprocess.run(words, env=self.hub.env, input="", capture_output=True, text=True, timeout=60, check=False)
            self.assertEqual(ran.stdout.replace(f"{node} | ", ""), "*** 12\n{\n ***\n ***\n}\n0\nzq\n", ran)
            self.assertIn("| ***\n", ran.stderr)

    def test_a_missing_or_ambiguous_value_is_not_run_and_a_retry_reads_it_again(self):
        self.set("HOST", "db-1", False, labels=["env=prod"])
        self.set("HOST", "db-2", False, labels=["team=shop"])
        for dry_run in (["--dry-run"], []):
            ran = self.hub.ran("run", "--node", "*", "--var", "HOST", *dry_run, "--", "echo $HOST")
            self.assertIn("not run: the variable HOST has no value on hub", ran.stdout + ran.stderr)
            self.assertIn("not run: the variable HOST is ambiguous on web", ran.stdout + ran.stderr)
        job = self.hub.run("jobs", "-o", "name").split()[0]
        self.assertEqual([row["outcome"] for row in request(self.hub, "GET", f"/jobs/{job}").json["nodes"]], ["not_run"] * 2)
        self.set("HOST", "db-3", False)
        self.assertEqual(self.hub.ran("jobs", "retry", job, "--yes").stdout, "web | db-3\n")
        self.assertEqual(self.hub.run("run", "--node", "web", "--raw", "--var", "HOST", "--", "echo $HOST"), "db-3\n")

    def test_what_cannot_be_masked_is_refused_or_warned_of(self):
        self.assertIn("too short to mask", self.set("PIN", "123")["warnings"][0])
        for options, refusal in ((["PIN", "--raw"], "--raw: the job uses PIN"), ([f"PIN={MARK}"], "only the name"),
                                 (["HOME", "--env", "HOME"], "also in env")):
            self.assertIn(refusal, self.hub.run("run", "--node", "web", "--var", *options, "--", "true", code=2))

    def test_a_waiting_job_survives_a_restart_and_gets_the_latest_value(self):
        self.web.stop()
        self.hub.wait_nodes("hub")
        job = self.hub.run("run", "--node", "web", "--detach", "--wait-offline", "1h", "--var", "LATE", "--", "echo $LATE")
        self.set("LATE", f"{MARK}-job-late", labels=["env=prod"])
        self.hub.stop()
        self.hub.start("coordinator")
        self.web.start("worker")
        self.assertEqual(self.hub.run("jobs", "attach", job.strip()), "web | ***\n")

    def test_a_service_shows_its_secret_in_no_log_error_or_reason(self):
        self.set("KEY", f'{MARK}-first-line\n{MARK}-"second"', **{"nodes": ["web"], "for": ["shop", "broken"]})
        for name in ("shop", "broken"):
            self.web.serve(name, SERVICE)
        for reason in ("no start with ***", "no login with ***"):
            until(lambda reason=reason: reason in request(self.hub, "GET", "/cluster/problems").body.decode(), self.web.text, 60)
        until(lambda: "raised ***" in self.hub.ran("call", "shop/spill").stderr, self.web.text)
        until(lambda: self.web.text().count("*** written") == 2 and "logged {'key': '***" in self.web.text(), self.web.text)
        for words in (["services"], ["status"], ["logs", "--node", "web"], ["call", "shop/spill"]):
            self.assertNotIn(MARK, str(self.hub.ran(*words, "-o", "json")))

    def test_commands_name_the_secrets_that_they_grant_or_leave_behind(self):
        for zone in "ab":
            self.set("ZONE", f"{MARK}-job-{zone}", labels=[f"zone={zone}"])
        self.assertNotIn("ZONE", self.hub.ran("token", "join").stderr)
        for words in (["token", "join", "--label", "zone=a"], ["token", "join", "--coordinator"], ["label", "web", "zone=a"]):
            self.assertRegex(self.hub.ran(*words).stderr, "(?s)gets access.*ZONE --label zone=a")
        self.assertRegex(self.hub.ran("label", "web", "zone=b").stderr, "gets access.*\n.*zone=b\n.*replace.*\n.*zone=a\n")
        self.assertRegex(self.hub.ran("forget", "web", "--remove", "--dry-run").stderr, "(?s)replace them.*ZONE --label zone=b")

    def test_only_administrators_pass_variables_and_allow_warns_of_other_ways_to_read_them(self):
        self.set("OWN", f"{MARK}-job-own")
        claim = claim_of(self.hub.run("user", "add", "ann", "--role", "operator"))
        self.assertIn("whatever --for says", self.hub.ran("allow", "ann", "deploy:shop", "--node", "web", "--dry-run").stderr)
        self.assertIn("job that runs as nobody", self.hub.ran("allow", "ann", "run", "--as", "nobody", "--node", "web").stderr)
        ann = {"HOME": str(self.web.home / "ann")}
        self.web.run("login", self.hub.at, "--claim", claim, env=ann)
        refused = self.web.ran("run", "--node", "web", "--as", "nobody", "--var", "OWN", "--", "true", env=ann)
        self.assertIn("--var): requires the admin role", refused.stderr)


if __name__ == "__main__":
    unittest.main()

"""The audit log says what changed and can be searched by command; rules for auditors; what a user leaves behind."""

import csv
import datetime
import io
import json
import os
import pathlib
import re
import shlex
import subprocess
import unittest

from testbed.files import find
from testbed.network.machines import NetworkCase, cluster, done
from testbed.wire import until

SOURCES = pathlib.Path(__file__).parents[2] / "src"
SERVICE = '''from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method(public=True)
    async def hello(self) -> str:
        return "hello"
'''
# These only read, or work on the machine where they are typed. Any other command must be a name for --action.
UNRECORDED = {
    "coordinator", "worker", "client", "test", "new", "new service", "lint", "stubs", "status", "nodes", "facts", "history",
    "services", "endpoints", "methods", "top", "logs", "events", "trace", "health", "explain", "ui", "bench", "mcp",
    "deploy ls", "deploy watch", "var ls", "jobs ls", "jobs show", "upgrade watch", "runbook ls", "runbook export", "notify ls",
    "unit ls", "coordinators ls", "hub ls", "logout", "whoami", "user ls", "allow ls", "sso show", "can", "ca", "context",
    "context add", "context ls", "context use", "context rm", "context validate", "ansible init", "token ls", "token show",
    "config show", "config check", "config init", "config path", "backup", "restore", "doctor", "completions", "capabilities",
    "cheat", "version", "help", "crashes", "title show"}
UNRECORDED |= {"export", "apply"}  # the first only reads, and the second is recorded as the commands whose requests it sends
# The ways in which the sources name the action of a record.
ACTION_IN_SOURCE = re.compile(r"""(?: (?:audited|record_own|\bnote)\( | (?:make_audit_event|forwarded_event)\(\s*\w+,
    | (?:event|record)\.action\ = | _action\ = | \}\},) \s* "([a-z_]+(?:\.[a-z_]+)?)" [,;]""", re.VERBOSE)


def changes_of(record):
    return {(row["object"], row["member"]): (row["old"], row["new"]) for row in record["params"]["changes"]}


def command_names(commands, parent=""):
    for command in commands:
        name = command["name"] if command["name"].startswith(parent) else parent + command["name"]
        yield name
        yield from command_names(command.get("subcommands", []), name + " ")


def now():
    return datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


class AuditChanges(NetworkCase):
    @classmethod
    def setUpClass(cls):
        net = cls.enterClassContext(cluster("ctl", "web1", "db1", spare=("laptop",)))
        cls.ctl, cls.web, cls.db, cls.laptop = (net[name] for name in ("ctl", "web1", "db1", "laptop"))
        cls.ctl.run("label", "web1", "team=shop")

    def user(self, name, role="viewer"):
        """Returns a function that runs a command as a new user, checks its exit status and returns all that it prints."""
        key = self.ctl.run("user", "add", name, "--role", role, "--api-key", "-q").strip()
        env = self.laptop.env | {"P2P_COORD": self.ctl.at, "P2P_API_TOKEN": key}

        def run(*words, fails=False, text=""):
            ran = subprocess.run(self.laptop.words(*words), cwd=self.laptop.home, env=env, input=text, text=True,
                                 capture_output=True, timeout=120, check=False)
            self.assertEqual(ran.returncode != 0, fails, ran)
            return ran.stdout + ran.stderr
        return run

    def records(self, action, *filters):
        return self.ctl.json("audit", "--action", action, "--tail", "500", *filters)["audit"]

    def last(self, action, *filters):
        return until(lambda: [row for row in self.records(action, *filters) if row["action"] != "call.start"], action)[-1]

    def text(self, action, *filters):
        return self.ctl.run("audit", "--action", action, "-o", "wide", *filters)

    def folder(self, machine, name, files):
        path = machine.home / name
        path.mkdir()
        for file in files:
            (path / file).write_text("text")
        done("chown", "-R", f"{machine.user}:{machine.user}", path)
        return path

    def test_labels_and_settings_have_their_old_and_new_values(self):
        self.ctl.run("label", "db1", "env=test")
        self.ctl.run("label", "db1", "env=prod")
        self.assertEqual(changes_of(self.last("label set")), {("machine db1", "labels.env"): ("test", "prod")})
        self.assertIn("node.label db1  labels.env: test -> prod", self.text("label"))
        self.ctl.run("label", "db1", "env-")
        self.assertEqual([changes_of(row) for row in self.records("label rm") if row["object"] == "db1"],
                         [{("machine db1", "labels.env"): ("prod", None)}])

        self.ctl.run("config", "set", "log.level=warn", "--node", "web1,db1", "--yes")
        self.ctl.run("config", "set", "log.level=error", "--node", "web1,db1", "--yes")
        self.assertEqual(changes_of(self.last("config set", "--node", "web1")),
                         {("setting log.level", "value"): ("warn", "error")})
        until(lambda: "setting log.level on db1, web1, value: warn -> error" in self.text("config", "--node", "ctl"), "job.end")
        self.ctl.run("config", "unset", "log.level", "--node", "web1,db1", "--yes")
        [record] = self.records("config unset", "--node", "db1")
        self.assertEqual(changes_of(record)["setting log.level", "origin"][0], "config set")

    def test_other_tables_have_their_changes_and_no_secret(self):
        bob = self.user("bob", "admin")
        for value in "one", "=two":
            bob("var", "set", f"COLOUR={value}", "--node", "web1", "--yes")
        self.assertIn(("one", "=two"), changes_of(self.last("var set")).values())
        for secret in "hush-old", "hush-new":
            bob("var", "set", "PASSWORD", "--node", "web1", "--yes", text=secret)
            bob("notify", "set", "chat", "--on", "failed", "--yes", text=f"http://127.0.0.1:9/{secret}")
        self.assertEqual(set(changes_of(self.last("var set")).values()), {("(secret)", "(secret)")})
        self.assertEqual(changes_of(self.last("notify set")), {("receiver chat", "url"): ("(secret)", "(secret)")})
        bob("notify", "rm", "chat", "--yes")
        bob("var", "rm", "PASSWORD", "--node", "web1", "--yes")
        for command in "true", "false":
            bob("runbook", "set", "check", "--node", "web1", "--yes", "--", command)
        self.assertEqual(changes_of(self.last("runbook set")), {("runbook check", "job.command"): ("true", "false")})
        bob("runbook", "rm", "check", "--yes")
        self.assertEqual(changes_of(self.last("runbook rm"))["runbook check", "job.command"], ("false", None))
        bob("hub", "add", "db1", "--address", f"{self.db.address}:8443", "--port", "8443", "--yes")
        bob("hub", "rm", "db1", "--yes")
        self.assertEqual([changes_of(row)["hub db1", "port"] for row in self.records("hub")], [(None, 8443), (8443, None)])
        token = self.ctl.json("token", "join", "--uses", "7")
        self.ctl.run("token", "revoke", token["id"], "--yes")
        self.assertEqual([changes_of(row)[f"join token {token['id']}", "uses_left"] for row in self.records("join_token.*")[-2:]],
                         [(None, 7), (7, None)])

        written = "".join(log.read_text() for each in (self.ctl, self.web, self.db) for log in find(each.state, "audit.jsonl"))
        self.assertIn("COLOUR", written)
        self.assertNotIn("hush-", written)
        self.assertNotIn(token["token"].split(".")[2], written)
        rows = list(csv.DictReader(io.StringIO(self.ctl.run("audit", "--action", "var set", "--user", "bob", "-o", "csv"))))
        self.assertRegex(rows[1]["WHAT"], r"^var\.set COLOUR .*value: one -> '?=two")

    def test_the_password_in_an_old_setting_stays_out(self):
        with_password = {"P2P_JOIN_PROXY": "http://eve:hush-proxy@127.0.0.1:9"}
        self.db.stop()
        self.db.start("worker", "--coord", self.ctl.at, "--node-id", "db1", env=with_password)
        self.ctl.wait_nodes("ctl", "web1", "db1")
        self.ctl.run("config", "set", "join.proxy=none", "--node", "db1", "--yes")
        record = self.last("config.change", "--node", "db1")
        self.assertEqual(changes_of(record)["setting join.proxy", "value"], ("(secret)",) * 2)
        self.assertNotIn("hush-proxy", self.ctl.run("audit", "--since", "1h", "-o", "json"))
        self.ctl.run("config", "unset", "join.proxy", "--node", "db1", "--yes")

    def test_a_copy_names_its_files_up_to_a_limit_and_counts_all(self):
        source, target = self.folder(self.ctl, "many", [f"f{n:03}" for n in range(300)]), self.folder(self.web, "in", [])
        self.ctl.run("cp", source, f"web1:{target}/")
        record = self.last("files.write", "--node", "web1")
        self.assertEqual((record["outcome"], record["params"]["file_count"], len(record["params"]["files"])), ("ok", 301, 100))
        self.assertIn(f"{target}/many/", record["params"]["files"])
        self.assertRegex(self.text("cp", "--node", "web1"), rf"cp wrote 301 files: .*{target}/many/f000 .* and 201 more")
        self.ctl.run("cp", f"web1:{target}/many/f00[12]", self.folder(self.ctl, "back", []))
        self.assertEqual(self.last("files.read", "--node", "web1")["params"]["files"],
                         [f"{target}/many/f001", f"{target}/many/f002"])

    def test_a_failed_and_an_interrupted_copy_name_what_they_wrote(self):
        source, target = self.folder(self.ctl, "two", ["good\x1b", "bad"]), self.folder(self.db, "in", [])
        (target / "bad").mkdir()
        self.assertNotEqual(self.ctl.ran("cp", f"{source}/", f"db1:{target}/").returncode, 0)
        record = self.last("files.write", "--node", "db1")
        self.assertEqual((record["outcome"], record["params"]["files"], record["params"]["failed"]),
                         ("failed", [f"{target}/good\x1b"], [f"{target}/bad"]))
        self.assertNotIn("\x1b", self.text("cp"))

        source = self.folder(self.ctl, "slow", ["a", "z"])
        os.truncate(source / "z", 200 << 30)  # a hole, so that it takes minutes but no space
        with subprocess.Popen(self.ctl.words("cp", f"{source}/", f"db1:{target}/"), env=self.ctl.env,
                              stderr=subprocess.DEVNULL) as copy:
            try:
                until(lambda: any(path.stat().st_size > 1 << 20 for path in target.iterdir()), "the large file has begun")
            finally:
                copy.kill()
        until(lambda: self.last("files.write", "--node", "db1")["outcome"] == "interrupted", "its record")
        self.assertEqual(self.last("files.write", "--node", "db1")["params"]["files"], [f"{target}/a"])
        self.assertEqual((target / "a").read_text(), "text")

    def test_every_changing_command_and_every_action_is_a_name_for_the_filter(self):
        commands = set(command_names(self.ctl.json("capabilities")["commands"])) - UNRECORDED
        actions = {name for path in SOURCES.rglob("*.?pp") if "_test" not in path.name and "cli" not in path.parts
                   for name in ACTION_IN_SOURCE.findall(re.sub(r"(?m)^ *//.*", "", path.read_text()))}
        self.assertLessEqual({"user rm", "config set", "cp"}, commands)
        self.assertLessEqual({"user.set", "notify.mute", "deploy", "token.issue", "rule.expire", "job.end"}, actions)
        actions |= {row["action"] for row in self.records("*")}
        token = self.ctl.run("token", "issue", "--role", "admin").strip()
        names = sorted(commands | actions)
        urls = [f"https://{self.ctl.at}/audit?user=nobody&action={name.replace(' ', '%20')}" for name in names]
        _, text = self.ctl.tool("curl", "-sk", "-w", r"\n", "-H", f"Authorization: Bearer {token}", *urls)
        pages = [json.loads(line) for line in text.splitlines() if line]
        self.assertEqual([name for name, page in zip(names, pages, strict=True) if page["audit"] != [] or "warnings" in page], [])

    def test_an_unknown_action_gets_similar_names(self):
        for typed, hint in ("usr rm", "similar names: user rm"), ("user delete", "user add"), ("xyzzy", "such as cp"):
            ran = self.ctl.ran("audit", "--action", typed)
            self.assertEqual(ran.returncode, 0, ran)
            self.assertIn(hint, ran.stderr)
        for known in "reboot", "User  RM", "system.terminate_process", "sso.*":
            self.assertNotIn("warning", self.ctl.ran("audit", "--action", known, "--user", "nobody").stderr)

    def test_a_person_can_be_followed_within_a_period(self):
        claim = re.search(r"--claim (\S+)", self.ctl.run("user", "add", "carol", "--role", "viewer"))[1]
        self.laptop.run("login", self.ctl.at, "--claim", claim)
        self.laptop.run("logout")
        rule = self.ctl.json("allow", "carol", "logs", "--node", "web1")["rule"]["id"]
        self.user("carola")
        between = now()
        self.ctl.run("user", "set", "carol", "--role", "admin", "--yes")
        self.ctl.run("allow", "rm", rule, "--yes")
        self.ctl.run("user", "rm", "carol", "--yes")

        def actions(*filters):
            return [row["action"] for row in self.records("[ur][su]*", "--about", "carol", *filters)]
        self.assertEqual(actions("--until", between), ["user.add", "user.login", "rule.add"])
        self.assertEqual(actions("--since", between), ["user.set", "rule.remove", "user.remove"])
        self.assertEqual([row["params"]["user"] for row in self.records("login", "--user", "carol")], ["carol"])
        text = self.ctl.run("audit", "--about", "carol", "-o", "wide")
        self.assertIn("user.set carol  role: viewer -> admin", text)
        self.assertRegex(text, "user.login carol, invited by [^,]+, role viewer")
        self.assertIn("until: expected", self.ctl.ran("audit", "--until", "soon").stderr)
        self.assertIn("earlier than since", self.ctl.ran("audit", "--since", "1h", "--until", "2h").stderr)

    def test_a_call_that_was_running_at_the_end_of_the_period_appears(self):
        mark = self.web.home / "mark"
        command = f"touch {mark}; while [ -e {mark} ]; do sleep 0.1; done"
        with subprocess.Popen(self.ctl.words("call", "system.execute_command", command, "--node", "web1"), env=self.ctl.env,
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
            until(mark.exists, "the call runs")
            during = now()
            mark.unlink()
        self.assertEqual(self.last("system.execute_command")["outcome"], "ok")
        [record] = self.records("system.execute_command", "--until", during)
        self.assertEqual((record["outcome"], record.get("state")), ("started", None))

    def test_an_auditor_reads_and_verifies_only_the_machines_of_the_rule(self):
        dan = self.user("dan")
        dan("audit", "--node", "web1", fails=True)
        added = self.ctl.ran("allow", "dan", "audit", "--label", "team=shop", "-o", "json")
        self.assertIn("with their arguments", added.stderr)
        self.assertIn("node.start", dan("audit", "--node", "web1", "--action", "node.start"))
        self.assertIn("unchanged", dan("audit", "verify", "--node", "web1"))
        self.assertEqual(self.last("audit", "--user", "dan")["rule"], json.loads(added.stdout)["rule"]["id"])
        for words in ("audit",), ("audit", "verify", "--node", "db1"), ("call", "system.read_audit", "--node", "db1"):
            self.assertRegex(dan(*words, fails=True), "no rule allows audit on .*db1")
        for words in (("audit", "acknowledge", "web1", "--reason", "none"), ("user", "ls"), ("shell", "web1", "--replay", "abc"),
                      ("broadcast", "system.ping", "--node", "web1")):
            self.assertRegex(dan(*words, fails=True), "role")
        dan("can", "dan", "audit", "--node", "web1")

    def test_a_rule_for_rights_shows_users_and_rules_of_the_whole_cluster(self):
        eve = self.user("eve")
        self.user("frank")
        self.ctl.run("allow", "frank", "reboot", "--node", "db1")
        self.assertIn("omit --node and --label", self.ctl.ran("allow", "eve", "rights", "--node", "web1").stderr)
        added = self.ctl.ran("allow", "eve", "rights")
        self.assertEqual((added.returncode, added.stderr), (0, ""))
        self.assertIn("frank", eve("user", "ls"))
        self.assertRegex(eve("allow", "ls"), "frank +reboot")
        eve("can", "frank", "reboot", "--node", "db1")
        eve("can", "eve", "rights")
        eve("allow", "eve", "logs", "--node", "db1", fails=True)
        eve("audit", fails=True)
        self.assertIn(self.last("rights.read", "--user", "eve")["rule"], added.stdout)

    def test_a_mute_by_a_rule_never_reaches_beyond_it(self):
        def mutes():
            return {row["selection"]: row["machines"] for row in self.ctl.json("notify", "ls")["mutes"]}
        grace, heidi = self.user("grace"), self.user("heidi")
        self.addCleanup(self.ctl.run, "notify", "unmute", "--all", "--yes")
        self.ctl.run("label", "web1", "duty=yes")
        rule = self.ctl.json("allow", "grace", "mute", "--label", "duty=yes")["rule"]["id"]
        self.ctl.run("allow", "heidi", "mute", "--node", "db1", "--expires", "1h")
        self.assertIn("no rule allows mute on", grace("notify", "mute", "--node", "*", "--for", "1h", fails=True))
        self.assertIn("could later select", heidi("notify", "mute", "--node", "db*", "--for", "5m", fails=True))
        self.assertIn("expires at", heidi("notify", "mute", "--node", "db1", "--for", "2h", fails=True))
        self.assertEqual(mutes(), {})
        heidi("notify", "mute", "--node", "db1", "--for", "5m")
        grace("notify", "mute", "--node", "web*", "--for", "1h")
        self.assertEqual(self.last("notify mute")["rule"], rule)
        self.ctl.run("notify", "mute", "--node", "*", "--for", "1h", "--yes")
        listed = json.loads(grace("notify", "ls", "-o", "json"))
        self.assertEqual((listed["limited"], {row["selection"] for row in listed["mutes"]}),
                         (True, {"--node '*'", "--node 'web*' --label duty=yes"}))
        grace("notify", "set", "own", text="http://127.0.0.1:9/", fails=True)
        for selection in "*", "db1":
            self.assertIn("ask an administrator", grace("notify", "unmute", "--node", selection, fails=True))
        self.ctl.run("label", "web1", "duty-")
        self.assertEqual(mutes()["--node 'web*' --label duty=yes"], 0)
        grace("notify", "unmute", "--node", "web*")
        heidi("notify", "unmute", "--all")
        self.assertEqual(mutes(), {"--node '*'": 3})

    def test_user_rm_names_what_is_left_with_commands_that_remove_it(self):
        ivan = self.user("ivan", "admin")
        service = self.folder(self.laptop, "greeter", [])
        (service / "main.py").write_text(SERVICE)
        ivan("deploy", service, "--node", "web1", "--yes")
        self.assertEqual(changes_of(self.last("deploy"))["deployment greeter", "select.nodes"], (None, ["web1"]))
        ivan("runbook", "set", "nightly", "--node", "web1", "--cron", "0 3 1 1 *", "--yes", "--", "true")
        ivan("runbook", "set", "granted", "--node", "web1", "--for", "greeter", "--yes", "--", "true")
        ivan("var", "set", "SIZE=1", "--node", "web*", "--node", "db1", "--yes")
        ivan("var", "set", "KEY", "--label", "team=shop", "--yes", text="hush-key")
        ivan("notify", "set", "pager", "--on", "failed", "--yes", text="http://127.0.0.1:9/hush-url")
        ivan("notify", "mute", "--node", "web*", "--node", "db1", "--for", "1h", "--yes")

        def left():
            return self.ctl.json("user", "rm", "ivan", "--dry-run").get("left_behind", [])
        rows = left()
        self.assertEqual(sorted(row["kind"] for row in rows),
                         ["deployment", "mute", "receiver", "runbook", "schedule", "secret", "variable"])
        self.assertIn("granted, granted to greeter", [row["name"] for row in rows])
        self.assertNotIn("hush-", json.dumps(rows))
        for row in rows:
            self.ctl.run(*shlex.split(row["removal"])[1:], "--yes")
        self.assertEqual(left(), [])


if __name__ == "__main__":
    unittest.main()

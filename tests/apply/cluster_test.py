"""`apply` and `export` with files that span several sections."""

import json
import re
import unittest

from testbed.local.deployed_service import SOURCE
from testbed.network.apply_kit import DIFFERS, FILE, INVALID, REMAINS, ApplyCase, file_bytes
from testbed.wire import until

PASSWORD, HOOK = "correct-horse-battery", "https://127.0.0.1:9/hook/staple-7f3a"
EXAMPLE = """
    [labels]
    web-1 = { env = "prod", team = "shop" }
    web-2 = { env = "prod", team = "shop" }

    [[settings]]
    select = { labels = ["team=shop"] }
    config = { "log.level" = "debug", "system.services_allow" = ["nginx.service"] }
    batch = 1

    [[vars.DB_HOST]]
    labels = ["env=prod"]
    for = ["shop"]
    value = "db-1"

    [[vars.DB_PASSWORD]]
    labels = ["env=prod"]
    for = ["shop"]
    secret = true

    [deployments.shop]
    folder = "services/shop"
    select = { labels = ["team=shop"] }
    copies = 2
    batch = 1
    healthy_for_ms = 0

    [runbooks.disk]
    job = { command = "df -h /", select = { labels = ["env=prod"] } }
    schedule = { cron = "30 2 * * *", zone = "Europe/Berlin" }

    [receivers.ops]
    on = ["failed", "problem"]
    after_ms = 120_000

    [users]
    alice = { role = "admin" }
    ci = { role = "admin" }

    [users.eve]
    role = "viewer"
    rules = [
      { action = "unit:nginx", labels = ["team=shop"] },
      { action = "runbook:disk", labels = ["env=prod"] },
    ]
""".replace("services/shop", "repository/shop")  # the node loads `services` of its home by itself


class Example(ApplyCase):
    NAMES = "hub", "web-1", "web-2"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        self = cls()
        self.write("repository/shop/main.py", SOURCE.format(word="one"))
        cls.without_secrets = self.refused(EXAMPLE, "var set DB_PASSWORD", "--prune")
        for words, secret in ((("var", "set", "DB_PASSWORD", "--label", "env=prod", "--for", "shop", "--force"), PASSWORD),
                              (("notify", "set", "ops"), HOOK)):
            status, printed = cls.hub.tool(None, *words, text=secret)
            assert status == 0, printed
        cls.shown = self.differs(EXAMPLE, "--prune")
        cls.document = self.plan(EXAMPLE, "--prune")
        cls.applied = self.apply(EXAMPLE, "--prune")

    def versions(self):
        return [self.hub.json("call", "shop.version", "--target", name) for name in ("web-1", "web-2")]

    def test_one_run_gives_every_section_its_effect(self):
        self.assertEqual(self.versions(), ["one", "one"])
        self.assertEqual(self.net["web-2"].json("nodes", "web-2")["labels"], {"env": "prod", "team": "shop"})
        self.assertRegex(self.hub.run("config", "show", "--node", "web-1"), r"log\.level\W+debug")
        self.assertIn("db-1", self.hub.run("var", "ls", "--node", "web-1"))
        self.assertIn("Filesystem", self.hub.run("run", "--runbook", "disk", "--yes"))
        self.assertEqual(self.hub.json("notify", "ls")["receivers"][0]["after_ms"], 120_000)
        self.assertEqual({row["node_id"]: row["allowed"] for row in self.hub.ran_json("can", "eve", "unit:nginx")["nodes"]},
                         {"hub": False, "web-1": True, "web-2": True})
        self.matches(EXAMPLE, "--prune")

    def test_the_plan_has_the_documented_order_and_says_what_labels_grant(self):
        order = ["label", "config", "variable", "deploy", "runbook", "receiver", "user add", "allow"]
        kinds = [re.search("|".join(order), step)[0] for step in self.document["steps"]]
        self.assertEqual(list(dict.fromkeys(kinds)), order)
        self.assertIn("labels extend the secret DB_PASSWORD to web-1, web-2", self.shown)
        self.assertIn("labels extend eve's rule unit:nginx to web-1, web-2", self.shown)

    def test_the_export_changes_and_restarts_nothing(self):
        def processes():
            here = "exec pgrep --ns $$ --nslist net -f python"  # the machines of other tests have the same users
            return [self.net[name].tool("sh", "-c", here)[1] for name in ("web-1", "web-2")]
        before = processes()
        self.assertTrue(all(before))
        self.round_trip()
        self.assertEqual(processes(), before)

    def test_no_output_has_a_secret(self):
        with self.nothing_written():
            outputs = [self.without_secrets, self.shown, json.dumps(self.document), self.applied, self.export(),
                       json.dumps(self.plan(EXAMPLE.replace("secret = true", 'value = "plain"').replace("120_000", "1_000")
                                            .split("[[vars.DB_PASSWORD]]")[0] + "[receivers]", "--prune", code=REMAINS))]
            for old, new in (("secret = true", 'value = "plain"'), ('for = ["shop"]', 'for = ["till"]'), ("120_000", "60_000")):
                for options in (), ("-o", "json"), ("-v",):
                    ran = self.ran_apply(EXAMPLE.replace(old, new), "--dry-run", *options)
                    outputs.append(ran.stdout + ran.stderr)
        package = self.hub.json("deploy", "ls")["deployments"][0]["package"]
        for output in outputs:
            self.assertNotRegex(output, rf"{PASSWORD}|staple|p2p[a-z]1\.")
            self.assertEqual(set(re.findall(r"\b[0-9a-f]{40,}\b", output)) - {package}, set(), output)

    def test_a_bom_and_crlf_make_no_difference(self):
        windows = b"\xef\xbb\xbf" + file_bytes(EXAMPLE).replace(b"\n", b"\r\n")
        self.matches(windows, "--prune")
        self.refused(windows.replace(b"copies", b"copys"), "copys", at="copys")

    def test_the_file_may_come_from_standard_input_or_another_folder(self):
        status, printed = self.hub.tool(None, "apply", "-", "--check", text=file_bytes(EXAMPLE).decode())
        self.assertEqual(status, 0, printed)
        self.write("repository/other.toml", file_bytes(EXAMPLE.replace("repository/shop", "shop")))
        self.hub.run("apply", "repository/other.toml", "--check")

    def test_a_fault_in_any_section_is_refused_with_its_line_before_the_labels_change(self):
        changed = EXAMPLE.replace('web-2 = { env = "prod"', 'web-2 = { rack = "a", env = "prod"')
        for old, new, words in (("[labels]", "[lables]", "lables"), ('web-1 = { env = "prod"', "web-1 = { env = 5", "env"),
                                ('"log.level"', '"log.levle"', "log.levle"), ('value = "db-1"', 'valeu = "db-1"', "valeu"),
                                ("copies = 2", "copys = 2", "copys"), ("schedule =", "shedule =", "shedule"),
                                ("after_ms", "afterms", "afterms"), ('role = "viewer"', 'role = "boss"', "role"),
                                ('action = "runbook:disk"', 'action = "fly"', "fly"), ("copies = 2", "copies = = 2", ""),
                                ("[[vars.DB_PASSWORD]]", "[[vars.OTHER_PASSWORD]]", "var set OTHER_PASSWORD"),
                                ("[receivers.ops]", "[receivers.other]", "notify set other")):
            with self.subTest(new):
                printed = self.refused(changed.replace(old, new), words, at=None if "OTHER" in new else new)
                self.assertRegex(printed, rf"{FILE}:\d+: ")

    def test_a_file_for_another_cluster_or_format_is_refused(self):
        self.refused(f'cluster = "{"0" * 32}"\n[users]', "another cluster", "--prune", at="cluster =")
        self.refused(b"\nformat = 2\n[users]\n", "later", "--prune", at="format")
        self.refused(b"[users]\n", "format is missing", "--prune")

    def test_prune_refuses_an_empty_file_and_leaves_absent_sections_alone(self):
        for empty in b"", b"\xef\xbb\xbf\r\n", b"# nothing\n":
            self.refused(empty, "empty", "--prune")
        for text in "", "[labels]":
            self.matches(text, "--prune")

    def test_without_a_terminal_it_needs_yes(self):
        with self.nothing_written():
            self.assertIn("--yes", self.printed(self.ran_apply("[labels]\nhub = { a = 'b' }"), INVALID))

    def test_the_plan_names_services_that_lose_ready_copies(self):
        self.assertRegex(self.dry_run("[labels]\nweb-1 = {}\nweb-2 = {}", code=REMAINS), "shop: no ready copy remains")
        self.assertRegex(self.dry_run("[labels]\nweb-1 = {}"), "shop: .*web-1")

    def test_the_plan_sees_an_outage_that_only_several_steps_cause_together(self):
        self.assertRegex(self.dry_run("[labels]\nweb-1 = { a = '1' }\nweb-2 = { a = '2' }", code=REMAINS),
                         "shop: no ready copy remains")


class Changes(ApplyCase):
    def test_one_file_adds_a_label_a_user_and_what_uses_them_and_is_audited_like_the_single_commands(self):
        def summary(records):
            return sorted((each["action"], each["actor"], each["outcome"]) for each in records)
        with self.audited() as single:
            self.hub.run("label", "web1", "team=till")
            self.hub.run("runbook", "set", "till", "--label", "team=till", "--", "true")
            self.hub.run("user", "add", "bob", "--api-key")
            self.hub.run("allow", "bob", "runbook:till", "--label", "team=till")
        text = """
            labels.web2 = { team = "shop" }
            runbooks.shop.job = { command = "true", select = { labels = ["team=shop"] } }
            users.eve = { role = "viewer", rules = [{ action = "runbook:shop", labels = ["team=shop"] }] }
        """
        self.differs(text)
        with self.audited() as applied:
            self.apply(text)
        self.assertGreaterEqual(len(applied), 4)
        self.assertEqual(summary(applied), summary(single))
        self.matches(text)
        self.assertEqual([row["node_id"] for row in self.hub.ran_json("can", "eve", "runbook:shop")["nodes"] if row["allowed"]],
                         ["web2"])

    def test_an_empty_list_never_selects_every_machine(self):
        for text in ('settings = [{ select = { labels = [] }, config = { "log.ring" = 77 } }]',
                     'vars.A = [{ nodes = [], labels = ["env=prod"], value = "a" }]',
                     'runbooks.a.job = { command = "true", select = { labels = [] } }',
                     'users.a = { role = "viewer", rules = [{ action = "reboot", nodes = [], labels = ["env=prod"] }] }'):
            with self.subTest(text):
                self.refused(text, "is empty", "--dry-run", at="[]")

    def test_prune_empties_an_empty_section_and_no_other(self):
        self.write("greeter/main.py", SOURCE.format(word="one"))
        self.apply("""
            labels.hub = { kept = "yes" }
            settings = [{ select = { nodes = ["web1"] }, config = { "log.level" = "debug" } }]
            vars.COLOUR = [{ nodes = ["web1"], for = ["greeter"], value = "red" }]
            deployments.greeter = { folder = "greeter", select = { nodes = ["web2"] }, healthy_for_ms = 0 }
            runbooks.mail.job = { command = "cat", select = { nodes = ["hub"] } }
            receivers.admins = { runbook = "mail" }
            users.carol = { role = "viewer" }
        """)
        expected = self.exported()
        for section in "users", "receivers", "runbooks", "deployments", "vars", "settings":
            empty = [] if section == "settings" else {}
            self.assertTrue(expected[section])
            self.matches(f"{section} = {empty}")
            self.apply(f"{section} = {empty}", "--prune", "--accept", "outage")
            expected[section] = empty
            self.assertEqual(self.exported(), expected)
        self.round_trip()

    def test_a_failed_rollout_comes_after_the_leavers_and_before_all_other_removals(self):
        self.hub.run("user", "add", "leaver")
        self.hub.run("runbook", "set", "old", "--node", "hub", "--", "true")
        self.write("broken/main.py", "raise ValueError('it does not start')\n")
        text = """
            deployments.broken = { folder = "broken", select = { nodes = ["web1"] }, healthy_for_ms = 0 }
            runbooks.new.job = { command = "true", select = { nodes = ["hub"] } }
            users.joiner = { role = "viewer" }
        """
        self.assertIn("repeating the command continues", self.apply(text, "--prune", code=REMAINS))
        self.assertEqual(self.hub.run("user", "ls", "-o", "name").split(), [])
        runbooks = self.hub.run("runbook", "ls", "-o", "name").split()
        self.assertEqual(("old" in runbooks, "new" in runbooks), (True, False))
        self.write("broken/main.py", SOURCE.format(word="mended"))
        self.apply(text, "--prune")
        self.assertEqual([list(self.exported()[name]) for name in ("users", "runbooks")], [["joiner"], ["new"]])

    def test_a_machine_that_is_off_or_has_not_joined_is_named_and_stops_nothing(self):
        unjoined = 'labels = { web1 = { rack = "a" }, web9 = { rack = "a" } }'
        self.assertIn("web9: it has not joined", self.apply(unjoined, code=REMAINS))
        self.assertIn("web9", self.check(unjoined, code=REMAINS))
        web2 = self.net["web2"]
        web2.stop()
        self.hub.wait_nodes("hub", "web1")
        text = """
            labels = { web1 = { rack = "b" }, web2 = { rack = "b" } }
            settings = [{ select = { labels = ["rack=b"] }, config = { "log.level" = "warn" } }]
            users.dan = { role = "viewer", rules = [{ action = "logs", labels = ["rack=b"] }] }
        """
        try:
            self.assertIn("web2", self.check(text, code=DIFFERS))
            self.assertIn("web2", self.apply(text, code=REMAINS))
            self.assertEqual(self.net["web1"].json("nodes", "web1")["labels"], {"rack": "b"})
            self.assertRegex(self.hub.run("config", "show", "--node", "web1"), r"log\.level\W+warn")
            self.assertIn("web2", self.check(text, code=REMAINS))
            self.assertRegex(self.export(code=REMAINS), "# incomplete: .*web2")
        finally:
            web2.start("worker")
            self.hub.wait_nodes(*self.NAMES)
        until(lambda: web2.json("nodes", "web2")["labels"] == {"rack": "b"}, web2.text)
        self.assertEqual(len(self.plan(text)["steps"]), 1, "only the setting is left")
        self.apply(text)
        self.matches(text)


if __name__ == "__main__":
    unittest.main()

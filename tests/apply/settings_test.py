"""[[settings]] of `apply` and `export`, judged by what the machines store and use."""

import json
import unittest

from testbed.network.apply_kit import DIFFERS, REMAINS, ApplyCase
from testbed.network.machines import until


def entry(nodes, config, more=""):
    return f"[[settings]]\nselect = {{ nodes = {json.dumps(nodes.split())} }}\nconfig = {{ {config} }}\n{more}\n"


class Settings(ApplyCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for name in ("web1", "web2"):  # only a node with a fixed port accepts settings that need a restart
            cls.restart(name)

    @classmethod
    def restart(cls, name, env=None):
        cls.net[name].stop()
        cls.net[name].start("worker", "--coord", cls.hub.at, "--port", "8001", env=env)
        cls.hub.wait_nodes(*cls.NAMES)
        until(lambda: cls.hub.ran("config", "show", "--node", name).returncode == 0, name)

    def file_of(self, name):
        return next(self.net[name].state.glob("nodes/*/managed.json"), None)

    def stored(self, name):
        return json.loads(file.read_text())["values"] if (file := self.file_of(name)) else {}

    def running(self, name, key):
        return self.hub.json("config", "show", key, "--node", name)["keys"][0]["value"]

    def tearDown(self):
        if keys := {key for name in self.NAMES for key in self.stored(name)}:
            self.hub.run("config", "unset", *keys, "--node", "*", "--yes")

    def test_one_run_sets_values_on_the_machines_that_get_the_label(self):
        text = """
            [labels]
            web1 = { team = "shop" }
            web2 = { team = "shop" }
            [[settings]]
            select = { labels = ["team=shop"] }
            config = { "log.level" = "debug", system.services_allow = ["a.service", "b.service"], node.tags = { at = "a, b" } }
            batch = 1"""
        self.assertIn("would add setting log.level on web1, web2", self.differs(text))
        with self.audited() as records:
            self.apply(text)
        self.assertIn("config.change", [record["action"] for record in records])
        self.assertEqual(self.running("web2", "system.services_allow"), ["a.service", "b.service"])
        self.assertEqual(self.running("web1", "node.tags"), {"at": "a, b"})
        self.assertEqual(self.stored("hub"), {})
        self.matches(text)
        self.hub.run("config", "set", "log.level=warn", "--node", "web2")
        self.assertEqual(self.plan(text)["steps"], ["config set log.level on web2"])
        self.apply(text)
        self.assertEqual(self.running("web2", "log.level"), "debug")

    def test_spellings_are_no_difference_and_the_export_groups_machines(self):
        self.assertEqual(self.exported()["settings"], [])
        self.hub.run("config", "set", "call.timeout=60", "log.level=WARNING", "http.max_body=2048KiB", "--node", "web1")
        self.hub.run("config", "set", "call.timeout=1m", "log.level=warn", "http.max_body=2MiB", "--node", "web2")
        self.hub.run("config", "set", "system.execute=yes", "forward.allow=", "log.file=", "--node", "hub")
        self.matches(entry("web*", '"call.timeout" = "60000ms", "log.level" = "Warn", "http.max_body" = 2097152', "batch = 1"))
        self.assertEqual(self.exported()["settings"], [
            {"select": {"nodes": ["hub"]}, "config": {"forward.allow": [], "log.file": "", "system.execute": True}},
            {"select": {"nodes": ["web1", "web2"]},
             "config": {"call.timeout": "1m", "http.max_body": "2MiB", "log.level": "warn"}}])
        text = self.round_trip()
        self.tearDown()
        self.apply(text.encode())
        self.assertEqual(self.export(), text)

    def test_prune_unsets_only_unlisted_values_and_only_with_the_section(self):
        self.hub.run("config", "set", "call.timeout=9s", "log.level=warn", "--node", "web*")
        text = entry("web1", '"log.level" = "warn"')
        self.matches(text)
        self.matches("", "--prune")
        self.apply(text, "--prune")
        self.assertEqual([self.stored("web1"), self.stored("web2")], [{"log.level": "warn"}, {}])
        self.apply("settings = []", "--prune")
        self.assertEqual(self.stored("web1"), {})

    def test_mistakes_are_refused_with_their_line(self):
        for config, words in (('"log.levle" = "debug"', "did you mean 'log.level'"), ('log.level = "loud"', "must be one of"),
                              ('"http.per_ip" = "5"', "a whole number"), ('"node.id" = "x"', "only on the machine"),
                              ('"log.level" = "info", log = { level = "info" }', "twice"), ("", "expected a table")):
            self.refused(entry("web1", config), words, at="config =")
        good = '"log.level" = "debug"'
        self.refused(entry("web1", good, "bacth = 1"), "bacth", at="bacth")
        self.refused(entry("web1", good, 'batch = "half"'), "batch", at="half")
        self.refused(entry("web1", good).replace("nodes", "lables"), "lables", at="lables")
        self.refused(entry("web*", good) + entry("web2", '"log.level" = "warn"'),
                     "two values on web2, here and in line 4", at="warn")
        self.differs(entry("web*", good) + entry("web2", '"log.level" = "DEBUG"'))

    def test_secrets_are_only_named_and_never_pruned(self):
        for config in ('"cache.redis_url" = "redis://:hunter2@127.0.0.1"',
                       'node.tags = { git = "https://bob:hunter2@127.0.0.1/x" }'):
            self.assertNotIn("hunter2", self.refused(entry("web1", config), "secret = true", at="config ="))
        text = entry("web*", '"cache.redis_url" = { secret = true }')
        command = "config set cache.redis_url=VALUE --node web1,web2"
        self.refused(text, command, at="config =")
        self.hub.run(*command.replace("VALUE", "unix:///none/hunter2").split())
        self.hub.run("config", "set", "node.tags=git=https://bob:hunter2@127.0.0.1/x", "--node", "hub")
        self.matches(text)
        self.assertNotIn("hunter2", self.round_trip() + self.dry_run(entry("hub", "node.tags = {}"), code=REMAINS))
        with self.nothing_written():
            self.assertIn("config unset node.tags --node hub", self.apply(entry("hub", "node.tags = {}"), code=REMAINS))
            printed = self.apply("settings = []", "--prune", "-o", "json", code=REMAINS)
        self.assertIn("p2p_admin config unset cache.redis_url --node web1,web2", printed)
        self.assertNotIn("hunter2", printed)

    def test_selectors_that_come_and_go_are_refused(self):
        for select in ('service = "shop"', 'status = "alive"'):
            self.refused(f'[[settings]]\nselect = {{ {select} }}\nconfig.log.level = "warn"', "would lose", at="select =")

    def test_a_selector_that_matches_nothing_is_a_difference_and_prunes_nothing(self):
        self.hub.run("config", "set", "log.level=warn", "--node", "hub")
        with self.nothing_written():
            printed = self.apply('[[settings]]\nselect.labels = ["env=prdo"]\nconfig.log.level = "warn"', "--prune", code=REMAINS)
        self.assertIn("no machine matches their selector", printed)

    def test_a_dry_run_offers_commands_that_really_set_a_secret(self):
        printed = self.dry_run(entry("web1", '"cache.redis_url" = { secret = true }'), code=2)
        self.assertIn("p2p_admin config set cache.redis_url=VALUE", printed)

    def test_a_failed_job_stops_the_run_before_anything_is_pruned(self):
        self.hub.run("config", "set", "log.level=warn", "--node", "hub")
        printed = self.apply(entry("web*", '"log.file" = "/none/log"', "batch = 1"), "--prune", code=REMAINS)
        self.assertRegex(printed, r"web1: .*/none")
        self.assertIn("jobs attach", printed)
        self.assertEqual([self.stored(name) for name in self.NAMES], [{"log.level": "warn"}, {}, {}])

    def test_a_machine_that_cannot_tell_is_named(self):
        text = entry("web*", '"log.level" = "warn"')
        self.apply(text)
        file = self.file_of("web1")
        saved = file.read_text()
        file.write_text("{")
        try:
            self.assertIn("machine web1: its settings are not known", self.check(text, code=REMAINS))
        finally:
            file.write_text(saved)

    def test_while_a_machine_is_off_the_others_change_and_restarts_are_only_reported(self):
        self.net["web1"].stop()
        self.hub.wait_nodes("hub", "web2")
        text = entry("web1 web2 web3", '"http.per_ip" = 5, "log.ring" = 77', "batch = 1")
        pid = self.net["web2"].node.pid
        printed = self.apply(text, code=REMAINS)
        for words in ("machine web1: it is off", "machine web3: it has not joined", "only after a restart of web2"):
            self.assertIn(words, printed)
            self.assertIn(words, self.check(text, code=REMAINS))
        self.assertIn("machine web1: it is off", self.export(REMAINS))
        self.assertEqual(self.stored("web2"), {"http.per_ip": "5", "log.ring": "77"})
        self.assertNotEqual(self.running("web2", "log.ring"), 77)
        self.assertEqual((self.net["web2"].node.pid, self.net["web2"].node.poll()), (pid, None))

        self.restart("web1", env={"P2P_HTTP_PER_IP": "9"})
        text = text.replace(', "web3"', "")
        self.check(text, code=DIFFERS)
        self.assertIn("http.per_ip is overridden by env P2P_HTTP_PER_IP on web1", self.apply(text))
        self.assertEqual((self.stored("web1")["http.per_ip"], self.running("web1", "http.per_ip")), ("5", 9))
        self.matches(text)


if __name__ == "__main__":
    unittest.main()

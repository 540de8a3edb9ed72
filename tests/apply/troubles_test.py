"""`apply` with a faulty file or in a troubled cluster: it keeps services running, and does what it still can."""

import json
import pty
import subprocess
import unittest

from testbed.local.deployed_service import SOURCE
from testbed.network.apply_kit import DIFFERS, FILE, INVALID, REMAINS, ApplyCase, file_bytes
from testbed.wire import until

WEB = 'select = { labels = ["tier=web"] }'
WORKERS = 'select = { nodes = ["web1", "web2"] }'
RUNBOOK = '[runbooks.disk]\njob = { command = "df", select = { nodes = ["hub"] } }\n'


def labels(**tiers):
    return "[labels]\n" + "".join(f'{name} = {{ tier = "{tier}" }}\n' for name, tier in tiers.items())


def deployment(name, *members, version="one"):
    return "\n".join([f"[deployments.{name}]", f'folder = "files/{version}"', "healthy_for_ms = 0", *members, ""])


def variable(name, service, value, selector='nodes = ["web1", "web2"]'):
    return f'[[vars.{name}]]\n{selector}\nfor = ["{service}"]\n' + (f'value = "{value}"\n' if value else "secret = true\n")


class Troubles(ApplyCase):
    def setUp(self):
        for version in "one", "two":
            self.write(f"files/{version}/main.py", SOURCE.format(word=version))
        self.addCleanup(self.remove_everything)

    def remove_everything(self):
        self.apply("labels = { hub = {}, web1 = {}, web2 = {} }\nsettings = []\n[vars]\n[deployments]\n[runbooks]\n[receivers]",
                   "--prune", "--accept", "outage")
        until(lambda: not self.versions() and not self.versions("db"), self.hub.text, 60)

    def versions(self, service="shop"):
        """Of the copies that respond. Each machine is asked itself, because gossip tells the others a moment later."""
        calls = {name: self.net[name].ran("call", f"{service}.version", "--target", "local", "-o", "json") for name in self.NAMES}
        return {name: json.loads(call.stdout) for name, call in calls.items() if call.returncode == 0}

    def tiers(self):
        return {name: own["tier"] for name, own in self.exported()["labels"].items() if own}

    def test_a_misspelt_label_changes_nothing_that_the_refused_deployment_depends_on(self):
        shop = deployment("shop", WEB, "copies = 2")
        self.apply(labels(web1="web", web2="web") + variable("COLOUR", "shop", "red") + shop)
        printed = self.apply(labels(hub="admin", web1="wbe", web2="wbe") + variable("COLOUR", "shop", "blue") +
                             variable("SIZE", "blog", "9") + shop + RUNBOOK, code=REMAINS)
        self.assertIn("check their spelling", printed)
        self.assertIn("cannot apply label web1, web2: it waits until deployment shop can be applied", printed)
        self.assertNotIn("matches the file", printed)
        self.assertEqual(self.tiers(), {"hub": "admin", "web1": "web", "web2": "web"})
        exported = self.exported()
        self.assertEqual({name: entry["value"] for name, [entry] in exported["vars"].items()}, {"COLOUR": "red", "SIZE": "9"})
        self.assertEqual(list(exported["runbooks"]), ["disk"])
        self.assertEqual(self.versions(), {"web1": "one", "web2": "one"})

    def test_what_needs_labels_that_are_held_back_waits_too(self):
        shop, db = deployment("shop", WEB, "copies = 1"), deployment("db", 'select = { labels = ["tier=db"] }', "copies = 1")
        self.apply(labels(web1="web", web2="db") + shop + db)
        text = labels(web1="db", web2="wbe") + variable("PORT", "blog", "1", 'labels = ["tier=db"]') + shop + db + """
            [[settings]]
            select = { labels = ["tier=db"] }
            config.log.level = "debug"
            [runbooks.mail]
            job = { command = "cat", select = { labels = ["tier=db"] } }
            [receivers.ops]
            runbook = "mail"
            [users.eve]
            role = "viewer"
            rules = [{ action = "reboot", labels = ["tier=db"] }]
        """
        [step] = self.plan(text, code=REMAINS)["steps"]
        self.assertRegex(step, "^user .*eve")
        self.apply(text, code=REMAINS)
        self.assertEqual((self.tiers(), self.versions("db")), ({"web1": "web", "web2": "db"}, {"web2": "one"}))

    def test_a_service_whose_replacement_is_refused_keeps_its_labels(self):
        self.apply(labels(web1="web") + deployment("shop", WEB, "copies = 1"))
        with self.nothing_written():
            self.apply(labels(web1="front") + deployment("store", 'select.labels = ["tier=frnot"]'), "--prune", code=REMAINS)
        self.assertEqual(self.versions(), {"web1": "one"})

    def test_a_machine_that_has_not_joined_holds_back_no_other_deployment(self):
        text = (labels(web1="db", web9="web") + variable("PORT", "db", "1").replace('["db"]', '["db", "shop"]') +
                deployment("shop", WEB) + deployment("db", 'select = { labels = ["tier=db"] }'))
        self.apply(text, code=REMAINS)
        self.assertEqual(self.versions("db"), {"web1": "one"})

    def test_labels_stay_if_the_coordinator_would_refuse_the_machines_that_get_them(self):
        shop = deployment("shop", WEB, "copies = 1")
        self.apply(labels(web1="web", web2="spare") + shop)
        self.hub.run("drain", "web2", "--wait")
        self.addCleanup(self.hub.run, "resume", "web2")
        with self.nothing_written():
            self.assertIn("drained", self.apply(labels(web1="spare", web2="web") + shop, code=REMAINS))
        self.assertEqual(self.versions(), {"web1": "one"})

    def test_the_result_is_compared_after_the_copies_have_followed_the_labels(self):
        shop = deployment("shop", WEB, "copies = 2")
        self.apply(labels(web1="web", web2="web") + shop)
        self.hub.run("label", "web2", "tier=spare")
        self.assertIn("1 of 2 copies", self.printed(self.ran_apply(shop, "--check"), DIFFERS))
        self.apply(labels(web2="web") + shop)
        self.assertEqual(self.versions(), {"web1": "one", "web2": "one"})
        self.assertIn("1 of 2 copies", self.apply(labels(web2="wbe") + shop, code=REMAINS))

    def test_the_steps_that_take_the_last_ready_copy_are_refused(self):
        self.apply(labels(web1="web", web2="web") + deployment("shop", WEB, "copies = 2"))
        for text, options in ((labels(web1="wbe", web2="wbe"), ()), ("[deployments]", ("--prune", "--keep-available")),
                              ("[deployments]", ("--prune", "--accept", "outage:db"))):
            with self.nothing_written():
                self.assertIn("repeat with --accept outage:shop", self.apply(text, *options, code=REMAINS))
            self.assertEqual([risk["accept"] for risk in self.plan(text, *options, code=REMAINS)["risks"]], ["outage:shop"])
        printed = self.apply(labels(web1="a", web2="b") + RUNBOOK, code=REMAINS)
        self.assertIn("cannot apply label web2: shop: no ready copy remains", printed)
        self.assertEqual((self.tiers(), list(self.exported()["runbooks"])), ({"web1": "a", "web2": "web"}, ["disk"]))
        until(lambda: self.versions() == {"web2": "one"}, self.hub.text, 60)
        self.assertIn("accepted outage:shop", self.apply(labels(web2="b"), "--accept", "outage:shop"))
        until(lambda: not self.versions(), self.hub.text, 60)

    def test_an_entry_accepts_the_risks_of_its_own_service_only(self) -> None:
        self.apply(deployment("shop", WORKERS) + deployment("db", WORKERS))
        on_web1 = 'select = { nodes = ["web1"] }'
        printed = self.apply(deployment("shop", on_web1, 'accept = ["removal"]') + deployment("db", on_web1), code=REMAINS)
        self.assertIn("repeat with --accept removal:db", printed)
        until(lambda: list(self.versions()) == ["web1"], self.hub.text, 60)
        self.assertEqual(list(self.versions("db")), ["web1", "web2"])
        self.refused(deployment("shop", on_web1, 'accept = ["removal:db"]'), "is not about shop", at="accept")
        self.refused(deployment("shop", on_web1, 'accept = ["outrage"]'), "is not a risk", at="accept")

    def test_a_terminal_asks_about_a_risk(self) -> None:
        self.apply(deployment("shop", WORKERS))
        self.write(FILE, file_bytes("[deployments]"))
        for answers, status in (b"n\n", 1), (b"y\ny\n", 0):
            self.assertEqual(len(self.versions()), 2)
            keyboard, terminal = pty.openpty()
            with open(keyboard, "r+b", buffering=0) as screen, open(terminal, "rb"):
                screen.write(answers)
                ran = subprocess.run(self.hub.words("apply", FILE, "--prune"), cwd=self.hub.home, env=self.hub.env, timeout=120,
                                     stdin=terminal, stdout=subprocess.DEVNULL, stderr=terminal, check=False)
                self.assertIn(b"This accepts outage:shop", screen.read(4096))
            self.assertEqual(ran.returncode, status)
        until(lambda: not self.versions(), self.hub.text, 60)

    def test_tags_that_take_the_last_ready_copy_are_refused(self) -> None:
        self.hub.run("config", "set", "node.tags={ zone = 'a' }", "--node", "web1", "--yes")
        until(lambda: self.hub.json("nodes", "web1")["tags"] == {"zone": "a"}, self.hub.text, 60)
        self.apply(deployment("shop", 'select = { tags = ["zone=a"] }', "copies = 1"))
        retag = "config", "set", "node.tags={ zone = 'b' }", "--node", "web1", "--yes"
        self.assertIn("repeat with --accept outage:shop", self.hub.run(*retag, code=1))
        text = '[[settings]]\nselect.nodes = ["web1"]\nconfig = { "node.tags" = { zone = "b" } }'
        self.assertIn("repeat with --accept outage:shop", self.apply(text, code=REMAINS))
        self.assertEqual(self.versions(), {"web1": "one"})
        self.apply(text, "--accept", "outage:shop")
        until(lambda: not self.versions(), self.hub.text, 60)

    def test_a_disabled_copy_is_reported_and_blocks_neither_other_steps_nor_a_new_version(self):
        for members in (WORKERS,), (WORKERS, "copies = 2"):
            with self.subTest(members):
                self.apply(deployment("shop", *members))
                self.hub.run("service", "disable", "shop", "--node", "web1")
                until(lambda: "disabled" in self.hub.run("deploy", "ls"), self.hub.text, 60)
                self.assertEqual(self.plan(deployment("shop", *members), code=REMAINS)["steps"], [])
                text = deployment("shop", *members, version="two") + RUNBOOK
                printed = self.apply(text, code=REMAINS)
                self.assertIn("p2p_admin service enable shop --node web1", printed)
                self.assertNotIn("failed", printed)
                self.assertEqual((self.versions(), list(self.exported()["runbooks"])), ({"web2": "two"}, ["disk"]))
                self.hub.run("service", "enable", "shop", "--node", "web1")
                until(lambda: self.ran_apply(text, "--check").returncode == 0, self.hub.text, 60)
                self.assertEqual(self.versions(), {"web1": "two", "web2": "two"})

    def test_a_version_that_only_disabled_copies_could_try_is_skipped(self):
        self.apply(deployment("shop", WORKERS, "copies = 1"))
        [holder] = self.versions()
        self.hub.run("service", "disable", "shop", "--node", holder)
        self.addCleanup(self.hub.run, "service", "enable", "shop", "--node", holder)
        until(lambda: "disabled" in self.hub.run("deploy", "ls"), self.hub.text, 60)
        plan = self.plan(deployment("shop", WORKERS, "copies = 1", version="two") + RUNBOOK, code=REMAINS)
        self.assertEqual(plan["steps"], ["set runbook disk"])

    def test_a_missing_secret_does_not_hide_the_rest_of_the_plan(self):
        text = labels(web1="web") + variable("KEY", "shop", None) + deployment("shop", WEB) + RUNBOOK + "[receivers.ops]"
        for option in "--yes", "--dry-run", "--check":
            with self.nothing_written():
                printed = self.printed(self.ran_apply(text, option), INVALID)
            for words in "machine web1", "deployment shop", "runbook disk", "var set KEY", "notify set ops":
                self.assertIn(words, printed)
        error = json.loads(self.ran_apply(text, "--dry-run", "-o", "json").stdout)["error"]
        self.assertEqual(error["steps"][-2:], ["deploy shop", "set runbook disk"])
        self.assertIn("var set KEY", error["hint"])

    def test_a_running_program_that_has_lost_all_variables_gets_them_one_step_at_a_time(self):
        """As after a rebuild of the cluster."""
        self.write("files/program/service.toml", 'vars = { A = "A", B = "B" }\n[program]\nrun = ["sleep", "3600"]\n')
        text = (variable("A", "shop", "1", 'nodes = ["web1"]') + variable("B", "shop", "2", 'nodes = ["web*"]') +
                deployment("shop", 'select = { nodes = ["web1"] }', version="program"))
        self.apply(text)
        for name, machines in ("A", "web1"), ("B", "web*"):
            self.hub.ran("var", "rm", name, "--node", machines, "--force", "--yes")
        self.assertEqual(len(self.plan(text)["steps"]), 2)
        self.apply(text)
        self.matches(text)

    def test_a_file_that_ends_before_the_selector_does_not_spread_the_service(self):
        self.apply(deployment("shop", WORKERS))
        with self.nothing_written():
            self.assertIn("its entry has no `select`", self.apply(deployment("shop"), code=REMAINS))
        self.apply(deployment("shop", 'select = { nodes = ["*"] }'))
        self.assertEqual(len(self.versions()), 3)
        self.dry_run(deployment("shop", version="two"))


if __name__ == "__main__":
    unittest.main()

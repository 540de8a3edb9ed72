"""Variables in the cluster's file, with a service that reads one."""

import json
import subprocess
import unittest

from testbed.network.apply_kit import DIFFERS, REMAINS, ApplyCase, cluster
from testbed.wire import until

SECRET = "hunter2-Zq81-never-shown"
SHOP = {"service.toml": 'vars = { host = "HOST" }\n', "main.py": """
from service_framework import BaseService, service_method

class Run(BaseService):
    async def config_changed(self):
        if self.config["host"] == "refused":
            raise ValueError("no such database")

    @service_method(public=True)
    async def host(self) -> str:
        return self.config["host"]
"""}


def entry(name, selector, value, services=()):
    """Without a value it is a secret."""
    content = "secret = true" if value is None else f"value = {json.dumps(value)}"
    return f"[[vars.{name}]]\n{selector}\nfor = {json.dumps(list(services))}\n{content}\nhealthy_for_ms = 0\n"


def host(selector, value, services=("shop",)):
    return entry("HOST", selector, value, services)


PROD, TEAM, WEB, ALL = 'labels = ["env=prod"]', 'labels = ["team=shop"]', 'nodes = ["web"]', 'nodes = ["*"]'


class Variables(ApplyCase):
    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(cluster("hub", "web"))
        cls.hub = cls.user = cls.net["hub"]
        cls.hub.run("label", "web", "env=prod", "team=shop")

    def entries(self, name):
        return [(row["selection"], row["for"], row["value"]) for row in self.hub.json("var", "ls")["vars"] if row["name"] == name]

    def run_commands_of(self, printed, secret):
        commands = [line.strip() for line in printed.split("\n") if line.strip().startswith("p2p_admin ")]
        for command in commands:
            line = command.replace("p2p_admin", str(self.hub.program))
            code, output = self.hub.tool("sh", "-c", line, text=secret if " var " in command else "http://127.0.0.1:9/hook")
            self.assertEqual(code, 0, output)
        return commands

    def test_entries_are_replaced_whole_and_rollout_options_are_no_difference(self):
        self.apply(entry("A", PROD, "1") + entry("A", ALL, "two\r\nlines '''\n") + entry("B", PROD, ""))
        self.round_trip()
        self.matches(entry("B", PROD + '\nbatch = "50%"\nreload = true', ""))
        for other in entry("B", PROD, "x"), entry("B", PROD, "", ["blog"]), entry("B", TEAM, ""):
            self.differs(other)
        self.apply(entry("A", TEAM, "3", ["blog", "wiki"]))
        self.apply(entry("A", TEAM, "3", ["wiki"]))
        self.assertEqual(self.entries("A"), [("--label team=shop", ["wiki"], "3")])
        self.assertEqual(len(self.entries("B")), 1)

    def test_a_bad_entry_is_refused_with_its_line(self):
        self.assertNotIn(SECRET, self.refused(entry("C", ALL, SECRET) + "secret = true", "must not be in the file", at="value"))
        self.refused(entry("C", ALL, 5), "expected a text", at="value")
        self.refused(entry("C", ALL + "\ncolour = 1", "x"), "colour", at="colour")
        self.refused(entry("C", 'nodes = ["we*"]', None), "exact names", at="nodes")
        self.refused(entry("C", ALL, "x") + entry("C", ALL, "y"), "same selectors")
        future = '[labels]\nhub = { tier = "a", zone = "b" }\n'
        rivals = entry("C", 'labels = ["tier=a"]', "x") + entry("C", 'labels = ["zone=b"]', "y")
        self.refused(future + rivals, "ambiguous on hub")
        self.differs(rivals)

    def test_secrets_are_named_and_kept(self):
        later = 'labels = ["tier=l*"]'
        text = entry("KEY", ALL, None) + entry("PIN", later, None, ["blog"]) + '[receivers.ops]\non = ["failed"]\nafter_ms = 1500'
        commands = self.run_commands_of(self.refused(text, "lacks this secret", at="vars.KEY"), SECRET)
        self.assertEqual(len(commands), 3, commands)
        self.matches(text)
        printed = self.apply(entry("KEY", ALL, None, ["blog"]), "-o", "json")
        self.assertEqual(self.entries("KEY"), [("--node '*'", ["blog"], None)])
        printed += self.refused(entry("KEY", ALL, "plain"), "is a secret", at="value")
        printed += self.apply("vars.KEY = []", code=REMAINS) + self.check("[vars]", "--prune", code=DIFFERS) + self.round_trip()
        self.assertIn("p2p_admin var rm KEY --node '*'", printed)
        self.assertNotIn(SECRET, printed)
        self.hub.run("run", "--node", "hub", "--var", "KEY", "--", 'printf %s "$KEY" | rev >' + str(self.hub.home / "key"))
        self.assertEqual((self.hub.home / "key").read_text(), SECRET[::-1])
        for name, selector in ("KEY", ("--node", "*")), ("PIN", ("--label", "tier=l*")):
            self.hub.run("var", "rm", name, *selector)

    def test_a_machine_that_has_not_joined_stops_nothing(self):
        text = entry("D", 'nodes = ["later"]', None) + entry("E", PROD, "1")
        self.assertIn("later", self.apply(text, code=REMAINS))
        self.assertEqual((len(self.entries("D")), len(self.entries("E"))), (0, 1))

    def test_with_a_running_service(self):
        def value():
            return self.hub.ran("call", "shop.host", "--node", "web").stdout
        for name, content in SHOP.items():
            self.write(f"shop/{name}", content)
        deployed = '[deployments.shop]\nfolder = "shop"\nselect = { nodes = ["web"] }\nhealthy_for_ms = 0\n'
        self.assertIn("shop cannot start on web", self.dry_run(deployed, code=REMAINS))
        self.assertIn("deploy shop", self.plan(host(PROD, "db-1", ["own_name"]) + deployed)["steps"])
        self.assertNotIn("cannot start", self.apply(host(PROD, "db-1") + deployed))
        until(lambda: "db-1" in value(), value, 60)

        self.assertIn("shop reads HOST on web, and loses it", self.dry_run("[vars]", "--prune"))
        self.apply(host(TEAM, "db-2"))
        self.assertEqual(self.entries("HOST"), [("--label team=shop", ["shop"], "db-2")])
        self.assertIn("db-2", value())

        self.assertIn("undone", self.apply(host(TEAM, "refused"), "--prune", code=REMAINS))
        self.assertIn("db-2", value())

        words = self.hub.words("var", "set", "HOST=db-3", "--label", "team=shop", "--healthy-for", "3s")
        with subprocess.Popen(words, env=self.hub.env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
            until(lambda: "db-3" in value(), value, 60)
            self.assertIn("nothing was changed", self.apply(host(TEAM, "db-3")))

        self.hub.run("var", "set", "HOST=refused", "--label", "team=shop", "--force", code=REMAINS)
        self.assertIn("shop on web has not applied it", self.check(host(TEAM, "refused"), code=DIFFERS))

        self.apply("vars.HOST = []\n[deployments]", "--prune", "--accept", "outage:shop")
        self.assertEqual(self.exported()["vars"], {})


class Moved(ApplyCase):
    def job_value(self, name, machine):
        """Reversed, since a secret is masked."""
        return self.hub.ran("run", "--node", machine, "--var", name, "--", f'printf %s "${name}" | rev').stdout[::-1]

    def set_secret(self, name, value, *options):
        code, output = self.hub.tool(self.hub.program, "var", "set", name, "--healthy-for", "0s", *options, text=value)
        self.assertEqual(code, 0, output)

    def test_a_secret_follows_its_service_to_another_machine_and_then_to_a_label(self):
        def file(selector, machine):
            deployed = f'[deployments.shop]\nfolder = "shop"\nselect.nodes = ["{machine}"]\nhealthy_for_ms = 0\n'
            deployed += 'accept = ["removal"]\n'
            return host(selector, None) + deployed
        for name, content in SHOP.items():
            self.write(f"shop/{name}", content)
        self.set_secret("HOST", SECRET, "--node", "web1", "--for", "shop")
        self.apply(file('nodes = ["web1"]', "web1"))
        self.refused(file('nodes = ["web2"]', "web1"), "lacks this secret")  # it stays in use there, so it is not moving
        with self.audited() as records:
            printed = self.apply(file('nodes = ["web2"]', "web2"))
        self.assertIn("extends the secret HOST to web2", printed)
        self.assertIn("var.move", json.dumps(records))
        self.assertNotIn(SECRET, printed + json.dumps(records))
        self.assertNotIn(SECRET, self.job_value("HOST", "web1"))
        labelled = '[labels]\nweb2 = { env = "prod" }\n' + file(PROD, "web2")
        self.apply(labelled)
        self.matches(labelled)
        self.assertIn(SECRET, self.hub.run("call", "shop.host", "--node", "web2"))

    def test_a_secret_moves_only_if_its_source_is_certain(self):
        def pins(*machines, services=("blog",)):
            return "".join(entry("PIN", f"nodes = {json.dumps(names.split())}", None, services) for names in machines)
        for machine in "web1", "web2":
            self.set_secret("PIN", f"Pin-of-{machine}", "--node", machine, "--for", "blog")
        for text in (pins("web1 web2"), pins("hub"), pins("web1", "web2", "hub"),
                     pins("web2") + pins("hub", services=["wiki"])):
            self.refused(text, "lacks this secret")
        self.apply(pins("hub web1", "web2 !hub"))
        for machine, owner in ("hub", "web1"), ("web1", "web1"), ("web2", "web2"):
            self.assertIn(f"Pin-of-{owner}", self.job_value("PIN", machine))


class Restored(ApplyCase):
    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(cluster("hub", "web", services={"shop": SHOP}))
        cls.hub = cls.user = cls.net["hub"]

    def test_a_value_that_only_the_restored_coordinator_has_does_not_match(self):
        hub = self.hub
        self.apply(host(WEB, "db-1"))
        hub.run("backup", "state.tar.gz")
        self.apply(host(WEB, "db-8"))
        hub.forget_state()
        hub.run("restore", "state.tar.gz")
        hub.start("coordinator", ready=False)
        until(lambda: "lost a change of the variable HOST" in hub.ran("status").stdout, "the restored coordinator", 60)
        self.assertIn("lost a change of the variable HOST", self.check(host(WEB, "db-1"), code=DIFFERS))


if __name__ == "__main__":
    unittest.main()

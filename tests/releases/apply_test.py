"""`export` and `apply` in a cluster that release 1.3.0 has set up."""

import unittest

from mixed_cluster import NEW, OLD, check_programs, put, versioned
from testbed.network.apply_kit import FILE, Applying, file_bytes
from testbed.network.machines import Machines, NetworkCase
from testbed.wire import until

COMMANDS = ("label web env=prod team=shop", "config set log.level=debug --node web",
            "var set DB_HOST=db-1 --label env=prod --for shop --force",
            "deploy shop --copies 1 --label team=shop --healthy-for 0s", "deploy till --healthy-for 0s --node web",
            "runbook set disk --label env=prod --cron @daily -- df", "notify set admins --runbook disk",
            "user add alice --role admin", "user add eve", "allow eve unit:nginx --label team=shop",
            "allow eve forward --port 80 --node web,db-[1-3] --yes")


class Apply(Applying, NetworkCase):
    def upgrade(self, machine, role):
        machine.stop()
        machine.program = NEW
        machine.start(role)
        for each in self.net.all.values():
            each.wait_nodes(*self.net.all)

    def assert_refused(self, cause):
        self.write(FILE, file_bytes('users.bob = { role = "admin" }'))
        for words in ("export",), ("apply", FILE, "--check"), ("apply", FILE, "--yes"):
            status, printed = self.hub.tool(NEW, *words)
            self.assertNotEqual(status, 0, printed)
            self.assertIn(cause, printed)
        self.assertNotIn("bob", self.hub.run("user", "ls"))

    def test_the_export_changes_nothing_once_all_coordinators_are_upgraded(self):
        check_programs()
        self.net = self.enterContext(Machines("hub", "other", "web"))
        self.hub, other, web = self.net.all.values()
        self.user = self.hub
        for machine in self.net.all.values():  # short probes suspect a healthy but unoptimised node
            machine.env |= {"P2P_GOSSIP_PROBE_INTERVAL": "500ms", "P2P_GOSSIP_PROBE_TIMEOUT": "300ms"}
            machine.program = OLD
        self.hub.start("coordinator", "--listen", "0.0.0.0", "--node-id", "hub")
        other.start("coordinator", "--coord", self.hub.at, "--join-token",
                    self.hub.run("token", "join", "--coordinator", "-q").strip())
        web.joins(self.hub)
        self.hub.wait_nodes(*self.net.all)
        for name in "shop", "till":
            put(self.hub, name, versioned("one"))
        for command in COMMANDS:
            self.hub.run(*command.split())
        for command, secret in (("var set DB_PASSWORD --node web --for shop --force", "correct-horse-battery"),
                                ("notify set ops", "https://127.0.0.1:9/hook")):
            self.assertEqual(self.hub.tool(None, *command.split(), text=secret)[0], 0)
        self.assert_refused("hub runs an earlier release")
        self.upgrade(self.hub, "coordinator")
        self.assert_refused("other runs an earlier release")
        self.upgrade(other, "coordinator")
        until(lambda: "earlier release; nothing" not in self.hub.ran("export").stderr, self.hub.text)
        self.assertRegex(self.export(code=7), "# incomplete: .*web")  # an old worker does not say what `config set` has set
        self.upgrade(web, "worker")
        for name in "shop", "till":
            until(lambda name=name: self.hub.run("call", f"{name}.version"), web.text, 60)
        until(lambda: self.hub.ran("export").returncode == 0, lambda: self.hub.ran("export").stderr)
        self.round_trip()
        exported = self.exported()
        self.assertEqual({name: sorted(exported[name]) for name in ("vars", "deployments", "runbooks", "receivers", "users")},
                         {"vars": ["DB_HOST", "DB_PASSWORD"], "deployments": ["shop", "till"], "runbooks": ["disk"],
                          "receivers": ["admins", "ops"], "users": ["alice", "eve"]})
        self.assertEqual([entry["config"] for entry in exported["settings"]], [{"log.level": "debug"}])
        self.matches('deployments.shop = { folder = "shop", copies = 1, select = { labels = ["team=shop"] } }')
        self.apply('users.bob = { role = "viewer" }\nlabels.other = { env = "test" }')
        self.assertIn("bob", web.run("user", "ls"))


if __name__ == "__main__":
    unittest.main(verbosity=2)

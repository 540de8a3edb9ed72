"""Labels: set by an administrator, carried by join tokens, and bound to one machine. Selecting by labels and by facts."""

import json
import unittest

from restores import back_up, restore
from testbed.network.machines import NetworkCase, cluster
from testbed.wire import until

USAGE, NO_MATCH = 2, 8
SERVICE = "from service_framework import BaseService\n\nclass Run(BaseService):\n    pass\n"


def labels(machine):
    return {row["node_id"]: row["labels"] for row in machine.json("label")["nodes"]}


def join(machine, hub, *options):
    machine.start("worker", "--coord", hub.at, "--join-token", hub.run("token", "join", "-q", *options).strip())


class Labelling(NetworkCase):
    def acted(self, net, *words):
        """The machines on which the command creates the file `mark`."""
        net["hub"].run(*words)
        marked = sorted(name for name, machine in net.all.items() if (machine.home / "mark").exists())
        for name in marked:
            (net[name].home / "mark").unlink()
        return marked

    def test_commands_act_on_the_machines_that_labels_and_facts_select(self):
        with cluster("hub", "web", spare=["db"]) as net:
            hub, web, db = net["hub"], net["web"], net["db"]
            join(db, hub, "--label", "env=prod", "--label", "team=data")
            hub.wait_nodes("hub", "web", "db")
            until(lambda: labels(web).get("db") == {"env": "prod", "team": "data"}, web.text, 30)
            self.assertEqual(hub.json("label", "web", "env=prod", "team=shop")["nodes"], [
                {"node_id": "web", "labels": {"env": "prod", "team": "shop"}, "changed": True, "confirmed": True}])
            self.assertIn('"team":"shop"', (web.state / "nodes/8001/inventory.json").read_text())
            self.assertIn("team=shop", hub.run("nodes", "-o", "wide"))
            self.assertIn("node.label", hub.run("audit"))
            self.assertEqual(hub.run("__complete", "zsh", "--", "nodes", "--label", "team=s"), "team=shop\n")
            self.assertEqual(hub.run("__complete", "bash", "--", "nodes", "--label", "team", "=", "s"), "shop\n")

            for words in (("env=lab",), ("*", "env=lab"), ("web", "env=a b"), ("web", "env=lab", "env-"),
                          ("web", "env=lab", "db"), ("web", *(f"k{n}=v" for n in range(31)))):
                hub.run("label", *words, code=USAGE)
            self.assertNotEqual(hub.ran("label", "web", "typo", "env=lab").returncode, 0)
            self.assertIn("only the coordinator", web.ran("label", "web", "env=lab").stderr)
            operator = hub.run("token", "issue", "--role", "operator", "-q").strip()
            self.assertIn("admin", hub.ran("label", "web", "env=lab", "--token", operator).stderr)
            self.assertEqual(labels(hub)["web"], {"env": "prod", "team": "shop"})

            touch = ("--", 'touch "$HOME/mark"')
            until(lambda: hub.ran("nodes", "--where", "hostname=*", "-o", "name").stdout.count("\n") == 3, hub.text, 60)
            self.assertEqual(self.acted(net, "run", "--label", "env=prod", *touch), ["db", "web"])
            self.assertEqual(self.acted(net, "run", "--label", "!env", *touch), ["hub"])
            self.assertEqual(self.acted(net, "run", "--label", "env", "--where", "hostname!=db", *touch), ["web"])
            self.assertEqual(web.run("nodes", "--where", "hostname=d*", "-o", "name"), "db\n")
            self.assertEqual([row["node_id"] for row in hub.json(
                "broadcast", "system.ping", "--where", "hostname=web")["results"]], ["web"])
            self.assertEqual(set(hub.run("services", "system", "--label", "team=shop", "-o", "name").split()), {"system"})
            for selector in (("--label", "env=none"), ("--where", "hostname=none")):
                for words in (("run", *selector, *touch), ("broadcast", "system.ping", *selector), ("nodes", *selector),
                              ("reboot", "--dry-run", *selector), ("unit", "status", "cron", *selector),
                              ("cp", *selector, "log", ":mark"), ("service", "reload", "system", *selector),
                              ("call", "system.ping", *selector), ("label", *selector, "a=b")):
                    self.assertEqual(hub.ran(*words).returncode, NO_MATCH, words)
                self.assertIn("no node matches", hub.ran("logs", *selector).stderr)
            self.assertEqual(self.acted(net, "nodes"), [])
            warning = hub.run("run", "--label", "env", "--where", "local.rack!=7", *touch, code=NO_MATCH)
            self.assertIn("--where leaves out db, web (local.rack:", warning)

            (hub.home / "greeter").mkdir()
            (hub.home / "greeter/main.py").write_text(SERVICE)
            deployed = hub.json("deploy", "./greeter", "--label", "env=prod", "--where", "hostname=web", "--yes")
            self.assertEqual(deployed["select"], {"nodes": ["web"]}, "which every release understands")
            self.assertEqual(hub.run("nodes", "--service", "greeter", "-o", "name"), "web\n")
            self.assertNotIn("not deployed on", hub.run("deploy", "ls"))
            hub.run("label", "web", "app=greeter")
            hub.run("deploy", "./greeter", "--label", "app=greeter", "--healthy-for", "0s")
            hub.run("label", "db", "app=greeter")
            self.assertIn("greeter: not deployed on db, which now matches --label app=greeter", hub.run("deploy", "ls"))

    def test_a_machine_confirms_labels_that_it_gets_before_the_inventory(self) -> None:
        with cluster("hub", "web", "db") as net:
            hub, web = net["hub"], net["web"]
            inventory = web.state / "nodes/8001/inventory.json"
            web.stop()
            inventory.unlink(missing_ok=True)
            with web.output_rule(f"ip daddr {hub.address} tcp dport 8001 reject with tcp reset"):
                web.start("worker", ready=False)
                for machine in (hub, web):
                    machine.wait_nodes("hub", "web", "db")
            hub.run("label", "web", "env=prod")
            self.assertIn('"env":"prod"', inventory.read_text())

    def test_labels_outlast_a_restore_but_not_their_machine(self):
        with cluster("hub", "web", "db") as net:
            hub, web, db = net["hub"], net["web"], net["db"]
            hub.run("label", "web", "db", "env=prod")
            back_up(hub)
            hub.run("label", "web", "env-", "team=shop")
            db.forget_state()
            hub.wait_nodes("hub", "web")
            unconfirmed = hub.ran("label", "db", "a=b")
            self.assertIn("db has not confirmed its labels: the machine is off", unconfirmed.stderr)
            self.assertEqual(unconfirmed.returncode, 7)
            self.assertIn("will not get the labels of db", hub.ran("token", "join", "--replace", "db").stderr)
            join(db, hub, "--replace", "db")
            meant = {"hub": {}, "web": {"team": "shop"}, "db": {}}
            until(lambda: labels(hub) == labels(web) == labels(db) == meant, hub.text, 30)

            restore(hub)
            until(lambda: labels(hub) == meant, lambda: json.dumps(labels(hub)) + hub.text(), 60)
            web.stop()
            hub.wait_nodes("hub", "db")
            hub.run("forget", "web")
            web.start("worker")
            hub.wait_nodes("hub", "web", "db")
            until(lambda: labels(hub).get("web") == labels(web)["web"] == {}, web.text, 30)


if __name__ == "__main__":
    unittest.main()

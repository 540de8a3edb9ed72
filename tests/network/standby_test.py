"""A standby coordinator: what works while the writer is off, `coordinators recover`, and a writer that returns."""

import json
import pathlib
import signal
import unittest

from standby_kit import StandbyCase, claim_of, roster, users
from testbed.local.deployed_service import SOURCE
from testbed.wire import until


class Standby(StandbyCase):
    def assert_retires(self, machine, node):
        self.assertEqual(node.wait(60), 78, machine.text()[-3000:])
        self.assertIn("is no longer a coordinator", machine.text())
        self.assertFalse((machine.state / "tls/ca.key").exists())

    def test_the_standby_serves_commands_without_the_writer_and_replaces_it(self):
        self.start_cluster("web", "off")
        web, off = self.net["web"], self.net["off"]
        self.add_standby(self.hub2, self.hub)
        self.hub.run("label", "web", "off", "team=shop", "--yes")
        self.laptop.run("login", self.hub.at, "--claim", claim_of(self.hub.run("user", "add", "ann", "--role", "admin")))
        key = {"P2P_COORD": self.hub.at,
               "P2P_API_TOKEN": self.hub.run("user", "add", "ci", "--role", "admin", "--api-key", "-q").strip()}
        unused_claim, unused_join = claim_of(self.hub.run("user", "add", "bob")), self.hub.run("token", "join", "-q").strip()
        for env in (None, key):
            self.laptop.run("nodes", env=env)
        self.assertIn("only the writer hub", self.hub2.run("user", "add", "eve", code=3))
        self.assertIn("is running", self.hub2.run("coordinators", "recover", "--yes", code=1))
        until(lambda: self.hub2.run("nodes", "--label", "team=shop", "-o", "name").split() == ["off", "web"], "the labels")
        off.stop(signal.SIGKILL)
        self.hub.stop(signal.SIGKILL)

        for number, env in enumerate((None, key)):
            self.laptop.run("run", "--node", "web", "--", f"touch {web.home}/ran-{number}", env=env)
            self.assertTrue((web.home / f"ran-{number}").exists())
        self.laptop.run("cp", "/etc/passwd", f"web:{web.home}/copied")
        self.assertEqual((web.home / "copied").read_bytes(), pathlib.Path("/etc/passwd").read_bytes())
        self.laptop.run("health", code=3)
        self.wait_until_writer_is_off()
        until(lambda: "web" in self.laptop.ran("nodes", "--where", "arch=*", "-o", "name").stdout, "the facts")
        self.assertIn("coordinators recover", self.laptop.run("user", "add", "eve", code=3))
        self.assertIn("coordinators recover", off.run("login", self.hub2.at, "--claim", unused_claim, code=3))
        self.assertIn("the writer hub is off", self.hub2.ran("status").stdout)
        metrics = self.laptop.tool("curl", "-sk", "-H", "Authorization: Bearer " + self.hub2.run("token", "issue", "-q").strip(),
                                   f"https://{self.hub2.at}/metrics")[1]
        self.assertIn('p2p_coordinator_up{coordinator="hub",duty="writer"} 0', metrics)

        recovered = self.laptop.ran("coordinators", "recover", "--yes", "--accept", "data")
        self.assertEqual(recovered.returncode, 7, recovered)
        self.assertRegex(recovered.stdout + recovered.stderr, "hub2 is the writer, and hub is removed.*unreachable: off ")
        self.laptop.run("user", "add", "eve")
        self.assertEqual(users(web), ["ann", "ci", "bob", "eve"])
        self.assertNotEqual(off.ran("login", self.hub2.at, "--claim", unused_claim).returncode, 0)
        self.assertNotEqual(self.laptop.ran("worker", "--coord", self.hub2.at, "--join-token", unused_join).returncode, 0)
        off.start("worker")
        self.hub2.wait_nodes("hub2", "off", "web")
        folder = self.laptop.home / "greeter"
        folder.mkdir()
        (folder / "main.py").write_text(SOURCE.format(word="hello"))
        self.laptop.run("deploy", folder, "--label", "team=shop", "--healthy-for", "1s")
        self.assertIn("hello", off.run("call", "greeter.version", "--target", "local"))
        self.hub2.stop()
        self.hub2.start("coordinator")
        for machine in self.hub2, off, web:   # a worker takes changes only from a coordinator that it sees alive
            machine.wait_nodes("hub2", "off", "web")
        self.hub2.run("user", "rm", "eve", "--yes")

    def test_a_standby_that_has_stopped_responding_is_reported_before_it_counts_as_off(self):
        self.start_cluster()
        self.add_standby(self.hub2, self.hub)
        self.hub.stop()
        self.hub.start("coordinator", env={"P2P_GOSSIP_PROBE_INTERVAL": "2s"})   # a suspicion then lasts long enough to see it
        until(lambda: self.hub.ran("coordinators").returncode == 0, "both coordinators", 60)
        self.hub2.stop(signal.SIGKILL)
        until(lambda: self.hub.nodes("suspected") == ["hub2"], "the suspicion", 60)
        ran = self.hub.ran("coordinators")
        self.assertEqual(ran.returncode, 0, "scripts take 7 to mean that it counts as off")
        self.assertIn("hub2 has stopped responding", ran.stdout + ran.stderr)

    def test_a_writer_that_returns_hands_over_its_revocations_and_can_become_the_standby(self):
        self.start_cluster("web")
        self.add_standby(self.hub2, self.hub)
        for name in ("eve", "dan", "zoe"):
            self.hub.run("user", "add", name)
        self.net.unplug("hub")
        self.hub.ran("user", "rm", "eve", "--yes")
        self.hub.stop()
        self.wait_until_writer_is_off()
        self.hub2.run("coordinators", "recover", "--yes", "--accept", "data")
        self.hub2.run("user", "rm", "dan", "--yes")
        self.net.unplug("hub", out=False)
        token = self.hub2.run("token", "join", "--coordinator", "-q").strip()
        self.assertIn("may have revocations", self.hub.run("coordinator", "--coord", self.hub2.at, "--join-token", token, code=1))
        self.assert_retires(self.hub, self.hub.beside("coordinator"))
        until(lambda: users(self.net["web"]) == users(self.hub2) == ["zoe"], "both removals")
        self.add_standby(self.hub, self.hub2)
        self.hub.wait_nodes("hub", "hub2", "web")
        self.hub.run("run", "--yes", "--", "true")
        self.hub2.run("audit", "verify")

    def test_a_writer_that_was_only_cut_off_stops_when_the_network_returns(self):
        self.start_cluster("web")
        self.add_standby(self.hub2, self.hub)
        self.hub.run("user", "add", "eve")
        self.net.unplug("hub")
        self.wait_until_writer_is_off()
        self.hub2.run("coordinators", "recover", "--yes", "--accept", "data")
        self.hub.ran("user", "rm", "eve", "--yes")
        self.net.unplug("hub", out=False)
        self.assert_retires(self.hub, self.hub.node)
        until(lambda: users(self.net["web"]) == [], "the removal")
        # Without the new gossip key it could not say goodbye, so it holds its name until it is declared dead.
        until(lambda: "hub" not in self.hub2.nodes() + self.hub2.nodes("suspected"), self.hub2.text, 60)
        self.hub.joins(self.hub2)
        self.hub2.wait_nodes("hub", "hub2", "web")

    def test_a_worker_becomes_the_standby_with_its_name_and_labels_and_is_removed_again(self):
        self.start_cluster("hub2", "web")
        self.hub.run("label", "hub2", "team=shop")
        self.hub2.stop()
        self.hub.wait_nodes("hub", "web")
        for_worker, for_standby = (self.hub.run("token", "join", *words, "-q").strip() for words in ((), ("--coordinator",)))
        joining = "--coord", self.hub.at, "--join-token"
        self.assertIn("is for workers", self.hub2.run("coordinator", *joining, for_worker, code=1))
        self.assertIn("is for a coordinator", self.laptop.run("worker", *joining, for_standby, code=1))
        self.assertIn("belongs to another", self.laptop.run("coordinator", "--node-id", "hub2", *joining, for_standby, code=1))
        self.assertIn("needs --join-token", self.hub2.run("coordinator", "--coord", self.hub.at, code=2))
        self.add_standby(self.hub2, self.hub)
        self.assertEqual(self.hub.run("nodes", "--label", "team=shop", "--role", "coordinator", "-o", "name"), "hub2\n")
        self.assertNotIn("earlier installation", self.hub.run("audit", "verify"))
        for machine in (self.hub, self.hub2):
            self.assertEqual(json.loads((machine.state / "cluster.json").read_text())["format"], 2)

        self.hub2.stop()
        for name in ("other", "hub"):
            self.assertRegex(self.hub2.run("coordinator", "--node-id", name, code=78), "cannot be renamed.*--node-id hub2")
        self.hub.ran("keys", "rotate", "gossip")
        self.hub.stop()
        self.hub2.start("coordinator")
        self.hub.start("coordinator")
        for machine in self.hub, self.hub2, self.net["web"]:
            machine.wait_nodes("hub", "hub2", "web")
        self.assertIn("only the standby", self.hub.run("coordinators", "rm", "hub", "--yes", code=1))
        self.hub.run("coordinators", "rm", "hub2", "--yes")
        self.assert_retires(self.hub2, self.hub2.node)
        self.assertEqual(roster(self.hub), [("hub", "writer", "running")])

    def test_a_rollout_and_rules_outlast_the_writer_and_a_restart_of_the_standby(self):
        self.start_cluster("web1", "web2")
        web1, web2 = self.net["web1"], self.net["web2"]
        self.add_standby(self.hub2, self.hub)
        self.hub.run("label", "web1", "web2", "team=shop", "--yes")
        self.laptop.run("login", self.hub.at, "--claim", claim_of(self.hub.run("user", "add", "ann", "--role", "viewer")))
        self.hub.run("allow", "ann", "call:system/get_process_info", "--label", "team=shop")
        self.laptop.run("coordinators")
        folder = self.hub.home / "greeter"
        folder.mkdir()
        (folder / "main.py").write_text(SOURCE.format(word="hello"))

        def greeting():
            return [web for web in (web1, web2) if "hello" in web.ran("call", "greeter.version", "--target", "local").stdout]

        self.hub.beside("deploy", folder, "--label", "team=shop", "--batch", "1", "--healthy-for", "3s")
        until(greeting, self.hub.text, 60)
        self.hub.stop(signal.SIGKILL)
        self.assertEqual(len(greeting()), 1)
        self.hub2.stop(signal.SIGKILL)
        self.hub2.start("coordinator")
        for machine in self.hub2, web1, web2:
            machine.wait_nodes("hub2", "web1", "web2")
        self.wait_until_writer_is_off()
        call = "call", "system.get_process_info", "pid=1", "--target"
        self.laptop.run(*call, "web1")
        self.assertIn("no rule allows", self.laptop.ran(*call, "hub2").stderr)
        for change in (("label", "web1", "a=b"), ("deploy", "rm", "greeter", "--yes"), ("forget", "hub", "--yes"),
                       ("keys", "rotate", "gossip"), ("allow", "ann", "logs", "--node", "web1")):
            self.assertIn("only the writer", self.hub2.run(*change, code=3))
        self.hub2.run("coordinators", "recover", "--yes", "--accept", "data")
        until(lambda: len(greeting()) == 2, lambda: self.hub2.ran("deploy", "ls").stdout + self.hub2.text()[-3000:], 30)

    def test_the_writer_is_restored_from_backups_made_before_and_after_the_standby_joined(self):
        self.start_cluster()
        self.hub.run("user", "add", "eve")
        self.hub.run("backup", "before.tar.gz")
        self.add_standby(self.hub2, self.hub)
        self.hub.run("backup", "after.tar.gz")
        self.hub.run("user", "rm", "eve", "--yes")
        for archive in ("after.tar.gz", "before.tar.gz"):
            self.hub.stop(signal.SIGKILL)
            self.hub.forget_state()
            self.hub.run("restore", archive)
            self.hub.start("coordinator")
            for machine in (self.hub, self.hub2):
                self.wait_roster(machine, ("hub", "writer", "running"), ("hub2", "standby", "running"))
            self.assertEqual(users(self.hub), [])
        self.hub.stop()
        self.wait_until_writer_is_off()
        self.hub2.run("coordinators", "recover", "--yes", "--accept", "data")
        self.hub.forget_state()
        self.hub.run("restore", "after.tar.gz")
        self.assert_retires(self.hub, self.hub.beside("coordinator"))
        self.assertEqual(users(self.hub2), [])

    def test_a_restored_writer_keeps_a_standby_that_was_removed_and_has_joined_again_since(self):
        self.start_cluster()
        for number in range(2):
            self.add_standby(self.hub2, self.hub)
            self.hub.run("coordinators", "rm", "hub2", "--yes")
            self.assert_retires(self.hub2, self.hub2.node)
            self.hub.wait_nodes("hub")
            self.hub.run("backup", f"{number}.tar.gz")
        self.add_standby(self.hub2, self.hub)
        self.hub2.stop()
        self.hub.forget_state()
        self.hub.run("restore", "0.tar.gz")
        self.hub.start("coordinator")
        self.hub2.start("coordinator")
        self.wait_roster(self.hub, ("hub", "writer", "running"), ("hub2", "standby", "running"))
        self.assertTrue((self.hub2.state / "tls/ca.key").exists())


if __name__ == "__main__":
    unittest.main()

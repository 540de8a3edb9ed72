"""The inventory: machines that are off stay known and keep their names, until they are forgotten or replaced."""

import json
import shutil
import signal
import unittest

from testbed.network.machines import NetworkCase, cluster, done
from testbed.wire import until

CONFLICT, PARTIAL, REFUSED = 1, 7, 78


def rows(machine):
    return {row["node_id"]: row for row in machine.json("nodes")["nodes"]}


def token(coordinator, *options):
    return coordinator.run("token", "join", "-q", *options).strip()


def join_words(coordinator, *options):
    return "worker", "--coord", coordinator.at, "--join-token", token(coordinator, *options)


def ping(machine, node):
    until(lambda: machine.ran("call", "system.ping", "--target", node).returncode == 0, machine.text, 30)


class Missing(NetworkCase):
    def test_a_machine_that_is_off_is_reported_after_restarts_until_it_is_forgotten(self):
        with cluster("hub", "web", spare=["db"]) as net:
            hub, web, db = net["hub"], net["web"], net["db"]
            db.name = "db.east.example"
            db.joins(hub, "--tag", "zone=a")
            hub.wait_nodes("hub", "web", "db")
            hub.run("user", "add", "eve")
            db.stop()
            until(lambda: '"left"' in (web.state / "nodes/8001/inventory.json").read_text(), web.text, 30)
            hub.stop(signal.SIGKILL)
            web.stop()
            web.start("worker")
            self.assertEqual(rows(web)["db"]["status"], "left", "a worker knows it without the coordinator")
            hub.start("coordinator")
            hub.wait_nodes("hub", "web")
            for machine in (hub, web):
                [row] = machine.json("nodes", "--tag", "zone=a", "--service", "system", "--role", "worker")["nodes"]
                self.assertEqual((row["node_id"], row["status"], row["address"], row["hostname"], row["in_inventory"]),
                                 ("db", "left", db.address, "db.east.example", True))
                self.assertRegex(machine.run("status"), r"node db has left, last seen .* ago")
            self.assertRegex(hub.ran("doctor").stdout, r"db has left, last seen .* ago")
            socket = hub.state / "nodes/8001/run/api.sock"
            _, metrics = hub.tool("curl", "-s", "--unix-socket", socket, "http://localhost/metrics",
                                  "-H", "Authorization: Bearer " + hub.run("token", "issue", "-q").strip())
            self.assertIn("p2p_nodes_missing 1\n", metrics)
            self.assertIn('p2p_node_last_seen_timestamp_seconds{node_id="db"}', metrics)
            error = json.loads(hub.ran("call", "system.ping", "--target", "db", "-o", "json").stdout)["error"]
            self.assertEqual((error["code"], error["reason"]), ("node_unreachable", "dead"), error)
            for words in (("user", "rm", "eve"), ("token", "revoke", "--user", "eve"), ("keys", "rotate", "gossip")):
                ran = hub.ran(*words)
                self.assertEqual(ran.returncode, PARTIAL, ran)
                self.assertIn("unreachable: db ", ran.stdout)
            self.assertIn("unreachable: db ", hub.ran("user", "add", "zoe").stderr)
            self.assertIn("coordinator", web.ran("forget", "db").stderr)
            hub.run("forget", "db")
            until(lambda: "db" not in rows(web), web.text, 30)
            hub.stop(signal.SIGKILL)
            hub.start("coordinator")
            hub.wait_nodes("hub", "web")
            self.assertNotIn("db", rows(hub))
            hub.run("user", "rm", "zoe")

    def test_an_ephemeral_machine_leaves_by_itself_and_its_name_is_free(self):
        with cluster("hub", spare=["auto1", "other"]) as net:
            hub, first, second = net["hub"], net["auto1"], net["other"]
            words = join_words(hub, "--ephemeral", "--uses", "2")
            first.start(*words)
            hub.wait_nodes("hub", "auto1")
            self.assertFalse(rows(hub)["auto1"]["in_inventory"])
            first.stop(signal.SIGKILL)
            until(lambda: hub.nodes("dead") == ["auto1"], hub.text, 60)
            self.assertNotIn("auto1", hub.run("status"))
            hub.run("keys", "rotate", "jwt")
            second.start(*words, "--node-id", "auto1")
            ping(hub, "auto1")
            self.assertEqual(rows(hub)["auto1"]["address"], second.address)
            second.stop()
            until(lambda: list(rows(hub)) == ["hub"], hub.text, 30)

    def test_an_ephemeral_machine_cannot_return_to_the_labels_of_the_next_owner_of_its_name(self):
        with cluster("hub", spare=["auto1", "other"]) as net:
            hub, first, second = net["hub"], net["auto1"], net["other"]
            first.start(*join_words(hub, "--ephemeral", "--label", "env=lab"))
            hub.wait_nodes("hub", "auto1")
            first.stop()
            hub.wait_nodes("hub")
            second.start(*join_words(hub, "--ephemeral", "--label", "env=prod"), "--node-id", "auto1")
            ping(hub, "auto1")
            self.assertEqual(rows(hub)["auto1"]["labels"], {"env": "prod"})
            first.beside("worker")
            until(lambda: "was removed from the cluster" in first.text(), first.text, 30)


class Names(NetworkCase):
    def setUp(self):
        self.net = self.enterContext(cluster("hub", "db", spare=["other"]))
        self.hub, self.db, self.other = (self.net[name] for name in ("hub", "db", "other"))
        self.db.stop()
        self.hub.wait_nodes("hub")

    def test_a_second_machine_gets_the_name_only_by_replacing_the_first(self):
        self.other.name = "db.west.example"
        error = self.other.run(*join_words(self.hub), code=CONFLICT)
        for part in ("the name db belongs to another machine", "--node-id", "token join --replace db"):
            self.assertIn(part, error)
        self.other.start(*join_words(self.hub, "--replace", "db"))
        self.hub.wait_address("db", self.other.address)
        ping(self.hub, "db")
        self.other.stop()
        self.db.start("worker")
        until(lambda: "was removed from the cluster" in self.db.text(), self.db.text, 30)
        self.assertEqual((self.hub.nodes(), rows(self.hub)["db"]["address"]), (["hub"], self.other.address))

    def test_a_machine_that_is_off_at_the_first_start_with_an_inventory_keeps_its_name(self):
        self.hub.stop()
        for file in ("inventory.json", "inventory.seeded"):
            (self.hub.state / file).unlink()
        self.hub.start("coordinator")
        self.assertEqual((self.hub.nodes("dead"), rows(self.hub)["db"]["address"]), (["db"], self.db.address))
        self.assertEqual(self.hub.ran("run", "-y", "--", "true").returncode, PARTIAL)
        self.assertIn("unreachable: db ", self.hub.ran("user", "add", "zoe").stderr)
        self.assertEqual(self.hub.ran("user", "rm", "zoe").returncode, PARTIAL)
        for key in ("jwt", "gossip"):
            self.assertIn("updated when they reconnect: db\n", self.hub.run("keys", "rotate", key))
        self.other.name = "db"
        self.assertIn("belongs to another machine", self.other.run(*join_words(self.hub), code=CONFLICT))
        self.db.start("worker")
        ping(self.hub, "db")

    def test_forget_frees_the_name_of_a_machine_that_never_came_online(self):
        self.other.name = "new"
        self.assertNotEqual(self.other.ran(*join_words(self.hub), "--port", "1").returncode, 0)
        self.db.forget_state()
        self.db.name = "new"
        self.assertIn("p2p_admin forget new", self.db.run(*join_words(self.hub), code=CONFLICT))
        self.hub.run("forget", "new")
        self.db.start(*join_words(self.hub))
        ping(self.hub, "new")

    def test_a_clone_does_not_start_under_the_name_but_may_join_under_its_own(self):
        shutil.copytree(self.db.state, self.other.state, ignore=shutil.ignore_patterns("run"))
        done("chown", "-R", f"{self.other.user}:{self.other.user}", self.other.home)
        self.other.name = "db"
        self.assertIn("token join --replace db", self.other.run("worker", code=REFUSED))
        self.assertIn("cannot join under the same name", self.other.run(*join_words(self.hub), code=REFUSED))
        self.db.start("worker")
        self.hub.wait_nodes("hub", "db")
        self.assertNotIn("a running node", self.other.run(*join_words(self.hub), code=REFUSED))
        self.db.stop()
        self.other.name = "db2"
        self.other.start(*join_words(self.hub))
        self.other.stop()
        self.other.start("worker")
        self.db.start("worker")
        self.hub.wait_nodes("hub", "db", "db2")
        ping(self.hub, "db")

    def test_a_machine_keeps_its_name_with_another_address_and_host_name(self):
        self.net.change_address("db", "10.78.0.50")
        self.db.name = "ip-10-78-0-50"
        self.db.start("worker")
        self.hub.wait_address("db", "10.78.0.50")
        ping(self.hub, "db")
        until(lambda: rows(self.hub)["db"]["hostname"] == "ip-10-78-0-50", self.hub.text, 30)


if __name__ == "__main__":
    unittest.main(verbosity=2)

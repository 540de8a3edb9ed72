"""The Python client and Ansible with a standby coordinator. This process joins the network of the machine "laptop"."""

import json
import pathlib
import shutil
import signal
import time
import unittest
import warnings
from unittest import mock

import p2p_client as p2p
from standby_kit import StandbyCase, claim_of, users
from testbed.network.machines import done, network_of

SDK = pathlib.Path(__file__).resolve().parents[2] / "sdk"


class Failover(StandbyCase):
    def setUp(self):
        self.start_cluster("web")
        self.add_standby(self.hub2, self.hub)
        self.enterContext(network_of(self.laptop))
        self.laptop.run("login", self.hub.at, "--claim",
                        claim_of(self.hub.run("user", "add", "ann", "--role", "admin")))
        self.laptop.run("nodes")
        self.login = {"HOME": str(self.laptop.home)}
        self.key = self.login | {"P2P_COORD": self.hub.at,
                                 "P2P_API_TOKEN": self.hub.run("user", "add", "ci", "--role", "admin", "--api-key", "-q").strip()}
        self.caught = self.enterContext(warnings.catch_warnings(record=True))
        warnings.simplefilter("always", p2p.ClusterWarning)

    def connect(self, environ, coord=None):
        return self.enterContext(p2p.Cluster(coord, environ=environ, retries=0))

    def assert_turns_to_standby(self, client):
        self.caught.clear()
        began = time.monotonic()
        for _ in range(2):
            self.assertEqual(client.call("system.ping", target="local")["node_id"], "hub2")
        self.assertLess(time.monotonic() - began, 10)
        self.assertEqual([str(each.message) for each in self.caught],
                         [f"{self.hub.at} does not respond; connected to {self.hub2.at} instead"])

    def check_a_writer_that_hangs_and_returns(self):
        client = self.connect(self.key)
        client.nodes()
        client.close()
        self.hub.node.send_signal(signal.SIGSTOP)
        try:
            self.assert_turns_to_standby(client)
        finally:
            self.hub.node.send_signal(signal.SIGCONT)
        self.wait_roster(self.hub2, ("hub", "writer", "running"), ("hub2", "standby", "running"))
        client.request("POST", "/admin/users", {"name": "eve", "role": "viewer"})
        self.assertIn("eve", users(self.hub))
        self.assertEqual(client.call("system.ping", target="local")["node_id"], "hub2")

    def check_a_job_whose_writer_is_lost(self):
        mark = self.hub2.home / "mark"
        with mock.patch("p2p_client.job_following.RECONNECT_SECONDS", 1), self.assertRaises(p2p.OutcomeUnknown) as raised:
            self.connect(self.key).run(f"echo ran >> {mark}; echo begun; sleep 5", node="hub2",
                                       on_output=lambda *_: self.hub.stop(signal.SIGKILL))
        self.assertIn(f"job {raised.exception.detail['job_id']} may still be running", str(raised.exception))
        self.assertEqual(mark.read_text(), "ran\n")

    def check_addresses_that_are_not_replaced(self):
        for environ, coord in ((self.key, self.hub.at), (self.login, self.hub.at),
                               (self.login | {"P2P_COORD": self.hub.at}, None)):
            self.assertRaises(p2p.Unreachable, self.connect(environ, coord).nodes)

    def check_a_worker_is_no_coordinator(self, worker):
        for file in (self.laptop.home / ".cache/p2p_admin").glob("token-*-coordinators"):
            file.write_text(json.dumps([self.hub.at, 7, "no address", worker.at, self.hub2.at]))
        self.assert_turns_to_standby(self.connect(self.login))

    def test_the_client_turns_to_the_standby(self):
        worker = self.net["web"]
        self.check_a_writer_that_hangs_and_returns()
        self.check_a_job_whose_writer_is_lost()
        for environ in (self.login, self.key):  # the command line has saved the addresses for the login
            client = self.connect(environ)
            self.assert_turns_to_standby(client)
            self.assertEqual(client.run("echo ok", node="web").check()[0].stdout, "ok\n")
        done("chown", "-R", str(self.laptop.user), self.laptop.home / ".cache")
        self.laptop.run("nodes", env=self.key)  # and the client those for the key
        self.check_addresses_that_are_not_replaced()
        self.check_a_worker_is_no_coordinator(worker)
        with self.subTest("Ansible"):
            self.check_ansible()

    def test_calls_avoid_a_drained_coordinator_unless_they_are_about_it(self):
        client, note = self.connect(self.key), f"{self.hub.at} is drained; connected to {self.hub2.at} instead"
        ping = "call", "system.ping", "--target", "web"
        client.nodes()
        self.hub.run("drain", "hub", "--yes")
        for target in (None, "local", "hub"):
            self.assertRaises(p2p.Unavailable, client.call, "system.ping", target=target)
        self.assertRaises(p2p.Unavailable, self.connect(self.key, self.hub.at).call, "system.ping", target="web")
        self.assertEqual([client.call("system.ping", target="web")["node_id"] for _ in range(2)], ["web", "web"])
        self.assertEqual([str(each.message) for each in self.caught if each.category is p2p.ClusterWarning], [note])
        ran = self.laptop.ran(*ping)
        self.assertIn(note, ran.stderr)
        self.assertEqual(json.loads(ran.stdout)["node_id"], "web")
        self.assertEqual(self.laptop.ran(*ping, "--coord", self.hub.at).returncode, 3)

        self.hub.run("drain", "hub2", "--yes")
        self.assertRaises(p2p.Unavailable, client.call, "system.ping", target="web")
        self.assertEqual(self.laptop.ran(*ping).returncode, 3)

    def check_ansible(self):
        if not shutil.which("ansible"):
            self.skipTest("Ansible is not installed")
        collection = self.laptop.home / ".ansible/collections/ansible_collections/p2p_admin/cluster"
        shutil.copytree(SDK / "ansible", collection)
        done("chown", "-R", str(self.laptop.user), self.laptop.home)
        (self.laptop.home / "p2p.yml").write_text("plugin: p2p_admin.cluster.nodes\n")
        code, printed = self.laptop.tool("env", "LC_ALL=C.UTF-8", "ansible", "-i", "p2p.yml", "web",
                                         "-m", "ping", "-e", "p2p_sandbox=true ansible_python_interpreter=/usr/bin/python3")
        self.assertEqual(code, 0, printed)
        self.assertRegex(printed, "(?s)does not respond.*pong")


if __name__ == "__main__":
    unittest.main()

"""Channels between machines: over TLS, only through the coordinator, and only while their user has access."""

import concurrent.futures
import pathlib
import unittest

from testbed.network.machines import NetworkCase, cluster
from testbed.wire import until


class Channels(NetworkCase):
    @classmethod
    def setUpClass(cls):
        net = cls.enterClassContext(cluster("web1", "web2", spare=("laptop",)))
        cls.first, cls.second, cls.laptop = (net[name] for name in ("web1", "web2", "laptop"))

    def test_forward_reaches_no_other_address_than_loopback(self):
        done = self.first.ran("forward", "web2", self.first.at, "--stdio")
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("forward.allow does not list it", done.stderr)

    def test_a_worker_opens_no_channel_to_another_node(self):
        done = self.second.ran("forward", "web1", "22", "--stdio")
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("only the coordinator can do this", done.stderr)

    def test_a_copy_to_one_node_needs_one_connection_and_finds_the_coordinator_from_a_worker(self):
        self.laptop.run(*self.first.run("user", "add", "bob", "--role", "admin").split()[1:])
        with self.laptop.output_rule("tcp flags == syn limit rate over 1/hour burst 1 packets counter") as has_second:
            self.laptop.run("cp", "/etc/passwd", f"web2:{self.second.home}/copy")
            self.assertFalse(has_second())
        self.assertIn("only the coordinator", self.second.run("cp", "/etc/passwd", f"web1:{self.first.home}/copy", code=3))
        self.laptop.run("cp", "/etc/passwd", f"web1:{self.first.home}/copy", "--coord", self.second.at)
        for machine in (self.first, self.second):
            self.assertIn("root:", (machine.home / "copy").read_text())

    def test_copies_share_the_connections_of_the_client_and_of_the_coordinator(self):
        self.laptop.run(*self.first.run("user", "add", "cat", "--role", "admin").split()[1:])
        self.laptop.run("cp", "/etc/group", f"web2:{self.second.home}/kept")
        until(lambda: "closed" in self.first.run("audit", "--user", "cat", "--node", "web1"), self.first.text)
        beyond_two = "tcp flags == syn limit rate over 1/hour burst 2 packets counter"   # one selects the machines
        with self.laptop.output_rule(beyond_two) as has_third:
            self.laptop.run("cp", ":/etc/passwd", "fetched/", "--node", "web*", "--batch", "1")
            self.assertFalse(has_third())
        # Gossip uses the same port, but begins with another byte than a TLS handshake.
        with self.first.output_rule(f"ip daddr {self.second.address} tcp dport 8001 @ih,0,16 0x1603 counter") as has_handshake:
            self.laptop.run("cp", "/etc/passwd", f"web2:{self.second.home}/kept")
            self.assertFalse(has_handshake())
        for path in (self.second.home / "kept", *(self.laptop.home / f"fetched/web{n}/passwd" for n in (1, 2))):
            self.assertEqual(path.read_text(), pathlib.Path("/etc/passwd").read_text())

    def test_a_copy_replaces_a_kept_connection_that_a_firewall_has_forgotten(self):
        self.first.run("cp", "/etc/group", f"web2:{self.second.home}/forgotten")
        sockets = self.first.tool("ss", "-tnH", "state", "established", "dst", self.second.at)[1].splitlines()
        ports = ", ".join(line.split()[2].rpartition(":")[2] for line in sockets)
        with self.second.output_rule(f"tcp dport {{ {ports} }} counter drop") as has_dropped:
            self.first.run("cp", "/etc/passwd", f"web2:{self.second.home}/forgotten", "--timeout", "12s")
            self.assertTrue(has_dropped())
        self.assertIn("root:x:0:0", (self.second.home / "forgotten").read_text())

    def test_the_channel_of_a_removed_user_is_closed(self):
        self.laptop.run(*self.first.run("user", "add", "ann", "--role", "admin").split()[1:])
        server = "import socket; s = socket.create_server(('127.0.0.1', 7000)); s.settimeout(50); c = s.accept()[0]; " \
                 "c.sendall(b'hello'); c.recv(1); c.recv(1); import time; time.sleep(20)"
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            pool.submit(self.second.tool, "python3", "-c", server)
            until(lambda: ":7000" in self.second.tool("ss", "-ltn")[1], "the server listens")
            forwarding = pool.submit(self.laptop.ran, "forward", "web2", "7000", "--stdio")
            until(lambda: ":7000" in self.second.tool("ss", "-tn")[1], "the node has connected")
            self.first.run("user", "rm", "ann", "--yes")
            done = forwarding.result(15)
        self.assertEqual((done.returncode, done.stdout), (3, "hello"), done.stderr)
        self.assertIn("channel.forward", self.second.run("audit", "--node", "web2"))


if __name__ == "__main__":
    unittest.main()

"""The HTTP API over the node's Unix socket: who may use it, and how long its file is there."""

import contextlib
import os
import socket
import stat
import unittest

from testbed.local import node as harness
from testbed.local.node import Folders, Node, NodeCase
from testbed.wire import UnixConnection, exchange, free_ports

NOBODY = 65534


def ask(node, method, path, body=None, token=None, headers=None):
    with contextlib.closing(UnixConnection(node.socket)) as connection:
        return exchange(connection, method, path, body, token, headers)


def ask_token(node, headers=None):
    return ask(node, "POST", "/auth/token", {"node_id": "me"}, headers=headers)


def is_disconnected(uid, path):
    """Whether the node accepts a connection of this user and closes it at once."""
    child = os.fork()
    if child == 0:
        closed = False
        try:
            os.setgroups([])
            os.setresuid(uid, uid, uid)
            with socket.socket(socket.AF_UNIX) as wire:
                wire.settimeout(20)
                wire.connect(str(path))
                closed = wire.recv(1) == b""
        finally:
            os._exit(0 if closed else 1)
    return os.waitpid(child, 0)[1] == 0


class UnixSocket(NodeCase):
    def test_a_token_needs_no_secret_and_is_good_everywhere(self):
        for headers in (None, {"Host": "any.example"}):
            answer = ask_token(self.node, headers)
            self.assertEqual((answer.status, answer.json["role"], answer.json["trust"]), (200, "admin", "local"))
        token = answer.json["access_token"]
        for path in ("/cluster/status", "/config", "/audit"):
            self.assertEqual(ask(self.node, "GET", path, token=token).status, 200, path)
            self.assertEqual(self.node.request("GET", path, token=token).status, 200, path)
            self.assertError(ask(self.node, "GET", path), 401, "unauthenticated")
        self.assertIn("result", ask(self.node, "POST", "/rpc/system/ping", {}, token).json)

    def test_a_proxy_and_a_web_page_get_none(self):
        for headers, named in (
            ({"X-Forwarded-For": "10.0.0.1"}, "X-Forwarded-For"),
            ({"Origin": "http://evil.example"}, "Origin"),
            ({"Content-Type": ""}, "Content-Type"),
        ):
            answer = ask_token(self.node, headers)
            self.assertError(answer, 401, "unauthenticated")
            self.assertIn(named, answer.json["hint"])

    def test_streams_as_over_tcp(self):
        headers = {"Authorization": "Bearer " + self.node.token()}
        with contextlib.closing(UnixConnection(self.node.socket)) as connection:
            connection.request("GET", "/events", headers=headers)
            events = connection.getresponse()
            self.assertEqual((events.status, events.headers["Content-Type"]), (200, "text/event-stream"))
            for act, change in (("drain", b"draining"), ("resume", b"ready")):
                self.assertEqual(self.node.post(f"/admin/nodes/{self.node.id}/{act}").status, 200)
                while change not in (line := events.readline()):
                    self.assertTrue(line, "the stream has ended")

    def test_the_audit_log_names_the_user(self):
        self.assertEqual(ask_token(self.node).status, 200)
        issued = [record for record in self.node.audit() if record["action"] == "token.issue"]
        self.assertEqual(issued[-1]["peer"], f"unix:uid={os.geteuid()}")

    @unittest.skipUnless(os.geteuid() == 0, "only root can become somebody else")
    def test_another_user_is_disconnected_whatever_the_mode_of_the_file(self):
        path = self.node.socket
        self.assertEqual(stat.S_IMODE(path.stat().st_mode), 0o600)
        self.assertEqual(stat.S_IMODE(path.parent.stat().st_mode), 0o700)
        opened = [folder for folder in path.parents if self.node.folders.path in (folder, *folder.parents)]
        for place, mode in ((path, 0o666), *((folder, 0o755) for folder in opened)):
            self.addCleanup(place.chmod, stat.S_IMODE(place.stat().st_mode))
            place.chmod(mode)
        before = self.node.metric("p2p_http_rejected_total", reason="user")
        self.assertTrue(is_disconnected(NOBODY, path))
        self.assertEqual(self.node.metric("p2p_http_rejected_total", reason="user"), before + 1)
        self.node.wait_log(f"forbidden from unix:uid={NOBODY}")
        self.assertEqual(ask_token(self.node).status, 200)


class Life(unittest.TestCase):
    def start(self, *args, **options):
        node = Node(*args, **options)
        self.addCleanup(node.close)
        return node

    def test_the_file_goes_when_the_node_stops(self):
        node = self.start()
        self.assertTrue(node.socket.is_socket())
        self.assertEqual(node.stop(), 0)
        self.assertFalse(node.socket.exists())

    def test_that_of_a_killed_node_is_replaced(self):
        node = self.start(port=free_ports(1)[0])
        node.process.kill()
        node.wait()
        self.assertTrue(node.socket.is_socket())
        node.start()
        node.wait_ready()
        self.assertEqual(ask_token(node).status, 200)

    def test_the_state_directory_may_have_a_long_path(self):
        folders = Folders()
        self.addCleanup(folders.close)
        folders.state = folders.path / ("x" * 120) / "state"
        node = self.start(folders=folders)
        self.assertGreater(len(str(node.socket)), 107)
        self.assertEqual(ask_token(node).status, 200)

    def test_workers_and_nodes_with_several_loops_have_one_too(self):
        first = self.start(args=["--threads", 3])
        worker = self.start("worker", folders=first.folders, args=["--coord", f"127.0.0.1:{first.port}"])
        for node in (first, worker):
            for _ in range(8):
                self.assertEqual(ask(node, "GET", "/health").json["node_id"], node.id)
            self.assertEqual(ask_token(node).json["trust"], "local")

    def test_without_local_trust_it_needs_a_secret(self):
        answer = ask_token(self.start(env={"P2P_AUTH_LOCAL_TRUST": "false"}))
        self.assertEqual(answer.status, 401)
        self.assertIn("auth.local_trust is off", answer.json["hint"])

    def test_a_node_that_cannot_have_one_says_why_and_works(self):
        node = self.start(port=free_ports(1)[0])
        node.stop()
        node.socket.mkdir()
        node.start()
        node.wait_log("api.sock: Is a directory")
        self.assertEqual(node.get("/cluster/status").status, 200)


if __name__ == "__main__":
    harness.main()

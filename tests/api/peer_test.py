"""Requests between nodes: signed for one request to one start of one node, and invalid for everything else."""

import http.server
import json
import threading
import time

from testbed.local import node as harness
from testbed.local.cluster_kit import ClusterCase
from testbed.local.tokens import SECRET, signed_for
from testbed.wire import LOOP, until


def order(subject="alice", role="operator", draining=True):
    actor = {"subject": subject, "role": role}
    return json.dumps({"draining": draining, "wait_ms": 0, "actor": actor}).encode()


class Peer(ClusterCase):
    env = {"JWT_SECRET_KEY": SECRET}  # so that the test can sign as a node

    def setUp(self):
        super().setUp()
        self.first = self.coordinator("--threads", "2")
        self.other = self.worker(self.first)
        self.wait_all_see([self.first, self.other])

    def instance(self, node):
        return self.rows(node)[node.id]["metadata"]["instance"]

    def signed(self, body, node=None, target="/peer/drain", sender=None, method="POST", **changes):
        node = node or self.first
        return signed_for(node, self.instance(node), sender or self.other.id, method, target, body, **changes)

    def send(self, token, body, node=None, target="/peer/drain", method="POST"):
        return (node or self.first).request(method, target, body, token, headers={"Content-Type": "application/json"})

    def refused(self, token, body, says, status=401, **where):
        answer = self.send(token, body, **where)
        self.assertEqual(answer.status, status, (says, answer))
        self.assertIn(says, answer.json["detail"])

    def state(self, node):
        return node.request("GET", "/health").json["state"]

    def test_a_forwarded_command_is_executed_once_whichever_loop_receives_it(self):
        body = order()
        token = self.signed(body)
        self.assertEqual(self.send(token, body).status, 200)
        self.assertEqual(self.state(self.first), "draining")
        for _ in range(6):  # each on a connection of its own: on both loops
            self.refused(token, body, "already been used")

    def test_a_peer_token_is_valid_only_for_the_request_it_was_signed_for(self):
        body = order()
        token = self.signed(body)
        self.refused(token, body, "other audience", node=self.other)
        self.refused(token, order("mallory", "admin"), "another request")
        self.refused(token, b"", "another request")
        self.refused(token, body, "another request", target="/peer/drain?x=1")
        self.refused(token, None, "another request", target="/peer/catalog/0123456789abcdef", method="GET")
        for method, path in (("GET", "/cluster/nodes"), ("GET", "/services"), ("POST", "/auth/token"), ("POST", "/rpc")):
            own = self.signed(b"{}" if method == "POST" else b"", target=path, method=method)
            self.refused(own, b"{}" if method == "POST" else None, "audience", target=path, method=method)
        self.assertEqual(self.state(self.first), "ready")
        self.assertEqual(self.state(self.other), "ready")
        self.assertEqual(self.send(token, body).status, 200, "whoever may not use it has not used it up")

    def test_requests_of_other_senders_or_with_other_tokens_are_refused(self):
        body = order()
        self.refused(self.signed(body, sender=self.first.id), body, "by this node itself", status=403)
        self.refused(self.signed(body, sender="nobody"), body, "not a live member", status=403)
        for changes, says in (
            ({"role": "admin"}, "not a node's token"),
            ({"aud": "p2p-api"}, "other audience"),
            ({"aud": f"p2p-node:{self.first.id}:"}, "other audience"),
            ({"aud": f"p2p-node:{self.first.id}:{self.instance(self.other)}"}, "other audience"),
            ({"req": ""}, "req is invalid"),
            ({"exp": int(time.time()) + 60}, "lifetime exceeds 30 s"),
            ({"secret": SECRET[::-1]}, "bad signature"),
        ):
            self.refused(self.signed(body, **changes), body, says)
        for role in ("node", "admin"):
            self.refused(self.first.token(role), body, "other audience")
        self.kill(self.other)
        self.wait_status(self.first, self.other, "dead")
        self.refused(self.signed(body), body, "not a live member", status=403)
        self.assertEqual(self.state(self.first), "ready")

    def test_an_invalid_actor_is_refused(self):
        for subject, role, status in (("a\nb", "admin", 400), ("a\x1b[2J", "admin", 400), ("", "admin", 400),
                                      ("a" * 513, "admin", 400), ("alice", "viewer", 403), ("alice", "node", 403),
                                      ("alice", "root", 403)):
            body = order(subject, role)
            self.assertEqual(self.send(self.signed(body), body).status, status, (subject, role))
        self.assertEqual(self.state(self.first), "ready")

    def test_a_process_on_the_port_of_a_killed_node_gets_no_usable_token(self):
        caught = []

        class Sitter(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                caught.append((self.headers["Authorization"].partition(" ")[2], body))
                self.send_error(500)

            def log_message(self, *_):
                pass

        third = self.started("worker", ["--coord", f"{LOOP}:{self.first.port}"], 0)
        self.wait_all_see([self.first, self.other, third])
        self.kill(self.other)
        sitter = http.server.ThreadingHTTPServer((LOOP, self.other.port), Sitter)
        self.addCleanup(sitter.server_close)
        self.addCleanup(sitter.shutdown)
        threading.Thread(target=sitter.serve_forever, daemon=True).start()
        self.first.post(f"/admin/nodes/{self.other.id}/drain", role="operator")
        until(lambda: caught, "the order went to whoever is there", 10)
        token, body = caught[0]
        for node in (self.first, third):
            self.refused(token, body, "other audience", node=node)
            self.assertEqual(node.request("GET", "/cluster/nodes", token=token).status, 401)
        self.assertEqual(self.state(third), "ready")


if __name__ == "__main__":
    harness.main()

"""What a machine without any credential learns from a node that all can reach."""

import json
import unittest

from testbed.network.machines import Machines, NetworkCase


class Strangers(NetworkCase):
    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(Machines("web1", "stranger"))
        cls.node, cls.stranger = cls.net["web1"], cls.net["stranger"]
        cls.node.start("coordinator", "--listen", "0.0.0.0")
        cls.version = cls.node.json("health")["version"]

    def fetch(self, path, *args, scheme="https"):
        """Status and headers, and the body."""
        text = self.stranger.tool("curl", "-ksi", *args, f"{scheme}://{self.node.at}{path}")[1]
        return text.partition("\n\n")[::2]

    def test_plain_http_is_refused(self):
        head, body = self.fetch("/health", scheme="http")
        self.assertIn("400 Bad Request", head)
        self.assertIn('"code":"tls_required"', body)

    def test_only_tls_1_3_is_accepted(self):
        code, text = self.stranger.tool("openssl", "s_client", "-connect", self.node.at, "-tls1_2")
        self.assertNotEqual(code, 0)
        self.assertIn("protocol version", text)
        code, text = self.stranger.tool("openssl", "s_client", "-connect", self.node.at, "-tls1_3")
        self.assertEqual(code, 0, text)
        self.assertRegex(text, "New, TLSv1.3, Cipher is TLS_(AES_256_GCM|CHACHA20)")

    def test_no_route_tells_the_version(self):
        socket = str(self.node.state / "nodes/8001/run/api.sock")
        own = self.node.tool("curl", "-s", "--unix-socket", socket, "http://x/health")
        self.assertIn(self.version, own[1], "its own user may know")
        for path in ("/", "/health", "/livez?verbose", "/readyz?verbose", "/metrics", "/errors/timeout", "/cluster/status",
                     "/services", "/nothing", "/peer", "/auth/token"):
            head, body = self.fetch(path)
            self.assertTrue(head.startswith("HTTP/1.1 "), (path, head))
            self.assertNotIn(self.version, head.partition("\n")[2] + body, path)
            self.assertNotIn(self.node.address, body, path)

    def test_health_tells_only_the_status(self):
        self.assertEqual(json.loads(self.fetch("/health")[1]), {"status": "healthy"})
        token = self.node.run("token", "issue", "--role", "viewer", "-q").strip()
        self.assertIn(self.version, self.fetch("/health", "-H", f"Authorization: Bearer {token}")[1])
        self.assertNotIn("version", self.fetch("/health", "-H", "Authorization: Bearer x.y.z")[1])


if __name__ == "__main__":
    unittest.main(verbosity=2)

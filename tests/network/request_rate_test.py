"""How many requests a user may send from another machine (http.rate_per_user)."""

import json
import unittest

from testbed.files import find
from testbed.network.machines import Machines, NetworkCase

INTERNAL_NAME = "node.p2p-admin.internal"  # nodes ask for this server name; only then certificates of clients count


class RequestRate(NetworkCase):
    """The node allows 1 request a second, and 100 after a pause."""

    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(Machines("web1", "web2", "laptop"))
        cls.web1, cls.web2, cls.laptop = (cls.net[name] for name in ("web1", "web2", "laptop"))
        cls.web1.start("coordinator", "--listen", "0.0.0.0", "--node-id", "web1", "--threads", "2",
                       env={"P2P_HTTP_RATE_PER_USER": "1"})

    def token(self, user):
        return self.web1.run("token", "issue", "-q", "--role", "operator", "--subject", user).strip()

    def fetch(self, token, path, *options, machine=None, at=None):
        code, text = (machine or self.laptop).tool("curl", "-ksS", "--max-time", "30", "-H", f"Authorization: Bearer {token}",
                                                   *options, f"https://{at or self.web1.at}{path}")
        self.assertEqual(code, 0, text)
        return text

    def batch(self, token, size):
        """The headers and the body of the response."""
        calls = [{"jsonrpc": "2.0", "method": "system/ping", "id": number} for number in range(size)]
        return self.fetch(token, "/rpc", "-i", "-H", "Content-Type: application/json", "-d", json.dumps(calls)).split("\n\n")

    def statuses(self, token, number, *options, path="/cluster/nodes?limit=", **where):
        """Of so many requests, one after the other."""
        return self.fetch(token, f"{path}[1-{number}]", "-o", "/dev/null", "-w", "%{http_code} ", *options, **where).split()

    def figure(self, name):
        """Of the node's metrics; its own machine has no limit."""
        lines = self.web1.tool("curl", "-s", "--unix-socket", next(find(self.web1.state, "*.sock")), "-H",
                               f"Authorization: Bearer {self.token('eve')}", "http://x/metrics")[1].splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith(name))

    def test_all_tokens_of_a_user_count_together(self):
        first = self.statuses(self.token("ann"), 150)
        self.assertEqual(set(first[:100]), {"200"})
        self.assertIn("429", first[100:])
        self.assertIn("429", self.statuses(self.token("ann"), 50), "another token")
        self.assertEqual(set(self.statuses(self.token("joe"), 50)), {"200"}, "another user")
        self.assertEqual(self.web1.text().count("user ann sends more than"), 1, "once a minute")
        self.assertGreaterEqual(self.figure('p2p_limit_hits_total{limit="rate_per_user"}'), 2)

    def test_the_requests_of_a_batch_count_and_none_runs_if_they_do_not_fit(self):
        token = self.token("tom")
        self.assertEqual(len(json.loads(self.batch(token, 60)[1])), 60)
        pings = 'p2p_rpc_requests_total{service="system",method="ping"'
        calls = self.figure(pings)
        self.assertGreaterEqual(calls, 60)
        headers, body = self.batch(token, 90)
        self.assertRegex(headers, r"(?s)^HTTP/1.1 429 .*\nRetry-After: [1-9]")
        for text in ("user tom sends more than", "http.rate_per_user"):
            self.assertIn(text, body)
        self.assertEqual(self.figure(pings), calls)
        self.assertEqual(len(json.loads(self.batch(token, 20)[1])), 20, "a smaller one fits")

    def test_the_nodes_own_machine_and_other_nodes_have_no_limit(self):
        here = self.statuses(self.token("kim"), 150, machine=self.web1, at="127.0.0.1:8001")
        self.assertEqual(set(here), {"200"}, "over loopback")
        self.web2.joins(self.web1, "--node-id", "web2")
        self.web1.wait_nodes("web1", "web2")
        certificate = self.web2.state / "tls/node-web2"
        node = self.statuses("", 150, "--cert", f"{certificate}.pem", "--key", f"{certificate}.key", "--connect-to",
                             f"{INTERNAL_NAME}:443:{self.web1.at}", path="/peer/catalog/", machine=self.web2, at=INTERNAL_NAME)
        self.assertEqual(set(node), {"404"}, "a node, for catalogues that do not exist")


if __name__ == "__main__":
    unittest.main(verbosity=2)

"""Join tokens that are used, expired, revoked, changed or of another cluster: the error says so, and nothing is lost."""

import unittest

from testbed.network.machines import Machines, NetworkCase
from testbed.wire import until

CONFLICT, USAGE, UNREACHABLE, NOT_ALLOWED, REFUSED = 1, 2, 3, 4, 78


class JoinTokens(NetworkCase):
    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(Machines("web1", "web2", "other", "web4"))
        cls.first, cls.second, cls.other = (cls.net[name] for name in ("web1", "web2", "other"))
        cls.worker = cls.net["web4"]
        for machine in (cls.first, cls.other):
            machine.start("coordinator", "--listen", "0.0.0.0")

    def token(self, *args):
        return self.first.run("token", "join", "-q", *args).strip()

    def refused(self, token, *said, code=NOT_ALLOWED, at=None, args=()):
        """The machine does not join, says why, and belongs to no other cluster than before."""
        words = ("worker", "--coord", at or self.first.at, "--join-token", token, *args)
        text = self.second.run(*words, code=code)
        for part in said:
            self.assertIn(part, text)
        self.assertFalse((self.second.state / "tls").exists(), text)

    def test_a_used_one(self):
        token = self.token()
        self.other.run("worker", "--coord", self.first.at, "--join-token", token, code=CONFLICT)  # its node is running
        self.refused(token, at="10.78.0.99:8001", code=UNREACHABLE, args=("--join-timeout", "1s"))
        self.second.start("worker", "--coord", self.first.at, "--join-token", token)
        self.addCleanup(self.second.forget_state)
        self.second.stop()
        self.second.start("worker", "--coord", self.first.at, "--join-token", token)  # a member needs none
        self.second.stop()
        self.second.forget_state()
        self.refused(token, "already used", "p2p_admin token join")

    def test_an_expired_one(self):
        token = self.token("--ttl", "1s")
        until(lambda: self.has_expired(token), "it has expired", 10)
        self.refused(token, "expired", "p2p_admin token join")

    def has_expired(self, token):
        row = next(row for row in self.first.json("token", "ls")["tokens"] if row["id"] == token.split(".")[1])
        return row["expires"] < self.first.json("health")["timestamp"]

    def test_a_revoked_one(self):
        token = self.token()
        self.first.run("token", "revoke", token.split(".")[1])
        self.refused(token, "unknown", "p2p_admin token join")

    def test_one_of_another_cluster_is_not_sent(self):
        token = self.token()
        self.refused(token, "is not the coordinator that issued this join token", "check --coord", at=self.other.at)
        self.assertNotIn("node.join", (self.other.state / "nodes/8001/audit.jsonl").read_text())

    def test_a_changed_one(self):
        purpose, number, secret, ca = self.token().split(".")
        join = ".".join
        self.refused(join([purpose, number, "A" + secret[1:] if secret[0] != "A" else "B" + secret[1:], ca]), "unknown")
        self.refused(join([purpose, number, secret, "A" + ca[1:] if ca[0] != "A" else "B" + ca[1:]]), "copy the whole token")
        self.refused(join([purpose, number, secret]), "copy the whole token", code=USAGE)

    def test_a_worker_is_no_coordinator(self):
        self.worker.joins(self.first)
        self.refused(self.token(), "is a worker", code=USAGE, at=self.worker.at)

    def test_without_one(self):
        hint = "on the coordinator: p2p_admin token join"
        self.assertIn(hint, self.second.run("worker", "--coord", self.first.at, code=REFUSED))
        self.assertIn(hint, self.second.run("worker", "--listen", "0.0.0.0", "--coord", self.first.at, code=REFUSED))

    def test_the_id_of_a_running_node(self):
        taken = self.first.nodes()[0]
        message = f"a running node already has the id {taken}"
        self.refused(self.token(), message, "still valid", code=CONFLICT, args=("--node-id", taken))


if __name__ == "__main__":
    unittest.main(verbosity=2)

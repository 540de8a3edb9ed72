"""The signing secret is replaced on three nodes, one after the other, while they call each other."""

import itertools
import threading

from testbed.local import node as harness
from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.local.node import run_program
from testbed.wire import free_ports, until

OLD, NEW = "tX3-vQ2mZ9tLw4RbN8sYc3HdJ6gFp1Ua5eTo0iBqVnM", "pK8_wE5nY1uMx7ScO2rZd4IfK9hGq3Vb6fUp0jCrWoN"
# As docs/guide/configuration.md says: what a node signs with, all others accept already.
STEPS = ((OLD, NEW), (NEW, OLD), (NEW, ""))


class Rotation(ClusterCase):
    env = QUICK

    def call(self, caller, callee, token):
        return caller.request("POST", "/rpc/system/ping", {"target": callee.id}, token)

    def keep_calling(self):
        """Each node calls each other one, except the one that restarts."""
        while not self.ended.is_set():
            with self.turn:
                for caller, callee in itertools.permutations(self.nodes, 2):
                    if self.restarting in (caller, callee):
                        continue
                    answer = self.call(caller, callee, self.token)
                    self.calls += 1
                    if answer.status != 200:
                        self.failed.append((caller.id, callee.id, answer))

    def restart(self, node, secret, previous):
        with self.turn:  # no call runs
            self.restarting = node
        self.assertEqual(node.stop(), 0)
        node.env = {**self.env, "JWT_SECRET_KEY": secret, "JWT_SECRET_KEY_PREVIOUS": previous}
        node.tokens.clear()
        node.start()
        node.wait_ready()
        for other in self.nodes:
            if other is not node:
                for caller, callee in ((node, other), (other, node)):
                    until(lambda caller=caller, callee=callee: self.reaches(caller, callee), f"{caller.id} calls {callee.id}", 60)
        with self.turn:
            self.restarting = None

    def reaches(self, caller, callee):
        """Until gossip has told that the node is back, the call may fail, but not for its token."""
        answer = self.call(caller, callee, caller.token())
        self.assertNotIn(answer.status, (401, 403), (caller.id, callee.id, answer))
        return answer.status == 200

    def test_no_call_is_lost(self):
        ports, env = free_ports(3), {"JWT_SECRET_KEY": OLD}
        first = self.coordinator(port=ports[0], env=env)
        self.nodes = [first, *(self.worker(ports[0], port=port, env=env) for port in ports[1:])]
        self.wait_all_see(self.nodes)
        self.turn, self.ended = threading.Lock(), threading.Event()
        self.restarting, self.calls, self.failed, self.token = None, 0, [], first.token()
        for caller, callee in itertools.permutations(self.nodes, 2):
            until(lambda caller=caller, callee=callee: self.reaches(caller, callee), "the nodes call each other", 60)
        thread = threading.Thread(target=self.keep_calling, daemon=True)
        thread.start()
        self.addCleanup(thread.join, 60)
        self.addCleanup(self.ended.set)
        for secret, previous in STEPS:
            if not previous:  # by then the old tokens have expired
                with self.turn:
                    self.token = first.token()
            for node in self.nodes:
                before = self.calls
                self.restart(node, secret, previous)
                until(lambda before=before: self.calls > before or self.failed, "calls go on")
        self.assertEqual(self.failed, [])
        for node in self.nodes:
            self.assertNotIn("has a different JWT_SECRET_KEY", node.log())


class AnotherSecret(ClusterCase):
    env = {**QUICK, "REDIS_URL": ""}

    def test_both_nodes_say_that_they_refuse_each_other(self):
        first = self.coordinator(env={"JWT_SECRET_KEY": OLD})
        for env in ({"JWT_SECRET_KEY": NEW}, {}):
            with self.subTest(env):
                second = self.worker(first, env=env)
                self.wait_all_see([first, second])
                for node, other in ((first, second), (second, first)):
                    node.wait_log(f"{other.id} has a different JWT_SECRET_KEY than this node")
                    row = self.rows(node)[other.id]
                    self.assertEqual((row["state"], row["degraded"]), ("degraded", f"not the JWT_SECRET_KEY of {node.id}"))
                    self.assertEqual(row["tags"], {})
                    at = ("--coord", f"{node.host}:{node.port}", "--state-dir", self.folders.state)
                    seen = {**node.env, "P2P_STATE_DIR": str(self.folders.state)}
                    for command in (("status", *at[:2]), ("doctor", *at)):
                        _, out, err = run_program(self.folders, *command, env=seen)
                        self.assertIn(f"{other.id} is degraded: not the JWT_SECRET_KEY of {node.id}", out + err)
                second.stop()
                self.wait_status(first, second, "left")


if __name__ == "__main__":
    harness.main()

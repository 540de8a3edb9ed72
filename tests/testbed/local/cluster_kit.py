"""Nodes that share one state directory, as those of one user do: they need no flag but the seed address."""

import json
import signal
import unittest

from testbed.local.node import Folders, Node
from testbed.wire import LOOP, until

# Deaths are known in about a second.
QUICK = {
    "P2P_GOSSIP_PROBE_INTERVAL": "250ms",
    "P2P_GOSSIP_PROBE_TIMEOUT": "100ms",
    "P2P_GOSSIP_SPREAD_INTERVAL": "50ms",
}


class ClusterCase(unittest.TestCase):
    env = {}

    def setUp(self):
        self.folders = Folders()
        self.addCleanup(self.folders.close)

    def coordinator(self, *args, port=0, **more):
        return self.started("coordinator", args, port, **more)

    def worker(self, *coordinators, args=(), port=0, **more):
        seeds = [word for one in coordinators for word in ("--coord", f"{LOOP}:{getattr(one, 'port', one)}")]
        return self.started("worker", [*seeds, *args], port, **more)

    def started(self, role, args, port, env=None, **more):
        node = Node(role, folders=self.folders, args=args, port=port, env={**self.env, **(env or {})}, **more)
        self.addCleanup(node.close)
        return node

    @staticmethod
    def kill(node):
        node.signal(signal.SIGKILL)
        node.wait()

    def peers_file(self, node):
        return self.folders.state / "nodes" / str(node.port) / "peers.json"

    def wait_remembers(self, node, other):
        def there():
            file = self.peers_file(node)
            return file.exists() and f"{LOOP}:{other.port}" in json.loads(file.read_text())["peers"]

        until(there, f"{node.id} remembers {other.id}", 30)

    @staticmethod
    def rows(node):
        return {row["node_id"]: row for row in node.get("/cluster/nodes").json["nodes"]}

    def status_of(self, node, other):
        return self.rows(node).get(other.id, {}).get("status")

    def wait_status(self, node, other, wanted, seconds=60):
        until(
            lambda: self.status_of(node, other) == wanted,
            lambda: f"{other.id} is {wanted}\n{self.rows(node)}",
            seconds,
        )

    def wait_all_see(self, nodes, count=None):
        wanted = count or len(nodes)
        for node in nodes:
            until(
                lambda node=node: node.request("GET", "/health").json["active_nodes"] == wanted,
                lambda node=node: f"{node.id} sees {wanted}\n{node.log()[-3000:]}",
                60,
            )

"""Whole nodes in a World of network namespaces. A node takes no address but loopback, so each has one of 127.77.0.0/24, which
the kernel lets out of a namespace when it is told to (route_localnet)."""

import contextlib
import http.client
import shutil

from testbed.local.node import Folders, Node
from testbed.network.bridge import IP, done, inside
from testbed.network.world import World
from testbed.wire import exchange, until


class NodeThere(Node):
    def __init__(self, space, role, **more):
        self.space = space
        super().__init__(role, **more)

    def start(self):
        with inside(self.space):
            super().start()

    def connection(self, timeout=30):
        connection = http.client.HTTPConnection(self.host, self.port, timeout=timeout)
        with inside(self.space):
            connection.connect()
        return connection

    def request(self, method, path, body=None, token=None, headers=None, timeout=30):
        with contextlib.closing(self.connection(timeout)) as connection:
            return exchange(connection, method, path, body, token, headers)


class NodeWorld(World):
    """Node 0 is the coordinator. `services`: for each node {name: text of main.cpp}."""

    def __init__(self, services, env):
        self.services, self.env = services, env
        self.folders = Folders()
        super().__init__(len(services))

    @staticmethod
    def address(i):
        return f"127.77.0.{i + 1}"

    def plug(self, i):
        super().plug(i)
        space = f"{self.prefix}{i}"
        done(IP, "netns", "exec", space, "sh", "-c", "echo 1 > /proc/sys/net/ipv4/conf/all/route_localnet")
        # Else all of 127.0.0.0/8 is this namespace's own.
        done(IP, "-n", space, "addr", "del", "127.0.0.1/8", "dev", "lo")
        done(IP, "-n", space, "addr", "add", "127.0.0.1/32", "dev", "lo")

    def begin(self, i, ahead, settings):
        """They share a state directory, as nodes of one user do, so each has a port of its own."""
        place = self.folders.path / f"services{i}"
        for name, text in self.services[i].items():
            (place / name).mkdir(parents=True)
            (place / name / "main.cpp").write_text(text)
        place.mkdir(exist_ok=True)
        args = ["--state-dir", self.folders.state, "--services-dir", place, "--address", self.address(i)]
        if i:
            args += ["--coord", f"{self.address(0)}:{self.nodes[0].port}"]
        role = "worker" if i else "coordinator"
        self.nodes.append(NodeThere(f"{self.prefix}{i}", role, args=args, flags=False, folders=self.folders, env=self.env,
                                    port=8001 + i, host=self.address(i), verbose=False))
        for name in self.services[i]:
            self.nodes[i].wait_service(name, lambda entry: entry["status"] == "running", 120)

    def close(self):
        super().close()
        shutil.rmtree(self.folders.path, ignore_errors=True)

    def row(self, watcher, other):
        """The row of `other` in the list of `watcher`."""
        rows = self.nodes[watcher].get("/cluster/nodes").json["nodes"]
        return next((row for row in rows if row["node_id"] == self.nodes[other].id), {})

    def wait_status(self, watcher, other, wanted, seconds=60):
        until(lambda: self.row(watcher, other).get("status") == wanted, lambda: f"{other} is {wanted} for {watcher}", seconds)

    def whole(self, seconds=120):
        for node in self.nodes:
            until(lambda node=node: node.request("GET", "/health").json["active_nodes"] == len(self.nodes),
                  lambda node=node: f"{node.id} sees all: {node.get('/cluster/nodes').json}", seconds)

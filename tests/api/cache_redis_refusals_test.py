"""What a Redis refuses is told with its fix and shown while it lasts: users without rights, replicas, full servers.
And what is no failure: connections that it closes, long results, a Redis Cluster."""

import contextlib
import itertools
import re
import socket
import subprocess
import threading
import unittest

from redis_case import RedisCase
from testbed.local.node import PROGRAM
from testbed.local.redis import Redis
from testbed.wire import LOOP, free_ports, until


class Refusals(RedisCase):
    settings = "--user cacher on >geheim ~p2p:* resetchannels +@all -@dangerous".split()

    def trouble(self, node, **labels):
        """What the status says, if the metrics say it too."""
        text = node.get("/cluster/status").json["cache"]["redis"]["trouble"] or ""
        return text if node.metric("p2p_redis_trouble", **labels) == 1 else ""

    def well(self, node):
        return node.get("/cluster/status").json["cache"]["redis"]["trouble"] is None

    def test_a_user_without_channels_is_told_how_to_allow_them(self):
        url = f"redis://cacher:geheim@{LOOP}:{self.redis.port}"
        node = self.node(url=url)
        text = until(lambda: self.trouble(node, use="subscribe", error="NOPERM"), "it is told")
        self.assertRegex(text, r"cannot be received through Redis[^:]*: NOPERM")
        self.assertIn("&p2p:*", text)
        self.assertIn("NOPERM", node.request("GET", "/readyz?verbose").body.decode())
        self.assertEqual(node.log().count("cannot reach this node directly: NOPERM"), 1)
        self.assertEqual(node.metric("p2p_redis_up"), 1)
        until(lambda: self.trouble(node, use="publish", error="NOPERM"), "it is known before it is needed")
        doctor = [str(PROGRAM), "doctor", "--coord", f"{LOOP}:{node.port}", "--state-dir", str(self.folders.state)]
        env = {"PATH": "/usr/bin:/bin", "HOME": str(self.folders.path), "REDIS_URL": f"redis://{LOOP}:1"}
        told = subprocess.run(doctor, env=env, capture_output=True, text=True, timeout=60, check=False).stdout
        self.assertRegex(told, r"warn +redis .* cannot be sent .*NOPERM.* cannot be received .*: NOPERM")
        self.assertIn(self.redis.url, told, "the node's own, not that of this shell")
        self.redis.ask("ACL", "SETUSER", "cacher", "&p2p:*")
        until(lambda: self.well(node), "it is over")

    def test_a_missing_password_is_shown_until_there_is_one(self):
        self.redis.ask("CONFIG", "SET", "requirepass", "geheim")
        node = self.node()
        text = until(lambda: self.trouble(node, use="connect", error="NOAUTH"), "it is told")
        self.assertIn("set REDIS_URL=redis://:PASSWORD@HOST", text)
        self.assertEqual(node.log().count("cannot be used"), 1)
        with socket.create_connection((LOOP, self.redis.port), 10) as connection:
            connection.sendall(b"AUTH geheim\r\nCONFIG SET requirepass ''\r\n")
            until(lambda: self.well(node), "it is over")

    def test_a_redis_that_loads_its_data_is_used_afterwards(self):
        for number in range(2000):
            self.redis.ask("SET", f"key {number}", "x" * 2000)
        self.redis.ask("SAVE")
        self.redis.kill()
        slow = "--dbfilename dump.rdb --key-load-delay 2000 --loading-process-events-interval-bytes 1024"
        self.redis.settings += tuple(slow.split())
        self.redis.start()
        node = self.node()
        self.assertIn("as soon as", until(lambda: self.trouble(node, use="connect", error="LOADING"), "it is told"))
        self.up(node)
        self.assertTrue(self.well(node))

    def test_a_full_redis_is_shown_until_there_is_room(self):
        node = self.node()
        self.up(node)
        self.redis.ask("CONFIG", "SET", "maxmemory", "1")
        node.call("counted/get")
        text = until(lambda: self.trouble(node, use="write", error="OOM"), "it is told")
        self.assertIn("raise maxmemory", text)
        self.redis.ask("CONFIG", "SET", "maxmemory", "0")
        until(lambda: self.well(node), "it is over, without a call")

    def test_after_a_failover_the_new_master_is_used(self):
        replica = self.folders.path / "other"
        replica.mkdir()
        master = Redis(replica)
        self.addCleanup(master.kill)
        target = [self.redis.port]
        with socket.create_server((LOOP, 0)) as server:
            threading.Thread(target=forward_all, args=(server, target), daemon=True).start()
            node = self.node(url=f"redis://{LOOP}:{server.getsockname()[1]}")
            self.up(node)
            node.call("counted/get", {"key": "before"})
            until(self.results, "it is stored")
            target[0] = master.port
            self.redis.ask("REPLICAOF", LOOP, master.port)
            keys = map(str, itertools.count())
            until(lambda: node.call("counted/get", {"key": next(keys)}) and master.keys("p2p:*counted/get*"),
                  "the new master is used", strict=True)
            until(lambda: self.well(node), "all is well")

    def test_a_replica_and_a_sentinel_are_told_what_to_use_instead(self):
        silent = socket.create_server((LOOP, 0))  # a master that never responds
        self.addCleanup(silent.close)
        self.redis.ask("REPLICAOF", LOOP, silent.getsockname()[1])
        node = self.node()
        self.assertIn("the address of the master", until(lambda: self.trouble(node, use="write"), "it is told"))
        (port,) = free_ports(1)
        file = self.folders.path / "sentinel.conf"
        file.write_text(f"port {port}\nbind {LOOP}\nsentinel monitor mymaster {LOOP} {self.redis.port} 1\n")
        sentinel = subprocess.Popen(["redis-server", str(file), "--sentinel"], stdout=subprocess.DEVNULL)
        self.addCleanup(sentinel.wait)
        self.addCleanup(sentinel.kill)
        node = self.node(url=f"redis://{LOOP}:{port}")
        self.assertIn("Sentinel", until(lambda: self.trouble(node, use="read"), "it is told"))


class NoFailures(RedisCase):
    settings = ("--timeout", "1")

    def test_a_connection_that_redis_closes_is_renewed_without_a_word(self):
        node = self.node()
        self.up(node)
        node.post("/admin/cache/invalidate", {"method": "counted/get"})
        keys = map(str, itertools.count())
        until(lambda: node.call("counted/get", {"key": next(keys)}) and self.results(), "Redis has the invalidation",
              strict=True)
        since = self.results()[0].rpartition(":")[0] + ":since"
        stamp = self.redis.ask("GET", since)
        clients = lambda: {line.split()[0] for line in self.redis.ask("CLIENT", "LIST").decode().splitlines()
                           if not re.search("cmd=(subscribe|ping|client)", line)}
        for _ in range(2):
            known, before = clients(), len(self.results())
            until(lambda known=known: known.isdisjoint(clients()), "it was closed")
            node.call("counted/get", {"key": next(keys)})
            until(lambda before=before: len(self.results()) > before, "the next result is stored")
        self.assertEqual(self.redis.ask("GET", since), stamp, "nothing was invalidated for it")
        self.assertEqual((node.metric("p2p_redis_up"), node.metric("p2p_redis_lost_total")), (1, 0))
        self.assertNotRegex(node.log(), "(not|no longer) reachable")

    def test_a_password_that_redis_does_not_need_does_no_harm(self):
        node = self.node(url=f"redis://geheim@{LOOP}:{self.redis.port}?db=1&socket_timeout=5")
        self.up(node)
        node.wait_log("options without effect here: socket_timeout")
        self.assertNotIn("geheim", node.log())
        node.call("counted/get")
        until(lambda: "db1" in self.redis.ask("INFO", "keyspace").decode(), "it is in database 1")

    def test_a_result_with_a_long_text_is_read_back(self):
        (port,) = free_ports(1)
        node = self.node(port=port)
        self.up(node)
        params = {"size": 1_000_000, "letter": "\x01"}  # six letters each in JSON
        node.call("counted/large", params)
        until(lambda: self.results("counted/large"), "it is stored")
        node.stop()
        node = self.node(port=port)
        self.up(node)
        self.assertEqual(node.rpc("counted/large", params).headers["x-p2p-path"], "cache")
        self.assertEqual(node.metric("p2p_redis_lost_total"), 0)


class Cluster(RedisCase):
    """Three servers with a third of the slots each."""

    def setUp(self):
        super().setUp()
        self.servers = []
        for number in range(3):
            folder = self.folders.path / f"redis-{number}"
            folder.mkdir()
            (bus,) = free_ports(1)
            server = Redis(folder, "--cluster-enabled", "yes", "--cluster-port", bus, "--cluster-node-timeout", 2000)
            self.addCleanup(server.kill)
            server.bus = bus
            server.ask("CLUSTER", "SET-CONFIG-EPOCH", number + 1)
            server.ask("CLUSTER", "ADDSLOTSRANGE", number * 5461, 16383 if number == 2 else number * 5461 + 5460)
            self.servers.append(server)
        for server in self.servers[1:]:
            server.ask("CLUSTER", "MEET", LOOP, self.servers[0].port, self.servers[0].bus)
        until(lambda: all(b"cluster_state:ok" in server.ask("CLUSTER", "INFO") and
                          b"cluster_known_nodes:3" in server.ask("CLUSTER", "INFO") for server in self.servers),
              "they are a cluster", 60)

    def stored(self, method):
        """The servers with results of this method."""
        return [server for server in self.servers
                if any(not key.endswith(("since", ":run")) for key in server.keys(f"p2p:*:counted/{method}:*"))]

    def test_each_method_uses_the_server_that_has_its_keys(self):
        (port,) = free_ports(1)
        url = self.servers[0].url
        node = self.node(url=url, port=port)
        self.up(node)
        methods, params = ("get", "shared", "large", "here"), {"large": {"size": 5}}
        for method in methods:
            node.call(f"counted/{method}", params.get(method, {}))
            until(lambda method=method: len(self.stored(method)) == 1, f"{method} is stored")
        node.stop()
        node = self.node(url=url, port=port)
        self.up(node)
        for method in methods:
            answer = node.rpc(f"counted/{method}", params.get(method, {}))
            self.assertEqual((method, answer.headers["x-p2p-path"]), (method, "cache"))
        self.assertIsNone(node.get("/cluster/status").json["cache"]["redis"]["trouble"])
        node.call("counted/sell")
        self.assertEqual(node.rpc("counted/get").headers["x-p2p-path"], "local")

    def test_the_successor_of_a_dead_server_is_used(self):
        seed = self.node(url=self.servers[0].url)
        self.up(seed)
        seed.call("counted/shared")
        until(lambda: self.stored("shared"), "it is stored")
        (master,) = self.stored("shared")
        node = self.node(url=master.url)  # the server that dies is the only one that it was told
        self.up(node)
        folder = self.folders.path / "redis-replica"
        folder.mkdir()
        (bus,) = free_ports(1)
        replica = Redis(folder, "--cluster-enabled", "yes", "--cluster-port", bus)
        self.addCleanup(replica.kill)
        replica.ask("CLUSTER", "MEET", LOOP, master.port, master.bus)
        name = master.ask("CLUSTER", "MYID").decode()
        until(lambda: name in replica.ask("CLUSTER", "NODES").decode(), "they know one another")
        replica.ask("CLUSTER", "REPLICATE", name)
        until(lambda: b"master_link_status:up" in replica.ask("INFO", "replication"), "it has the data")
        self.servers = [server for server in self.servers if server is not master] + [replica]
        master.kill()
        replica.ask("CLUSTER", "FAILOVER", "TAKEOVER")
        keys = map(str, itertools.count())
        before = len(replica.keys("p2p:*:counted/shared:*"))
        until(lambda: node.call("counted/shared", {"key": next(keys)}) and
              len(replica.keys("p2p:*:counted/shared:*")) > before + 1, "the successor is used", strict=True)

    def test_a_server_that_returns_at_another_address_is_used_there_and_its_old_address_forgotten(self):
        seed = self.node(url=self.servers[0].url)
        self.up(seed)
        seed.call("counted/shared")
        until(lambda: self.stored("shared"), "it is stored")
        (moving,) = self.stored("shared")
        node = self.node(url=next(server.url for server in self.servers if server is not moving))
        self.up(node)
        node.call("counted/shared")
        trouble = lambda: node.get("/cluster/status").json["cache"]["redis"]["trouble"] or ""
        moving.kill()
        old = moving.url
        until(lambda: f"{old}, which holds some of the keys: " in trouble(), lambda: f"it is missed: {trouble()}")
        (moving.port,) = free_ports(1)
        moving.start()
        keys = map(str, itertools.count())
        until(lambda: node.call("counted/shared", {"key": next(keys)}) and self.stored("shared"), "it is used", 60, strict=True)
        until(lambda: not trouble(), trouble, 60)

    def test_a_server_that_has_left_the_cluster_but_runs_on_is_not_used(self):
        seed = self.node(url=self.servers[0].url)
        self.up(seed)
        seed.call("counted/shared")
        until(lambda: self.stored("shared"), "it is stored")
        (leaving,) = self.stored("shared")
        first, heir = others = [server for server in self.servers if server is not leaving]
        node = self.node(url=first.url)
        self.up(node)
        node.call("counted/shared")
        name, number = leaving.ask("CLUSTER", "MYID").decode(), self.servers.index(leaving)
        for server in others:
            server.ask("CLUSTER", "FORGET", name)
        leaving.ask("FLUSHALL")
        leaving.ask("CLUSTER", "RESET")
        heir.ask("CLUSTER", "ADDSLOTSRANGE", number * 5461, 16383 if number == 2 else number * 5461 + 5460)
        keys = map(str, itertools.count())
        until(lambda: node.call("counted/shared", {"key": next(keys)}) and self.stored("shared") == [heir], "the heir is used",
              strict=True)
        until(lambda: node.get("/cluster/status").json["cache"]["redis"]["trouble"] is None, "all is well")

    def test_keys_that_move_to_another_server_are_followed(self):
        node = self.node(url=self.servers[0].url)
        self.up(node)
        node.call("counted/get")
        until(lambda: self.stored("get"), "it is stored")
        (source,) = self.stored("get")
        target = next(server for server in self.servers if server is not source)
        (key, *_) = source.keys("p2p:*:counted/get:*")
        slot = source.ask("CLUSTER", "KEYSLOT", key)
        ids = {server: server.ask("CLUSTER", "MYID").decode() for server in self.servers}
        target.ask("CLUSTER", "SETSLOT", slot, "IMPORTING", ids[source])
        source.ask("CLUSTER", "SETSLOT", slot, "MIGRATING", ids[target])
        for old in source.keys("p2p:*:counted/get:*"):
            source.ask("DEL", old)
        node.post("/admin/cache/invalidate", {"method": "counted/get"})
        until(lambda: target.keys("p2p:*:counted/get:*:since"), "ASK is followed")
        self.assertFalse(self.stored("get"), "several keys cannot be read while they move")
        for server in (target, source):
            server.ask("CLUSTER", "SETSLOT", slot, "NODE", ids[target])
        keys = map(str, itertools.count())
        until(lambda: node.call("counted/get", {"key": next(keys)}) and self.stored("get") == [target],
              lambda: f"MOVED is followed: {node.get('/cluster/status').json['cache']} {source.ask('CLUSTER', 'NODES')}",
              strict=True)
        until(lambda: node.get("/cluster/status").json["cache"]["redis"]["trouble"] is None, "all is well")


def forward_all(server, target):
    """To the port that `target` has when a connection begins."""

    def carry(source, sink):
        with contextlib.suppress(OSError), source, sink:
            while data := source.recv(65536):
                sink.sendall(data)

    with contextlib.suppress(OSError):
        while True:
            client, _ = server.accept()
            redis = socket.create_connection((LOOP, target[0]))
            for pair in ((client, redis), (redis, client)):
                threading.Thread(target=carry, args=pair, daemon=True).start()


if __name__ == "__main__":
    unittest.main()

"""The cache in Redis: results survive a restart, and nodes share them. No fault of Redis fails a call."""

import concurrent.futures
import contextlib
import itertools
import re
import signal
import socket
import subprocess
import tempfile
import threading
import time
import unittest

from redis_case import HASTY, RedisCase
from testbed.local.cluster_kit import ClusterCase
from testbed.local.counted import COUNTED
from testbed.local.node import SANITIZED
from testbed.wire import LOOP, free_ports, until


class Shared(RedisCase):
    def test_results_survive_a_restart_if_the_code_is_unchanged(self):
        (port,) = free_ports(1)
        node = self.node(port=port)
        self.up(node)
        first = node.call("counted/get", {"key": "kept"})
        until(self.results, "it is in Redis")
        node.stop()
        again = self.node(port=port)
        self.up(again)
        answer = again.rpc("counted/get", {"key": "kept"}, query="?meta=1")
        self.assertEqual((answer.json["result"], answer.headers["x-p2p-path"]), (first, "cache"))
        self.assertEqual(again.metric("p2p_cache_requests_total", level="redis", result="hit"), 1)
        self.assertIn("[+]redis ok: " + self.redis.url, again.request("GET", "/readyz?verbose").body.decode())
        # What was made void stays so, also for a node that starts after it, and when Redis has lost the word.
        (key,) = self.results()
        since = key.rpartition(":")[0] + ":since"
        result, word = self.redis.ask("GET", key), self.redis.ask("GET", since)
        again.call("counted/sell")
        for told in (lambda: until(lambda: self.redis.ask("GET", since) != word, "Redis knows that it is void"),
                     lambda: self.redis.ask("DEL", since)):
            told()
            again.stop()
            again = self.node(port=port)
            self.up(again)
            self.assertEqual(again.rpc("counted/get", {"key": "kept"}).headers["x-p2p-path"], "local")
            self.redis.ask("SET", key, result)

    def test_results_invalidated_while_redis_was_unreachable_stay_invalid(self):
        (port,) = free_ports(1)
        node = self.node(port=port)
        self.up(node)
        node.call("counted/get", {"key": "kept"})
        until(self.results, "it is in Redis")
        node.stop()
        node = self.node(port=port, P2P_CACHE_REDIS_TIMEOUT=HASTY)
        self.redis.signal(signal.SIGSTOP)
        node.call("counted/get", {"key": "another"})
        self.up(node, 0)
        told = node.post("/admin/cache/invalidate", {"method": "counted/get", "params": {"key": "kept"}})
        self.assertEqual(told.json["success_count"], 1, told)
        self.redis.signal(signal.SIGCONT)
        self.up(node)
        keys = map(str, itertools.count())
        until(lambda: node.call("counted/get", {"key": next(keys)}) and len(self.results()) > 1,
              "it has the word, and keeps results again", strict=True)
        node.stop()
        node = self.node(port=port)
        self.up(node)
        self.assertEqual(node.rpc("counted/get", {"key": "kept"}).headers["x-p2p-path"], "local")

    def test_nodes_share_cluster_wide_results_and_run_the_method_once(self):
        first = self.node()
        others = [self.worker(first, env={"REDIS_URL": self.redis.url}) for _ in range(2)]
        nodes = [first, *others]
        for node in nodes:
            node.wait_call("counted/runs", seconds=120)
            self.up(node)
        others[0].post("/admin/services/counted/reload")  # so that they are not alike
        tokens = [node.token() for node in nodes]
        keys, answers = map(str, itertools.count()), set()

        def ask(at, params):
            body = {"method": "shared", "id": 1, "params": params}
            return nodes[at].request("POST", "/rpc/counted/shared", body, token=tokens[at]).json["result"]

        def run_once():  # a node that has to wait for Redis, as on a busy machine, does not: it may run the method too
            params = {"key": next(keys), "pause": 300}
            with concurrent.futures.ThreadPoolExecutor(9) as crowd:
                answers.clear()
                answers.update(crowd.map(lambda at: ask(at, params), [0, 1, 2] * 3))
            return params if len(answers) == 1 else None
        params = until(run_once, lambda: answers)
        told = first.post("/admin/cache/invalidate", {"method": "counted/shared"}).json
        self.assertEqual(told["success_count"], 3, told)
        self.assertNotIn(others[0].call("counted/shared", params), answers)
        for node in nodes:
            self.assertEqual(node.rpc("counted/shared", {"key": "broken"}).code, "conflict")
        until(lambda: not self.redis.keys("*:run"), "who has failed lets the others run it")

    def test_an_abandoned_lock_does_not_block_other_callers(self):
        node = self.node()
        self.up(node)
        node.call("counted/shared")
        until(lambda: self.results("counted/shared"), "it is in Redis")
        (key,) = self.results("counted/shared")
        node.post("/admin/cache/invalidate", {"service": "counted"})
        self.redis.ask("RPUSH", f"{key}:run", "whoever")
        node.call("counted/shared", timeout_ms=2000)

    def test_a_unix_socket_and_a_database_number_are_supported(self):
        node = self.node(url=f"unix://{self.redis.path}?db=3")
        self.up(node)
        node.call("counted/get")
        until(lambda: "db3" in self.redis.ask("INFO", "keyspace").decode(), "it is in database 3")


class WithPassword(RedisCase):
    rights = "~p2p:* &p2p:* +ping +select +get +mget +set +del +pexpire +publish +subscribe +asking"  # as in the guide
    settings = f"--user default off --user cacher on >ge:heim >50%/o#f@f?: {rights}".split()

    def test_the_password_is_used_and_a_wrong_one_reported(self):
        with self.assertRaisesRegex(AssertionError, "NOAUTH"):
            self.redis.ask("PING")
        right = self.node(url=f"redis://cacher:ge%3Aheim@{LOOP}:{self.redis.port}")
        self.up(right)
        right.call("counted/get")
        right.post("/admin/cache/invalidate", {"method": "counted/get", "params": {"key": "a"}})
        self.assertIsNone(right.get("/cluster/status").json["cache"]["redis"]["trouble"])
        self.assertNotIn("NOPERM", right.log())
        wrong = self.coordinator(env={"REDIS_URL": f"redis://cacher:falsch@{LOOP}:{self.redis.port}"})
        wrong.wait_log("write a % in them as %25")
        self.assertNotIn("falsch", wrong.log())
        self.assertEqual(wrong.wait_call("counted/get"), 1)
        unescaped = self.node(url=f"redis://cacher:50%/o#f@f?:@{LOOP}:{self.redis.port}")
        self.up(unescaped)
        self.assertNotIn("o#f", unescaped.log() + unescaped.request("GET", "/readyz?verbose").body.decode())


class Encrypted(RedisCase):
    """A certificate of its own, for the address and not for the name."""

    def setUp(self):
        place = tempfile.TemporaryDirectory()
        self.addCleanup(place.cleanup)
        self.certificate, key = f"{place.name}/certificate.pem", f"{place.name}/key.pem"
        words = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=test -addext"
        subprocess.run([*words.split(), f"subjectAltName=IP:{LOOP}", "-keyout", key, "-out", self.certificate], check=True,
                       capture_output=True)
        (self.port,) = free_ports(1)
        self.settings = ["--tls-port", self.port, "--tls-cert-file", self.certificate, "--tls-key-file", key,
                         "--tls-auth-clients", "no", "--requirepass", "geheim"]
        super().setUp()

    def there(self, host, **env):
        node = self.coordinator(env={"REDIS_URL": f"rediss://:geheim@{host}:{self.port}", **env})
        node.wait_call("counted/runs", seconds=120)
        return node

    def test_the_certificate_of_redis_is_verified(self):
        trusting = self.there(LOOP, P2P_CACHE_REDIS_CA=self.certificate)
        self.up(trusting)
        for number in range(20):
            trusting.call("counted/get", {"key": str(number)})
        self.assertIn(f"[+]redis ok: rediss://{LOOP}:{self.port}", trusting.request("GET", "/readyz?verbose").body.decode())
        self.assertEqual(trusting.metric("p2p_redis_up"), 1)
        for node, why in ((self.there("localhost", P2P_CACHE_REDIS_CA=self.certificate), "hostname mismatch"),
                          (self.there(LOOP), "self-signed certificate")):
            node.wait_log(why)
            node.call("counted/get")
            self.assertEqual(node.metric("p2p_redis_up"), 0)


class Trouble(RedisCase):
    """Each failure starts during calls whose results are not in memory, so that each uses Redis."""

    def setUp(self):
        super().setUp()
        self.one = self.node()
        self.up(self.one)
        self.count = 0

    def calls(self, count=50):
        """So many calls one after another, each of a key of its own: all work."""
        for _ in range(count):
            self.count += 1
            self.one.call("counted/get", {"key": f"cold {self.count}"})

    def test_calls_work_while_redis_restarts(self):
        self.calls()
        self.redis.kill()
        self.calls()
        self.up(self.one, 0)
        self.assertEqual(self.one.metric("p2p_redis_breaker_open"), 1)
        self.assertEqual(self.one.get("/cluster/status").json["cache"]["redis"]["breaker"], "open")
        self.redis.start()
        self.up(self.one)
        self.calls()
        self.assertTrue(self.redis.keys("p2p:*"))
        self.assertEqual(self.one.log().count(" is no longer reachable: "), 1, "said once")

    def test_calls_work_while_redis_hangs(self):
        self.one = self.node(P2P_CACHE_REDIS_TIMEOUT=HASTY)
        self.up(self.one)
        self.redis.signal(signal.SIGSTOP)
        asked = lambda: self.one.metric("p2p_cache_requests_total", level="redis", result="miss")
        before = asked()
        self.calls(1)
        self.assertEqual((self.one.metric("p2p_redis_breaker_open"), asked()), (1, before + 1))
        self.calls()
        self.assertEqual(asked(), before + 1, "only the first has waited for it")
        self.redis.signal(signal.SIGCONT)
        self.up(self.one)
        self.calls()

    def test_calls_work_while_redis_is_slow(self):
        with socket.create_server((LOOP, 0)) as server:
            threading.Thread(target=delay_all, args=(server, self.redis.port, 0.2), daemon=True).start()
            self.one = self.node(url=f"redis://{LOOP}:{server.getsockname()[1]}", P2P_CACHE_REDIS_TIMEOUT=HASTY)
            trouble = lambda: self.one.get("/cluster/status").json["cache"]["redis"]["trouble"] or ""
            until(lambda: "response time is above 50 ms" in trouble(), trouble)
            self.calls()
            self.assertEqual(self.one.metric("p2p_redis_up"), 0, "nobody waits for it")

    def test_calls_work_after_redis_was_flushed(self):
        first = self.one.call("counted/get", {"key": "x"})
        self.redis.ask("FLUSHALL")
        self.assertEqual(self.one.call("counted/get", {"key": "x"}), first, "memory has it still")
        self.calls()

    def test_invalid_entries_in_redis_are_ignored(self):
        (port,) = free_ports(1)
        node = self.node(port=port)
        self.up(node)
        node.call("counted/get", {"key": "mine"})
        known = lambda: [key for key in self.redis.keys(f"p2p:*counted/get*{node.id}*") if not key.endswith("since")]
        until(known, "it is in Redis")
        (key,) = known()
        right = self.redis.ask("GET", key)
        for what, lie in {
            "a forged result": right[:-1] + b"7",
            "a seal that is none": b"\0" * 32 + right[32:],
            "nothing": b"",
            "noise": b"\xff" * 5000,
            "half of it": right[: len(right) // 2],
        }.items():
            with self.subTest(what):
                node.stop()
                self.redis.ask("SET", key, lie)
                node = self.node(port=port)
                self.up(node)
                self.assertEqual(node.rpc("counted/get", {"key": "mine"}).headers["x-p2p-path"], "local")
                if lie:
                    self.assertEqual(node.metric("p2p_redis_rejected_total"), 1)
                until(lambda: self.redis.ask("GET", key) not in (lie, None), "the right one is back")
        node.stop()
        self.redis.ask("DEL", key)
        self.redis.ask("LPUSH", key, "a list")
        self.redis.ask("DEL", key.rpartition(":")[0] + ":since")
        self.redis.ask("LPUSH", key.rpartition(":")[0] + ":since", "a list")
        node = self.node(port=port)
        self.up(node)
        self.assertEqual(node.rpc("counted/get", {"key": "mine"}).headers["x-p2p-path"], "local")

    def test_calls_work_while_redis_is_full(self):
        self.redis.ask("CONFIG", "SET", "maxmemory", "1")
        self.calls()
        until(lambda: self.one.metric("p2p_redis_refused_total") > 0, "it was told")
        self.assertEqual(self.one.metric("p2p_redis_up"), 1)
        self.assertEqual(self.one.log().count("results cannot be stored: OOM"), 1, "said once")


class Liars(ClusterCase):
    """Servers that are no Redis: what they say ends the connection, and nothing else."""

    def test_a_server_that_does_not_speak_redis_is_disconnected(self):
        self.folders.supply("counted", COUNTED)
        for what, (lie, why) in {
            "another protocol": (b"HTTP/1.1 400 Bad Request\r\n\r\n", "not valid Redis protocol"),
            "answers that nobody has asked for": (b"+PONG\r\n" * 1000, "a reply without a command"),
            "an answer without an end": (b"+PONG\r\n*2\r\n$100000000\r\n" + b"x" * 20_000_000, "too large|above 50 ms"),
            "no TLS": (b"HTTP/1.1 400 Bad Request\r\n\r\n", "TLS: "),
            "an array as large as memory": (b"*134217728\r\n", "not valid Redis protocol"),
        }.items():
            scheme = "rediss" if what == "no TLS" else "redis"
            with self.subTest(what), socket.create_server((LOOP, 0)) as server:
                seen = []
                threading.Thread(target=lie_to_all, args=(server, lie, seen), daemon=True).start()
                node = self.coordinator(env={"REDIS_URL": f"{scheme}://{LOOP}:{server.getsockname()[1]}"})
                node.wait_call("counted/runs", seconds=120)
                for number in range(30):
                    node.call("counted/get", {"key": str(number)})
                until(lambda seen=seen: seen, "it was asked")
                trouble = lambda node=node: node.get("/cluster/status").json["cache"]["redis"]["trouble"]
                until(lambda: re.search(why, trouble() or ""), lambda: f"{why}: {trouble()}")
                if not SANITIZED:
                    self.assertLess(node.status_kb("VmRSS"), 400_000)
                node.close()


def delay_all(server, port, seconds):
    """Between a node and Redis: every answer comes so much later."""

    def carry(source, target, pause):
        with contextlib.suppress(OSError), source, target:
            while data := source.recv(65536):
                time.sleep(pause)
                target.sendall(data)

    with contextlib.suppress(OSError):
        while True:
            asker, _ = server.accept()
            redis = socket.create_connection((LOOP, port))
            threading.Thread(target=carry, args=(asker, redis, 0), daemon=True).start()
            threading.Thread(target=carry, args=(redis, asker, seconds), daemon=True).start()


def lie_to_all(server, lie, seen):
    with contextlib.suppress(OSError):
        while True:
            connection, _ = server.accept()
            seen.append(connection)
            threading.Thread(target=lie_to, args=(connection, lie), daemon=True).start()


def lie_to(connection, lie):
    with contextlib.suppress(OSError), connection:
        connection.recv(4096)
        connection.sendall(lie)
        while connection.recv(4096):
            pass


if __name__ == "__main__":
    unittest.main()

"""Whoever listens at the address of Redis learns no result, parameter or caller, and cannot make a node return a wrong result."""

import contextlib
import hashlib
import socket
import threading
import unittest

from redis_case import RedisCase
from testbed.local.hosts import python_service
from testbed.wire import LOOP, free_ports, until

PEOPLE = python_service("""
    @method(cache_ttl=600, cache_scope="caller")
    async def mine(self, person: str) -> str:
        return f"Salary-5400 of {person}"

    @method(cache_ttl=600, cache_scope="cluster")
    async def salary(self, person: str) -> str:
        return f"Salary-5400 of {person}"

    @method()
    async def promote(self, person: str) -> None:
        self.cache.invalidate("people/salary", {"person": person})
""")


class Secrecy(RedisCase):
    def setUp(self) -> None:
        super().setUp()
        self.folders.supply("people", PEOPLE)

    def overheard(self) -> bytearray:
        """Grows by every command that Redis receives from now on."""
        heard = bytearray()
        monitor = self.enterContext(socket.create_connection((LOOP, self.redis.port)))
        monitor.sendall(b"MONITOR\r\n")

        def listen() -> None:
            with contextlib.suppress(OSError):
                while data := monitor.recv(65536):
                    heard.extend(data)
        threading.Thread(target=listen, daemon=True).start()
        until(lambda: heard, "Redis reports its commands")
        return heard

    def test_values_keys_and_messages_show_no_result_parameter_or_caller(self) -> None:
        heard = self.overheard()
        node = self.node()
        lost = self.worker(node, env={"REDIS_URL": self.redis.url})
        self.wait_all_see([node, lost])
        node.wait_call("people/get_service_info")
        self.up(node)
        for method in ("mine", "salary"):
            node.call(f"people/{method}", {"person": "Annabel"})
            until(lambda method=method: self.results(f"people/{method}"), "it is in Redis")
        names = [key.rpartition(":")[2] for key in self.results("people/*")]
        self.assertNotIn(hashlib.sha256(b"s\x07\0\0\0Annabel").hexdigest()[:32], names, "a guess could be checked")
        self.kill(lost)
        node.call("people/promote", {"person": "Annabel"})
        until(lambda: any(b'"PUBLISH"' in line and b"people/salary" in line for line in bytes(heard).splitlines()),
              "the invalidation is published for the lost node")
        for word in (b"Salary-5400", b"Annabel"):
            self.assertNotIn(word, heard)

    def test_a_result_under_the_key_of_another_is_not_returned(self) -> None:
        (port,) = free_ports(1)
        node = self.node(port=port)
        node.wait_call("people/get_service_info")
        self.up(node)
        for person in ("Ann", "Bob"):
            node.call("people/salary", {"person": person})
        until(lambda: len(self.results("people/salary")) == 2, "both are in Redis")
        node.stop()
        keys = self.results("people/salary")
        for key, value in zip(reversed(keys), [self.redis.ask("GET", key) for key in keys]):
            self.redis.ask("SET", key, value)
        node = self.node(port=port)
        node.wait_call("people/get_service_info")
        self.up(node)
        for person in ("Ann", "Bob"):
            self.assertEqual(node.call("people/salary", {"person": person}), f"Salary-5400 of {person}")
        self.assertEqual(node.metric("p2p_redis_rejected_total"), 2)


if __name__ == "__main__":
    unittest.main()

"""Deployments of a service that stops first, while a client reads one of its streams."""

import contextlib
import http.client
import unittest
from collections.abc import Iterator

from testbed.local.hosts import python_service
from testbed.local.node import Folders, Node, main, run_program, write
from testbed.wire import LOOP, until

FEED = """
    async def initialize(self) -> None:
        self.logger.info("started version VERSION")

    @method()
    async def version(self) -> int:
        return VERSION

    @method(stream=True)
    async def where(self):
        yield self.node_id

    @method(stream=True, timeout=600)
    async def follow(self):
        while True:
            yield VERSION
            await asyncio.sleep(0.1)
"""
READER = """
    @method()
    async def read(self) -> list:
        return [item async for item in self.proxy.feed.where()]
"""


def feed(version: int, toml: str) -> dict[str, str]:
    return python_service(FEED.replace("VERSION", str(version)), toml=toml)


@contextlib.contextmanager
def open_stream(node: Node) -> Iterator[None]:
    with contextlib.closing(http.client.HTTPConnection(LOOP, node.port, timeout=30)) as connection:
        headers = {"Accept": "application/x-ndjson", "Authorization": "Bearer " + node.token()}
        connection.request("POST", "/rpc/feed/follow", headers=headers)
        with connection.getresponse() as response:
            assert response.status == 200 and response.readline()
            yield


class LongCalls(unittest.TestCase):
    def setUp(self) -> None:
        self.folders = Folders()
        self.addCleanup(self.folders.close)

    def put(self, path: str, files: dict[str, str]) -> None:
        (self.folders.path / path).mkdir(parents=True, exist_ok=True)
        for name, text in files.items():
            write(self.folders.path / path / name, text)

    def start(self, name: str, seed: Node | None = None) -> Node:
        self.put(name, {})
        args = ["--state-dir", self.folders.state, "--services-dir", self.folders.path / name, "--node-id", name]
        args += ["--coord", f"{LOOP}:{seed.port}"] if seed else []
        node = Node("worker" if seed else "coordinator", folders=self.folders, flags=False, args=args)
        self.addCleanup(node.close)
        return node

    def deploy(self, node: Node, *words: str) -> None:
        code, _, error = run_program(self.folders, "deploy", *words, "--coord", f"{LOOP}:{node.port}")
        self.assertEqual(code, 0, error)

    def test_an_exclusive_service_answers_while_its_rollout_waits_and_is_undone(self) -> None:
        node = self.start("only")
        self.put("feed", feed(1, "exclusive = true"))
        self.deploy(node, "feed", "--copies", "1", "--healthy-for", "0s")
        with open_stream(node):
            self.put("feed", feed(2, "exclusive = true"))
            self.deploy(node, "feed", "--healthy-for", "0s", "--detach")
            until(lambda: "waiting for 1 call of follow" in str(node.get("/deployments/feed").json["nodes"]), node.log)
            self.assertEqual(node.call("feed/version"), 1)
            self.assertEqual(node.get("/deployments/feed").json["copies"]["running"], 1)
            self.deploy(node, "rollback", "feed", "--detach")
            until(lambda: node.log().count("waiting for 1 call of follow") > 1, node.log)
            self.assertEqual(node.call("feed/version"), 1)
        until(lambda: node.log().count("started version 1") > 1, node.log)
        self.assertNotIn("started version 2", node.log())

    def test_new_streams_go_to_another_copy(self) -> None:
        toml = 'reload = "stop-first"\ninterchangeable = true'
        self.put("busy/feed", feed(1, toml))
        self.put("busy/reader", python_service(READER))
        self.put("free/feed", feed(1, toml))
        entry = self.start("entry")
        busy, _ = self.start("busy", entry), self.start("free", entry)
        until(lambda: all(len(node.get("/methods/feed/where").json.get("nodes", [])) == 2 for node in (entry, busy)), entry.log)
        busy.wait_call("reader/read", wanted=["busy"])
        with open_stream(busy):
            self.put("busy/feed", feed(2, toml))
            busy.wait_log("waiting for 1 call of follow")
            for _ in range(20):
                self.assertEqual(entry.call("feed/where"), ["free"])
            self.assertEqual(busy.call("feed/where"), ["free"])
            self.assertEqual(busy.call("reader/read"), ["free"])
            self.assertEqual(entry.rpc("feed/where", target="busy").code, "draining")
            self.assertEqual(entry.call("feed/version", target="busy"), 1)
        busy.wait_call("feed/version", wanted=2)
        self.assertEqual(entry.call("feed/where", target="busy"), ["busy"])


if __name__ == "__main__":
    main()

"""The threads of a Python service on a real node."""

import concurrent.futures
import shutil
import unittest

from testbed.conda import conda_program
from testbed.local.node import PROGRAM, Node
from testbed.wire import until

BOOKS = """
import asyncio, concurrent.futures, sqlite3, threading
from service_framework import BaseService, context, service_method

class Run(BaseService):
    local, gate, followers = threading.local(), threading.Event(), []
    pool = concurrent.futures.ThreadPoolExecutor(1)

    def connection(self):
        # One for each thread, as in Django.
        if not hasattr(self.local, "connection"):
            self.local.connection = sqlite3.connect(self.data_dir / "books.db", isolation_level=None)
        return self.local.connection

    async def initialize(self):
        self.connection().executescript("pragma journal_mode=wal; create table books(number)")

    @service_method(public=True)
    def add(self) -> None:
        self.connection().execute("insert into books values (1)")

    @service_method(public=True, stream=True)
    def export(self):
        self.connection().execute("begin")
        yield from range(1000)
        self.connection().execute("commit")

    @service_method(public=True)
    async def count(self) -> int:
        return self.connection().execute("select count(*) from books").fetchone()[0]

    @service_method(public=True)
    async def meet(self, count: int) -> None:
        barrier = threading.Barrier(count, timeout=10)
        await asyncio.gather(*(self.run_blocking(barrier.wait) for _ in range(count)))

    @service_method(public=True, stream=True, timeout=120)
    def follow(self):
        self.followers.append(None)
        yield self.gate.wait()

    @service_method(public=True)
    def open_gate_for(self, count: int) -> bool:
        if len(self.followers) == count:
            self.gate.set()
        return self.gate.is_set()

    @service_method(public=True)
    def user_in_own_pool(self) -> str:
        return self.pool.submit(lambda: context().caller.user).result()
"""


class BooksCase(unittest.TestCase):
    def check(self, settings):
        node = Node(services={"books": {"main.py": BOOKS, "service.toml": settings + "limits.threads = 6\n"}})
        self.addCleanup(node.close)
        node.wait_call("books/count")
        for _ in range(5):
            self.assertEqual(node.call("books/export"), list(range(1000)))
            for _ in range(4):
                node.call("books/add")
        self.assertEqual(node.call("books/count"), 20)
        node.call("books/meet", {"count": 6})
        self.assertEqual(node.call("books/user_in_own_pool"), "")


@unittest.skipUnless(shutil.which("micromamba"), "needs micromamba, to install a free-threaded Python from conda-forge")
class FreeThreaded(BooksCase):
    def test_a_generator_keeps_its_thread_and_a_thread_inherits_no_caller(self):
        python = conda_program(PROGRAM.parent, "python-freethreading", "3.14", "python3.14t")
        self.check(f'python = "{python}"\n')


class Threads(BooksCase):
    def test_a_burst_of_streams_neither_fails_nor_holds_up_other_methods(self):
        node = Node(services={"books": {"main.py": BOOKS, "service.toml": "limits.memory_mib = 128\n"}}, verbose=False)
        self.addCleanup(node.close)
        node.wait_call("books/count")
        with concurrent.futures.ThreadPoolExecutor(200) as pool:
            streams = [pool.submit(node.call, "books/follow", timeout=120) for _ in range(200)]
            until(lambda: node.call("books/open_gate_for", {"count": 200}), "all streams run", 60)
        self.assertEqual([stream.result() for stream in streams], [[True]] * 200)

    def test_the_transaction_of_a_generator_loses_no_writes_of_other_calls(self):
        self.check("")

    def test_the_settings_are_refused_for_another_language(self):
        node = Node(services={"js": {"main.js": "", "service.toml": 'nodejs = "node"\nlimits.stream_threads = 2\n'}})
        self.addCleanup(node.close)
        entry = node.wait_service("js", lambda entry: entry["status"] == "failed")
        self.assertIn("apply only to Python", entry["reason"]["message"])


if __name__ == "__main__":
    unittest.main(defaultTest="Threads")

"""Which thread runs the code of a service, and for whom."""

import pathlib
import sys
import tempfile
import textwrap
import unittest

from fake_node import Errc, FakeNode
from service_framework.testing import ServiceHarness

SOURCE = """
import asyncio, concurrent.futures, contextvars, functools, threading
from service_framework import BaseService, context, service_method

local = threading.local()  # like the connection of Django
variable = contextvars.ContextVar("variable")

def note(mark):
    return [mark, threading.current_thread().name, threading.get_native_id()]

def decorated(function):
    @functools.wraps(function)
    def wrapper(self, **arguments):
        self.notes.append(note(arguments["mark"]))
        return function(self, **arguments)
    return wrapper

class Run(BaseService):
    notes = []
    pool = concurrent.futures.ThreadPoolExecutor(1)

    @service_method(stream=True)
    @decorated
    def export(self, mark: int, to: int):
        assert not getattr(local, "is_open", False)
        local.is_open, token = True, variable.set(mark)
        try:
            for number in range(to):
                self.notes.append(note(mark))
                yield number
        finally:
            local.is_open = False
            variable.reset(token)
            self.notes.append(note(mark))

    @service_method
    def is_in_transaction(self) -> bool:
        return getattr(local, "is_open", False)

    @service_method
    async def threads_of(self, mark: int) -> int:
        return len({tuple(one) for one in self.notes if one[0] == mark})

    @service_method
    async def meet(self, count: int) -> int:
        barrier = threading.Barrier(count, timeout=10)
        await asyncio.gather(*(self.run_blocking(barrier.wait) for _ in range(count)))
        return sum(thread.name.removeprefix("service-").isdigit() for thread in threading.enumerate())

    @service_method
    def user_in_own_pool(self) -> str:
        return self.pool.submit(lambda: context().caller.user).result()
"""


class OnAHost(unittest.TestCase):
    def start(self, **welcome):
        node = self.node = FakeNode(SOURCE).__enter__()
        self.addCleanup(node.__exit__)
        node.start(**welcome)
        return node

    def export(self, mark, to):
        return self.node.ask("invoke", method="export", args={"mark": mark, "to": to})

    def wait_for_item(self, id, number):
        self.node.wait_for(lambda one: one.get("params") == {"id": id, "items": [number]})

    def test_a_generator_has_one_thread_to_itself_until_it_ends_or_is_cancelled(self):
        node = self.start(threads=1)
        ids = [self.export(mark, 100) for mark in range(10)]
        for id in ids:
            self.wait_for_item(id, 63)
        self.assertEqual([node.invoke("is_in_transaction") for _ in range(10)], [False] * 10)
        for id in ids[:5]:
            node.tell("$/credit", id=id, items=64)
            node.answer_of(id)
        for id in ids[5:]:
            node.tell("$/cancel", id=id)
            node.fails(id, Errc.cancelled)
        self.assertEqual([node.invoke("threads_of", mark=mark) for mark in range(10)], [1] * 10)

    def test_further_generators_wait_for_a_thread_and_can_be_cancelled_meanwhile(self):
        node = self.start(stream_threads=1)
        first, leaves, last = self.export(1, 100), self.export(2, 1), self.export(3, 1)
        self.wait_for_item(first, 63)
        node.tell("$/cancel", id=leaves)
        node.fails(leaves, Errc.cancelled)
        self.assertFalse(node.invoke("is_in_transaction"))
        self.assertEqual([node.invoke("threads_of", mark=mark) for mark in (2, 3)], [0, 0])
        node.tell("$/cancel", id=first)
        node.answer_of(last)

    def test_the_size_of_the_pool_can_be_set(self):
        node = self.start(threads=9)
        self.assertEqual([node.invoke("meet", count=9) for _ in range(2)], [9, 9])

    def test_a_thread_of_the_service_does_not_keep_the_caller_who_has_started_it(self):
        node = FakeNode(SOURCE, environment={"PYTHON_THREAD_INHERIT_CONTEXT": "1"}).__enter__()
        self.addCleanup(node.__exit__)
        node.start()
        for user in "root", "eve":
            self.assertEqual(node.answer_of(node.ask("invoke", method="user_in_own_pool", caller={"user": user})), "")


class InTheKit(unittest.TestCase):
    def harness(self, settings):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        pathlib.Path(folder.name, "main.py").write_text(textwrap.dedent(SOURCE))
        pathlib.Path(folder.name, "service.toml").write_text(settings)
        return ServiceHarness(folder.name)

    def test_threads_are_used_as_on_a_host(self):
        with self.harness("") as books:
            items = books.stream("export", mark=1, to=1000)
            self.assertEqual(next(items), 0)
            self.assertEqual([books.call("is_in_transaction") for _ in range(10)], [False] * 10)
            self.assertEqual(len(list(items)), 999)
            self.assertEqual(books.call("threads_of", mark=1), 1)
            self.assertEqual(books.call("user_in_own_pool"), "")

    @unittest.skipUnless(sys.version_info >= (3, 11), "this Python cannot read TOML")
    def test_the_size_of_the_pool_is_that_of_service_toml(self):
        with self.harness("limits.threads = 9") as books:
            self.assertGreaterEqual(books.call("meet", count=9), 9)


if __name__ == "__main__":
    unittest.main()

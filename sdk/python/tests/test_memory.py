"""Large results: made one after the other as the node reads them, and errors where the memory does not suffice."""

import pathlib
import re
import resource

from fake_node import Errc, FakeNode, HostCase

MIB = 1 << 20
SOURCE = """
import asyncio
from service_framework import BaseService, service_method

class Run(BaseService):
    @service_method
    async def text(self, mib: int):
        return "x" * (mib << 20)

    @service_method
    def text_of_thread(self, mib: int):
        return "x" * (mib << 20)

    @service_method
    async def gather(self, mib: int, count: int):
        self.begun = getattr(self, "begun", 0) + 1
        while self.begun < count:
            await asyncio.sleep(0)
        return "x" * (mib << 20)

    @service_method
    async def length(self, text: str) -> int:
        return len(text)

    @service_method(stream=True)
    async def texts(self, mib: int, count: int):
        for _ in range(count):
            yield "x" * (mib << 20)
"""


class Memory(HostCase):
    source = SOURCE

    def peak(self):
        """MiB that the process has used at most."""
        status = pathlib.Path(f"/proc/{self.node.process.pid}/status").read_text()
        return int(re.search(r"VmHWM:\s+(\d+)", status)[1]) / 1024

    def results(self, method, calls, **args):
        """How many of `count` calls at once got their result; the others must be told to try again."""
        asked = [self.node.ask("invoke", method=method, args=args) for _ in range(calls)]
        answers = [self.node.wait_for(lambda one, id=id: "method" not in one and one["id"] == id) for id in asked]
        for answer in answers:
            if "error" in answer:
                self.assertEqual(answer["error"]["code"], Errc.overloaded)
                self.assertEqual(answer["error"]["data"]["retry_after"], 1)
        return sum("result" in answer for answer in answers)

    def test_many_large_results_are_made_one_after_the_other(self):
        for method in ("text", "text_of_thread"):
            with self.subTest(method):
                self.assertEqual(self.results(method, 25, mib=10), 25)
                self.assertLess(self.peak(), 300)

    def test_large_items_wait_for_the_reader(self):
        id = self.node.ask("invoke", method="texts", args={"mib": 10, "count": 25})
        self.node.answer_of(id)
        self.assertEqual(len(self.node.quiet()), 25)
        self.assertLess(self.peak(), 300)

    def test_methods_that_would_end_together_continue_one_after_the_other(self):
        self.assertEqual(self.results("gather", 20, mib=10, count=20), 20)
        self.assertLess(self.peak(), 200)

    def test_without_memory_a_call_fails_and_the_process_goes_on(self):
        node = FakeNode(SOURCE).__enter__()
        self.addCleanup(node.__exit__, None, None, None)
        node.start()
        pid = node.process.pid
        with open(f"/proc/{pid}/statm") as statm:
            data = int(statm.read().split()[5]) * resource.getpagesize()
        resource.prlimit(pid, resource.RLIMIT_DATA, (data + 24 * MIB, resource.RLIM_INFINITY))

        def refused(code, method, /, **args):
            return node.fails(node.ask("invoke", method=method, args=args), code).message

        self.assertIn("limits.memory_mib", refused(Errc.method_failed, "text", mib=100))
        self.assertIn("the method ran", refused(Errc.overloaded, "text", mib=14))
        self.assertIn("enough memory", refused(Errc.overloaded, "length", text="x" * 14 * MIB))
        self.assertEqual(node.invoke("length", text="xyz"), 3)


if __name__ == "__main__":
    import unittest

    unittest.main()

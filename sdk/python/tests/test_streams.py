"""Methods with stream=True, and streams of other services."""

import unittest

from fake_node import Errc, HostCase


class Streams(HostCase):
    source = """
    import asyncio, threading
    from service_framework import BaseService, service_method

    class Run(BaseService):
        @service_method(stream=True)
        async def count(self, to: int):
            try:
                for number in range(to):
                    yield number
            finally:
                self.logger.info("closed at %d", number)

        @service_method(stream=True)
        def threads(self, times: int):
            try:
                for _ in range(times):
                    yield threading.current_thread().name.rstrip("1234")
            finally:
                self.logger.info("closed")

        @service_method(stream=True)
        def slowly(self):
            yield 1
            self.blocked.wait()
            yield 2
            raise ValueError("no more")

        blocked = threading.Event()

        @service_method
        async def unblock(self):
            self.blocked.set()

        @service_method(stream=True)
        def numbers(self, to: int):
            yield from range(to)

        @service_method(stream=True)
        def too_large(self):
            yield 1
            yield "x" * (17 << 20)
            yield 3

        @service_method(stream=True)
        async def spoil(self):
            yield 1
            yield complex(1)

        @service_method
        async def read(self, most: int) -> list:
            read = []
            async for item in self.proxy.numbers.count(to=100):
                read.append(item)
                if len(read) == most:
                    break
            return read
    """

    def begin(self, method, **args):
        return self.node.ask("invoke", method=method, args=args)

    def items(self, id, count):
        items = []
        while len(items) < count:
            params = self.node.expect("$/item")["params"]
            self.assertEqual(params["id"], id)
            items += params["items"]
        return items

    def test_items_arrive_before_the_final_null(self):
        id = self.begin("count", to=3)
        self.assertIsNone(self.node.answer_of(id))
        self.assertEqual(self.items(id, 3), [0, 1, 2])

    def test_no_more_items_are_sent_than_there_is_credit_for(self):
        id = self.begin("count", to=100)
        self.assertEqual(self.items(id, 64), list(range(64)))
        self.assertEqual(self.node.quiet(), [])
        self.node.tell("$/credit", id=id, items=30)
        self.assertEqual(self.items(id, 30), list(range(64, 94)))
        self.assertEqual(self.node.quiet(), [])
        self.node.tell("$/cancel", id=id)
        self.node.logged("closed at 94")
        self.node.fails(id, Errc.cancelled)

    def test_a_plain_generator_runs_in_a_thread(self):
        id = self.begin("threads", times=2)
        self.assertIsNone(self.node.answer_of(id))
        self.assertEqual(self.items(id, 2), ["service-stream-"] * 2)
        id = self.begin("threads", times=100)
        self.items(id, 64)
        self.node.tell("$/cancel", id=id)
        self.node.fails(id, Errc.cancelled)

    def test_an_item_of_a_plain_generator_is_sent_while_the_next_one_is_made(self):
        id = self.begin("slowly")
        self.assertEqual(self.items(id, 1), [1])
        self.node.invoke("unblock")
        self.assertEqual(self.items(id, 1), [2])
        self.assertEqual(self.node.fails(id, Errc.method_failed).message, "ValueError: no more")

    def test_a_plain_generator_stays_within_its_credit(self):
        ids = [self.begin("numbers", to=66) for _ in range(5)]
        for id in ids:
            for number in range(64):
                self.assertEqual(self.items_of(id, 1), [number])
        self.assertEqual(self.node.quiet(), [])
        for id in ids:
            self.node.tell("$/credit", id=id, items=2)
            self.assertEqual(self.items_of(id, 2), [64, 65])
            self.assertIsNone(self.node.answer_of(id))
        id = self.begin("numbers", to=64)
        self.assertIsNone(self.node.answer_of(id))
        self.assertEqual(self.items(id, 64), list(range(64)))

    def items_of(self, id, count):
        """Like `items`, while other streams run."""
        items = []
        while len(items) < count:
            one = self.node.wait_for(lambda m: m.get("method") == "$/item" and m["params"]["id"] == id)
            items += one["params"]["items"]
        return items

    def test_an_item_without_json_form_ends_the_stream(self):
        id = self.begin("spoil")
        self.assertEqual(self.items(id, 1), [1])
        self.assertEqual(self.node.fails(id, Errc.method_failed).message, "item: complex cannot be sent")

    def test_an_item_that_is_too_large_ends_the_stream_of_a_plain_generator(self):
        id = self.begin("too_large")
        self.assertEqual(self.items(id, 1), [1])
        self.node.fails(id, Errc.too_large)

    def test_the_stream_of_another_service_is_read_with_credit(self):
        id = self.begin("read", most=100)
        call = self.node.expect("call")
        self.assertTrue(call["params"]["stream"])
        self.node.tell("$/item", id=call["id"], items=list(range(64)))
        for _ in range(2):
            self.assertEqual(self.node.expect("$/credit")["params"], {"id": call["id"], "items": 32})
        self.node.tell("$/item", id=call["id"], items=[64, 65])
        self.node.send(id=call["id"], result=None)
        self.assertEqual(self.node.answer_of(id), list(range(66)))

    def test_closing_the_reader_cancels_the_stream(self):
        id = self.begin("read", most=2)
        call = self.node.expect("call")
        self.node.tell("$/item", id=call["id"], items=[1, 2, 3])
        self.assertEqual(self.node.expect("$/cancel")["params"]["id"], call["id"])
        self.assertEqual(self.node.answer_of(id), [1, 2])


if __name__ == "__main__":
    unittest.main()

import asyncio
import pathlib
import time
import unittest
from typing import Any
from unittest import mock

from service_framework import RpcError
from service_framework.testing import ServiceHarness


class Queue(unittest.TestCase):
    def setUp(self) -> None:
        self.clock = mock.patch("time.time", return_value=time.time()).start()
        self.addCleanup(mock.patch.stopall)
        self.queue = self.start()
        self.queue.call("add", items={"a": "two words"})

    def start(self, **options: Any) -> ServiceHarness:
        queue = ServiceHarness(pathlib.Path(__file__).parent, **options).start()
        self.addCleanup(queue.stop)
        return queue

    def test_an_item_that_is_added_again_keeps_its_result(self) -> None:
        for _ in range(2):
            self.queue.call("add", items={"a": "other"})
            self.queue.advance(2)
        self.assertEqual(self.queue.call("results"), {"results": {"a": {"result": 2}}, "next": None})
        self.queue.call("forget", names=["a"])
        self.assertEqual(self.queue.store, {})

    def test_unknown_outcomes_neither_repeat_work_nor_wait_for_the_deadline(self) -> None:
        for applied in (True, False):
            queue = self.start()
            queue.service.work = work = mock.AsyncMock(return_value=1)
            queue.fail_store("outcome_unknown", times=3, applied=applied)
            queue.call("add", items={"a": ""})
            queue.fail_store("outcome_unknown", times=2, applied=applied)
            queue.advance(5)
            self.assertEqual((queue.store, work.await_count), ({"done/a": {"result": 1}}, 1))

    def test_a_stalled_worker_loses_its_item_at_the_deadline(self) -> None:
        self.queue.service.work = lambda name, data: asyncio.sleep(10, "late")
        self.queue.advance(2)
        other = self.start(store=self.queue.store)
        self.assertNotIn("done/a", other.store)
        self.clock.return_value += 32
        other.advance(2)
        self.queue.advance(20)
        self.assertEqual(other.store, {"done/a": {"result": 2}})

    def fail_five_times(self) -> None:
        self.queue.service.work = work = mock.AsyncMock(side_effect=OSError("the mail server is down"))
        for _ in range(6):
            self.assertEqual(self.queue.call("failed")["items"], {})
            self.clock.return_value += 32
            self.queue.advance(2)
        self.queue.advance(10)
        self.assertEqual((work.await_count, list(self.queue.problems)), (5, ["failed"]))
        self.assertEqual(self.queue.call("failed"), {"items": {"a": "two words"}, "next": None})
        del self.queue.service.work

    def test_a_failed_item_is_kept_until_it_is_retried(self) -> None:
        self.fail_five_times()
        self.queue.call("add", items={"a": "other"})
        self.queue.call("forget", names=["a"])
        self.assertEqual(self.queue.store, {"failed/a": {"data": "two words"}})
        self.queue.call("retry", name="a")
        self.queue.advance(11)
        self.assertEqual((self.queue.store, self.queue.problems), ({"done/a": {"result": 2}}, {}))
        self.assertRaisesRegex(RpcError, "no such failed item", self.queue.call, "retry", name="a")

    def test_a_failed_item_can_be_discarded(self) -> None:
        self.fail_five_times()
        self.queue.call("discard", names=["a"])
        self.queue.advance(11)
        self.assertEqual((self.queue.store, self.queue.problems), ({}, {}))

    def test_a_full_store_refuses_items_but_finishes_those_that_it_has(self) -> None:
        store = self.queue.store
        for size in (250_000, 5000, 100, 1):
            with self.assertRaises(RpcError):
                while True:
                    store[f"other/{len(store)}"] = "x" * size
        self.assertRaisesRegex(RpcError, "32 MiB", self.queue.call, "add", items={"b": ""})
        self.queue.advance(2)
        self.assertEqual(store["done/a"], {"result": 2})

"""max_concurrency in the test kit, which runs the host's own code: a call counts until its work has ended."""

import asyncio
import concurrent.futures
import threading
import unittest

import fake_node  # noqa: F401 (puts the SDK on the path)
from service_framework import BaseService, Errc, RpcError, service_method
from service_framework.testing import ServiceHarness


class Bank(BaseService):
    SERVICE_NAME = "bank"

    async def initialize(self):
        self.balance, self.gate, self.began = 100, threading.Event(), threading.Event()
        self.pool = concurrent.futures.ThreadPoolExecutor(2, "service-bank")
        self.opened = asyncio.Event()

    async def cleanup(self):
        self.pool.shutdown()

    def pay(self):
        if self.balance >= 100:
            self.began.set()
            self.gate.wait(20)
            self.balance -= 100

    async def pay_later(self):
        if self.balance >= 100:
            self.began.set()
            await self.opened.wait()
            self.balance -= 100

    async def refuse(self):
        raise RpcError(Errc.conflict, "planned")

    @service_method
    async def open(self):
        self.gate.set()
        self.opened.set()

    @service_method(max_concurrency=1)
    def plain(self):
        self.pay()

    @service_method(max_concurrency=1)
    async def withdraw(self, how: str):
        if how == "run_blocking":
            await self.run_blocking(self.pay)
        elif how == "to_thread":
            await asyncio.to_thread(self.pay)
        elif how == "own_pool":
            await asyncio.get_running_loop().run_in_executor(self.pool, self.pay)
        elif how == "shield":
            await asyncio.shield(self.pay_later())
        elif how == "gather":
            await asyncio.gather(self.pay_later(), self.refuse(), return_exceptions=self.began.is_set())

    @service_method(max_concurrency=1)
    async def start_workers(self):
        self.workers = [asyncio.create_task(self.pay_later()), asyncio.gather(self.pay_later()), self.spawn(self.pay_later())]


class Limit(unittest.TestCase):
    def test_a_retry_waits_for_the_work_of_the_call_that_has_ended(self):
        for how in "plain", "run_blocking", "to_thread", "own_pool", "shield", "gather":
            method, arguments = ("plain", {}) if how == "plain" else ("withdraw", {"how": how})
            with self.subTest(how), ServiceHarness(Bank, job_wait=0.05) as bank:
                first = bank.begin(method, **arguments)
                self.assertTrue(bank.service.began.wait(20))
                first.cancel()
                self.assertRaises(RpcError, first.result)
                retry = bank.begin(method, **arguments)
                bank.call("open")
                retry.result()
                self.assertEqual(bank.service.balance, 0)

    def test_twice_the_limit_may_wait(self):
        with ServiceHarness(Bank) as bank:
            first, leaves, last = (bank.begin("withdraw", how="shield") for _ in range(3))
            with self.assertRaises(RpcError) as caught:
                bank.call("withdraw", how="shield")
            self.assertEqual(caught.exception.code, Errc.overloaded)
            leaves.cancel()
            bank.call("open")
            self.assertEqual([first.result(), last.result(), bank.service.balance], [None, None, 0])

    def test_tasks_that_a_method_leaves_running_on_purpose_do_not_count(self):
        with ServiceHarness(Bank) as bank:
            bank.call("start_workers")
            bank.call("start_workers")
            bank.call("open")


if __name__ == "__main__":
    unittest.main()

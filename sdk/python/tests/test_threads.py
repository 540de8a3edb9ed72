import asyncio
import threading
import unittest

import fake_node  # noqa: F401
from service_framework import Errc, RpcError
from service_framework.threads import COUNT, MOST_WAITING, Threads


class Jobs(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.threads = Threads()
        self.free = threading.Event()
        self.addCleanup(self.free.set)

    async def block_all(self):
        """Keeps all threads busy until `free` is set."""
        began = threading.Barrier(COUNT + 1)
        jobs = [self.threads.run(lambda: (began.wait(), self.free.wait())) for _ in range(COUNT)]
        await asyncio.get_running_loop().run_in_executor(None, began.wait)
        return jobs

    async def test_a_job_returns_its_result_or_raises_its_exception(self):
        self.assertEqual(await self.threads.run(max, 1, 2), 2)
        with self.assertRaises(ZeroDivisionError):
            await self.threads.run(lambda: 1 / 0)
        with self.assertRaisesRegex(RuntimeError, "StopIteration"):
            await self.threads.run(next, iter(()))

    async def test_a_job_can_be_cancelled_until_it_starts(self):
        running = await self.block_all()
        waiting = self.threads.run(self.fail, "cancelled, and runs")
        self.assertTrue(waiting.cancel())
        self.assertFalse(running[0].cancel())
        self.free.set()
        await asyncio.gather(*running)
        await self.threads.run(int)

    async def test_an_abandoned_job_does_not_block_threads_for_others(self):
        running = await self.block_all()
        for job in running:
            job.cancel()
        self.assertEqual(await self.threads.run(max, 1, 2), 2)
        self.free.set()

    async def test_the_replacement_of_an_abandoned_job_ends_with_it(self):
        threads, began = Threads(1), threading.Event()
        abandoned = threads.run(lambda: (began.set(), self.free.wait()))
        await asyncio.to_thread(began.wait)
        abandoned.cancel()
        await threads.run(int)
        self.free.set()
        await abandoned
        self.assertEqual(len(set(await asyncio.gather(*(threads.run(threading.get_ident) for _ in range(200))))), 1)

    async def test_too_many_jobs_are_refused(self):
        await self.block_all()
        jobs = [self.threads.run(int) for _ in range(MOST_WAITING)]
        with self.assertRaises(RpcError) as caught:
            self.threads.run(int)
        self.assertEqual(caught.exception.code, Errc.overloaded)
        self.free.set()
        await asyncio.gather(*jobs)


if __name__ == "__main__":
    unittest.main()

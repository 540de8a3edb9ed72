import asyncio
import unittest

import fake_node  # noqa: F401
from service_framework.eager_task import start_eagerly


class EagerTasks(unittest.IsolatedAsyncioTestCase):
    async def started(self, work):
        """The task, and the steps that it had taken when start_eagerly returned."""
        loop, steps = asyncio.get_running_loop(), []
        result = loop.create_future()
        loop.call_soon(lambda: result.set_result((start_eagerly(loop, work(steps)), list(steps))))
        return await result

    async def test_the_first_step_runs_at_once_and_inside_its_task(self):
        async def work(steps):
            steps.append(asyncio.current_task())
            await asyncio.Event().wait()

        task, steps = await self.started(work)
        self.assertEqual(steps, [task])
        task.cancel()
        with self.assertRaises(asyncio.CancelledError):
            await task

    async def test_an_error_of_the_first_step_belongs_to_the_task(self):
        async def work(steps):
            raise KeyError

        task, _ = await self.started(work)
        self.assertIsInstance(task.exception(), KeyError)

    async def test_a_task_factory_of_the_service_makes_the_task(self):
        made = []

        def factory(loop, coroutine, **options):
            made.append(asyncio.Task(coroutine, loop=loop, **options))
            return made[-1]

        asyncio.get_running_loop().set_task_factory(factory)
        task, _ = await self.started(lambda steps: asyncio.sleep(0))
        self.assertEqual(made, [task])
        await task


if __name__ == "__main__":
    unittest.main()

"""Work items shared out over nodes, which are played here: `nodes` maps each to the function that runs an item."""

import asyncio
import itertools
import unittest
from unittest import mock

from service_framework import Errc, RpcError, mapping


class Cluster:
    def __init__(self, **nodes):
        self.nodes = nodes  # that offer the method
        self.all = dict(nodes)
        self.ran = []  # node and item of each call
        self.running = self.most = 0

    async def call(self, node, item):
        self.ran.append((node, item))
        self.running += 1
        self.most = max(self.most, self.running)
        try:
            result = await self.all[node](item)
        finally:
            self.running -= 1
        return {"result": result, "outcome": "failed" if result == "bad" else "ok"}

    async def explain(self, **report):
        return {"candidates": [{"node_id": node} for node in self.nodes]}

    def map(self, items, ordered=True, per_node=2, idempotent=False):
        return mapping.Mapping("a/b", self.call, self.explain, per_node, idempotent).results(items, ordered)


async def double(item):
    await asyncio.sleep(0)
    return item * 2


async def never(item):
    await asyncio.Event().wait()


def fails(code, **data):
    async def run(item):
        raise RpcError(code, "no", data)

    return run


class Mapping(unittest.IsolatedAsyncioTestCase):
    async def test_results_come_in_the_order_of_the_items(self):
        later = asyncio.Event()

        async def wait(item):
            await later.wait()
            return item

        async def release(item):
            later.set()
            return item

        cluster = Cluster(slow=wait, quick=release)
        answers = [one async for one in cluster.map(range(9), per_node=1)]
        self.assertEqual([(one.index, one.result) for one in answers], [(i, i) for i in range(9)])
        self.assertEqual({one.node_id for one in answers}, {"slow", "quick"})

    async def test_or_as_they_come_and_a_slow_node_keeps_no_more_than_its_share(self):
        cluster = Cluster(slow=never, quick=double)
        results = cluster.map(itertools.count(), ordered=False)
        first = [await results.__anext__() for _ in range(100)]
        self.assertEqual({one.node_id for one in first}, {"quick"})
        self.assertEqual([node for node, _ in cluster.ran].count("slow"), 2)
        await results.aclose()
        self.assertEqual(cluster.running, 0, "the end of the iteration cancels what runs")

    async def test_an_endless_stream_is_read_only_as_far_as_there_is_room(self):
        taken = itertools.count()

        async def items():
            while True:
                yield next(taken)

        results = Cluster(a=double).map(items())
        for _ in range(300):
            await results.__anext__()
        self.assertLess(next(taken), 300 + mapping.MOST_UNREAD + 4)
        await results.aclose()

    async def test_a_failed_item_is_repeated_on_another_node_only_if_that_is_safe(self):
        for failing, idempotent, runs in [
            (fails(Errc.method_failed), False, 1),
            (fails(Errc.method_failed), True, 2),
            (fails(Errc.node_unreachable, sent=False), False, 2),
            (fails(Errc.invalid_params), True, 1),
        ]:
            cluster = Cluster(bad=failing, good=double)
            [one] = [one async for one in cluster.map([4], idempotent=idempotent)]
            self.assertEqual(len(cluster.ran), runs)
            self.assertEqual((one.success, one.result), (True, 8) if runs == 2 else (False, None))

    async def test_a_result_that_means_failure_is_one(self):
        async def bad(item):
            return "bad"

        cluster = Cluster(a=bad, b=bad)
        [one] = [one async for one in cluster.map([1], idempotent=True)]
        self.assertEqual((one.success, one.result, one.error.message), (False, "bad", "a/b reported a failure"))
        self.assertEqual([node for node, _ in cluster.ran], ["a", "b"], "each node was tried once")

    async def test_a_node_that_takes_no_calls_gets_the_item_later(self):
        answers = iter([fails(Errc.overloaded), double])

        async def busy_at_first(item):
            return await next(answers)(item)

        with mock.patch.object(mapping, "PAUSE", 0.01):
            [one] = [one async for one in Cluster(a=busy_at_first).map([3])]
        self.assertEqual(one.result, 6)

    async def test_nodes_that_join_are_used_and_nodes_that_leave_are_not(self):
        cluster = Cluster(old=double)
        with mock.patch.object(mapping, "LOOK_UP_AFTER", 0.001):
            async for one in cluster.map(itertools.count()):
                if one.index == 10:
                    cluster.nodes["new"] = cluster.all["new"] = double
                if one.node_id == "new" and "old" in cluster.nodes:
                    left = one.index
                    del cluster.nodes["old"]
                if "old" not in cluster.nodes and one.index > left + 200:
                    self.assertEqual(one.node_id, "new")
                    break

    async def test_errors_of_the_whole(self):
        with self.assertRaisesRegex(RpcError, "no node offers a/b"):
            await Cluster().map([1]).__anext__()

        def items():
            yield 1
            raise OSError("unreadable")

        results = Cluster(a=double).map(items())
        self.assertEqual((await results.__anext__()).result, 2)
        with self.assertRaisesRegex(OSError, "unreadable"):
            await results.__anext__()


if __name__ == "__main__":
    unittest.main()

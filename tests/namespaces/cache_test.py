"""Invalidations reach a node without a link through Redis, and without Redis when the link is back.

Needs root and nft; without them it is skipped."""

import unittest

from testbed.local import node as harness
from testbed.local.cluster_kit import QUICK
from testbed.local.counted import COUNTED
from testbed.local.redis import Redis
from testbed.network.bridge import why_not
from testbed.network.node_world import NodeWorld
from testbed.wire import until

WHY_NOT = why_not(with_rules=True)


@unittest.skipIf(WHY_NOT, WHY_NOT)
class Cut(unittest.TestCase):
    def cut_world(self, url):
        """Two nodes that no longer reach one another; the second one keeps a result."""
        world = NodeWorld([{"counted": COUNTED}, {"counted": COUNTED}], QUICK | {"REDIS_URL": url})
        self.addCleanup(world.close)
        world.whole()
        other = world.nodes[1]
        until(lambda: not url or other.metric("p2p_redis_up") == 1, "Redis is there")
        first = other.call("counted/get")
        self.assertEqual(other.call("counted/get"), first)
        world.cut([0], [1])
        return world, other, first

    def test_invalidations_cross_a_partition_through_redis(self):
        folders = harness.Folders()
        self.addCleanup(folders.close)
        redis = Redis(folders.path)
        self.addCleanup(redis.kill)
        world, other, first = self.cut_world(f"unix://{redis.path}")
        world.nodes[0].call("counted/sell")
        until(lambda: other.call("counted/get") > first, "it runs again", 20, strict=True)

    def test_without_redis_an_invalidation_arrives_after_the_partition(self):
        world, other, first = self.cut_world("")
        world.wait_status(0, 1, "dead")
        world.nodes[0].call("counted/sell")
        self.assertEqual(other.call("counted/get"), first, "it cannot know")
        world.rule()
        until(lambda: other.call("counted/get") > first, "it runs again", 60, strict=True)


if __name__ == "__main__":
    harness.main()

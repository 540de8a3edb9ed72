"""A Redis for each test, and nodes that cache results in it."""

from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.local.counted import COUNTED
from testbed.local.redis import Redis
from testbed.wire import until

HASTY = "50ms"  # what it is without a setting


class RedisCase(ClusterCase):
    env = {**QUICK, "P2P_CACHE_REDIS_TIMEOUT": "10s"}  # a busy machine may keep Redis waiting, too
    settings = ()

    def setUp(self):
        super().setUp()
        self.redis = Redis(self.folders.path, *self.settings)
        self.addCleanup(self.redis.kill)
        self.folders.supply("counted", COUNTED)

    def node(self, url=None, port=0, **env):
        node = self.coordinator(port=port, env={"REDIS_URL": url or self.redis.url, **env})
        node.wait_call("counted/runs", seconds=120)
        return node

    def results(self, of="counted/get"):
        return [key for key in self.redis.keys(f"p2p:*:{of}:*") if not key.endswith((":since", ":run"))]

    def up(self, node, wanted=1):
        until(lambda: node.metric("p2p_redis_up") == wanted, f"Redis is known to be {'there' if wanted else 'gone'}", 10)

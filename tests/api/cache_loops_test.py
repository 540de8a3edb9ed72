"""Cached results on a node with several loops, which share one memory. ThreadSanitizer runs it as well."""

import concurrent.futures
import unittest

from testbed.local.counted import COUNTED
from testbed.local.node import NodeCase


class Bounded(NodeCase):
    services = {"counted": COUNTED}
    options = {"env": {"REDIS_URL": "", "P2P_CACHE_MEMORY": "1MiB", "P2P_CACHE_MAX_ENTRY": "200KiB"}, "args": ["--threads", "3"]}

    def test_memory_is_limited_and_the_least_recently_used_result_evicted(self):
        self.node.wait_call("counted/runs")
        for size in range(100_000, 100_030):
            self.node.call("counted/large", {"size": size})
        self.assertLessEqual(self.node.metric("p2p_cache_bytes"), 1024 * 1024)
        self.assertGreater(self.node.metric("p2p_cache_evictions_total"), 0)
        self.assertEqual(self.node.rpc("counted/large", {"size": 100_029}).headers["x-p2p-path"], "cache")
        self.assertEqual(self.node.rpc("counted/large", {"size": 100_000}).headers["x-p2p-path"], "local")

    def test_side_loops_return_cached_results_and_the_main_loop_runs_methods_once(self):
        self.node.wait_call("counted/runs")
        token = self.node.token()
        for method in ("get", "here"):
            def one(number, method=method):
                body = {"method": method, "id": 1}
                answer = self.node.request("POST", f"/rpc/counted/{method}", body, token=token)
                return answer.json["result"]
            with concurrent.futures.ThreadPoolExecutor(16) as crowd:
                self.assertEqual(len(set(crowd.map(one, range(300)))), 1, method)


if __name__ == "__main__":
    unittest.main()

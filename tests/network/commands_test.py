"""What works between nodes of one machine works between machines: calls, streams, logs, traces, drains, caches."""

import json
import unittest

from testbed.local.counted import COUNTED
from testbed.network.machines import NetworkCase, cluster
from testbed.wire import until

FLOW = """#include <p2p/service.hpp>
using namespace p2p;
class Run : public BaseService {
 public:
  SERVICE_METHOD(count, (to), stream = true, public = true, role = "viewer");
  Stream<int> count(int to) {
    for (int i = 1; i <= to; ++i) co_yield i;
  }
};
EXPORT_SERVICE(Run)
"""


class Commands(NetworkCase):
    @classmethod
    def setUpClass(cls):
        cls.net = cls.enterClassContext(cluster("web1", "web2", services={"counted": COUNTED, "flow": FLOW}))
        cls.first, cls.second = cls.net["web1"], cls.net["web2"]

    def test_streams(self):
        lines = self.first.run("call", "flow.count", "to=1000", "--target", "web2", "-o", "ndjson").split()
        self.assertEqual([json.loads(line) for line in lines], list(range(1, 1001)))

    def test_logs(self):
        self.assertIn("web1", self.first.run("logs", "--node", "web1", "--tail", "50"))
        self.assertIn("joined through", self.second.run("logs", "--node", "web2", "--tail", "200"))

    def test_a_trace_has_the_spans_of_both_machines(self):
        self.second.run("call", "flow.count", "to=1", "--target", "web1")
        rows = self.second.json("trace")["traces"]
        trace = next(row["trace_id"] for row in rows if row.get("method") == "flow/count")
        self.assertIn("web1", self.second.run("trace", trace))

    def test_broadcast(self):
        rows = self.second.json("broadcast", "counted.runs", "--include-self")["results"]
        self.assertEqual(sorted(row["node_id"] for row in rows if row["success"]), ["web1", "web2"])

    def test_a_cached_result_is_removed_on_all(self):
        get = lambda: json.loads(self.second.run("call", "counted.get", "--target", "web2"))  # noqa: E731
        before = get()
        self.assertEqual(get(), before)
        self.first.run("cache", "invalidate", "counted.get", "-y")
        until(lambda: get() > before, "it runs again", 20)

    def test_the_coordinator_drains_a_worker(self):
        self.first.run("drain", "web2", "-y")
        until(lambda: "draining" in self.first.run("nodes"), lambda: self.first.run("nodes"), 20)
        self.first.run("resume", "web2")
        self.first.wait_nodes("web1", "web2")

    def test_a_worker_gives_no_orders_to_others(self):
        self.assertIn("send it to the coordinator", self.second.run("drain", "web1", "-y", code=3))


if __name__ == "__main__":
    unittest.main(verbosity=2)

"""Calls avoid a broken copy of a service, and health never refuses one."""

from health_kit import QUICK_CHECKS, UNHEALTHY, HealthCase
from testbed.local import node as harness
from testbed.local.hosts import python_service
from testbed.wire import until

INTERCHANGEABLE = "interchangeable = true\n"
CPP = """#include <unistd.h>
#include <p2p/service.hpp>
using namespace p2p;
class Run : public BaseService {
 public:
  Task<> initialize() override {
    flag_ = data_dir() + "/broken";
    co_return;
  }
  SERVICE_METHOD(price, (), public = true, role = "viewer", idempotent = true, threadsafe = true);
  Task<std::string> price() {
    if (access(flag_.c_str(), F_OK) == 0) throw Error(Errc::method_failed, "the database is gone");
    co_await sleep(2_ms);
    co_return std::string(node_id());
  }
  std::string flag_;
};
EXPORT_SERVICE(Run)
"""
READER = """
    @method()
    async def read(self) -> list:
        return [item async for item in self.proxy.shop.stock()]
"""


class Routing(HealthCase):
    def assert_answered(self, least, node, **more):
        answered = self.answers(node, 1000, **more)[self.good.id]
        print(f"{self.id()}: {answered} of 1000 through {node.id}")
        self.assertGreaterEqual(answered, least)

    def wait_skipped(self, node):
        """A copy whose first call was slow gets only trials, so its rate falls slowly."""
        until(lambda: self.answers(node, 50) and self.skipped(node) == {self.bad.id: "failing"}, "it is skipped", 90)

    def test_a_broken_copy_is_avoided_and_shown_until_it_is_repaired(self):
        self.start(QUICK_CHECKS)
        self.file(self.bad, "broken").touch()
        self.assert_answered(980, self.entry)
        self.wait_skipped(self.entry)  # although its check passes
        self.answers(self.entry, 30, params={"number": "x"}, target=self.good.id)
        self.assertEqual(self.skipped(self.entry), {self.bad.id: "failing"}, "bad input for a named node steers nothing")
        self.assertRegex(self.cli("status")[1], r"on 3 of 3 nodes: \d{4,} calls, \d\d errors")
        self.wait_listed(f"shop on {self.bad.id}: the method price keeps failing", "warning")
        self.assertEqual(self.answers(self.bad, 30), {None: 30}, "local calls stay")
        self.wait_listed("fails nearly all of its calls")
        self.file(self.bad, "broken").unlink()
        until(lambda: self.answers(self.entry, 100)[self.bad.id] > 0, "the repaired copy is used", 30)

    def test_a_reload_resets_the_rate(self):
        self.start()
        self.file(self.bad, "broken").touch()
        self.wait_skipped(self.entry)
        self.assertEqual(self.bad.post("/admin/services/shop/reload").status, 200)
        until(lambda: not self.skipped(self.entry), "the new version starts afresh")

    def test_only_idempotent_calls_of_an_interchangeable_service_are_retried(self):
        self.start(INTERCHANGEABLE)
        self.file(self.bad, "broken").touch()
        self.assert_answered(998, self.entry)
        for node in (self.entry, self.bad):
            self.answers(node, 50, "shop/order")
        self.assertEqual(len(self.lines(self.good, "orders") + self.lines(self.bad, "orders")), 100)

    def test_a_cpp_service_is_avoided_too_also_from_side_loops(self):
        self.start(files={"main.cpp": CPP}, args=["--threads", "2"])
        self.file(self.bad, "broken").touch()
        self.assert_answered(980, self.entry)
        before = self.rows(self.entry)
        harness.replace(self.folders.services / "shop" / "service.toml", INTERCHANGEABLE)
        for node in (self.entry, self.bad):
            until(lambda node=node: all(row["catalog"] != before[name]["catalog"] and row["catalog_known"]
                                        for name, row in self.rows(node).items() if name != self.entry.id), "it is announced")
        self.assert_answered(980, self.bad)
        self.assert_answered(998, self.entry)

    def test_local_calls_leave_a_broken_interchangeable_copy_and_never_loop(self):
        self.folders.put("front", python_service(READER))
        self.start(INTERCHANGEABLE)
        ask = {"path": "front/ask", "params": {"service": "shop", "method": "price"}}
        self.assertEqual(self.answers(self.bad, 20, **ask), {self.bad.id: 20})
        self.file(self.bad, "broken").touch()
        self.assert_answered(980, self.bad, **ask)
        self.assert_answered(980, self.bad)
        self.wait_skipped(self.bad)
        self.assertEqual(self.bad.call("front/read"), list(range(500)), "a stream through the balancer")
        self.assertEqual(self.bad.rpc("shop/nap", {"seconds": 30}, timeout_ms=100).status, 504)
        self.bad.wait_call("shop/nap", wanted=0, seconds=10)
        self.assertEqual(self.answers(self.bad, 5, target="local"), {None: 5})
        self.assertEqual(self.answers(self.bad, 5, **{**ask, "path": "shop/ask"}, target="local"), {None: 5}, "its own calls")

        def runs():
            return sum(node.metric("p2p_rpc_requests_total", method="price", path="local") for node in (self.good, self.bad))

        self.file(self.good, "broken").touch()
        before = runs()
        self.assertEqual(self.answers(self.bad, 100), {None: 100})
        self.assertTrue(100 <= runs() - before <= 200, runs() - before)

    def test_one_caller_cannot_lock_others_out_of_a_single_copy(self):
        self.start()
        self.bad.stop()
        for more in ({"params": {"number": "x"}}, {"params": {"seconds": 1}, "timeout_ms": 20},
                     {"path": "shop/order", "params": {"seconds": 30}, "role": "viewer"}):
            self.assertEqual(self.answers(self.entry, 8, **more), {None: 8})
            self.assertEqual(self.answers(self.entry, 8, more.get("path", "shop/price")), {self.good.id: 8}, more)

    def test_an_unhealthy_copy_gets_no_calls_unless_all_are_unhealthy(self):
        self.start(INTERCHANGEABLE + QUICK_CHECKS)
        self.file(self.bad, "health").write_text(UNHEALTHY)
        for node in (self.entry, self.bad):
            until(lambda node=node: self.skipped(node) == {self.bad.id: "unhealthy"}, "it is announced")
            self.assertEqual(self.answers(node, 50), {self.good.id: 50})
        self.assertIn("no: unhealthy: no database", self.cli("explain", "shop.price")[1])
        self.assertEqual(self.entry.call("shop/price", target=self.bad.id), self.bad.id)
        self.file(self.good, "health").write_text("False")
        self.wait_listed("checks are ignored")
        until(lambda: not self.skipped(self.entry), "both are used")
        self.assertNotIn(None, self.answers(self.entry, 50))


if __name__ == "__main__":
    harness.main()

"""Work items that a service shares out over the nodes that offer a method, in C++ and in Python."""

import concurrent.futures

from testbed.local import node as harness
from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.local.node import Node
from testbed.wire import until

MILL = """#include <p2p/map.hpp>
using namespace p2p;

class Run : public BaseService {
 public:
  struct Flour { std::int64_t grain; std::string node; bool spoilt; };
  SERVICE_METHOD(grind, (grain, spoilt_at = ""), public = true, role = "viewer", idempotent = true, failed_if = "spoilt");
  Task<Flour> grind(std::int64_t grain, std::string spoilt_at) {
    co_await sleep(10_ms);
    co_return Flour{grain, std::string(node_id()), spoilt_at == node_id()};
  }
  SERVICE_METHOD(grind_once, (grain, spoilt_at = ""), public = true, role = "viewer", failed_if = "spoilt");
  Task<Flour> grind_once(std::int64_t grain, std::string spoilt_at) { return grind(grain, std::move(spoilt_at)); }
  SERVICE_METHOD(sift, (jammed_at), public = true, role = "viewer");
  Task<> sift(std::string jammed_at) {
    if (jammed_at == node_id()) throw Error(Errc::method_failed, "jammed");
    co_await sleep(5_ms);
  }
  SERVICE_METHOD(sift_too, (jammed_at), public = true, role = "viewer");
  Task<> sift_too(std::string jammed_at) { return sift(std::move(jammed_at)); }

  struct Ground { std::int64_t index; std::string node, error; Value result; };
  SERVICE_METHOD(share, (method, items, ordered = true), public = true, role = "viewer", timeout = 120);
  Task<std::vector<Ground>> share(std::string method, std::vector<Value> items, bool ordered) {
    std::vector<Ground> all;
    auto answers = proxy["mill"][method].map(std::move(items));
    auto chosen = ordered ? std::move(answers) : std::move(answers).as_they_come();
    while (auto one = co_await chosen.next())
      all.push_back({static_cast<std::int64_t>(one->index), one->node_id, one->error ? one->error->message() : "",
                     std::move(one->result)});
    co_return all;
  }
  Stream<std::int64_t> endless() { for (std::int64_t i = 0;; ++i, ++taken_) co_yield i; }
  SERVICE_METHOD(first, (count), public = true, role = "viewer", timeout = 120);
  Task<Value> first(std::int64_t count) {
    std::int64_t sum = 0;
    auto answers = proxy["mill"]["grind"].map(endless());
    for (std::int64_t i = 0; i < count; ++i) sum += (co_await answers.next())->result["grain"].as_int();
    co_return Value{{"sum", sum}, {"taken", taken_}};
  }
  std::int64_t taken_ = 0;
};
EXPORT_SERVICE(Run)
"""
MILLER = """
from service_framework import BaseService, service_method

class Run(BaseService):
    SERVICE_NAME = "miller"

    @service_method(public=True, role="viewer", timeout=120)
    async def share(self, method: str, items: list, ordered: bool = True) -> list:
        answers = self.proxy.mill[method].map(items, ordered=ordered)
        return [
            {"index": one.index, "node": one.node_id, "error": one.error.message if one.error else "", "result": one.result}
            async for one in answers
        ]
"""


class Map(ClusterCase):
    env = QUICK

    def setUp(self):
        super().setUp()
        compiling = Node(services={"mill": MILL})
        try:
            compiling.wait_call("mill/grind", {"grain": 1}, seconds=180)
            self.folders.put("mill", {"mill.so": compiling.shared_object("mill")})
        finally:
            compiling.close()
        self.folders.put("miller", {"main.py": MILLER})
        self.first = self.coordinator()
        self.second = self.worker(self.first)
        self.nodes = [self.first, self.second]
        self.wait_offer(self.nodes)

    def wait_offer(self, nodes):
        ids = {node.id for node in nodes}
        for method in ("mill/grind", "miller/share"):
            until(
                lambda method=method: set(self.first.get("/methods/" + method).json.get("nodes", [])) == ids,
                f"{len(ids)} nodes offer {method}",
                120,
            )

    def share(self, service, items, method="grind", ordered=True):
        return self.first.call(f"{service}/share", {"method": method, "items": items, "ordered": ordered}, timeout=120)

    def test_items_are_shared_out(self):
        ids = {node.id for node in self.nodes}
        for service in ("mill", "miller"):
            with self.subTest(service):
                answers = self.share(service, list(range(40)))
                self.assertEqual([(one["index"], one["result"]["grain"]) for one in answers], [(i, i) for i in range(40)])
                self.assertEqual({one["node"] for one in answers}, ids)
                answers = self.share(service, [{"grain": i} for i in range(40)], ordered=False)
                self.assertEqual(sorted(one["result"]["grain"] for one in answers), list(range(40)))

                items = [{"grain": i, "spoilt_at": self.second.id} for i in range(10)]
                self.assertEqual({one["node"] for one in self.share(service, items)}, {self.first.id}, "the other failed")
                once = self.share(service, items, "grind_once")
                told = {(one["node"], one["result"]["spoilt"], one["error"]) for one in once}
                self.assertEqual(
                    told, {(self.first.id, False, ""), (self.second.id, True, "mill/grind_once reported a failure")}
                )
                refused = self.share(service, [{"grian": 1}])[0]
                self.assertIn("grian", refused["error"])
                nobody = self.first.rpc(f"{service}/share", {"method": "grnid", "items": [1]})
                self.assertEqual(nobody.code, "method_not_found")

        first = self.first.call("mill/first", {"count": 200}, timeout=120)
        self.assertEqual(first["sum"], sum(range(200)))
        self.assertLess(first["taken"], 200 + 80, "an endless stream is read only as far as there is room")

    def test_a_broken_copy_is_avoided_until_it_works_again(self):
        ways = (("mill", "sift"), ("miller", "sift_too"))

        def runs(method):
            return sum(node.get(f"/methods/mill/{method}").json["statistics"]["calls"] for node in self.nodes)

        def share_of(node, service, method):
            return [one["node"] for one in self.share(service, [""] * 20, method)].count(node.id)

        for broken, size in ((self.second, 120), (self.first, 3)):  # one long mapping, then many short ones
            for service, method in ways:
                before = runs(method)
                answers = [one for _ in range(120 // size) for one in self.share(service, [broken.id] * size, method)]
                self.assertIn(sum(bool(one["error"]) for one in answers), range(1, 13), (service, broken.id))
                self.assertEqual(runs(method) - before, 120, "no item has run twice")
            for way in ways:
                until(lambda: share_of(broken, *way) >= 8, f"{way} uses {broken.id} again", 60)

    def test_a_lost_node_loses_no_item(self):
        for service in ("mill", "miller"):
            with self.subTest(service):
                third = self.worker(self.first)
                self.wait_offer([*self.nodes, third])
                begun = third.get("/methods/mill/grind").json["statistics"]["calls"]
                with concurrent.futures.ThreadPoolExecutor(1) as crowd:
                    answers = crowd.submit(self.share, service, list(range(600)))
                    until(lambda: third.get("/methods/mill/grind").json["statistics"]["calls"] > begun + 5, "it works", 60)
                    self.kill(third)
                    self.assertEqual([one["result"]["grain"] for one in answers.result()], list(range(600)))
                self.wait_offer(self.nodes)


if __name__ == "__main__":
    harness.main()

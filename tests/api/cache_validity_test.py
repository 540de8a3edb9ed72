"""A cached result is right for its caller, ends with the service's configuration, and is invalidated in any spelling."""

import concurrent.futures
import shutil
import unittest
from typing import Any

from redis_case import RedisCase
from testbed.local.node import Node, NodeCase, replace
from testbed.local.vars_kit import Vars
from testbed.wire import free_ports, until

CPP = """#include <p2p/service.hpp>
using namespace p2p;
struct Box { int size = 1; };
class Run : public BaseService {
 public:
  Task<> config_changed() override { co_return; }
  SERVICE_METHOD(plain, (), public = true);
  Task<std::string> plain() { co_return std::string((co_await this_call()).caller.user); }
  SERVICE_METHOD(shared, (), public = true, cache_ttl = 600);
  Task<std::string> shared() { return plain(); }
  SERVICE_METHOD(mine, (), public = true, cache_ttl = 600, cache_scope = "caller");
  Task<std::string> mine() { return plain(); }
  SERVICE_METHOD(traced, (), public = true, cache_ttl = 600);
  Task<Value> traced() {
    const std::string trace = (co_await this_call()).trace_id();
    co_return Value::array({trace, co_await proxy[service_name]["nested"]()});
  }
  SERVICE_METHOD(nested, ());
  Task<std::string> nested() { return plain(); }
  SERVICE_METHOD(tax, (), public = true, cache_ttl = 600);
  Value tax() { return config["tax"]; }
  SERVICE_METHOD(count, (x), public = true, cache_ttl = 600);
  int count(std::string) { return ++runs_; }
  SERVICE_METHOD(boxed, (x), public = true, cache_ttl = 600);
  int boxed(Box) { return ++runs_; }
 private:
  int runs_ = 0;
};
EXPORT_SERVICE(Run)
"""
PYTHON = """
import asyncio, dataclasses, datetime, decimal, enum, uuid
from service_framework import BaseService, context, service_method

cached = service_method(public=True, cache_ttl=600, cache_scope="cluster")
Size = enum.Enum("Size", "small large")
Right = enum.Flag("Right", "read write")

@dataclasses.dataclass
class Order:
    at: datetime.datetime
    size: Size = Size.small
    tax: decimal.Decimal = decimal.Decimal("0.20")
    rights: Right = Right.read
    stock: dict[Size, int] = dataclasses.field(default_factory=dict)

class Run(BaseService):
    waiting = 0

    @service_method(public=True)
    async def plain(self): return context().caller.user
    @cached
    def shared(self): return context().caller.user
    @service_method(public=True, cache_ttl=600, cache_scope="caller")
    async def mine(self): return context().caller.user
    @cached
    async def traced(self): return [context().trace_id, await self.proxy[self.service_name].nested()]
    @service_method
    async def nested(self): return context().caller.user
    @cached
    async def tax(self, held: bool = False):
        tax = self.config["tax"]
        if held:
            await self.hold()
        return tax
    @cached
    async def count(self, x: str): return uuid.uuid4()
    @cached
    async def price(self, orders: list[Order]): return uuid.uuid4()
    @service_method(public=True)
    async def sell(self):
        noon = datetime.datetime(2025, 1, 31, 12, tzinfo=datetime.timezone.utc)
        order = Order(noon, rights=Right.read | Right.write, stock={Size.large: 1})
        self.cache.invalidate(f"{self.service_name}/price", {"orders": [order]})

    async def config_changed(self):
        if self.config.get("tax") == "refused":
            await self.hold()
            raise ValueError("no such tax")
    async def hold(self):
        self.waiting += 1
        while self.waiting:
            await asyncio.sleep(0.01)
    @service_method(public=True)
    async def holds(self): return self.waiting
    @service_method(public=True)
    async def release(self): self.waiting = 0
"""
NODE = """
import { BaseService, context } from 'p2p-admin-service';
const cached = { public: true, cache_ttl: 600 };
export default class Run extends BaseService {
  static methods = { plain: { public: true }, shared: cached, mine: { ...cached, cache_scope: 'caller' }, traced: cached,
                     nested: {}, tax: cached, count: cached };
  runs = 0;
  config_changed() {}
  plain(_, { caller }) { return caller.user; }
  shared() { return context().caller.user; }
  mine(_, { caller }) { return caller.user; }
  async traced(_, call) { return [call.trace_id, await this.proxy[this.service_name].nested()]; }
  nested(_, { caller }) { return caller.user; }
  tax() { return this.config.tax; }
  count() { return ++this.runs; }
}
"""
KINDS = {
    "inside": ("main.cpp", CPP, 'isolation = "in_process"\n'),
    "apart": ("main.cpp", CPP, 'isolation = "process"\n'),
    "snake": ("main.py", PYTHON, ""),
    **({"js": ("main.mjs", NODE, 'nodejs = "node"\n')} if shutil.which("node") else {}),
}
ORDER = {"at": "2025-01-31T13:00:00+01:00", "rights": 3, "stock": {"2": 1}}
SPELLINGS = [ORDER, {**ORDER, "size": 1, "tax": 0.2}, {**ORDER, "at": "2025-01-31T12:00:00.000Z", "rights": "write|read"}]


class OneNode(NodeCase):
    services = {name: {file: source, "service.toml": toml} for name, (file, source, toml) in KINDS.items()}
    options = {"env": {"REDIS_URL": ""}}

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.user = {cls.node.wait_call(f"{name}/plain", seconds=300) for name in KINDS}.pop()

    def configure(self, name: str, toml: str) -> None:
        def applied() -> int:
            return int(self.node.log().count(f"{name}: new settings applied without a reload"))
        before = applied()
        replace(self.node.folders.services / name / "service.toml", KINDS[name][2] + toml)
        until(lambda: applied() > before, self.node.log, 120)

    def assert_no_caller(self, path: str) -> None:
        answer = self.node.rpc(path, role="operator")
        self.assertEqual(answer.code, "method_failed", answer)
        self.assertIn('set cache_scope = "caller"', answer.json["error"]["message"])

    def test_a_method_with_shared_results_cannot_read_its_caller(self) -> None:
        for name in KINDS:
            with self.subTest(name):
                self.configure(name, "# as declared\n")
                self.assert_no_caller(f"{name}/shared")
                self.assertEqual(self.node.call(f"{name}/mine"), self.user)
                trace, nested = self.node.call(f"{name}/traced")
                self.assertEqual((len(trace), nested), (32, f"service:{name}@{self.node.id}"))

    def test_service_toml_decides_whether_results_are_shared(self) -> None:
        for name in KINDS:
            with self.subTest(name):
                self.configure(name, 'methods.plain.cache_ttl = "1m"\nmethods.mine.cache_scope = "node"\n'
                                     'methods.shared.cache_scope = "caller"\n')
                self.assert_no_caller(f"{name}/plain")
                self.assert_no_caller(f"{name}/mine")
                self.assertEqual(self.node.call(f"{name}/shared"), self.user)
                self.configure(name, "methods.shared.cache_ttl = 0\n")
                self.assertEqual([self.node.call(f"{name}/{each}") for each in ("plain", "mine", "shared")], [self.user] * 3)

    def test_results_end_when_config_changes_without_a_reload(self) -> None:
        for name in KINDS:
            for tax in (19, 20):
                with self.subTest(name):
                    self.configure(name, f"config.tax = {tax}\n")
                    self.assertEqual(self.node.call(f"{name}/tax"), tax)
                    self.assertEqual(self.node.rpc(f"{name}/tax").headers["x-p2p-path"], "cache")

    def test_a_call_that_runs_during_the_change_leaves_no_result(self) -> None:
        self.configure("snake", "config.tax = 1\n")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for tax in (1, 2):
                call = pool.submit(self.node.call, "snake/tax", {"held": True}, timeout=120)
                until(lambda: self.node.call("snake/holds"), "the method runs")
                if tax == 1:
                    self.configure("snake", "config.tax = 2\n")
                self.node.call("snake/release")
                self.assertEqual(call.result(), tax)

    def invalidate(self, method: str, x: Any) -> None:
        told = self.node.post("/admin/cache/invalidate", {"method": method, "params": {"x": x}})
        self.assertEqual(told.json["success_count"], 1, told)

    def test_times_and_decimals_in_plain_strings_are_invalidated_in_any_spelling(self) -> None:
        for name in KINDS:
            for used, named, other in (("2025-01-31T13:00+01:00", "2025-01-31T12:00:00.000Z", "2025-01-31T13:00Z"),
                                       ("1.50", "1.5", "1.05")):
                with self.subTest(name, used=used):
                    before = [self.node.call(f"{name}/count", {"x": x}) for x in (used, other)]
                    self.invalidate(f"{name}/count", named)
                    self.assertNotEqual(self.node.call(f"{name}/count", {"x": used}), before[0])
                    self.assertEqual(self.node.call(f"{name}/count", {"x": other}), before[1])

    def test_a_struct_of_cpp_is_invalidated_with_or_without_its_defaults(self) -> None:
        for used, named in (({}, {"size": 1}), ({"size": 1}, {})):
            before = self.node.call("apart/boxed", {"x": used})
            self.invalidate("apart/boxed", named)
            self.assertNotEqual(self.node.call("apart/boxed", {"x": used}), before)


class WithRedis(RedisCase):
    def start(self, toml: str, port: int = 0) -> Node:
        if "shop" in self.folders.supplied:
            replace(self.folders.services / "shop/service.toml", toml)
        else:
            self.folders.supply("shop", {"main.py": PYTHON, "service.toml": toml})
        node = self.node(port=port)
        self.up(node)
        return node

    def test_a_service_invalidates_nested_spellings_in_memory_and_in_redis(self) -> None:
        (port,) = free_ports(1)
        node = self.start("", port)
        node.wait_call("shop/plain")

        def prices() -> list[str]:
            return [node.call("shop/price", {"orders": [order]}) for order in (*SPELLINGS, {**ORDER, "size": "large"})]
        for restarts in (False, True):
            before = prices()
            self.assertEqual(prices(), before)
            until(lambda: len(self.results("shop/price")) == 4, "they are in Redis")
            node.call("shop/sell")
            if restarts:
                node.call("shop/count", {"x": "behind the invalidation"})
                until(lambda: self.results("shop/count"), "Redis has all commands")
                node.stop()
                node = self.start("", port)
                node.wait_call("shop/plain")
            self.assertEqual([old == new for old, new in zip(before, prices())], [False, False, False, True])

    def test_results_in_redis_end_when_settings_change_while_the_node_is_down(self) -> None:
        (port,) = free_ports(1)
        results = []
        for toml in ('role = "operator"\n', 'role = "operator"\n', 'role = "viewer"\n'):
            node = self.start(toml, port)
            node.wait_call("shop/plain")
            results.append(node.call("shop/count", {"x": "a"}))
            until(lambda: self.results("shop/count"), "it is in Redis")
            node.stop()
        self.assertEqual([result == results[0] for result in results], [True, True, False])

    def test_results_end_on_all_nodes_when_a_variable_changes_and_a_refused_value_leaves_none(self) -> None:
        first = self.start('vars = { tax = "TAX" }\n')
        other = self.worker(first, env={"REDIS_URL": self.redis.url})
        self.wait_all_see([first, other])
        self.up(other)
        token = first.token()
        api = Vars(lambda method, path, body: first.request(method, path, body, token), nodes=["*"])

        def taxes() -> list[str]:
            return [first.wait_call("shop/tax"), other.wait_call("shop/tax"),
                    until(lambda: first.rpc("shop/tax", target=other.id).json.get("result"), "the copy is known")]
        for tax in ("first-tax", "second-tax"):
            api.set(tax, name="TAX", batch="100%")
            self.assertEqual(taxes(), [tax] * 3)
        change = api.start("refused", name="TAX", batch=1)
        (changing,) = until(lambda: [node for node in (first, other) if node.call("shop/holds")], "one node tries it")
        self.assertEqual(changing.call("shop/tax"), "refused")
        untouched = other if changing is first else first
        results = [node.call("shop/count", {"x": "during"}) for node in (changing, untouched)]
        self.assertNotEqual(*results, "a node shares nothing while it changes")
        changing.call("shop/release")
        api.wait(change, "undone")
        self.assertEqual(taxes(), ["second-tax"] * 3)


if __name__ == "__main__":
    unittest.main()

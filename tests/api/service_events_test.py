"""Events between services and about the cluster, and who can call `_node`."""

from testbed.local import node as harness
from testbed.local.cluster_kit import QUICK, ClusterCase
from testbed.local.node import Folders, replace, run_program
from testbed.wire import until

# Like the one in C++, it has names of its own that the module `cluster` has too.
TALKER = """
import asyncio
class Entry: own = True
from service_framework import *
from service_framework import cluster

class Run(BaseService):
    async def initialize(self):
        self.got = []
        await cluster.emit(self, "began")

    async def cleanup(self):
        await cluster.emit(self, "ended")

    @service_method(public=True, role="viewer")
    async def emit(self, name, data=None, require=(), times=1) -> list:
        sent = await cluster.emit(self, name, data if times == 1 else data * times, require)
        return [[one.service, one.node, one.error and one.error.data["code"]] for one in sent]

    @service_method(public=True, role="viewer")
    async def store(self) -> list:
        return Entry.own and self.got

    @service_method(public=True)
    async def take(self, name: str, data):
        self.got.append([name, data, context().caller.user, context().trace_id])
        assert context().caller.role == "operator", "a subscriber never gets an administrator's rights"
        if data == "raise" or name == "node:joined":
            raise RpcError(Errc.conflict, "no room")
        if data == "hang in " + self.service_name:
            await asyncio.Event().wait()
        if data == "loop":
            await cluster.emit(self, "again", data, [self.service_name])

    @service_method()
    async def hidden(self, name, data): ...

    @service_method(public=True)
    async def hurry(self) -> list:
        return await self.proxy["_node"].emit.timeout(2)(name="sold", data="hang in ear")

    @service_method(public=True)
    async def aim(self, target: str) -> list:
        return await self.proxy["_node"][target].emit(name="sold")

    @service_method(public=True)
    async def spread(self) -> list:
        return [one.node_id for one in await self.proxy["_node"].all("*", include_self=True).emit(name="sold") if one.success]
"""
NATIVE = """#include <p2p/cluster.hpp>
using namespace p2p;

struct Entry { std::string name; Value data; };
class Run : public BaseService {
 public:
  Task<> initialize() override { spawn("greet", [this] { return greet(); }); co_return; }
  Task<> greet() { co_await cluster::emit(*this, "began"); }
  SERVICE_METHOD(emit, (data), public = true, role = "viewer", threadsafe = true);
  Task<std::string> emit(Value data) {
    const auto sent = co_await cluster::emit(*this, "sold", std::move(data));
    co_return sent.at(0).error ? std::string(errc_name(sent[0].error->code())) : sent[0].service;
  }
  SERVICE_METHOD(take, (name, data), public = true);
  Task<> take(std::string name, Value data) { last_ = {std::move(name), std::move(data)}; co_return; }
  SERVICE_METHOD(store, (), public = true);
  Task<Entry> store() { co_return last_; }
  Entry last_;
};
EXPORT_SERVICE(Run)
"""


def settings(*events: str, method: str = "take") -> str:
    return "[events]\n" + "".join(f'"{event}" = "{method}"\n' for event in events)


def talker(*events: str, more: str = "") -> dict[str, str]:
    return {"main.py": TALKER, "service.toml": more + settings(*events)}


def heard(node: harness.Node, service: str = "ear") -> list[str]:
    return [row[0] for row in node.wait_call(service + "/store")]


class ServiceEvents(ClusterCase):
    env = QUICK

    def join(self, first: harness.Node, **services: dict[str, str]) -> harness.Node:
        own = Folders()
        self.addCleanup(own.close)
        for name, files in services.items():
            own.put(name, files)
        return self.worker(first, flags=False, args=["--state-dir", self.folders.state, "--services-dir", own.services])

    def test_one_subscribing_copy_gets_each_event_and_the_sender_learns_the_outcome(self) -> None:
        self.folders.put("shop", talker("shop.sold", more='role = "admin"\n'))
        self.folders.put("watch", talker("node:*"))
        first = self.coordinator()
        until(lambda: heard(first, "watch") == ["reset"], "it is reset", 60)
        sold = {"name": "sold", "require": ["ear"]}
        absent = first.rpc("shop/emit", sold)
        self.assertEqual(absent.code, "unavailable")
        self.assertRegex(str(absent.json), "no running copy subscribes.*deliveries")

        second = self.join(first, ear=talker("shop.sold", "shop.ended"))
        both = [["ear", second.id, None], ["shop", first.id, None]]
        first.wait_call("shop/emit", sold, both)
        first.wait_log("event node:joined: watch.take failed")
        rows = {row["name"]: row.get("events") for row in first.get("/services").json["services"]}
        self.assertEqual((rows["ear"]["shop.sold"], rows["watch"]), ("take", {"node:*": "take"}))

        trace = "12" * 16
        first.call("shop/emit", {**sold, "data": {"n": [1]}}, role="viewer", headers={"traceparent": f"00-{trace}-{'3' * 16}-01"})
        self.assertEqual(second.call("ear/store")[-1], ["shop.sold", {"n": [1]}, f"service:shop@{first.id}", trace])
        self.assertEqual(first.call("shop/emit", {"name": "sold", "data": "raise"})[0], ["ear", second.id, "conflict"])
        self.assertIn("not confirmed by ear: no room", str(first.rpc("shop/emit", {**sold, "data": "raise"}).json))
        self.assertEqual([row["error"] and row["error"]["data"]["code"] for row in first.call("shop/hurry")], ["timeout", None])

        before = len(heard(second))
        self.assertIn(first.rpc("_node/emit", {"name": "sold"}).status, (400, 404))
        for target in ("local", first.id, second.id):
            self.assertIn(first.rpc("shop/aim", {"target": target}).status, (400, 404), target)
        self.assertFalse(first.rpc("shop/spread").json.get("result"))

        self.folders.put("ear", talker())   # a nearer copy that has the method, but does not subscribe
        first.wait_service("ear", lambda entry: entry["status"] == "running")
        self.assertEqual(first.call("shop/emit", sold), both)
        replace(self.folders.services / "ear/service.toml", settings("shop.sold"))
        first.wait_service("ear", lambda entry: "events" in entry)
        self.assertEqual(first.call("shop/emit", sold)[0], ["ear", first.id, None])
        self.assertEqual((len(heard(first)), len(heard(second))), (1, before + 1))

        third = self.join(first)
        self.wait_status(first, third, "alive")
        self.kill(third)
        until(lambda: ("node:dead", third.id) in [(row[0], row[1].get("node_id")) for row in first.call("watch/store")],
              "the death is reported", 60)
        first.stop()
        self.assertEqual(heard(second)[-1], "shop.ended")

    def test_limits_reloads_and_handlers_that_do_not_fit(self) -> None:
        self.folders.put("ear", talker("ear.again", "ear.began", "ear.ended", "service:failed", more='reload = "stop-first"\n'))
        node = self.coordinator()
        until(lambda: heard(node) == ["reset"], "it is reset", 60)
        self.assertEqual(node.call("ear/emit", {"name": "unheard"}), [])
        large = {"name": "a", "data": "x", "times": 2**20}
        for wrong in ({"name": "node:dead"}, {"name": 1}, {"name": "ear.a"}, {"name": "a", "require": [1]}, large):
            self.assertEqual(node.rpc("ear/emit", wrong).code, "invalid_params", wrong)
        self.assertIn("nested calls", str(node.rpc("ear/emit", {"name": "again", "data": "loop", "require": ["ear"]}).json))
        self.assertEqual(heard(node).count("ear.again"), 16)

        folder = self.folders.services / "ear"
        replace(folder / "main.py", TALKER + "\n# changed\n")
        until(lambda: heard(node) == ["reset"], "the new version is reset, and has not waited for its own events", 20)
        for text, problem in (
            (settings("a.b", method="tkae"), "does not exist"),
            (settings("a.b", method="hidden"), "must be public"),
            (settings("a.b") + "[methods.take]\ncache_ttl = '5s'\n", "must not have a cache_ttl"),
            (settings("a.b", method="store"), "must take the parameters"),
        ):
            replace(folder / "service.toml", text)
            node.wait_service("ear", lambda entry: problem in str(entry.get("update")))
        until(lambda: "service:failed" in heard(node), "the old subscriptions stay", 30)
        linted = run_program(self.folders, "lint", folder)
        self.assertIn("must take the parameters", linted[1] + linted[2])

        replace(folder / "service.toml", "[config]\nexclusive = true\nvars = { a = 'A' }\nevents = { 'a.b' = 'take' }\n")
        linted = run_program(self.folders, "lint", folder)
        for key in ("exclusive", "vars", "events"):
            self.assertIn(f"warning: `{key}` is in [config]", linted[1] + linted[2])
            until(lambda: f"ear: `{key}` is in [config]" in node.log(), node.log)

    def test_cpp_emits_and_subscribes_on_every_loop_and_in_its_own_process(self) -> None:
        self.folders.put("ear", talker("inner.sold", "outer.sold", "inner.began", "outer.began"))
        node = self.coordinator("--threads", "2")
        heard(node)
        self.folders.supply("inner", {"main.cpp": NATIVE, "service.toml": settings("ear.said")})
        self.assertIsNone(node.wait_service("inner", lambda entry: entry["status"] != "starting", 300)["reason"])
        apart = 'isolation = "process"\n' + settings("ear.said")
        self.folders.put("outer", {"outer.so": node.shared_object("inner"), "service.toml": apart})
        until(lambda: heard(node) == ["inner.began", "outer.began"], node.log, 60)
        node.wait_call("ear/emit", {"name": "said", "require": ["inner", "outer"]})
        for name in ("inner", "outer"):
            self.assertEqual(node.call(name + "/store"), {"name": "ear.said", "data": None})
            for _ in range(8):
                self.assertEqual(node.call(name + "/emit", {"data": [1]}, role="viewer"), "ear")
            self.assertEqual(node.call("ear/store")[-1][:3], [name + ".sold", [1], f"service:{name}@{node.id}"])
            self.assertEqual(node.call(name + "/emit", {"data": "raise"}), "conflict")
            node.wait_log(f"event {name}.sold: ear.take failed on {node.id}: conflict")


if __name__ == "__main__":
    harness.main()

"""The service for tests of remote calls: it returns where it runs, and calls other nodes."""

import functools

from testbed.local.node import Node


@functools.cache
def built():
    """Its library, compiled once for all tests of a file: nodes take a ready one as it is."""
    node = Node(services={"relay": RELAY})
    try:
        node.wait_call("relay/who", seconds=120)
        return {"relay.so": node.shared_object("relay")}
    finally:
        node.close()


RELAY = """#include <filesystem>
#include <fstream>
#include <p2p/service.hpp>
using namespace p2p;
class Run : public BaseService {
 public:
  struct Who { std::string node, user, role, entered, trace; int depth; };
  SERVICE_METHOD(who, (), public = true, role = "viewer", idempotent = true);
  Task<Who> who() {
    const Context& ctx = co_await this_call();
    co_return Who{std::string(node_id()), std::string(ctx.caller.user), std::string(role_name(ctx.caller.role)),
                  std::string(ctx.caller.node), ctx.trace_id(), ctx.depth};
  }
  SERVICE_METHOD(ask, (target, method = "who", params = {}, timeout_ms = 0), public = true, role = "viewer");
  Task<Value> ask(std::string target, std::string method, Value params, int timeout_ms) {
    auto call = proxy["relay"].on(target)[method];
    if (timeout_ms > 0) co_return co_await std::move(call).timeout(Duration{timeout_ms * 1'000'000LL})(params);
    co_return co_await call(params);
  }
  SERVICE_METHOD(explain, (target = ""), public = true, role = "viewer");
  Task<Value> explain(std::string target) { co_return co_await proxy["relay"].on(target)["who"].explain(); }
  SERVICE_METHOD(ask_all, (selector = "none", method = "who", params = {}, target = ""), public = true, role = "viewer");
  Task<std::vector<std::string>> ask_all(std::string selector, std::string method, Value params, std::string target) {
    const auto relays = proxy["relay"].on(target);
    const auto answers = co_await (selector == "none" ? relays.all() : relays.all(selector))[method](params);
    std::vector<std::string> told;
    for (const NodeAnswer& one : answers)
      told.push_back(one.node_id + ' ' + one.outcome + (one.error ? ": " + one.error->message() : ""));
    co_return told;
  }
  SERVICE_METHOD(apply, (refuse = ""), public = true, role = "viewer", failed_if = "refused");
  Value apply(std::string refuse) { return Value{{"refused", refuse == node_id() ? "disk full" : ""}}; }
  SERVICE_METHOD(wait, (begun, ended, until_exists = ""), public = true, role = "viewer", timeout = 60);
  Task<std::string> wait(std::string begun, std::string ended, std::string until_exists) {
    std::ofstream(begun) << node_id();
    std::string why = "done";
    try {
      while (until_exists.empty() || !std::filesystem::exists(until_exists)) co_await sleep(5_ms);
    } catch (const Error& error) {
      why = errc_name(error.code());
    }
    std::ofstream(ended) << why;
    co_return why;
  }
  SERVICE_METHOD(wait_again, (begun, ended, until_exists), public = true, role = "viewer", idempotent = true);
  Task<std::string> wait_again(std::string begun, std::string ended, std::string until_exists) {
    return wait(std::move(begun), std::move(ended), std::move(until_exists));
  }
  SERVICE_METHOD(count, (to, fail_at = -1), public = true, role = "viewer", stream = true);
  Stream<int> count(int to, int fail_at) {
    for (int i = 0; i < to; ++i) {
      if (i == fail_at) throw Error(Errc::method_failed, "no more");
      co_yield i;
    }
  }
  SERVICE_METHOD(add_up, (target, to), public = true, role = "viewer");
  Task<std::int64_t> add_up(std::string target, int to) {
    auto numbers = proxy["relay"].on(target)["count"].stream("to"_a = to);
    std::int64_t sum = 0;
    while (auto one = co_await numbers.next()) sum += one->as_int();
    co_return sum;
  }
  SERVICE_METHOD(copy, (steps), public = true, role = "viewer");
  Task<int> copy(int steps) {
    for (int i = 0; i < steps; ++i) {
      co_await progress(double(i) / steps, "copying");
      co_await yield();
    }
    co_return steps;
  }
  SERVICE_METHOD(boom, (), public = true, role = "viewer");
  void boom() { throw Error(Errc::method_failed, "it broke"); }
  SERVICE_METHOD(reign, (), public = true, role = "admin");
  bool reign() { return true; }
  SERVICE_METHOD(inner, (), role = "viewer");
  bool inner() { return true; }
  SERVICE_METHOD(alone, (), public = true, role = "viewer", broadcastable = false);
  bool alone() { return true; }
};
EXPORT_SERVICE(Run)
"""

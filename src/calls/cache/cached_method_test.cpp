// The memory level, on a loop that the test turns by hand. Redis is tested in tests/api/cache_redis_test.py.
#include "cache/cached_method.hpp"

#include <gtest/gtest.h>
#include <p2p/service.hpp>

#include "testing/fake_node.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

struct Shop : BaseService {
  SERVICE_METHOD(price, (what = "tea"), public = true, role = "viewer", cache_ttl = 5, timeout = 60);
  Task<int> price(std::string what) {
    const int run = ++runs;
    if (begun) begun();
    while (closed) co_await sleep(1_s);
    if (what == "gold") throw Error(Errc::conflict, "not sold");
    co_return run;
  }
  // Two methods that call each other, and so themselves.
  SERVICE_METHOD(hen, (), public = true, role = "viewer", cache_ttl = 5);
  Task<Value> hen() { co_return co_await proxy["shop"]["egg"](); }
  SERVICE_METHOD(egg, (), public = true, role = "viewer", cache_ttl = 5);
  Task<Value> egg() { co_return co_await proxy["shop"]["hen"](); }
  SERVICE_METHOD(mine, (), public = true, role = "viewer", cache_ttl = 5, cache_scope = "caller");
  int mine() { return ++runs; }
  SERVICE_METHOD(vault, (), public = true, role = "admin", cache_ttl = 5);
  int vault() { return ++runs; }
  SERVICE_METHOD(ask, (what = "tea"), public = true, role = "viewer");
  Task<Value> ask(std::string what) { co_return co_await proxy["shop"]["price"]("what"_a = what); }

  int runs = 0;
  bool closed = false;
  std::function<void()> begun;
};

class CachedMethodTest : public testing::Test {
 protected:
  struct Cache final : ResultCache {
    explicit Cache(CacheLevels& all) : levels(all) {}
    std::unique_ptr<MethodCache> make_method_cache(const MethodEntry& method,
                                                   std::string_view content) override {
      return std::make_unique<CachedMethod>(levels, method, content, false);
    }
    CacheLevels& levels;
  };

  CachedMethodTest() { shop.generation().use_result_cache(cache, "v1"); }

  void start_call(FakeCall& call, const char* path, Value params = {}, std::string user = "alice",
                  bool fresh = false) {
    CallRequest request = FakeNode::request(path, std::move(params), Role::admin, std::move(user));
    request.options.bypass_cache = fresh;
    node.rpc.call(std::move(request), call);
  }
  std::string response(const char* path, Value params = {}, std::string user = "alice", bool fresh = false) {
    FakeCall call;
    start_call(call, path, std::move(params), std::move(user), fresh);
    node.executor.run_ready();
    age_ns = call.age_ns;
    return call.response;
  }
  void invalidate(const Value& selector) {
    invalidated = invalidate_results(node.runner.snapshot(), &cache, Invalidation::parse(selector).value())
                      .value_or(std::vector<std::string>{"refused"});
  }

  FakeNode node;
  FakeService<Shop> shop{node.registry, node.runner, node.log, "shop"};
  SystemRandom random;
  MemoryCache memory{{}, random};
  std::string self = "node-1";
  CacheLevels levels{node.clock, memory, nullptr, self};
  Cache cache{levels};
  std::int64_t age_ns = 0;
  std::vector<std::string> invalidated;
};

TEST_F(CachedMethodTest, a_repeated_call_returns_the_cached_result_until_it_expires) {
  EXPECT_EQ(response("shop/price"), "ok 1");
  EXPECT_EQ(age_ns, -1);
  node.clock.advance(3s);
  EXPECT_EQ(response("shop/price", {{"what", "tea"}}), "ok 1");
  EXPECT_EQ(age_ns, std::chrono::nanoseconds(3s).count());
  EXPECT_EQ(response("shop/price", Value::array({"tea"}), "bob"), "ok 1");
  EXPECT_EQ(response("shop/ask"), "ok 1") << "through the proxy as well";
  EXPECT_EQ(response("shop/price", {{"what", "milk"}}), "ok 2");
  node.clock.advance(2s);
  EXPECT_EQ(response("shop/price"), "ok 3");
  EXPECT_EQ(levels.hits, 3u);
}

TEST_F(CachedMethodTest, errors_and_results_of_admin_methods_are_not_cached) {
  EXPECT_EQ(response("shop/price", {{"what", "gold"}}), "conflict: not sold");
  EXPECT_EQ(response("shop/price", {{"what", "gold"}}), "conflict: not sold");
  EXPECT_EQ(shop.object().runs, 2);
  EXPECT_TRUE(response("shop/price", {{"waht", "tea"}}).starts_with("invalid_params"));
  EXPECT_TRUE(response("shop/price", Value::array({1, 2, 3})).starts_with("invalid_params"));
  EXPECT_EQ(shop.method("vault").cache, nullptr);
}

TEST_F(CachedMethodTest, results_per_caller_are_not_shared) {
  EXPECT_EQ(response("shop/mine"), "ok 1");
  EXPECT_EQ(response("shop/mine", {}, "bob"), "ok 2");
  EXPECT_EQ(response("shop/mine"), "ok 1");
  invalidate({{"method", "shop/mine"}, {"params", Value::object()}});
  EXPECT_EQ(response("shop/mine"), "ok 3");
}

TEST_F(CachedMethodTest, bypassing_the_cache_runs_the_method_and_updates_the_cache) {
  EXPECT_EQ(response("shop/price"), "ok 1");
  EXPECT_EQ(response("shop/price", {}, "alice", true), "ok 2");
  EXPECT_EQ(response("shop/price"), "ok 2");
}

TEST_F(CachedMethodTest, a_hundred_equal_calls_at_once_run_the_method_once) {
  shop.object().closed = true;
  std::vector<FakeCall> calls(100);
  for (FakeCall& call : calls) start_call(call, "shop/price");
  node.executor.run_ready();
  EXPECT_EQ(shop.object().runs, 1);
  node.rpc.cancel(calls[0]);  // in whose name it runs
  EXPECT_TRUE(calls[0].response.starts_with("cancelled"));
  shop.object().closed = false;
  node.executor.advance(2s);
  for (std::size_t i = 1; i < calls.size(); ++i) EXPECT_EQ(calls[i].response, "ok 1");
  EXPECT_EQ(shop.generation().pins().sum(), 0);
}

TEST_F(CachedMethodTest, callers_that_give_up_and_try_again_do_not_disturb_the_others) {
  shop.object().closed = true;
  FakeCall patient, last;
  start_call(patient, "shop/price");
  for (int count = 0; count < 1'000; ++count) {
    FakeCall hasty;
    start_call(hasty, "shop/price");
    node.rpc.cancel(hasty);
  }
  start_call(last, "shop/price");
  shop.object().closed = false;
  node.executor.advance(2s);
  EXPECT_EQ(patient.response + last.response, "ok 1ok 1");
  EXPECT_EQ(shop.generation().pins().sum(), 0);
}

TEST_F(CachedMethodTest, when_all_callers_have_cancelled_the_method_is_cancelled) {
  shop.object().closed = true;
  FakeCall first, second;
  start_call(first, "shop/price");
  start_call(second, "shop/price");
  node.executor.run_ready();
  node.rpc.cancel(first);
  node.rpc.cancel(second);
  node.executor.advance(2s);
  EXPECT_EQ(shop.generation().pins().sum(), 0);
  shop.object().closed = false;
  EXPECT_EQ(response("shop/price"), "ok 2");
}

TEST_F(CachedMethodTest, callers_can_cancel_while_the_method_starts) {
  FakeCall call;
  shop.object().begun = [&] { node.rpc.cancel(call); };
  shop.object().closed = true;
  start_call(call, "shop/price");
  node.executor.advance(2s);
  EXPECT_TRUE(call.response.starts_with("cancelled")) << call.response;
  EXPECT_EQ(shop.generation().pins().sum(), 0);
}

TEST_F(CachedMethodTest, a_method_that_calls_itself_does_not_deadlock) {
  const std::string error = response("shop/hen");
  EXPECT_TRUE(error.contains("nest")) << error;
  EXPECT_EQ(shop.generation().pins().sum(), 0);
}

TEST_F(CachedMethodTest, each_caller_has_its_own_deadline) {
  shop.object().closed = true;
  FakeCall hasty, patient;
  CallRequest short_request = FakeNode::request("shop/price");
  short_request.options.timeout_ns = std::chrono::nanoseconds(1s).count();
  node.rpc.call(std::move(short_request), hasty);
  start_call(patient, "shop/price");
  node.executor.advance(3s);
  EXPECT_TRUE(hasty.response.starts_with("timeout")) << hasty.response;
  shop.object().closed = false;
  node.executor.advance(2s);
  EXPECT_EQ(patient.response, "ok 1");
}

TEST_F(CachedMethodTest, invalidated_results_are_not_returned) {
  EXPECT_EQ(response("shop/price"), "ok 1");
  EXPECT_EQ(response("shop/price", {{"what", "milk"}}), "ok 2");
  invalidate({{"method", "shop/price"}, {"params", Value{{"what", "tea"}}}});
  EXPECT_EQ(response("shop/price"), "ok 3");
  EXPECT_EQ(response("shop/price", {{"what", "milk"}}), "ok 2");
  invalidate({{"service", "shop"}});
  EXPECT_EQ(invalidated, (std::vector<std::string>{"shop/egg", "shop/hen", "shop/mine", "shop/price"}));
  EXPECT_EQ(response("shop/price", {{"what", "milk"}}), "ok 4");
  invalidate({{"all", true}});
  EXPECT_EQ(response("shop/price", {{"what", "milk"}}), "ok 5");
  for (const Value& params : {Value::array({1, 2, 3}), Value{{"waht", "tea"}}, Value{{"what", 5}}}) {
    invalidate({{"method", "shop/price"}, {"params", params}});
    EXPECT_EQ(invalidated, std::vector<std::string>{"refused"}) << "no call has such parameters";
  }
}

TEST_F(CachedMethodTest, a_result_whose_run_began_before_the_invalidation_is_not_cached) {
  shop.object().closed = true;
  FakeCall before, after;
  start_call(before, "shop/price");
  node.executor.run_ready();
  invalidate({{"method", "shop/price"}});
  start_call(after, "shop/price");
  node.executor.run_ready();
  shop.object().closed = false;
  node.executor.advance(2s);
  EXPECT_EQ(before.response, "ok 1");
  EXPECT_EQ(after.response, "ok 2") << "a later call does not join the old run";
  EXPECT_EQ(response("shop/price"), "ok 2");
}

TEST_F(CachedMethodTest, each_spelling_has_its_own_result_and_an_invalidation_finds_all) {
  EXPECT_EQ(response("shop/price", {{"what", "1.50"}}), "ok 1");
  EXPECT_EQ(response("shop/price", {{"what", "2"}}), "ok 2");
  shop.object().closed = true;
  FakeCall running;
  start_call(running, "shop/price", {{"what", "1.5"}});
  node.executor.run_ready();
  invalidate({{"method", "shop/price"}, {"params", Value{{"what", "15e-1"}}}});
  shop.object().closed = false;
  node.executor.advance(2s);
  EXPECT_EQ(running.response, "ok 3");
  EXPECT_EQ(response("shop/price", {{"what", "1.5"}}), "ok 4");
  EXPECT_EQ(response("shop/price", {{"what", "1.50"}}), "ok 5");
  EXPECT_EQ(response("shop/price", {{"what", "2"}}), "ok 2");
}

TEST_F(CachedMethodTest, results_from_before_and_during_a_change_of_settings_end_with_it) {
  MethodCache& results = *shop.method("price").cache;
  EXPECT_EQ(response("shop/price"), "ok 1");
  results.end_change("v1");
  EXPECT_EQ(response("shop/price"), "ok 1") << "nothing has changed";
  results.end_change("v2");
  EXPECT_EQ(response("shop/price"), "ok 2");
  results.begin_change();
  EXPECT_EQ(response("shop/price"), "ok 3");
  results.end_change("v2");
  EXPECT_EQ(response("shop/price"), "ok 4") << "the change has failed";
}

TEST(Invalidation, names_exactly_one_of_method_service_and_tag) {
  const auto is_invalid = [](const Value& selector) { return !Invalidation::parse(selector); };
  EXPECT_TRUE(is_invalid(Value()));
  EXPECT_TRUE(is_invalid(Value::object()));
  EXPECT_TRUE(is_invalid({{"tag", "a"}, {"service", "b"}}));
  EXPECT_TRUE(is_invalid({{"tag", 1}}));
  EXPECT_TRUE(is_invalid({{"tags", "a"}}));
  EXPECT_TRUE(is_invalid({{"method", "shop"}}));
  EXPECT_TRUE(is_invalid({{"service", "shop"}, {"params", Value::object()}}));
  EXPECT_TRUE(is_invalid({{"method", "shop/price"}, {"params", 1}}));
  EXPECT_TRUE(is_invalid({{"all", false}}));
  EXPECT_TRUE(is_invalid({{"all", true}, {"tag", "a"}}));
  const auto valid = Invalidation::parse({{"method", "shop.price"}, {"tag", nullptr}});
  ASSERT_TRUE(valid);
  EXPECT_EQ(valid->service + '/' + valid->method, "shop/price");
}

}  // namespace
}  // namespace p2p

// Streams and typed calls from a side loop to the home loop.
#include <gtest/gtest.h>
#include <p2p/contract.hpp>
#include <p2p/service.hpp>

#include "registry/home_loop_call.hpp"
#include "testing/fake_node.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

struct Point {
  int x = 0;
  std::vector<int> marks;
};

/// May only run on the home loop.
struct HomeLoopSource : BaseService {
  SERVICE_METHOD(count, (to), stream = true, timeout = 60);
  Stream<int> count(int to) {
    const Leaving leaving{*this};
    for (int i = 1; i <= to; ++i) {
      ++made;
      co_yield i;
    }
    ended = "whole";
  }
  SERVICE_METHOD(breaks, (after), stream = true);
  Stream<int> breaks(int after) {
    for (int i = 1; i <= after; ++i) co_yield i;
    throw Error(Errc::conflict, "the pipe broke");
  }
  SERVICE_METHOD(tick, (), stream = true, timeout = 60);
  Stream<int> tick() {
    const Leaving leaving{*this};
    try {
      for (int i = 1;; ++i) {
        co_await sleep(1_s);
        co_yield i;
      }
    } catch (const Error& error) {
      ended = errc_name(error.code());
      throw;
    }
  }
  SERVICE_METHOD(shift, (point, by));
  Point shift(Point point, int by) {
    point.x += by;
    return point;
  }

  struct Leaving {
    HomeLoopSource& source;
    ~Leaving() { ++source.left; }
  };
  int made = 0, left = 0;
  std::string ended;
};

struct HomeLoopSourceContract : Contract {
  static constexpr std::string_view SERVICE_NAME = "source";
  Method<"count(to)", Stream<int>(int)> count{this};
  Method<"shift(point, by)", Point(Point, int)> shift{this};
};

struct HomeLoopReader : BaseService {
  SERVICE_METHOD(sum, (method, argument), threadsafe = true, timeout = 60);
  Task<std::string> sum(std::string method, int argument) {
    int total = 0;
    try {
      auto items = proxy["source"][method].stream(Value::array({argument}));
      while (auto item = co_await items.next()) total += static_cast<int>(item->as_int());
    } catch (const Error& error) {
      co_return std::to_string(total) + " then " + std::string(errc_name(error.code()));
    }
    co_return std::to_string(total);
  }
  SERVICE_METHOD(sum_typed, (to), threadsafe = true);
  Task<int> sum_typed(int to) {
    int total = 0;
    auto items = contract.count(to);
    while (auto item = co_await items.next()) total += *item;
    co_return total;
  }
  SERVICE_METHOD(collect, (to), threadsafe = true);
  Task<Value> collect(int to) { co_return co_await proxy["source"]["count"]("to"_a = to); }
  SERVICE_METHOD(read_two, (), threadsafe = true);
  Task<int> read_two() {
    auto items = contract.count(1'000'000);
    (void)co_await items.next();
    co_return *co_await items.next();
  }
  SERVICE_METHOD(read_slowly, (to), threadsafe = true, timeout = 60);
  Task<int> read_slowly(int to) {
    int seen = 0;
    auto items = contract.count(to);
    while (co_await items.next()) {
      ++seen;
      if (seen % 64 == 1) co_await sleep(100_ms);
    }
    co_return seen;
  }
  SERVICE_METHOD(ticks, (), threadsafe = true, timeout = 60);
  Task<> ticks() {
    auto items = proxy["source"]["tick"].stream();
    while (auto item = co_await items.next()) ++ticked;
  }
  SERVICE_METHOD(shift, (), threadsafe = true);
  Task<int> shift() {
    Point point{3, {1, 2, 3}};
    const Point shifted = co_await contract.shift(point, 4);
    co_return shifted.x * 10 + static_cast<int>(shifted.marks.size());
  }

  HomeLoopSourceContract contract = proxy.contract<HomeLoopSourceContract>();
  int ticked = 0;
};

struct HomeLoopCallStreamTest : testing::Test {
  CallRecord* start(std::string_view method, Value params = {}) {
    return side.runner.start(
        reader.method(method),
        FakeNode::request(reader.method(method).path, std::move(params), Role::operator_), receiver);
  }
  static Value of(std::string_view method, int argument) {
    return Value{{"method", method}, {"argument", argument}};
  }
  void turn() { side.run_ready(node); }
  void expect_rest() {
    EXPECT_EQ(reader.generation().pins().sum() + source.generation().pins().sum(), 0);
    EXPECT_EQ(node.table.running(), 0u);
  }

  FakeNode node{1024, 256, 2};
  FakeSideLoop side{node};
  FakeService<HomeLoopSource> source{node.registry, node.runner, node.log, "source"};
  FakeService<HomeLoopReader> reader{node.registry, node.runner, node.log, "reader"};
  FakeReceiver receiver;
};

TEST_F(HomeLoopCallStreamTest, all_items_arrive_in_order) {
  start("sum", of("count", 1000));
  side.executor.run_ready();
  EXPECT_EQ(source.object().made, 0) << "not before the home loop turns";
  turn();
  EXPECT_EQ(receiver.response, R"(ok "500500")");
  EXPECT_EQ(source.object().ended, "whole");
  expect_rest();
}

TEST_F(HomeLoopCallStreamTest, an_empty_stream_ends_at_once) {
  start("sum", of("count", 0));
  turn();
  EXPECT_EQ(receiver.response, R"(ok "0")");
  expect_rest();
}

TEST_F(HomeLoopCallStreamTest, an_error_follows_the_items_before_it) {
  start("sum", of("breaks", 70));
  turn();
  EXPECT_EQ(receiver.response, R"(ok "2485 then conflict")");
  start("sum", of("nope", 1));
  turn();
  EXPECT_EQ(receiver.response, R"(ok "0 then method_not_found")");
  start("sum", Value{{"method", "shift"}, {"argument", 1}});
  turn();
  EXPECT_EQ(receiver.response, R"(ok "0 then invalid_request")") << "it is no stream";
  expect_rest();
}

TEST_F(HomeLoopCallStreamTest, a_typed_reader_gets_typed_items) {
  start("sum_typed", Value{{"to", 200}});
  turn();
  EXPECT_EQ(receiver.response, "ok 20100");
  expect_rest();
}

TEST_F(HomeLoopCallStreamTest, without_reading_items_the_result_is_an_array) {
  start("collect", Value{{"to", 5}});
  turn();
  EXPECT_EQ(receiver.response, "ok [1,2,3,4,5]");
  expect_rest();
}

TEST_F(HomeLoopCallStreamTest, destroying_the_reader_cancels_the_method) {
  start("read_two");
  turn();
  EXPECT_EQ(receiver.response, "ok 2");
  EXPECT_EQ(source.object().left, 1);
  EXPECT_LE(source.object().made, 2 * static_cast<int>(HomeLoopCall::max_batch) + 1);
  expect_rest();
}

TEST_F(HomeLoopCallStreamTest, a_slow_reader_throttles_the_method) {
  start("read_slowly", Value{{"to", 1000}});
  turn();
  EXPECT_LE(source.object().made, 3 * static_cast<int>(HomeLoopCall::max_batch) + 1);
  for (int i = 0; i < 20; ++i) {
    side.executor.advance(100ms);
    turn();
  }
  EXPECT_EQ(receiver.response, "ok 1000");
  expect_rest();
}

TEST_F(HomeLoopCallStreamTest, cancelling_a_caller_that_waits_cancels_the_method) {
  CallRecord* record = start("ticks");
  turn();
  for (int i = 0; i < 3; ++i) {
    node.executor.advance(1s);
    turn();
  }
  EXPECT_EQ(reader.object().ticked, 3);
  side.runner.cancel(*record, Errc::cancelled);
  turn();
  EXPECT_EQ(receiver.response, "cancelled: the caller disconnected");
  EXPECT_EQ(source.object().ended, "cancelled");
  expect_rest();
}

TEST_F(HomeLoopCallStreamTest, cancelling_a_caller_that_is_busy_cancels_the_method) {
  CallRecord* record = start("read_slowly", Value{{"to", 100'000}});
  turn();
  side.runner.cancel(*record, Errc::cancelled);
  turn();
  EXPECT_EQ(receiver.responses, 1);
  EXPECT_EQ(source.object().left, 1);
  expect_rest();
}

TEST_F(HomeLoopCallStreamTest, a_deadline_ends_caller_and_method) {
  CallRequest request = FakeNode::request("reader/ticks", {}, Role::operator_);
  request.options.timeout_ns = 2'500'000'000;
  side.runner.start(reader.method("ticks"), std::move(request), receiver);
  turn();
  for (int i = 0; i < 4; ++i) {
    node.executor.advance(1s);
    turn();
  }
  EXPECT_TRUE(receiver.response.starts_with("timeout: ")) << receiver.response;
  EXPECT_EQ(reader.object().ticked, 2);
  EXPECT_EQ(source.object().ended, "timeout");
  expect_rest();
}

TEST_F(HomeLoopCallStreamTest, a_typed_call_is_sent_as_json_with_the_same_result) {
  start("shift");
  turn();
  EXPECT_EQ(receiver.response, "ok 73");
  start("shift");  // a cached method lookup must not mislead it
  turn();
  EXPECT_EQ(receiver.response, "ok 73");
  expect_rest();
}

}  // namespace
}  // namespace p2p

#include <atomic>
#include <filesystem>
#include <fstream>
#include <thread>

#include <gmock/gmock.h>
#include <p2p/map.hpp>
#include <p2p/testing.hpp>

namespace p2p {
namespace {

using testing::HasSubstr;
using testing::ThrowsMessage;

struct Prices : Contract {
  static constexpr std::string_view SERVICE_NAME = "prices";  // NOLINT(readability-identifier-naming)
  Method<"get(item)", int(std::string)> get{this};
};

class Shop : public BaseService {
 public:
  static constexpr auto SERVICE_NAME = "shop";  // NOLINT(readability-identifier-naming)
  struct Bill {
    int total = 0;
    std::string user;
  };

  Task<> initialize() override {
    fail_if("initialize");
    every("tick", 10_s, &Shop::tick);
    spawn("later", [this] { return later(); });
    co_return;
  }
  Task<> config_changed() override { co_return fail_if("config"); }
  Task<> cleanup() override { co_return fail_if("cleanup"); }
  Value hand_over() override { return state_; }
  void take_over(Value state) override { state_ = std::move(state); }

  SERVICE_METHOD(bill, (item, count = 2));
  Task<Bill> bill(std::string item, int count) {
    auto prices = proxy.contract<Prices>();
    const int price = co_await prices.get(item);
    logger.info("sold {}", item);
    cache.invalidate_tag("stock");
    co_await progress(0.5, "half");
    co_return Bill{price * count, std::string((co_await this_call()).caller.user)};
  }
  SERVICE_METHOD(careful, ());
  Task<> careful() { (void)co_await proxy["prices"]["get"]().outcome(); }

  SERVICE_METHOD(nap, (seconds), timeout = 100);
  Task<int> nap(int seconds) {
    co_await sleep({seconds * (1_s).ns});
    co_return seconds;
  }
  SERVICE_METHOD(threaded, ());
  Task<> threaded() {
    Signal done(*this);
    const std::jthread worker([&done] {
      std::this_thread::sleep_for(std::chrono::milliseconds(20));
      done.set();
    });
    co_await done;
  }
  /// Whether a watchdog that starts after a job gets its whole time.
  SERVICE_METHOD(watched, ());
  Task<bool> watched() {
    co_await run_blocking([] { std::this_thread::sleep_for(std::chrono::milliseconds(300)); });
    const auto began = std::chrono::steady_clock::now();
    Signal expired(*this);
    spawn("watchdog", [this, &expired] { return set_after(200_ms, &expired); });
    co_await expired;
    co_return std::chrono::steady_clock::now() - began >= std::chrono::milliseconds(200);
  }
  /// Returns how many earlier payments have ended.
  SERVICE_METHOD(pay, (ms), max_concurrency = 1);
  Task<int> pay(int ms) {
    co_return co_await run_blocking([ms, paid = paid_] {
      const int before = *paid;
      std::this_thread::sleep_for(std::chrono::milliseconds(ms));
      *paid = before + 1;
      return before;
    });
  }
  SERVICE_METHOD(numbers, (end = -1), stream = true);
  Stream<int> numbers(int end) {
    for (int n = 0; n != end; ++n) co_yield n;
    fail_if("stream");
  }
  SERVICE_METHOD(others, (), stream = true);
  Stream<Value> others() {
    auto lines = proxy["logs"]["tail"].stream();
    while (auto line = co_await lines.next()) co_yield *line;
    for (const NodeAnswer& answer : co_await proxy["prices"].all()["get"]()) co_yield answer.outcome;
    auto naps = proxy["shop"]["nap"].map(std::vector{0});
    while (auto answer = co_await naps.next()) co_yield answer->result;
  }

 private:
  void fail_if(const char* place) {
    if (config["fail"] == Value(place)) throw std::range_error(std::string("broken ") + place);
  }
  Task<> tick() {
    counter("ticks").add(co_await run_blocking([] { return 1; }));
    fail_if("timer");
  }
  Task<> set_after(Duration time, Signal* signal) {
    co_await sleep(time);
    signal->set();
  }
  Task<> later() {
    co_await sleep(60_min);
    fail_if("task");
  }
  Value state_;
  std::shared_ptr<std::atomic<int>> paid_ = std::make_shared<std::atomic<int>>(0);
};

class Harness : public testing::Test {
 protected:
  Harness() { shop.start(); }

  static auto fails_with(Errc code) { return testing::Throws<Error>(testing::Property(&Error::code, code)); }
  static auto reports(const char* text) { return ThrowsMessage<ServiceFailure>(HasSubstr(text)); }

  ServiceHarness shop{{.config = Value::object(), .state = 7}, service_class<Shop>};
};

TEST_F(Harness, a_call_has_defaults_and_a_converted_result_and_its_effects_are_recorded) {
  shop.replace("prices.get", 100);
  shop.call_as("ann", Role::viewer);
  EXPECT_EQ(shop.call("bill", {{"item", "tea"}}).to_json(), R"({"total":200,"user":"ann"})");
  EXPECT_EQ(shop.calls().at(0).method, "prices.get");
  EXPECT_EQ(shop.calls().at(0).arguments.to_json(), R"({"item":"tea"})");
  EXPECT_EQ(shop.logs().at(0).message, "sold tea");
  EXPECT_EQ(shop.progress().at(0).second, "half");
  EXPECT_EQ(shop.invalidations().at(0)["tag"], "stock");
  EXPECT_EQ(shop.stop(), 7);
  EXPECT_THROW(shop.call("careful"), std::logic_error);
}

TEST(HarnessLimits, max_concurrency_counts_the_job_of_a_cancelled_call) {
  ServiceHarness shop({.config = Value::object(), .job_wait = 1_ms}, service_class<Shop>);
  shop.start();
  shop.begin("pay", {{"ms", 500}}).cancel();
  auto leaves = shop.begin("pay", {{"ms", 0}}), retry = shop.begin("pay", {{"ms", 0}});
  EXPECT_THAT([&] { shop.call("pay", {{"ms", 0}}); }, ThrowsMessage<Error>(HasSubstr("max_concurrency")));
  leaves.cancel();
  EXPECT_EQ(retry.result(), 1);
}

TEST_F(Harness, wrong_parameters_and_names_are_refused) {
  for (const Value& wrong : {Value(), Value(3), Value{{"item", 3}}, Value{{"item", "tea"}, {"cont", 1}}})
    EXPECT_THAT([&] { shop.call("bill", wrong); }, fails_with(Errc::invalid_params));
  EXPECT_THAT([&] { shop.call("bil"); }, ThrowsMessage<Error>(HasSubstr("did you mean bill?")));
}

TEST_F(Harness, a_replacement_may_keep_state_or_be_an_error) {
  shop.replace("prices.get", [price = 0](const Value&) mutable { return ++price; });
  for (const int total : {2, 4}) EXPECT_EQ(shop.call("bill", {{"item", "tea"}})["total"], total);
  shop.replace("prices.get", Error(Errc::conflict, "sold out"));
  EXPECT_THAT([&] { shop.call("bill", {{"item", "tea"}}); }, fails_with(Errc::conflict));
}

TEST_F(Harness, a_missing_or_failing_replacement_fails_even_if_the_service_catches_the_error) {
  EXPECT_THAT([&] { shop.call("careful"); }, reports("add replace(\"prices.get\""));
  shop.replace("prices.get", [](const Value&) -> Value { throw std::range_error("wrong"); });
  EXPECT_THAT([&] { shop.call("careful"); }, reports("the replacement of prices.get failed: wrong"));
}

TEST_F(Harness, streams_broadcasts_maps_and_calls_to_itself_are_answered) {
  shop.replace("logs.tail", Value::array({"x", "y"}));
  shop.replace("prices.get", 1, "a");
  shop.replace("prices.get", Error(Errc::node_unreachable, "down"), "b");
  EXPECT_EQ(shop.call("others").to_json(), R"(["x","y","ok","unreachable",0])");
}

TEST_F(Harness, a_stream_may_be_endless_and_its_error_follows_its_items) {
  auto endless = shop.stream("numbers");
  for (int n = 0; n < 200; ++n) ASSERT_EQ(endless.next(), Value(n));
  shop.configure({{"fail", "stream"}});
  auto broken = shop.stream("numbers", {{"end", 1}});
  EXPECT_EQ(broken.next(), Value(0));
  EXPECT_THAT([&] { broken.next(); }, fails_with(Errc::method_failed));
}

TEST_F(Harness, timers_run_exactly_when_they_are_due) {
  const std::string before = shop.service().timestamp();
  for (const auto& [time, ticks] : {std::pair{9999_ms, 1}, {1_ms, 2}, {10_min, 62}}) {
    shop.advance(time);
    EXPECT_EQ(shop.metrics().at("ticks"), ticks);
  }
  EXPECT_GT(shop.service().timestamp().substr(0, 16), before.substr(0, 16));
}

TEST_F(Harness, the_clock_moves_for_a_sleep_until_the_timeout_but_not_for_a_thread) {
  shop.call("threaded");
  EXPECT_EQ(shop.call("nap", {{"seconds", 99}}), 99);
  EXPECT_THAT([&] { shop.call("nap", {{"seconds", 101}}); }, fails_with(Errc::timeout));
  EXPECT_EQ(shop.elapsed(), 199_s);
}

TEST_F(Harness, real_time_before_a_sleep_does_not_shorten_it) { EXPECT_EQ(shop.call("watched"), true); }

TEST_F(Harness, calls_overlap_and_can_be_cancelled) {
  auto first = shop.begin("nap", {{"seconds", 5}}), second = shop.begin("nap", {{"seconds", 5}});
  second.cancel();
  EXPECT_FALSE(first.done());
  EXPECT_EQ(first.result(), 5);
  EXPECT_THAT([&] { second.result(); }, fails_with(Errc::cancelled));
  (void)shop.begin("nap");
  EXPECT_THAT([&] { shop.stop(); }, reports("never read"));
}

TEST_F(Harness, exceptions_in_timers_tasks_and_cleanup_fail_the_step) {
  shop.configure({{"fail", "timer"}});
  EXPECT_THAT([&] { shop.advance(10_s); }, reports("tick: broken timer"));
  shop.configure({});
  shop.advance(10_s);
  shop.service().logger.error("only a line");
  shop.configure({{"fail", "task"}});
  EXPECT_THAT([&] { shop.advance(60_min); }, reports("task later failed: broken task"));
  shop.configure({{"fail", "cleanup"}});
  EXPECT_THAT([&] { shop.stop(); }, reports("broken cleanup"));
}

TEST(HarnessDeathTest, a_failure_in_the_destructor_ends_the_test) {
  const auto run = [] {
    ServiceHarness({.config = Value{{"fail", "cleanup"}}}, service_class<Shop>).start();
  };
  EXPECT_DEATH(run(), "broken cleanup");
}

class Checked : public BaseService {
 public:
  static constexpr auto SERVICE_NAME = "checked";  // NOLINT(readability-identifier-naming)
  Task<Value> health_check() override { co_return config["result"]; }
};

TEST(HarnessHealth, a_check_is_judged_as_on_a_node) {
  ServiceHarness checked({.config = Value::object()}, service_class<Checked>);
  checked.start();
  EXPECT_EQ(checked.health(), "healthy");
  checked.configure({{"result", Value{{"ok", false}}}});
  EXPECT_EQ(checked.health(), "unhealthy");
  checked.configure({{"result", Value{{"status", "degraded"}}}});
  EXPECT_EQ(checked.health(), "warning");
  EXPECT_TRUE(checked.logs().empty());
}

TEST(HarnessHealth, an_alternating_check_gets_a_warning) {
  ServiceHarness checked({.config = Value::object()}, service_class<Checked>);
  checked.start();
  for (const Value& result : Array{"down", true, false, true, false}) {
    checked.configure({{"result", result}});
    EXPECT_EQ(checked.call("health_check"), result);
  }
  ASSERT_EQ(checked.logs().size(), 1U);
  EXPECT_THAT(checked.logs()[0].message, HasSubstr("alternates"));
}

TEST_F(Harness, a_refused_config_leaves_the_old_one) {
  EXPECT_THROW(shop.configure({{"fail", "config"}}), std::range_error);
  EXPECT_EQ(shop.service().config.size(), 0U);
}

TEST_F(Harness, the_config_comes_from_service_toml) {
  const std::string folder = shop.service().data_dir();
  const auto start = [&] { ServiceHarness({.folder = folder}, service_class<Shop>).start(); };
  EXPECT_THAT(start, reports("neither service.toml nor main.cpp"));
  std::ofstream(folder + "/service.toml") << "[config]\nfail = 'initialize'\n";
  EXPECT_THROW(start(), std::range_error);
  std::ofstream(folder + "/service.toml") << "config.day = 2020-01-01\n";
  EXPECT_THAT(start, reports("config.day is a date"));
  std::ofstream(folder + "/service.toml") << "[config\n";
  EXPECT_THAT(start, reports("service.toml:1:"));
}

}  // namespace
}  // namespace p2p

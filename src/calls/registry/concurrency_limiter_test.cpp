// max_concurrency: how many calls of a method run at once, and what happens to queued ones.
#include "registry/concurrency_limiter.hpp"

#include <random>

#include <gtest/gtest.h>

#include "model/may_have_run.hpp"
#include "registry/concurrency_slot.hpp"
#include "testing/fake_node.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

class Narrow : public BaseService {
 public:
  SERVICE_METHOD(work, (ms = 1000), public = true, role = "viewer", max_concurrency = 2, timeout = 600);
  Task<int> work(int ms) {
    ++running;
    most = std::max(most, running);
    try {
      co_await sleep(Duration{ms * 1'000'000LL});
    } catch (...) {
      --running;
      throw;
    }
    --running;
    co_return ++done;
  }
  SERVICE_METHOD(ask, (), public = true, role = "viewer", timeout = 600);
  Task<Value> ask() { co_return co_await proxy["narrow"]["work"](); }

  /// Starts work that continues until the test drops its slot.
  SERVICE_METHOD(begin, (), public = true, role = "viewer", max_concurrency = 2, timeout = 600);
  Task<> begin() {
    jobs.push_back(ConcurrencySlot::of(co_await this_call()));
    co_await sleep(1_s);
  }

  int running = 0, most = 0, done = 0;
  std::vector<std::shared_ptr<ConcurrencySlot>> jobs;
};

struct ConcurrencyLimiterTest : testing::Test {
  FakeCall& call(std::string_view path = "narrow/work", std::chrono::milliseconds timeout = 0ms) {
    calls.push_back(std::make_unique<FakeCall>());
    CallRequest request = FakeNode::request(path);
    request.options.timeout_ns = std::chrono::nanoseconds(timeout).count();
    node.rpc.call(std::move(request), *calls.back());
    node.executor.run_ready();
    return *calls.back();
  }
  [[nodiscard]] std::size_t waiting() const { return narrow.method("work").limiter->waiting(); }
  [[nodiscard]] std::size_t running() const { return narrow.method("work").limiter->running(); }

  FakeNode node;
  FakeService<Narrow> narrow{node.registry, node.runner, node.log, "narrow"};
  std::vector<std::unique_ptr<FakeCall>> calls;
};

TEST_F(ConcurrencyLimiterTest, calls_over_the_limit_wait_and_start_in_order) {
  for (int i = 0; i < 5; ++i) call();
  EXPECT_EQ(narrow.object().running, 2);
  EXPECT_EQ(waiting(), 3u);
  node.executor.advance(1s);
  node.executor.advance(1s);
  EXPECT_EQ(calls[3]->response, "ok 4");
  EXPECT_EQ(calls[4]->responses, 0);
  node.executor.advance(1s);
  EXPECT_EQ(calls[4]->response, "ok 5");
  EXPECT_EQ(narrow.object().most, 2);
  EXPECT_EQ(running() + waiting(), 0u);
  EXPECT_EQ(node.stats.running(), 0u);
  EXPECT_EQ(narrow.generation().pins().sum(), 0);
}

TEST_F(ConcurrencyLimiterTest, twice_the_limit_may_wait_and_further_calls_are_refused) {
  for (int i = 0; i < 6; ++i) call();
  EXPECT_EQ(waiting(), 4u);
  EXPECT_EQ(call().response,
            "overloaded: narrow/work is at its max_concurrency: 2 calls running, 4 queued; retry later");
  EXPECT_EQ((*calls.back()->error).detail()["retry_after"], Value(1));
  EXPECT_EQ(narrow.generation().pins().sum(), 6);
}

TEST_F(ConcurrencyLimiterTest, a_waiting_call_that_times_out_never_starts) {
  call();
  call();
  const FakeCall& hasty = call("narrow/work", 300ms);
  node.executor.advance(500ms);
  EXPECT_TRUE(hasty.response.starts_with("timeout: ")) << hasty.response;
  EXPECT_EQ(waiting(), 0u);
  node.executor.advance(1s);
  EXPECT_EQ(narrow.object().done, 2);
  EXPECT_EQ(node.stats.running(), 0u);
}

TEST_F(ConcurrencyLimiterTest, errors_say_whether_the_method_may_have_run) {
  const FakeCall& runs = call("narrow/work", 100ms);
  call();
  const FakeCall& waits = call("narrow/work", 100ms);
  for (int i = 0; i < 3; ++i) call();
  const FakeCall &refused = call(), &calls_itself = call("narrow/ask");
  EXPECT_EQ(may_have_run(*refused.error), false);
  EXPECT_EQ(calls_itself.error->code(), Errc::overloaded);
  EXPECT_EQ(may_have_run(*calls_itself.error), true) << "what it has called was refused, not the call itself";
  node.executor.advance(500ms);
  ASSERT_TRUE(runs.error && waits.error);
  EXPECT_EQ(may_have_run(*runs.error), true);
  EXPECT_EQ(may_have_run(*waits.error), false);
}

TEST_F(ConcurrencyLimiterTest, a_waiting_call_that_is_cancelled_never_starts) {
  for (int i = 0; i < 6; ++i) call();
  node.rpc.cancel(*calls[2]);
  EXPECT_TRUE(calls[2]->response.starts_with("cancelled: ")) << calls[2]->response;
  EXPECT_EQ(waiting(), 3u);
  EXPECT_EQ(call().responses, 0);
  node.executor.advance(5s);
  EXPECT_EQ(narrow.object().done, 6);
}

TEST_F(ConcurrencyLimiterTest, cancelling_a_running_call_admits_the_next_one) {
  for (int i = 0; i < 3; ++i) call();
  node.rpc.cancel(*calls[0]);
  node.executor.run_ready();
  EXPECT_EQ(narrow.object().running, 2);
  EXPECT_EQ(waiting(), 0u);
}

TEST_F(ConcurrencyLimiterTest, a_call_cancelled_in_the_turn_it_would_start_admits_the_next_one) {
  for (int i = 0; i < 4; ++i) call();
  node.rpc.cancel(*calls[0]);  // the method is asked to stop and ends through the loop
  node.rpc.cancel(*calls[2]);
  node.executor.run_ready();
  EXPECT_EQ(narrow.object().running, 2);
  EXPECT_EQ(waiting(), 0u);
  node.executor.advance(2s);
  EXPECT_EQ(calls[3]->responses, 1);
  EXPECT_EQ(running(), 0u);
}

TEST_F(ConcurrencyLimiterTest, calls_between_services_are_limited_too) {
  FakeService<Narrow> service(node.registry, node.runner, node.log, "asker");
  call();
  call();
  call("asker/ask");
  call("asker/ask");
  EXPECT_EQ(waiting(), 2u);
  node.rpc.cancel(*calls[3]);
  node.executor.run_ready();
  EXPECT_EQ(waiting(), 1u);
  node.executor.advance(1s);
  EXPECT_EQ(calls[2]->responses, 0);
  node.executor.advance(1s);
  EXPECT_EQ(calls[2]->response, "ok 3");
  EXPECT_EQ(node.stats.running(), 0u);
  EXPECT_EQ(service.generation().pins().sum() + narrow.generation().pins().sum(), 0);
}

TEST_F(ConcurrencyLimiterTest, cancelling_all_calls_of_a_generation_starts_none_of_the_waiting) {
  for (int i = 0; i < 5; ++i) call();
  node.runner.cancel_calls_of(narrow.generation());
  node.executor.run_ready();
  for (const auto& each : calls) EXPECT_TRUE(each->response.starts_with("cancelled: ")) << each->response;
  EXPECT_EQ(narrow.object().done, 0);
  EXPECT_EQ(narrow.generation().pins().sum(), 0);
}

TEST_F(ConcurrencyLimiterTest, raising_the_limit_admits_waiting_calls) {
  for (int i = 0; i < 6; ++i) call();
  MethodOverrides overrides;
  overrides["work"].max_concurrency = 5;
  Generation wider("narrow", 2, &narrow.object(), narrow.object().declared_methods(), node.stats, nullptr,
                   overrides);
  wider.share_limiters(narrow.generation());
  node.runner.admit_waiting(*wider.find("work")->limiter);
  node.executor.run_ready();
  EXPECT_EQ(narrow.object().running, 5);
  EXPECT_EQ(waiting(), 1u);
}

TEST_F(ConcurrencyLimiterTest, work_counts_until_it_ends_however_its_call_has_ended) {
  auto& jobs = narrow.object().jobs;
  const ConcurrencyLimiter& limiter = *narrow.method("begin").limiter;
  int waits_for_ended_calls = 0;
  for (unsigned seed = 1; seed <= 20; ++seed) {
    std::mt19937 random(seed);
    for (int step = 0; step < 200; ++step) {
      const auto action = random() % 5;
      if (action < 2) call("narrow/begin", action == 0 ? 300ms : 0ms);
      if (action == 2) node.executor.advance(400ms);
      if (action == 3 && !calls.empty() && calls.back()->responses == 0) node.rpc.cancel(*calls.back());
      if (action == 4 && !jobs.empty()) jobs.erase(jobs.begin());
      node.executor.run_ready();
      ASSERT_LE(jobs.size(), 2U) << "seed " << seed;
      if (limiter.waiting() > 0 && node.stats.running() == limiter.waiting()) ++waits_for_ended_calls;
    }
    for (int round = 0; round < 5; ++round) {
      jobs.clear();
      node.executor.advance(2s);
    }
    ASSERT_EQ(limiter.running() + limiter.waiting(), 0U) << "seed " << seed;
  }
  EXPECT_GT(waits_for_ended_calls, 0);
  EXPECT_EQ(narrow.generation().pins().sum(), 0);
}

TEST_F(ConcurrencyLimiterTest, calls_of_the_previous_version_count) {
  call();
  call();
  FakeService<Narrow> next(node.registry, node.runner, node.log, "narrow");
  const FakeCall& later = call();
  EXPECT_EQ(next.object().running, 0);
  node.executor.advance(1s);
  node.executor.advance(1s);
  EXPECT_EQ(later.response, "ok 1");
}

TEST_F(ConcurrencyLimiterTest, a_method_without_a_limit_has_no_limiter) {
  EXPECT_EQ(narrow.method("ask").limiter, nullptr);
}

}  // namespace
}  // namespace p2p

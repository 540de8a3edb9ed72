// Cancellation, deadline and destruction at every point where a method can be suspended.
#include <thread>

#include <gtest/gtest.h>

#include "registry/call_runner.hpp"
#include "testing/fake_node.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

struct Leaf : BaseService {
  SERVICE_METHOD(nap, (), timeout = 600);
  Task<> nap() {
    co_await sleep(time);
    ++ended;
  }
  Duration time = 1_s;
  int ended = 0;
};

/// Suspends in every possible way, one after another; `step` tells where it is.
struct Walker : BaseService {
  struct Leaving {
    int& count;
    ~Leaving() { ++count; }
  };
  SERVICE_METHOD(walk, (), timeout = 30);
  Task<int> walk() {
    const Leaving leaving{left};
    try {
      step = 1;
      co_await sleep(time);
      step = 2;
      co_await yield();
      step = 3;
      co_await *signal;
      step = 4;
      step += co_await run_blocking([] { return 1; });
      co_await proxy["leaf"]["nap"]();
      step = 6;
      co_await inner();
      step = 7;
    } catch (const Error& error) {
      caught = std::string(errc_name(error.code())) + " at " + std::to_string(step);
      throw;
    }
    co_return step;
  }
  Task<> inner() { co_await sleep(time); }

  std::optional<Signal> signal;
  Duration time = 1_s;
  std::string caught;
  int step = 0, left = 0;
};

constexpr int last_step = 6;
constexpr Duration an_hour = 60_min;

struct Scene {
  Scene() { walker.object().signal.emplace(walker.object()); }

  void set_time(Duration time) { walker.object().time = leaf.object().time = time; }
  /// Resumes the walker from the point where it is suspended, and no other.
  void unblock(int step) {
    switch (step) {
      case 1:
        node.clock.advance(1s);
        node.executor.turn();
        break;
      case 2: node.executor.turn(); break;
      case 3: walker.object().signal->set(), node.executor.run_ready(); break;
      case 4: node.executor.run_pool(); break;
      default: node.executor.advance(1s);
    }
  }
  /// Starts a walk and continues until it is suspended at `step`, where it stays.
  CallRecord* walk_to(int step) {
    if (step == 1) set_time(an_hour);
    CallRecord* record = node.start(walker.method("walk"), receiver);
    for (int i = 1; i < step; ++i) {
      if (i + 1 == step) set_time(an_hour);
      unblock(i);
    }
    EXPECT_EQ(walker.object().step, step);
    return record;
  }
  /// Checks that nothing of the walk is left.
  void expect_clean() {
    node.executor.run_ready();
    node.executor.run_pool();
    EXPECT_EQ(walker.object().left, 1);
    EXPECT_EQ(walker.runtime().waiting() + leaf.runtime().waiting(), 0);
    EXPECT_EQ(node.stats.running(), 0u);
    EXPECT_EQ(walker.generation().pins().sum() + leaf.generation().pins().sum(), 0);
    EXPECT_EQ(leaf.object().ended, walker.object().step > 5 ? 1 : 0);
    node.executor.advance(1s);
    EXPECT_EQ(node.executor.timers(), 0u);
  }

  FakeNode node;
  FakeService<Leaf> leaf{node.registry, node.runner, node.log, "leaf"};
  FakeService<Walker> walker{node.registry, node.runner, node.log, "walker"};
  FakeReceiver receiver;
};

struct AwaitPoint : testing::TestWithParam<int> {
  Scene scene;
};

TEST(AwaitPoints, a_method_passes_all_await_points_if_it_is_not_cancelled) {
  Scene scene;
  scene.node.start(scene.walker.method("walk"), scene.receiver);
  for (int i = 1; i <= last_step; ++i) {
    EXPECT_EQ(scene.walker.object().step, i);
    scene.unblock(i);
  }
  EXPECT_EQ(scene.receiver.response, "ok 7");
  scene.expect_clean();
}

TEST_P(AwaitPoint, cancelling_the_call_resumes_the_method) {
  CallRecord* record = scene.walk_to(GetParam());
  scene.node.runner.cancel(*record, Errc::cancelled);
  EXPECT_EQ(scene.receiver.response, "cancelled: the caller disconnected");
  EXPECT_EQ(scene.walker.object().left, 0);  // not inside `cancel`
  scene.node.executor.run_ready();
  EXPECT_EQ(scene.walker.object().caught, "cancelled at " + std::to_string(GetParam()));
  scene.expect_clean();
}

using TimedAwaitPoint = AwaitPoint;
TEST_P(TimedAwaitPoint, a_passed_deadline_resumes_the_method) {
  scene.walk_to(GetParam());
  scene.node.executor.advance(31s);
  EXPECT_EQ(scene.receiver.response, "timeout: walker/walk did not return before its deadline");
  EXPECT_EQ(scene.walker.object().caught, "timeout at " + std::to_string(GetParam()));
  scene.expect_clean();
}

TEST_P(AwaitPoint, the_awaited_event_may_occur_during_the_cancellation) {
  CallRecord* record = scene.walk_to(GetParam());
  scene.node.runner.cancel(*record, Errc::cancelled);
  scene.walker.object().signal->set();
  scene.node.executor.run_pool();
  EXPECT_EQ(scene.walker.object().caught, "cancelled at " + std::to_string(GetParam()));
  EXPECT_EQ(scene.receiver.responses, 1);
  scene.expect_clean();
}

TEST_P(AwaitPoint, a_task_that_is_destroyed_while_it_waits_leaves_nothing_behind) {
  if (GetParam() == 1) scene.set_time(an_hour);
  Context context;
  context.caller = {"alice", Role::admin, "node-1"};
  context.deadline_ns = std::numeric_limits<std::int64_t>::max();
  Task<int> task = scene.walker.object().walk();
  task.handle().promise().context = &context;
  task.handle().resume();
  for (int i = 1; i < GetParam(); ++i) {
    if (i + 1 == GetParam()) scene.set_time(an_hour);
    scene.unblock(i);
  }
  ASSERT_EQ(scene.walker.object().step, GetParam());
  task.reset();
  EXPECT_EQ(context.waiting, nullptr);
  scene.walker.object().signal->set();
  scene.expect_clean();
}

INSTANTIATE_TEST_SUITE_P(Each, AwaitPoint, testing::Range(1, last_step + 1));
INSTANTIATE_TEST_SUITE_P(Each, TimedAwaitPoint, testing::Values(1, 3, 4, 5, 6));  // yield() takes no time

TEST(AwaitPoints, a_cancelled_method_cannot_wait_again) {
  struct Stubborn : BaseService {
    SERVICE_METHOD(cling, (), timeout = 600);
    Task<> cling() {
      for (int i = 0; i < 3; ++i) {
        try {
          co_await sleep(an_hour);
        } catch (const Error& error) {
          caught += std::string(errc_name(error.code())) + ' ';
        }
      }
      const auto outcome = co_await proxy["leaf"]["nap"]().outcome();
      caught += text_of(outcome);
    }
    std::string caught;
  };
  FakeNode node;
  FakeService<Leaf> leaf(node.registry, node.runner, node.log, "leaf");
  FakeService<Stubborn> stubborn(node.registry, node.runner, node.log, "stubborn");
  FakeReceiver receiver;
  CallRecord* record = node.start(stubborn.method("cling"), receiver);
  node.runner.cancel(*record, Errc::cancelled);
  node.executor.run_ready();
  EXPECT_EQ(stubborn.object().caught, "cancelled cancelled cancelled cancelled: the call was cancelled");
  EXPECT_EQ(node.stats.running(), 0u);
}

TEST(Signal, may_be_set_by_a_thread_of_the_service_and_stays_set) {
  struct Waits : BaseService {
    SERVICE_METHOD(wait, ());
    Task<int> wait() {
      co_await *signal;
      co_await *signal;
      co_return 1;
    }
    std::optional<Signal> signal;
  };
  FakeNode node;
  FakeService<Waits> service(node.registry, node.runner, node.log, "waits");
  service.object().signal.emplace(service.object());
  FakeReceiver receiver;
  node.start(service.method("wait"), receiver);
  std::thread([&] { service.object().signal->set(); }).join();
  EXPECT_EQ(receiver.responses, 0);
  node.executor.run_ready();
  EXPECT_EQ(receiver.response, "ok 1");
}

TEST(RunBlocking, returns_the_result_of_the_work_or_throws_its_exception) {
  struct Works : BaseService {
    SERVICE_METHOD(work, (fail));
    Task<std::string> work(bool fail) {
      co_return co_await run_blocking([fail]() -> std::string {
        if (fail) throw std::runtime_error("disk full");
        return "done";
      });
    }
    SERVICE_METHOD(nothing, ());
    Task<> nothing() {
      co_await run_blocking([this] { ++runs; });
    }
    int runs = 0;
  };
  FakeNode node(1024, 1);
  FakeService<Works> service(node.registry, node.runner, node.log, "works");
  FakeReceiver good, bad, refused, nothing;
  node.start(service.method("work"), good, Value{{"fail", false}});
  node.start(service.method("work"), refused, Value{{"fail", false}});
  EXPECT_EQ(refused.response, "overloaded: 256 blocking jobs are already waiting for a thread; retry later");
  node.executor.run_pool();
  EXPECT_EQ(good.response, R"(ok "done")");
  node.start(service.method("work"), bad, Value{{"fail", true}});
  node.executor.run_pool();
  EXPECT_EQ(bad.response, "method_failed: disk full");
  node.start(service.method("nothing"), nothing);
  node.executor.run_pool();
  EXPECT_EQ(nothing.response, "ok null");
  EXPECT_EQ(service.object().runs, 1);
}

}  // namespace
}  // namespace p2p

#include "registry/running_work.hpp"

#include <thread>

#include <gtest/gtest.h>
#include <p2p/context.hpp>

namespace p2p {
namespace {

class RunningWorkTest : public ::testing::Test {
 protected:
  CallStatsTable calls;
  CallStats::MethodId spin = calls.id_of("spin", "forever"), ping = calls.id_of("system", "ping");
  RunningWork work;
};

TEST_F(RunningWorkTest, a_running_step_has_its_method_and_caller) {
  EXPECT_FALSE(work.sample());
  const auto before = work.begin({spin, nullptr}, "client");
  ASSERT_TRUE(work.sample());
  EXPECT_EQ(work.sample()->text, "spin/forever");
  EXPECT_EQ(work.sample()->user, "client");
  work.end(before);
  EXPECT_FALSE(work.sample());
}

TEST_F(RunningWorkTest, after_a_nested_step_the_outer_one_is_visible_without_its_caller) {
  const auto nothing = work.begin({spin, nullptr}, "client");
  const auto outer = work.begin({ping, nullptr}, "another");
  EXPECT_EQ(work.sample()->text, "system/ping");
  work.end(outer);
  EXPECT_EQ(work.sample()->text, "spin/forever");
  EXPECT_EQ(work.sample()->user, "");
  work.end(nothing);
  EXPECT_FALSE(work.sample());
}

TEST_F(RunningWorkTest, a_long_caller_name_is_truncated) {
  (void)work.begin({spin, nullptr}, std::string(1000, 'u'));
  EXPECT_EQ(work.sample()->user, std::string(RunningWork::max_user_bytes, 'u'));
}

TEST_F(RunningWorkTest, another_thread_always_reads_a_consistent_pair_of_names) {
  std::atomic<bool> over{false};
  std::thread loop([&] {
    for (int i = 0; i < 100'000; ++i) {
      const auto before = i % 2 == 0 ? work.begin({spin, nullptr}, "one who spins for a while")
                                     : work.begin({ping, nullptr}, "two");
      work.end(before);
    }
    over = true;
  });
  while (!over)
    if (const auto seen = work.sample()) {
      if (seen->text == "spin/forever")
        EXPECT_EQ(seen->user, "one who spins for a while");
      else
        EXPECT_EQ(seen->text + ' ' + seen->user, "system/ping two");
    }
  loop.join();
}

TEST(TaskNames, remain_readable_after_the_task_has_ended) {
  TaskNames names;
  const Context context, other_context;
  names.set(context, "tick of service shop");
  const TaskName* name = names.find(context);
  names.remove(context);
  EXPECT_EQ(names.find(context), nullptr);
  EXPECT_EQ(*name, "tick of service shop");
  names.set(other_context, "tick of service shop");
  EXPECT_EQ(names.find(other_context), name);
}

TEST(TaskNames, are_bounded_in_number_and_length) {
  TaskNames names;
  const Context task;
  for (std::size_t i = 0; i < 2 * TaskNames::max_names; ++i) names.set(task, "task " + std::to_string(i));
  EXPECT_EQ(*names.find(task), "a task of a service");
  TaskNames fresh;
  fresh.set(task, std::string(10'000, 'x'));
  EXPECT_EQ(fresh.find(task)->size(), TaskNames::max_name_bytes);
}

}  // namespace
}  // namespace p2p

#include "control/usage_history.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

const WallTime usage_test_start{2400s};  // step 240 of ten seconds, and step 10 of four minutes

TEST(UsageHistory, a_step_has_the_average_cpu_and_the_peak_memory_and_a_pause_is_a_gap) {
  UsageHistory history;
  history.add({{"shop", {std::nullopt, 100}}}, usage_test_start);
  history.add({{"shop", {10, 300}}}, usage_test_start + 1s);
  history.add({{"shop", {30, 200}}}, usage_test_start + 2s);
  history.add({}, usage_test_start + 10s);
  history.add({{"shop", {50, 50}}}, usage_test_start + 20s);
  const Value fine = history.read("shop", 10s, 240, 3), coarse = history.read("shop", 240s, 10, 1);
  EXPECT_EQ(fine["cpu_percent"], Value::array({20.0, Value(), 50.0}));
  EXPECT_EQ(json::dump(fine["memory_bytes"]), "[300,null,50]");
  EXPECT_EQ(coarse["cpu_percent"], Value::array({30.0}));
  EXPECT_TRUE(history.read("other", 10s, 240, 3).is_null());
}

TEST(UsageHistory, it_forgets_steps_that_are_too_old_or_lie_in_the_future) {
  UsageHistory history;
  history.add({{"shop", {1, 1}}}, usage_test_start);
  history.add({}, usage_test_start + 1h);
  EXPECT_TRUE(history.read("shop", 10s, 240, 1).is_null());
  EXPECT_FALSE(history.read("shop", 240s, 10, 1).is_null());
  history.add({}, usage_test_start - 1s);
  EXPECT_TRUE(history.read("shop", 240s, 10, 1).is_null());
}

TEST(ProcessWatch, it_adds_up_the_processes_of_a_folder_and_needs_two_samples_for_a_rate) {
  ProcessWatch watch;
  const int old_version = 0, new_version = 0;
  const Instant start = Instant{} + 1h;
  watch.note_sample(&old_version, "shop", {start, 500s, 100});
  EXPECT_FALSE(watch.usage()["shop"].cpu_percent) << "an adopted program has used its time long ago";
  watch.note_sample(&old_version, "shop", {start + 2s, 501s, 100});
  watch.note_sample(&new_version, "shop", {start + 2s, 0s, 20});
  EXPECT_EQ(watch.usage()["shop"].cpu_percent, 50);
  EXPECT_EQ(watch.usage()["shop"].memory_bytes, 120);
  watch.forget(&old_version);
  EXPECT_EQ(watch.usage()["shop"].memory_bytes, 20);
}

}  // namespace
}  // namespace p2p

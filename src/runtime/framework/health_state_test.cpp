#include "framework/health_state.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "base/text/utf8.hpp"

namespace p2p {
namespace {

Health judged(std::string_view result) { return CheckResult::of(*json::parse(result)).health; }

TEST(CheckResult, follows_what_the_service_returns) {
  for (const char* result : {"false", R"("unhealthy")", R"({"healthy":false})", R"({"status":"UNHEALTHY"})"})
    EXPECT_EQ(judged(result), Health::unhealthy) << result;
  for (const char* result :
       {"null", "true", "0", "[]", "{}", R"("fine")", R"({"status":"ok"})", R"({"status":200})"})
    EXPECT_EQ(judged(result), Health::healthy) << result;
  EXPECT_EQ(judged(R"({"status":"degraded"})"), Health::warning);
  EXPECT_EQ(CheckResult::of(fail(Errc::method_failed, "")).reason, "method_failed");
  EXPECT_EQ(CheckResult::of(fail(Errc::overloaded, "busy")).health, Health::unchecked);
}

TEST(CheckResult, a_failure_without_a_reason_shows_the_result) {
  const CheckResult bare = CheckResult::of(Value{{"ok", false}});
  EXPECT_EQ(bare.health, Health::unhealthy);
  EXPECT_EQ(bare.reason, R"(its health check returned {"ok":false})");
  EXPECT_TRUE(bare.was_tolerated);
  EXPECT_EQ(CheckResult::of(Value{{"status", "down"}, {"error", "no database"}}).reason, "no database");
  EXPECT_FALSE(CheckResult::of(Value(false)).was_tolerated);
}

TEST(CheckResult, has_a_reason_of_one_bounded_line) {
  std::string text = "a\nb\xff";
  for (int i = 0; i < 1000; ++i) text += "я";
  const std::string reason = CheckResult::of(fail(Errc::method_failed, text)).reason;
  EXPECT_TRUE(reason.starts_with("a b") && reason.ends_with("я...") && is_utf8(reason)) << reason;
  EXPECT_LT(reason.size(), CheckResult::max_reason + 10);
}

TEST(HealthState, is_unhealthy_from_two_failures_in_a_row_until_two_passes) {
  constexpr unsigned length = 7;
  for (unsigned sequence = 0; sequence < 1U << (2 * length); ++sequence) {  // all of them
    HealthState state;
    bool is_unhealthy = false, has_failed = false;
    for (unsigned step = 0; step < length; ++step) {
      const auto health = static_cast<Health>((sequence >> (2 * step)) & 3U);
      state.add({health, "why"}, {});
      const bool fails = health == Health::unhealthy;
      if (health != Health::unchecked && std::exchange(has_failed, fails) == fails) is_unhealthy = fails;
      ASSERT_EQ(state.health() == Health::unhealthy, is_unhealthy) << sequence;
    }
  }
}

TEST(HealthState, does_not_stay_healthy_while_failures_and_warnings_alternate) {
  HealthState state;
  for (const Health health : {Health::healthy, Health::unhealthy, Health::warning})
    state.add({health, "why"}, {});
  EXPECT_EQ(state.health(), Health::warning);
}

TEST(FailureWindow, needs_half_of_twenty_calls_within_a_minute) {
  FailureWindow window;
  const auto at = [](int second) { return Instant(std::chrono::seconds(second)); };
  window.add(100, 0, at(0));
  window.add(119, 10, at(5));
  EXPECT_FALSE(window.is_failing());
  window.add(120, 10, at(10));
  EXPECT_TRUE(window.is_failing());
  window.add(120, 10, at(65));
  EXPECT_FALSE(window.is_failing());
}

TEST(RecentFailures, finds_a_rarely_called_method_and_ends_with_successes_or_silence) {
  RecentFailures recent;
  const auto at = [](std::uint64_t minute) { return Instant(std::chrono::minutes(minute)); };
  recent.add(0, 0, at(0));
  for (std::uint64_t failures = 0; failures <= 30; ++failures) {
    recent.add(1000 + failures, failures, at(failures));
    EXPECT_EQ(recent.is_broken(at(failures)), failures >= 20) << failures;
  }
  EXPECT_FALSE(recent.is_broken(at(35)));
  recent.add(1032, 30, at(31));
  EXPECT_TRUE(recent.is_broken(at(31)));
  recent.add(1033, 30, at(31));
  EXPECT_FALSE(recent.is_broken(at(31)));
}

}  // namespace
}  // namespace p2p

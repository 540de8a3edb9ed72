#include "audit/audit_limits.hpp"

#include <fstream>
#include <memory>
#include <optional>
#include <string>

#include <gtest/gtest.h>

#include "audit/audit_chain.hpp"
#include "audit/audit_log.hpp"
#include "audit/audit_resume.hpp"
#include "state/state_test_kit.hpp"

namespace p2p {
namespace {

using namespace test_state;
using namespace std::chrono_literals;

struct AuditLimitsTest : testing::Test {
  TempFolder folder;
  std::filesystem::path file = folder / "audit.jsonl";
  TestClock clock;
  HandExecutor executor{clock};
  Log log{LogLevel::off};
  std::unique_ptr<AuditLog> audit;

  void open(std::uint64_t file_bytes = 64 * 1024 * 1024) {
    audit.reset();
    auto opened = AuditLog::open(file, {.node = "n1", .max_file_bytes = file_bytes}, executor, clock, log);
    ASSERT_TRUE(opened) << opened.error().message();
    audit = *std::move(opened);
  }
  void append(const std::string& action) {
    std::optional<bool> outcome;
    AuditRecord record;
    record.action = action;
    audit->append(std::move(record), Durability::now, [&](bool written) { outcome = written; });
    ASSERT_TRUE(executor.run_until([&] { return outcome.has_value(); }));
    EXPECT_TRUE(*outcome);
  }
  std::size_t files() { return rotated_audit_files(file).size(); }
  /// The writer looks after the files when it has confirmed the first record, and before it writes the second.
  void let_it_look() {
    append("x");
    append("x");
  }
  std::string verdict() {
    const auto found = verify_audit_log(file);
    if (!found) return found.error().message();
    if (found->broken) return found->broken->reason;
    return std::to_string(found->records) + " sound" + (found->removed ? "; " + found->removed_text() : "");
  }
};

TEST_F(AuditLimitsTest, without_limits_nothing_is_removed) {
  open(1);  // each record begins a new file
  for (int i = 0; i < 20; ++i) append("a");
  clock.advance(24h * 400);
  append("b");
  EXPECT_EQ(files(), 20U);
  EXPECT_EQ(verdict(), "21 sound");
}

TEST_F(AuditLimitsTest, files_older_than_the_age_are_removed_and_the_rest_can_be_verified) {
  open();
  for (int day = 0; day < 5; ++day) {
    append("day" + std::to_string(day));
    clock.advance(24h);
  }
  EXPECT_EQ(files(), 4U);
  audit->set_limits({.age = 60h});
  let_it_look();
  EXPECT_EQ(files(), 2U);
  EXPECT_EQ(audit->usage().oldest, "2026-11-25T05:53:33.178Z");
  EXPECT_EQ(verdict(), "7 sound; the first 3 were removed by audit.max_age = 60h, last on 2026-11-27");

  // What somebody removed by hand is missing.
  std::filesystem::remove(rotated_audit_files(file).front());
  EXPECT_EQ(verdict(), "record 5 found where 1 was expected");
}

TEST_F(AuditLimitsTest, the_oldest_files_go_while_the_log_is_over_its_size) {
  constexpr std::uint64_t part = 4000, most = 10 * part;
  open(part);
  audit->set_limits({.bytes = most});
  for (int i = 0; i < 200; ++i) append("a");
  let_it_look();
  EXPECT_GT(files(), 5U);
  EXPECT_LE(audit_usage(file).bytes, most);
  EXPECT_LE(audit->usage().bytes, most);
  // The names of files go on: they tell the order of the records.
  EXPECT_TRUE(verdict().contains("were removed by audit.max_size = 40000, last on 2026-11-22")) << verdict();
}

TEST_F(AuditLimitsTest, a_removal_that_was_recorded_and_not_done_leaves_a_sound_log) {
  open(1);
  for (int i = 0; i < 4; ++i) append("a");
  audit->stop();
  const auto all = audit_files_over(file, {.bytes = 1}, clock.wall());
  ASSERT_EQ(all.size(), 3U);
  open(1);
  std::optional<bool> done;
  audit->append(all.front().record(), Durability::now, [&](bool written) { done = written; });
  ASSERT_TRUE(executor.run_until([&] { return done.has_value(); }));
  EXPECT_EQ(verdict(), "5 sound");
  std::filesystem::remove(all.front().file);
  EXPECT_EQ(verdict(), "4 sound; the first 1 were removed by audit.max_size = 1, last on 2026-11-22");
}

TEST_F(AuditLimitsTest, a_damaged_line_does_not_keep_files_from_being_removed) {
  open(1);
  for (int i = 0; i < 4; ++i) append("a");
  audit->stop();
  const std::filesystem::path second = rotated_audit_files(file).at(1);
  std::ofstream(second) << "damaged\n";
  const auto all = audit_files_over(file, {.bytes = 1}, clock.wall());
  ASSERT_EQ(all.size(), 3U);
  EXPECT_EQ(all.front().last.seq, 1U);
}

TEST_F(AuditLimitsTest, with_a_small_limit_files_are_small_too) {
  constexpr std::uint64_t usual = 64 << 20;
  EXPECT_EQ(AuditLimits{}.file_bytes(usual), usual);
  EXPECT_EQ((AuditLimits{.bytes = 80 << 20}).file_bytes(usual), 10U << 20);
  EXPECT_EQ((AuditLimits{.bytes = 1}).file_bytes(usual), 64U * 1024);
  EXPECT_EQ((AuditLimits{.bytes = 1ULL << 40}).file_bytes(usual), usual);
}

}  // namespace
}  // namespace p2p

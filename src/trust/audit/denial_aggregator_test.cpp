#include "audit/denial_aggregator.hpp"

#include <string>

#include <gtest/gtest.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;
const Instant start{100s};

AuditRecord denial(std::string peer, std::string reason = "unauthenticated") {
  AuditRecord record;
  record.peer = std::move(peer);
  record.outcome = std::move(reason);
  return record;
}

TEST(DenialAggregator, the_first_denial_is_recorded_and_the_rest_of_its_second_combined) {
  DenialAggregator fold;
  EXPECT_TRUE(fold.add(denial("10.0.0.1:1000"), start));
  for (int port = 1001; port < 1100; ++port) {
    EXPECT_FALSE(fold.add(denial("10.0.0.1:" + std::to_string(port)), start + 500ms));
  }
  EXPECT_TRUE(fold.due(start + 999ms).empty());
  const auto records = fold.due(start + 1s);
  ASSERT_EQ(records.size(), 1U);
  EXPECT_EQ(records[0].count, 99U);
  EXPECT_EQ(records[0].peer, "10.0.0.1:1099");
}

TEST(DenialAggregator, continuous_denials_make_one_record_a_second) {
  DenialAggregator fold;
  std::size_t records = 0;
  for (int ms = 0; ms < 10'000; ms += 10) {
    records += fold.due(start + std::chrono::milliseconds(ms)).size();
    records += fold.add(denial("10.0.0.1:1"), start + std::chrono::milliseconds(ms)) ? 1U : 0U;
  }
  EXPECT_EQ(records, 10U);
}

TEST(DenialAggregator, other_addresses_and_reasons_have_their_own_records) {
  DenialAggregator fold;
  EXPECT_TRUE(fold.add(denial("10.0.0.1:1"), start));
  EXPECT_TRUE(fold.add(denial("10.0.0.2:1"), start));
  EXPECT_TRUE(fold.add(denial("10.0.0.1:1", "forbidden"), start));
  EXPECT_TRUE(fold.add(denial("[::1]:1"), start));
  EXPECT_FALSE(fold.add(denial("[::1]:2"), start));
  for (const char* without_port : {"2001:db8::1", "2001:db8::2", "unix:uid=0", "unix:uid=1000"}) {
    EXPECT_TRUE(fold.add(denial(without_port), start)) << without_port;
    EXPECT_FALSE(fold.add(denial(without_port), start)) << without_port;
  }
}

TEST(DenialAggregator, after_a_second_without_denials_the_next_one_is_recorded_at_once) {
  DenialAggregator fold;
  EXPECT_TRUE(fold.add(denial("10.0.0.1:1"), start));
  EXPECT_TRUE(fold.add(denial("10.0.0.1:1"), start + 1s)) << "also if due() was not called";
  EXPECT_TRUE(fold.due(start + 2s).empty());
  EXPECT_FALSE(fold.has_pending());
}

TEST(DenialAggregator, denials_from_many_addresses_are_limited_in_memory_and_records) {
  DenialAggregator fold;
  std::size_t records = 0;
  for (int i = 0; i < 100'000; ++i)
    records += fold.add(denial("a" + std::to_string(i) + ":1"), start) ? 1U : 0U;
  EXPECT_EQ(records, DenialAggregator::max_keys + 1);
  const auto rest = fold.flush();
  ASSERT_EQ(rest.size(), 1U);
  EXPECT_EQ(rest[0].peer, "others");
  EXPECT_EQ(rest[0].count, 100'000 - records);
}

TEST(DenialAggregator, flush_returns_all_counted_denials) {
  DenialAggregator fold;
  (void)fold.add(denial("10.0.0.1:1"), start);
  (void)fold.add(denial("10.0.0.1:1"), start);
  const auto rest = fold.flush();
  ASSERT_EQ(rest.size(), 1U);
  EXPECT_EQ(rest[0].count, 1U);
  EXPECT_FALSE(fold.has_pending());
}

}  // namespace
}  // namespace p2p

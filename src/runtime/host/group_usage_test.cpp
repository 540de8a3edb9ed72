#include "host/group_usage.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;
constexpr Instant begin{1h};
constexpr std::int64_t mib = 1024 * 1024;

TEST(GroupUsage, reads_the_usage_of_this_process) {
  const GroupUsage usage = read_group_usage(::getpid());
  EXPECT_GE(usage.processes, 1);
  EXPECT_GT(usage.resident_bytes, mib);
  EXPECT_GT(proportional_set_size(::getpid()), 0);
  EXPECT_LT(proportional_set_size(::getpid()), usage.resident_bytes) << "the C library is shared";
  EXPECT_EQ(read_group_usage(0x7ffffff0).processes, 0) << "there is no such process";
}

TEST(AllocationLimit, leaves_room_for_what_is_only_reserved_until_the_memory_is_used) {
  constexpr std::int64_t stacks = 100 * 8 * mib;  // of idle threads
  EXPECT_GE(allocation_limit(512 * mib, 20 * mib, 30 * mib), 30 * mib + stacks);
  EXPECT_GE(allocation_limit(512 * mib, 400 * mib, 420 * mib + stacks), 420 * mib + 2 * stacks);
  EXPECT_EQ(allocation_limit(512 * mib, 500 * mib, 500 * mib + stacks), 512 * mib + stacks);
  EXPECT_EQ(allocation_limit(512 * mib, 600 * mib, 600 * mib), 600 * mib) << "nothing more";
}

TEST(ResourceLimiter, a_short_excess_is_allowed) {
  ResourceLimiter guard({.memory_mib = 100, .processes = 4});
  const GroupUsage large{.processes = 1, .resident_bytes = 200 * mib, .cpu = 0s}, small{.processes = 1};
  EXPECT_EQ(guard.check(large, begin), "");
  EXPECT_EQ(guard.check(large, begin + 2s), "");
  EXPECT_EQ(guard.check(small, begin + 3s), "");
  EXPECT_EQ(guard.check(large, begin + 4s), "") << "the measurement starts again";
  EXPECT_EQ(guard.check(large, begin + 7s),
            "used too much memory: 200 MiB, the limit is 100 (limits.memory_mib in service.toml)");
  const GroupUsage many{.processes = 9};
  EXPECT_EQ(guard.check(many, begin + 8s), "");
  EXPECT_EQ(guard.check(many, begin + 11s),
            "had too many processes: 9, the limit is 4 (limits.processes in service.toml)");
}

TEST(ResourceLimiter, cpu_usage_is_averaged_over_ten_seconds) {
  ResourceLimiter guard({.cpu_percent = 50});
  EXPECT_EQ(guard.check({.cpu = 100s}, begin), "") << "what was before is not known";
  EXPECT_EQ(guard.check({.cpu = 104s}, begin + 4s), "");
  EXPECT_EQ(guard.check({.cpu = 105s}, begin + 10s), "");
  EXPECT_EQ(guard.check({.cpu = 114s}, begin + 20s),
            "used too much CPU: 90 % of a core, the limit is 50 (limits.cpu_percent in service.toml)");
}

TEST(ResourceLimiter, zero_is_no_limit) {
  ResourceLimiter guard({.memory_mib = 0, .cpu_percent = 0, .processes = 0});
  const GroupUsage huge{.processes = 5000, .resident_bytes = mib * mib, .cpu = 0s};
  for (int second = 0; second < 30; ++second) EXPECT_EQ(guard.check(huge, begin + second * 1s), "");
}

}  // namespace
}  // namespace p2p

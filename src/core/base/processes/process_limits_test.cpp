#include "base/processes/process_limits.hpp"

#include <cerrno>
#include <map>

#include <gtest/gtest.h>
#include <sys/resource.h>

namespace p2p {
namespace {

ReadProcessLimit with(std::map<int, std::uint64_t> set) {
  return [set = std::move(set)](int resource) {
    const auto found = set.find(resource);
    return found == set.end() ? RLIM_INFINITY : found->second;
  };
}

TEST(ProcessLimits, a_low_limit_is_named_with_its_value_and_how_to_raise_it) {
  EXPECT_TRUE(low_process_limits(with({})).empty());
  EXPECT_TRUE(low_process_limits(with({{RLIMIT_NOFILE, 1024}, {RLIMIT_STACK, 8 << 20}})).empty());
  const auto low = low_process_limits(with({{RLIMIT_NOFILE, 64}, {RLIMIT_AS, 100'000 * 1024}}));
  ASSERT_EQ(low.size(), 2U);
  EXPECT_FALSE(low[0].is_fatal);
  for (const char* part : {"open files", "ulimit -n is 64", "ulimit -n 256", "LimitNOFILE="})
    EXPECT_NE(low[0].text.find(part), std::string::npos) << part << ": " << low[0].text;
  EXPECT_TRUE(low[1].is_fatal);
  for (const char* part : {"virtual memory", "ulimit -v is 100000", "LimitAS="})
    EXPECT_NE(low[1].text.find(part), std::string::npos) << part << ": " << low[1].text;
}

TEST(ProcessLimits, an_error_names_the_limit_behind_it) {
  EXPECT_EQ(system_error_text(EMFILE, with({{RLIMIT_NOFILE, 64}})),
            "Too many open files (ulimit -n is 64; raise it, or raise LimitNOFILE= in the systemd unit)");
  EXPECT_EQ(system_error_text(EMFILE, with({})), "Too many open files");
  EXPECT_EQ(system_error_text(ENOENT, with({{RLIMIT_NOFILE, 64}})), "No such file or directory");
  EXPECT_EQ(exception_text("no such service", with({{RLIMIT_DATA, 1024}})), "no such service");
  EXPECT_EQ(exception_text("std::bad_alloc", with({})), "not enough memory or threads: std::bad_alloc");
  EXPECT_EQ(exception_text("Resource temporarily unavailable", with({{RLIMIT_DATA, 20'000 * 1024}})),
            "not enough memory or threads: Resource temporarily unavailable (ulimit -d is 20000; raise it, "
            "or raise "
            "LimitDATA= in the systemd unit)");
}

}  // namespace
}  // namespace p2p

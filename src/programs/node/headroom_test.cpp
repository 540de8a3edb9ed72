#include "node/headroom.hpp"

#include <vector>

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include "base/files/unique_fd.hpp"

namespace p2p {
namespace {

TEST(Headroom, free_memory_is_memavailable) {
  EXPECT_DOUBLE_EQ(*memory_free_of("MemTotal:       1000 kB\nMemFree:  1 kB\nMemAvailable:    150 kB\n"),
                   0.15);
  EXPECT_FALSE(memory_free_of("MemTotal: 1000 kB\n"));
  EXPECT_FALSE(memory_free_of("MemTotal: 0 kB\nMemAvailable: 0 kB\n"));
  EXPECT_FALSE(memory_free_of(""));
}

TEST(Headroom, reclaimable_pages_of_a_cgroup_count_as_free) {
  EXPECT_DOUBLE_EQ(*memory_free_of_group("1000\n", "990\n", "anon 700\ninactive_file 90\n"), 0.1);
  EXPECT_DOUBLE_EQ(*memory_free_of_group("1000\n", "1200\n", ""), 0);
  EXPECT_DOUBLE_EQ(*memory_free_of_group("1000\n", "10\n", "inactive_file 5000\n"), 1);
  EXPECT_FALSE(memory_free_of_group("max\n", "10\n", ""));
  EXPECT_FALSE(memory_free_of_group("0\n", "0\n", ""));
}

TEST(Headroom, a_shortage_ends_only_above_a_higher_threshold) {
  EXPECT_FALSE((Headroom{.memory_free = 0.025}).short_of_memory(false));
  EXPECT_TRUE((Headroom{.memory_free = 0.025}).short_of_memory(true));
  EXPECT_TRUE((Headroom{.memory_free = 0.019}).short_of_memory(false));
  EXPECT_FALSE((Headroom{.memory_free = 0.03}).short_of_memory(true));
  EXPECT_TRUE((Headroom{.descriptors = 90, .descriptor_limit = 100}).short_of_descriptors(false));
  EXPECT_FALSE((Headroom{.descriptors = 89, .descriptor_limit = 100}).short_of_descriptors(false));
  EXPECT_TRUE((Headroom{.descriptors = 86, .descriptor_limit = 100}).short_of_descriptors(true));
  EXPECT_FALSE((Headroom{.descriptors = 84, .descriptor_limit = 100}).short_of_descriptors(true));
}

TEST(Headroom, unknown_figures_are_no_shortage) {
  EXPECT_FALSE(Headroom{}.short_of_memory(true));
  EXPECT_FALSE(Headroom{}.short_of_descriptors(true));
}

TEST(Headroom, detects_a_shortage_of_file_descriptors) {
  rlimit before{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &before), 0);
  const rlimit few{64, before.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &few), 0);
  const Headroom roomy = Headroom::read();
  EXPECT_FALSE(roomy.short_of_descriptors(false));
  EXPECT_TRUE(roomy.memory_free);
  std::vector<UniqueFd> taken;
  for (int fd = ::open("/dev/null", O_RDONLY); fd >= 0; fd = ::open("/dev/null", O_RDONLY))
    taken.emplace_back(fd);
  const Headroom full = Headroom::read();
  taken.resize(taken.size() / 2);
  const Headroom half = Headroom::read();
  ::setrlimit(RLIMIT_NOFILE, &before);
  EXPECT_TRUE(full.short_of_descriptors(false)) << full.descriptors << " of " << full.descriptor_limit;
  EXPECT_FALSE(half.short_of_descriptors(true)) << half.descriptors;
}

}  // namespace
}  // namespace p2p

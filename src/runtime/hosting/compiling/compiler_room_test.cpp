#include "hosting/compiling/compiler_room.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

constexpr std::uint64_t much = 64ULL << 30;

TEST(CompilerRoom, every_idle_core_gets_a_compiler) {
  EXPECT_EQ(compilers_at_once({8, 8, 0, much}, 0), 8);
  EXPECT_EQ(compilers_at_once({8, 8, 3, much}, 0), 5) << "three are busy with other work";
  EXPECT_EQ(compilers_at_once({8, 8, 8, much}, 5), 5) << "five of the busy ones are ours";
}

TEST(CompilerRoom, there_is_always_one) {
  EXPECT_EQ(compilers_at_once({2, 2, 90, much}, 0), 1);
  EXPECT_EQ(compilers_at_once({8, 8, 0, 0}, 0), 1);
  EXPECT_EQ(compilers_at_once({8, 0.2, 0, much}, 0), 1);
}

TEST(CompilerRoom, a_container_allows_fewer_than_the_machine_has) {
  EXPECT_EQ(compilers_at_once({64, 2, 30, much}, 0), 2);
  EXPECT_EQ(compilers_at_once({64, 1.5, 0, much}, 0), 2);
  EXPECT_EQ(compilers_at_once({64, 64, 0, much, 4ULL << 30}, 4), 4) << "half of its memory";
}

TEST(CompilerRoom, each_more_needs_free_memory) {
  EXPECT_EQ(compilers_at_once({8, 8, 0, 2 * memory_of_compiler}, 0), 2);
  EXPECT_EQ(compilers_at_once({8, 8, 3, 2 * memory_of_compiler}, 3), 5);
}

TEST(CompilerRoom, reads_how_many_processes_want_a_core) {
  EXPECT_EQ(runnable_in("0.20 0.18 0.12 3/80 11206\n"), 3);
  EXPECT_EQ(runnable_in(""), 0);
  EXPECT_EQ(runnable_in("0.20 0.18"), 0);
  const MachineLoad now = read_machine_load({0.5, 1000});
  EXPECT_GE(now.cores, 1);
  EXPECT_LE(now.allowed, 0.5);
  EXPECT_GT(now.free_memory, 0u);
  EXPECT_EQ(now.memory_limit, 1000u);
}

}  // namespace
}  // namespace p2p

#include "control/crash_log.hpp"

#include <filesystem>

#include <gtest/gtest.h>
#include <unistd.h>

namespace p2p {
namespace {

struct CrashLogs : testing::Test {
  void TearDown() override { std::filesystem::remove_all(folder); }

  const std::filesystem::path folder =
      std::filesystem::temp_directory_path() / ("p2p-crash-log-" + std::to_string(::getpid()));
  const StateDir state = StateDir::open(folder).value();
};

TEST_F(CrashLogs, a_crash_loop_displaces_only_its_own_crashes) {
  CrashLog log(state, "crashes.json", nullptr);
  log.add({.folder = "quiet"}, {});
  for (int round = 0; round < 25; ++round) log.add({.folder = "loop"}, {});
  EXPECT_EQ(log.of("loop").crashes.size(), CrashLog::max_per_service);
  EXPECT_EQ(log.of("loop").crashes.front().number, 6);
  for (std::size_t at = 0; at < CrashLog::max_per_node; ++at)
    log.add({.folder = "loop-" + std::to_string(at % 10)}, {});

  const CrashLog restarted(state, "crashes.json", nullptr);
  EXPECT_EQ(restarted.of("quiet").crashes.size(), 1U);
  EXPECT_LT(restarted.of("loop").crashes.size(), CrashLog::max_per_service);
  EXPECT_EQ(restarted.of("loop").crashes.back().number, 25);
  EXPECT_EQ(restarted.of("loop").warning, "");
}

TEST_F(CrashLogs, a_file_that_cannot_be_read_or_written_is_reported_and_the_write_is_repeated) {
  std::filesystem::create_directories(folder / "crashes.json/obstacle");
  CrashLog log(state, "crashes.json", nullptr);
  EXPECT_TRUE(log.of("shop").warning.contains("unreadable"));
  log.add({.folder = "shop"}, {});
  EXPECT_TRUE(log.of("shop").warning.contains("not saved"));
  std::filesystem::remove_all(folder / "crashes.json");
  for (int second = 0; second < 10; ++second) log.tick();
  EXPECT_EQ(CrashLog(state, "crashes.json", nullptr).of("shop").crashes.size(), 1U);
}

}  // namespace
}  // namespace p2p

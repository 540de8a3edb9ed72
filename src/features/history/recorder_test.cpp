#include "history/recorder.hpp"

#include <algorithm>
#include <random>

#include <gtest/gtest.h>

namespace p2p::history {
namespace {

using namespace std::chrono_literals;

constexpr Minute noon{std::chrono::sys_days(std::chrono::year(2030) / 1 / 31) + 12h};
constexpr std::size_t cpu_series = 0, fullest_series = 2, used_series = 3, received_series = 6;

struct RecordedMachine {
  RecordedMachine() { report(); }

  /// Runs for `span` with a steady load, and reports.
  void run(std::chrono::seconds span, std::int64_t cpu_percent, std::int64_t received_per_second = 0) {
    wall += span;
    load.read_at += span;
    load.cpu_total += 100 * span.count();
    load.cpu_busy += cpu_percent * span.count();
    load.network_io.bytes_recv += received_per_second * span.count();
    report();
  }
  void report() {
    for (const MinuteRecord& record : recorder.add(load, wall)) ended.push_back(record);
  }
  [[nodiscard]] Summary running(std::size_t series) const {
    return recorder.running().value_or(MinuteRecord()).series.at(series);
  }

  Recorder recorder;
  system_service::MachineLoad load;
  WallTime wall = noon;
  std::vector<MinuteRecord> ended;
};

TEST(Recorder, a_minute_has_its_average_and_its_peak) {
  RecordedMachine machine;
  machine.run(55s, 10);
  machine.run(5s, 70);
  EXPECT_TRUE(machine.ended.empty());
  machine.run(5s, 1);
  ASSERT_EQ(machine.ended.size(), 1U);
  EXPECT_EQ(machine.ended[0].minute, noon);
  EXPECT_DOUBLE_EQ(machine.ended[0].series[cpu_series].average, 15);
  EXPECT_DOUBLE_EQ(machine.ended[0].series[cpu_series].peak, 70);
  EXPECT_DOUBLE_EQ(machine.running(cpu_series).peak, 1);
}

TEST(Recorder, shows_the_fullest_disk_and_the_sum_of_all) {
  RecordedMachine machine;
  machine.run(5s, 0);
  EXPECT_TRUE(machine.running(fullest_series).is_gap());
  machine.load.disks = {{"/", {.total = 110, .used = 90, .free = 10}},
                        {"/srv", {.total = 999, .used = 9, .free = 990}}};
  machine.run(5s, 0);
  EXPECT_DOUBLE_EQ(machine.running(fullest_series).average, 90);
  EXPECT_DOUBLE_EQ(machine.running(used_series).average, 99);
}

TEST(Recorder, an_interval_with_a_clock_jump_or_a_long_pause_stays_a_gap) {
  for (const std::chrono::seconds jump : {30s, -30s, 3600s}) {
    RecordedMachine machine;
    machine.wall += jump;
    machine.run(5s, 50);
    EXPECT_FALSE(machine.recorder.running()) << jump.count();
    machine.run(5s, 20);
    EXPECT_DOUBLE_EQ(machine.running(cpu_series).peak, 20);
  }
  RecordedMachine paused;
  paused.run(10min, 50);
  EXPECT_FALSE(paused.recorder.running());
}

TEST(Recorder, a_counter_that_starts_again_leaves_a_gap_in_its_series_only) {
  RecordedMachine machine;
  machine.run(60s, 10, 1000);
  machine.load.network_io.bytes_recv = 0;
  machine.run(5s, 10, 1000);
  EXPECT_TRUE(machine.running(received_series).is_gap());
  EXPECT_FALSE(machine.running(cpu_series).is_gap());
}

TEST(Recorder, the_minutes_account_for_every_byte_and_keep_the_highest_rate) {
  for (unsigned seed = 0; seed < 50; ++seed) {
    std::mt19937 random(seed);
    RecordedMachine machine;
    std::int64_t highest = 0;
    for (int i = 0; i < 200; ++i) {
      const auto rate = static_cast<std::int64_t>(random() % 100'000);
      highest = std::max(highest, rate);
      machine.run(std::chrono::seconds(1 + random() % 70), 5, rate);
      if (random() % 4 == 0) machine.report();  // the same reading again
    }
    Summary sum = machine.running(received_series);
    Minute next = noon;
    for (const MinuteRecord& record : machine.ended) {
      ASSERT_EQ(record.minute, next++) << "seed " << seed;
      ASSERT_EQ(record.series[received_series].measured, 1min) << "seed " << seed;
      sum.add(record.series[received_series]);
    }
    EXPECT_NEAR(sum.average * seconds(sum.measured), static_cast<double>(machine.load.network_io.bytes_recv),
                1);
    EXPECT_DOUBLE_EQ(sum.peak, static_cast<double>(highest)) << "seed " << seed;
  }
}

}  // namespace
}  // namespace p2p::history

#include "history/history_store.hpp"

#include <filesystem>

#include <gtest/gtest.h>

#include "history/history_file.hpp"
#include "state/state_test_kit.hpp"
#include "testing/capture_log.hpp"
#include "testing/manual_executor.hpp"

namespace p2p::history {
namespace {

using namespace std::chrono_literals;

constexpr Minute ring_end{3000 * retention - 1min};  // has the last slot

MinuteRecord cpu_record(Minute minute, double cpu) { return {minute, {Summary{cpu, cpu, 30s}}}; }

class StoredHistory : public ::testing::Test {
 protected:
  void save(const std::vector<MinuteRecord>& records) {
    store.save(records);
    loop.run_pool();
  }
  Value read(Minute first, Minute last) {
    Value document;
    store.read(Steps({.first = first, .last = last}),
               [&](Result<Value> result) { document = result.value(); });
    loop.run_pool();
    return document;
  }
  Value peaks(Minute first, Minute last) { return read(first, last)["series"]["cpu_percent"]["max"]; }

  test_state::TempFolder folder;
  const std::filesystem::path path = folder / "node/history";
  const bool has_folder = std::filesystem::create_directory(path.parent_path());
  ManualClock clock;
  ManualExecutor loop{clock};
  CaptureLog log;
  HistoryStore store{loop, log, path};
};

TEST_F(StoredHistory, the_file_keeps_its_size_and_never_shows_a_minute_of_another_week) {
  EXPECT_EQ(peaks(ring_end, ring_end), Value::array({Value()}));
  save({cpu_record(ring_end - 1min, 1), cpu_record(ring_end, 2), cpu_record(ring_end + 1min, 3)});
  EXPECT_EQ(peaks(ring_end - 1min, ring_end + 2min), Value::array({1.0, 2.0, 3.0, Value()}));
  save({cpu_record(ring_end + retention, 9)});
  EXPECT_EQ(peaks(ring_end + retention - 1min, ring_end + retention + 1min),
            Value::array({Value(), 9.0, Value()}));
  EXPECT_EQ(std::filesystem::file_size(path), file_size);
}

TEST_F(StoredHistory, both_parts_of_a_minute_with_a_restart_count) {
  save({cpu_record(ring_end, 80)});
  save({cpu_record(ring_end, 20)});
  EXPECT_EQ(read(ring_end, ring_end)["series"]["cpu_percent"],
            (Value{{"avg", Value::array({50.0})}, {"max", Value::array({80.0})}}));
}

TEST_F(StoredHistory, any_changed_byte_makes_its_record_a_counted_gap) {
  save({cpu_record(ring_end - 1min, 1), cpu_record(ring_end, 2)});
  const std::string intact = test_state::content(path);
  for (std::size_t at = file_size - record_size; at < file_size; ++at) {
    std::string damaged = intact;
    damaged[at] = static_cast<char>(damaged[at] ^ 0x10);
    test_state::put(path, damaged);
    const Value document = read(ring_end - 1min, ring_end);
    ASSERT_EQ(document["series"]["cpu_percent"]["max"], Value::array({1.0, Value()})) << at;
    ASSERT_EQ(document["damaged_records"], Value(1)) << at;
  }
}

TEST_F(StoredHistory, a_file_that_was_cut_keeps_its_whole_records_and_grows_again) {
  save({cpu_record(ring_end - 1min, 1), cpu_record(ring_end, 2)});
  std::filesystem::resize_file(path, file_size - 10);
  EXPECT_EQ(read(ring_end - 1min, ring_end)["damaged_records"], Value(1));
  save({cpu_record(ring_end, 3)});
  EXPECT_EQ(peaks(ring_end - 1min, ring_end), Value::array({1.0, 3.0}));
}

TEST_F(StoredHistory, a_failed_write_is_a_problem_until_its_records_are_saved) {
  std::filesystem::remove(path.parent_path());
  save({cpu_record(ring_end, 1)});
  EXPECT_TRUE(store.problem().starts_with("the history cannot be saved: " + path.native()))
      << store.problem();
  EXPECT_EQ(peaks(ring_end, ring_end), Value::array({1.0}));
  std::filesystem::create_directory(path.parent_path());
  save({cpu_record(ring_end + 1min, 2)});
  EXPECT_EQ(store.problem(), "");
  EXPECT_TRUE(decode_record(test_state::content(path).substr(file_size - record_size)));
}

TEST_F(StoredHistory, a_disk_that_hangs_blocks_one_thread_and_is_a_problem) {
  for (int i = 0; i < 5; ++i) store.save({cpu_record(ring_end + std::chrono::minutes(i), 1)});
  std::size_t refused = 0;
  for (std::size_t i = 0; i <= HistoryStore::max_readers; ++i)
    store.read(Steps({.first = ring_end, .last = ring_end}),
               [&](const Result<Value>& result) { refused += result ? 0 : 1; });
  EXPECT_EQ(loop.held(), 1U);
  EXPECT_EQ(refused, 1U);
  EXPECT_EQ(store.problem(),
            "the history cannot be saved: the disk does not respond; check the disk that holds the node's "
            "state directory");
}

}  // namespace
}  // namespace p2p::history

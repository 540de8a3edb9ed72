#include "jobs/output/job_log.hpp"

#include <atomic>
#include <thread>

#include <gtest/gtest.h>
#include <stdlib.h>

namespace p2p {
namespace {

class JobLogTest : public testing::Test {
 protected:
  JobLogTest() {
    std::string name = (std::filesystem::temp_directory_path() / "job_log_XXXXXX").string();
    folder = ::mkdtemp(name.data());
  }
  ~JobLogTest() override { std::filesystem::remove_all(folder); }

  /// All rows behind `after`.
  static std::string all(const JobLog& log, std::uint64_t after = 0) {
    std::string text;
    while (true) {
      const Result<JobLog::Part> part = log.read(after);
      if (!part || part->rows.empty()) return text;
      text += part->rows;
      after = part->begin + part->rows.size();
    }
  }

  std::filesystem::path folder;
};

TEST_F(JobLogTest, is_read_on_behind_a_position) {
  JobLog log(folder, "job");
  ASSERT_TRUE(log.append("one\n"));
  const std::uint64_t first = log.end();
  ASSERT_TRUE(log.append("two\nthree\n"));
  EXPECT_EQ(all(log), "one\ntwo\nthree\n");
  EXPECT_EQ(all(log, first), "two\nthree\n");
  EXPECT_EQ(all(log, log.end()), "");
  EXPECT_EQ(all(log, log.end() + 100), "");
}

TEST_F(JobLogTest, goes_on_after_a_restart) {
  ASSERT_TRUE(JobLog(folder, "job").append("one\n"));
  std::string job;
  std::uint64_t begin = 1;
  for (const auto& file : std::filesystem::directory_iterator(folder))
    ASSERT_TRUE(JobLog::parse_name(file.path().filename().string(), job, begin));
  EXPECT_EQ(job, "job");
  JobLog log(folder, job, {begin});
  ASSERT_TRUE(log.append("two\n"));
  EXPECT_EQ(all(log), "one\ntwo\n");
}

TEST_F(JobLogTest, a_row_that_a_crash_has_cut_off_is_written_over) {
  ASSERT_TRUE(JobLog(folder, "job").append("one\ntw"));
  JobLog log(folder, "job", {0});
  EXPECT_EQ(log.end(), 4U) << "who waits for more rows would find none";
  ASSERT_TRUE(log.append("2\n"));
  EXPECT_EQ(all(log), "one\n2\n");
}

TEST_F(JobLogTest, bytes_are_never_taken_for_rows_and_a_cut_chunk_is_written_over) {
  const std::string chunk = "{\"a\":1,\"size\":6}\n{}\n{}\n";
  ASSERT_TRUE(JobLog(folder, "job").append(chunk + chunk.substr(0, chunk.size() - 3)));
  JobLog log(folder, "job", {0});
  EXPECT_EQ(all(log, chunk.size() - 3), chunk);
  ASSERT_TRUE(log.append("2\n"));
  EXPECT_EQ(all(JobLog(folder, "job", {0})), chunk + "2\n");
}

TEST_F(JobLogTest, is_read_while_its_oldest_part_is_removed) {
  JobLog log(folder, "job");
  const std::string rows = std::string(JobLog::max_row_bytes - 1, 'x') + '\n';
  std::atomic<bool> is_written = false;
  std::thread writer([&] {
    for (int i = 0; i < 40; ++i) EXPECT_TRUE(log.append(rows));
    is_written = true;
  });
  while (!is_written) EXPECT_TRUE(log.read(0));
  writer.join();
}

TEST_F(JobLogTest, keeps_what_a_follower_still_needs) {
  JobLog log(folder, "job");
  for (int i = 0; i < 60; ++i) ASSERT_TRUE(log.append(std::string(999'999, 'x') + '\n', 100));
  EXPECT_EQ(log.begin(), 0U);
}

TEST_F(JobLogTest, rows_that_cannot_be_written_are_read_from_memory_and_written_later) {
  JobLog log(folder / "missing", "job");
  EXPECT_FALSE(log.append("one\n"));
  EXPECT_FALSE(log.append("two\n"));
  EXPECT_EQ(all(log, 5), "two\n");
  std::filesystem::create_directory(folder / "missing");
  ASSERT_TRUE(log.append("three\n"));
  EXPECT_EQ(all(JobLog(folder / "missing", "job", {0})), "one\ntwo\nthree\n");
}

TEST_F(JobLogTest, keeps_the_last_part_when_there_is_too_much) {
  JobLog log(folder, "job");
  const std::string rows = std::string(1'000'000 - 1, 'x') + '\n';
  for (int i = 0; i < 60; ++i) ASSERT_TRUE(log.append(rows));
  ASSERT_TRUE(log.append("last\n"));
  EXPECT_EQ(log.end(), 60'000'005U);
  EXPECT_LE(log.bytes(), JobLog::kept_bytes + 2 * JobLog::piece_bytes);
  const Result<JobLog::Part> oldest = log.read(0);
  ASSERT_TRUE(oldest);
  EXPECT_GT(oldest->begin, 0U);
  EXPECT_TRUE(log.read(log.end() - 5)->rows == "last\n");
  log.remove();
  EXPECT_TRUE(std::filesystem::is_empty(folder));
}

}  // namespace
}  // namespace p2p

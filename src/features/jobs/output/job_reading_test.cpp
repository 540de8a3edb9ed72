#include "jobs/output/job_reading.hpp"

#include <random>
#include <span>

#include <gtest/gtest.h>
#include <p2p/detail/attachment.hpp>
#include <p2p/detail/base64.hpp>

#include "jobs/output/job_output_rows.hpp"
#include "state/state_test_kit.hpp"

namespace p2p {
namespace {

using system_service::JobQuery;

class JobReadingTest : public testing::Test {
 protected:
  void print(const std::string& bytes, std::uint64_t needed_from = UINT64_MAX) {
    const Value chunk{{"offset", node_.output_bytes}, {"stream", "stdout"}, {"size", bytes.size()}};
    Value item{{"chunks", Value::array({chunk})}};
    detail::attach(item, bytes);
    std::string rows;
    add_output_rows(item, node_, true, rows);
    ASSERT_TRUE(log_->append(rows, needed_from));
  }
  [[nodiscard]] std::vector<Value> rows(const JobQuery& query) const {
    JobReading reading(feed_, query);
    std::vector<Value> all;
    for (auto part = reading.next(); !part.empty(); part = reading.next())
      all.insert(all.end(), part.begin(), part.end());
    return all;
  }

  test_state::TempFolder folder_;
  std::shared_ptr<JobLog> log_ = std::make_shared<JobLog>(folder_.path(), "job");
  std::shared_ptr<JobFeed> feed_ = std::make_shared<JobFeed>(log_);
  JobNode node_{.id = "web-1"};
};

TEST_F(JobReadingTest, reading_resumes_after_the_position_of_any_line) {
  std::minstd_rand random(3);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the same cases in every run
  std::vector<std::string> lines;
  for (int chunk = 0; chunk < 12; ++chunk) {
    std::string bytes;
    for (auto count = 1 + random() % 5; count > 0; --count)
      bytes += lines.emplace_back(random() % 4 == 0 ? 0 : random() % 50'000, 'x') + '\n';
    print(bytes);
  }
  const std::vector<Value> all = rows({});
  ASSERT_EQ(all.size(), lines.size());
  for (std::size_t i = 0; i < all.size(); ++i) {
    EXPECT_TRUE(all[i]["text"] == Value(lines[i]));
    const std::vector<Value> rest = rows({.after = all[i]["position"].as_int(), .node = {}});
    EXPECT_TRUE(std::ranges::equal(rest, std::span(all).subspan(i + 1))) << "after line " << i;
  }
}

TEST_F(JobReadingTest, a_large_chunk_is_passed_on_in_slices_with_their_offsets) {
  const std::string line = std::string(300'000, 'x') + '\n';
  print(line);
  std::string joined;
  const std::vector<Value> slices = rows({.node = {}, .format = system_service::JobFormat::chunks});
  for (const Value& slice : slices) {
    EXPECT_EQ(slice["offset"], Value(joined.size()));
    EXPECT_EQ(slice["continues"].is_null(), &slice == &slices.back());
    ASSERT_TRUE(detail::append_from_base64(slice["data"].as_string(), joined));
  }
  EXPECT_TRUE(joined == line);
  EXPECT_EQ(
      rows({.after = slices[0]["position"].as_int(), .node = {}, .format = system_service::JobFormat::chunks})
          .size(),
      slices.size() - 1);
}

TEST_F(JobReadingTest, a_reader_from_the_start_is_told_of_output_that_was_removed) {
  for (int i = 0; i < 42; ++i) print(std::string(999'999, 'x') + '\n');
  const Value first = JobReading(feed_, {}).next().at(0);
  EXPECT_EQ(first["dropped"], Value(log_->begin()));
  EXPECT_GT(log_->begin(), 0U);
}

TEST_F(JobReadingTest, a_follower_that_left_early_counts_until_it_returns_or_its_time_is_over) {
  const Instant now{};
  const JobQuery follow{.after = 5, .node = {}, .follow = true, .reader = "ann"};
  print("some output\n");
  {
    const JobReading lost(feed_, follow);
  }
  EXPECT_EQ(feed_->slowest_position(now), 5U);
  {
    JobReading back(feed_, follow);
    (void)back.next();
    EXPECT_EQ(feed_->slowest_position(now), log_->end());
  }
  EXPECT_TRUE(feed_->slowest_position(now));
  EXPECT_FALSE(feed_->slowest_position(now + JobFeed::time_to_return));
}

TEST_F(JobReadingTest, a_follower_without_a_name_or_one_that_has_said_goodbye_holds_nothing_back) {
  {
    const JobReading dashboard(feed_, {.node = {}, .follow = true});
  }
  EXPECT_FALSE(feed_->slowest_position({}));
  {
    const JobReading still_open(feed_, {.node = {}, .follow = true, .reader = "ann"});
    const JobReading goodbye(feed_, {.node = {}, .reader = "ann"});
  }
  EXPECT_FALSE(feed_->slowest_position({}));
}

}  // namespace
}  // namespace p2p

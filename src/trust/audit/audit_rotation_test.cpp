// The whole log across its files: logrotate, clocks that jump, lost records and their acknowledgement.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <zlib.h>

#include "audit/audit_chain.hpp"
#include "audit/audit_log.hpp"
#include "audit/audit_reader.hpp"
#include "base/json/json.hpp"
#include "state/state_test_kit.hpp"

namespace p2p {
namespace {

using namespace test_state;
using namespace std::chrono_literals;
using testing::HasSubstr;

struct AuditRotationTest : testing::Test {
  TempFolder folder;
  std::filesystem::path file = folder / "audit.jsonl";
  TestClock clock;
  HandExecutor executor{clock};
  Log log{LogLevel::off};
  std::unique_ptr<AuditLog> audit;
  std::vector<WitnessedHead> heads;

  void SetUp() override { restart(); }
  void restart() {
    audit.reset();
    auto opened = AuditLog::open(file, {.node = "n1"}, executor, clock, log);
    ASSERT_TRUE(opened) << opened.error().message();
    audit = *std::move(opened);
  }
  void append(AuditRecord record) {
    std::optional<bool> outcome;
    audit->append(std::move(record), Durability::now, [&](bool written) { outcome = written; });
    ASSERT_TRUE(executor.run_until([&] { return outcome.has_value(); }));
    EXPECT_TRUE(*outcome);
  }
  void write(int count, const std::string& action = "x") {
    AuditRecord record;
    record.action = action;
    for (int i = 1; i < count; ++i) audit->append(record, Durability::soon);
    append(record);
  }
  void witness() { heads.push_back({.link = audit->head(), .witness = "n2"}); }
  void acknowledge() {
    AuditRecord record;
    record.actor = "alice";
    record.action = audit_acknowledge_action;
    record.set_params(verify_audit_log(file, heads)->acknowledgement("restored"), true);
    append(record);
  }
  void compress(const char* from, const char* to) {
    const std::string text = content(folder / from);
    gzFile packed = ::gzopen((folder / to).c_str(), "wb");
    EXPECT_GT(::gzwrite(packed, text.data(), static_cast<unsigned>(text.size())), 0);
    ::gzclose(packed);
    std::filesystem::remove(folder / from);
  }
  std::string verdict() {
    const auto found = verify_audit_log(file, heads);
    if (!found) return found.error().message();
    std::string text = found->broken ? found->broken->reason : "sound " + std::to_string(found->records);
    for (const std::string& gap : found->gaps) text += "; " + gap;
    return text;
  }
  std::size_t records_since(WallTime time) {
    return read_audit_page(file, {.limit = 10'000, .since = rfc3339(time)})->lines.size();
  }
};

TEST_F(AuditRotationTest, renamed_copied_and_compressed_files_belong_to_the_log) {
  write(3);
  witness();
  std::filesystem::rename(file, folder / "audit.jsonl.2");
  write(3);  // without SIGHUP
  compress("audit.jsonl.2", "audit.jsonl.2.gz");
  std::filesystem::copy(file, folder / "audit.jsonl.1");
  EXPECT_EQ(verdict(), "sound 7") << "the copy is not counted twice";
  std::filesystem::resize_file(file, 0);
  write(3);
  EXPECT_EQ(verdict(), "sound 11");
  EXPECT_EQ(records_since({}), 11U);
  EXPECT_TRUE(audit_log_contains(file, heads.front().link));
}

TEST_F(AuditRotationTest, the_chain_resumes_from_a_file_that_was_rotated_while_the_node_was_off) {
  write(3);
  witness();
  audit.reset();
  compress("audit.jsonl", "audit.jsonl-20261122.gz");
  restart();
  write(1);
  EXPECT_EQ(verdict(), "sound 5");
}

TEST_F(AuditRotationTest, only_the_oldest_files_of_logrotate_may_be_missing) {
  for (const char* name : {"audit.jsonl.3", "audit.jsonl.2", "audit.jsonl.1"}) {
    write(2);
    witness();
    std::filesystem::rename(file, folder / name);
  }
  write(1);
  std::filesystem::rename(folder / "audit.jsonl.2", folder / "elsewhere");
  EXPECT_EQ(verdict(), "record 6 found where 3 was expected");
  std::filesystem::remove(folder / "audit.jsonl.3");
  EXPECT_THAT(verdict(), HasSubstr("sound 5; records 1 to 5 were not checked"));
  std::filesystem::remove(folder / "audit.jsonl.1");
  EXPECT_EQ(verdict(), "record 9 found where 1 was expected");
}

TEST_F(AuditRotationTest, a_later_removal_by_the_limits_explains_the_gap_before_a_file_of_logrotate) {
  write(5);
  const std::string lines = content(file);
  audit.reset();
  put(file, lines.substr(lines.find('\n') +
                         1));  // as if the node had removed a file with the first record long ago
  restart();
  std::filesystem::rename(file, folder / "audit.jsonl.1");
  write(1);
  ASSERT_EQ(verdict(), "record 2 found where 1 was expected");
  append(AuditRemoval{.file = "audit-later.jsonl", .last = audit->head(), .limit = "audit.max_age = 30d"}
             .record());
  EXPECT_THAT(verdict(), testing::StartsWith("sound"));
}

TEST_F(AuditRotationTest, a_log_that_is_emptied_while_in_use_has_a_gap) {
  write(3);
  std::filesystem::resize_file(file, 0);
  write(1);
  EXPECT_EQ(verdict(), "record 4 found where 1 was expected");
}

TEST_F(AuditRotationTest, a_head_reveals_a_truncated_log_until_that_is_acknowledged) {
  write(3);
  const auto size = std::filesystem::file_size(file);
  write(2);
  witness();
  audit.reset();
  std::filesystem::resize_file(file, size);
  restart();
  EXPECT_THAT(verdict(), HasSubstr("n2 remembers record 5, but the log ends at record 3"));
  write(50, "later");
  EXPECT_THAT(verdict(), HasSubstr("n2 remembers record 5, but the log no longer has that record"));
  acknowledge();
  EXPECT_THAT(verdict(), HasSubstr("sound 54; missing or changed records were acknowledged, last by alice"));
  EXPECT_EQ(verify_audit_log(file, heads)->settled.size(), 1U);
}

TEST_F(AuditRotationTest, an_acknowledgement_does_not_cover_a_later_change) {
  for (const char* action : {"one", "two", "six", "ten"}) write(1, action);
  const auto change = [&](const std::string& from, const std::string& to) {
    std::string text = content(file);
    put(file, text.replace(text.find(from), from.size(), to));
  };
  change("two", "TWO");
  acknowledge();
  EXPECT_THAT(verdict(), HasSubstr("sound 4"));
  change("six", "SIX");
  EXPECT_THAT(verdict(), HasSubstr("the record was changed"));
}

TEST_F(AuditRotationTest, files_are_ordered_by_their_records_when_the_date_jumps) {
  for (const auto step : {0h, -24h, 24h, 24h * 400, -24h * 400, -48h}) {
    clock.advance(step);
    write(2);
  }
  audit.reset();
  std::filesystem::rename(file, folder / "audit-20261120-0001.jsonl");  // it crashed while it rotated
  restart();
  write(1);
  EXPECT_EQ(verdict(), "sound 13");
  EXPECT_EQ(records_since({}), 13U);
}

TEST_F(AuditRotationTest, since_finds_records_before_many_with_an_earlier_time) {
  const WallTime start = clock.wall();
  write(3, "wanted");
  clock.advance(-1h);
  write(500);
  restart();
  clock.advance(-1h);
  write(500);
  EXPECT_EQ(records_since(start), 3U);
  const auto latest = read_latest_audit(file, {.limit = 3});
  ASSERT_TRUE(latest);
  EXPECT_THAT(*latest, testing::AllOf(testing::SizeIs(3), testing::Each(HasSubstr("wanted"))));
}

TEST_F(AuditRotationTest, a_file_from_the_future_does_not_stop_the_limit_of_age) {
  for (const auto step : {24h * 400, -24h * 400, 24h * 10}) {
    clock.advance(step);
    write(1);
  }
  EXPECT_EQ(audit_files_over(file, {.age = 48h}, clock.wall()).size(), 2U);
  EXPECT_EQ(audit_files_over(file, {.age = 24h * 20}, clock.wall()).size(), 0U);
}

TEST(AuditParams, large_parameters_are_shortened_visibly_and_small_ones_stay) {
  AuditRecord record;
  record.set_params({{"script", std::string(1 << 20, '\n')},
                     {"args", Value::array({"first", std::string(300'000, 'a'), "last"})},
                     {"nodes", 3}},
                    true);
  const std::string body = audit_body(record, "n1", {});
  EXPECT_LT(body.size(), 140'000U);
  EXPECT_THAT(body, HasSubstr(R"( more bytes not recorded]","args":["first","aaa)"));
  EXPECT_THAT(body, HasSubstr(R"( more bytes not recorded]","last"],"nodes":3},"params_cut":true)"));
  const Value longest{{"command", std::string(std::size_t{96} * 1024, 'x')}};
  record.set_params(longest, true);
  EXPECT_EQ(record.params, longest);
}

}  // namespace
}  // namespace p2p

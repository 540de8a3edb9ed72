#include "records/journal/journal_scan.hpp"

#include <algorithm>
#include <map>
#include <random>
#include <ranges>

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "records/paging/merged_rows.hpp"

namespace p2p {
namespace {

using system_service::JournalFilter;
using Step = JournalScan::Step;

JournalEntry numbered_entry(int number, std::int64_t time, const std::string& unit = "a.service") {
  return {.cursor = fmt::format("s=1;i={:x};t=0", number),
          .time = time,
          .message = std::to_string(number),
          .unit = unit};
}

/// Plays journalctl for the steps `probe` and `past`, without its filters.
JournalScan scan_past(const JournalFilter& filter, const std::vector<JournalEntry>& journal,
                      const std::string& node = "n") {
  JournalScan scan = JournalScan::begin(filter, node, WallTime(std::chrono::seconds(100))).value();
  if (scan.step() == Step::units) scan.end_units("");
  if (!journal.empty()) scan.add(journal.back());
  EXPECT_TRUE(scan.end_step(0, ""));
  for (const JournalEntry& entry : std::views::reverse(journal))
    if (scan.step() == Step::past) scan.add(entry);
  if (scan.step() == Step::past) EXPECT_TRUE(scan.end_step(0, ""));
  return scan;
}

/// Messages, notices and "live", joined by spaces.
std::string scan_story(JournalScan& scan) {
  std::string story;
  for (const Value& row : scan.take_rows())
    for (const char* member : {"message", "notice", "live"})
      if (!row[member].is_null()) story += (row[member].is_string() ? row[member].as_string() : member) + ' ';
  return story;
}

TEST(JournalScan, pages_of_many_nodes_have_each_entry_once_also_with_equal_times_and_short_pages) {
  for (unsigned seed = 0; seed < 100; ++seed) {
    std::mt19937 random(seed);
    std::map<std::string, std::vector<JournalEntry>> journals;
    std::vector<std::string> wanted, shown;
    for (const std::string node : {"a", "b", "c"})
      for (int number = 0, time = 1; number < 15; ++number, time += static_cast<int>(random() % 2)) {
        const bool matches = random() % 4 != 0;
        journals[node].push_back(numbered_entry(number, time, matches ? "a.service" : "b.service"));
        if (matches) wanted.push_back(node + std::to_string(number));
      }
    JournalFilter filter{.units = {"a"}, .tail = static_cast<std::int64_t>(1 + random() % 7)};
    for (int pages = 0; pages < 100; ++pages) {
      MergedRows page(RowOrder("-timestamp"), static_cast<std::size_t>(filter.tail));
      for (const auto& [node, journal] : journals) {
        Array rows = scan_past(filter, journal, node).take_rows();
        const bool is_short = rows.size() > 1 && random() % 3 == 0;
        if (is_short) rows.pop_back();
        page.add(node, std::move(rows), is_short);
      }
      const std::optional<PageEnd> end = page.end();
      for (const Value& row : page.take())
        shown.push_back(row["node"].as_string() + row["message"].as_string());
      if (!end) break;
      filter.before = end->text();
    }
    EXPECT_THAT(shown, testing::UnorderedElementsAreArray(wanted)) << seed;
  }
}

TEST(JournalScan, following_has_past_entries_then_new_ones_each_once) {
  JournalScan scan = scan_past({.units = {"a*"}, .tail = 2, .follow = true},
                               {numbered_entry(1, 1), numbered_entry(2, 2), numbered_entry(3, 3)});
  for (const JournalEntry& entry :
       {numbered_entry(3, 3), numbered_entry(4, 4, "b.service"), numbered_entry(5, 5, "a2.service")})
    scan.add(entry);
  EXPECT_EQ(scan_story(scan), "2 3 live 5 ");
  EXPECT_FALSE(scan.end_step(0, "")) << "journalctl --follow does not end by itself";
}

TEST(JournalScan, missing_entries_are_reported) {
  const std::vector<JournalEntry> journal{numbered_entry(7, 99'000'000), numbered_entry(8, 99'000'001)};
  JournalScan cut = scan_past({.since = "1m", .tail = 1, .follow = true}, journal);
  EXPECT_EQ(scan_story(cut), "cut 8 live ");
  for (const auto& [after, story] : {std::pair{7, "live 8 gap 20 "}, {2, "live gap 7 8 gap 20 "}}) {
    JournalScan scan = scan_past({.follow = true, .after = numbered_entry(after, 0).cursor}, journal);
    for (const JournalEntry& entry : journal) scan.add(entry);
    EXPECT_THAT(scan.command(), testing::Not(testing::Contains("--follow")));
    EXPECT_TRUE(scan.end_step(0, ""));
    scan.add(journal.back());
    scan.add(numbered_entry(20, 99'000'002));
    EXPECT_EQ(scan_story(scan), story);
  }
}

TEST(JournalScan, a_journal_that_cannot_be_read_is_an_error_and_not_an_empty_list) {
  const auto probe = [](int status, std::string_view errors) {
    JournalScan scan = JournalScan::begin({}, "n", {}).value();
    const Result<void> ended = scan.end_step(status, errors);
    return ended ? scan_story(scan) : ended.error().message();
  };
  EXPECT_THAT(probe(0, "No journal files were found.\n"), testing::HasSubstr("has no journal"));
  EXPECT_THAT(probe(1, "No journal files were opened due to insufficient permissions.\n"),
              testing::HasSubstr("systemd-journal"));
  EXPECT_THAT(probe(1, "Failed to open: Bad message\n"),
              testing::HasSubstr("status 1: Failed to open: Bad message"));
  EXPECT_THAT(probe(-9, ""), testing::HasSubstr("killed by signal 9"));
  EXPECT_EQ(probe(0, "Hint: You are currently not seeing messages from other users and the system.\n"),
            "partial ");
}

TEST(JournalScan, invalid_filters_are_refused) {
  for (const JournalFilter& filter : {JournalFilter{.units = {""}},
                                      {.units = {"/dev/sda"}},
                                      {.priority = "8"},
                                      {.grep = std::string(2000, 'x')},
                                      {.since = "soon"},
                                      {.since = "1s", .until = "2s"},
                                      {.until = "1s", .follow = true},
                                      {.before = "[]"}})
    EXPECT_FALSE(JournalScan::begin(filter, "n", WallTime(std::chrono::seconds(100))));
}

}  // namespace
}  // namespace p2p

#include "records/logs/service_history.hpp"

#include <csignal>

#include <gmock/gmock.h>

#include "records/paging/cluster_cursor.hpp"

namespace p2p {
namespace {

using system_service::LogFilter;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;

/// A node whose ring has three lines. All lines have the same time, so only their positions tell them apart.
struct JournalledNode {
  void log(const std::string& message, const std::string& service = "shop") {
    const LogRing::Line line = ring->add(
        {.time = now, .trace = {}, .logger = "Service." + service, .message = message, .fields = {}});
    journal.push_back({.service_line = JournalledLine{run, ++counts[service].number, *line}.text()});
    counts[service].sequence = line->sequence;
    counts[service].time = now;
  }
  void restart() {
    ++run;
    counts.clear();
    ring.emplace(3);
  }
  [[nodiscard]] ServiceHistory begin(LogFilter filter) const {
    if (filter.services.empty()) filter.services = {"shop"};
    return {{*ring, "web-1", run, 123, "", counts}, filter, now};
  }
  /// `status` is that of journalctl.
  std::vector<std::string> read(const LogFilter& filter, int status = 0, std::string_view errors = "") {
    ServiceHistory history = begin(filter);
    const auto is_done = [&] { return history.step() == JournalSteps::Step::done; };
    for (std::size_t i = journal.size(); i > 0 && !is_done(); --i) history.add(journal[i - 1]);
    if (!is_done()) EXPECT_TRUE(history.end_step(status, errors));
    rows = history.take_rows();
    std::vector<std::string> messages;
    for (const Value& row : rows) messages.push_back(row["message"].as_string());
    return messages;
  }
  [[nodiscard]] std::string page_end() const {
    return PageEnd{Value{{"timestamp", rows.at(0)["timestamp"]}}, "web-1", rows.at(0)["position"].as_string()}
        .text();
  }

  const WallTime now{std::chrono::hours(500'000)};
  std::uint64_t run = 10;
  std::optional<LogRing> ring{std::in_place, 3};
  LastServiceLines counts;
  std::vector<JournalEntry> journal;
  std::vector<Value> rows;
};

JournalledNode& with_two_runs(JournalledNode& node) {
  for (const char* text : {"a", "b"}) node.log(text);
  node.restart();
  for (const char* text : {"c", "d", "e"}) {
    node.log(text);
    node.log("shop: noise", "mail");
  }
  return node;
}

TEST(ServiceHistory, each_line_comes_once_from_the_ring_or_from_the_journal) {
  JournalledNode node;
  EXPECT_THAT(with_two_runs(node).read({.since = "1h"}), ElementsAre("a", "b", "c", "d", "e"));
  EXPECT_THAT(node.read({.services = {"sh*"}, .grep = "b"}), ElementsAre("b"));
  EXPECT_THAT(node.read({.tail = 2}), ElementsAre("d", "e"));
  EXPECT_THAT(node.read({.tail = 2, .before = node.page_end()}), ElementsAre("b", "c"));
  EXPECT_THAT(node.read({.tail = 2, .before = node.page_end()}), ElementsAre("a"));
}

TEST(ServiceHistory, the_journal_is_asked_only_if_needed_and_only_for_the_node_s_own_entries) {
  JournalledNode node;
  EXPECT_EQ(with_two_runs(node).begin({.tail = 1}).step(), JournalSteps::Step::done);
  EXPECT_THAT(node.begin({}).command(),
              testing::IsSupersetOf({"_UID=123", "P2P_NODE=web-1", "P2P_SERVICE=shop"}));
  EXPECT_EQ(node.begin({.services = {"shop", "+"}}).command().back(), "P2P_NODE=web-1");
}

TEST(ServiceHistory, a_reader_that_resumes_gets_what_it_has_missed) {
  JournalledNode node;
  (void)with_two_runs(node).read({});
  const std::string first = node.rows.at(0)["position"].as_string(),
                    third = node.rows.at(2)["position"].as_string();
  EXPECT_THAT(node.read({.tail = 1, .follow = true, .after = first}), ElementsAre("b", "c", "d", "e"));
  EXPECT_THAT(node.read({.follow = true, .after = third}), ElementsAre("d", "e"));
}

TEST(ServiceHistory, lines_that_the_journal_has_lost_are_reported) {
  JournalledNode node;
  with_two_runs(node).journal.erase(node.journal.begin() + 2);
  EXPECT_THAT(node.read({}), ElementsAre("a", "b", HasSubstr("up to 1 lines of shop are missing"), "d", "e"));
  node.journal.erase(node.journal.begin());
  EXPECT_THAT(node.read({.since = "1h"}).at(0), HasSubstr("older log lines of shop are no longer kept"));
  node.journal.clear();
  EXPECT_THAT(node.read({.since = "1h"}), ElementsAre(HasSubstr("raise log.ring"), "e"));
}

TEST(ServiceHistory, a_gap_after_the_newest_line_in_the_journal_is_reported) {
  JournalledNode node;
  for (const char* text : {"a", "b", "c"}) node.log(text);
  for (int i = 0; i < 3; ++i) node.log("noise", "mail");
  EXPECT_THAT(node.read({}), ElementsAre("a", "b", "c"));
  node.journal.resize(1);
  EXPECT_THAT(node.read({}), ElementsAre("a", HasSubstr("up to 2 lines of shop are missing")));
  node.log("d");
  node.journal.resize(1);
  EXPECT_THAT(node.read({}), ElementsAre("a", HasSubstr("up to 2 lines of shop are missing"), "d"));
}

TEST(ServiceHistory, a_service_of_which_nothing_was_kept_does_not_look_silent) {
  JournalledNode node;
  node.log("a");
  for (int i = 0; i < 4; ++i) node.log("noise", "mail");
  node.journal.erase(node.journal.begin());
  EXPECT_THAT(node.read({}), ElementsAre(HasSubstr("up to 1 lines of shop are missing")));
}

TEST(ServiceHistory, lines_that_only_the_ring_has_are_no_gap) {
  JournalledNode node;
  for (const char* text : {"a", "b", "c", "d"}) node.log(text);
  node.journal.erase(node.journal.begin() + 2);
  EXPECT_THAT(node.read({}), ElementsAre("a", "b", "c", "d"));
}

TEST(ServiceHistory, a_search_that_fails_returns_what_is_known_and_says_so) {
  JournalledNode node;
  with_two_runs(node).journal.clear();
  EXPECT_THAT(node.read({}, -SIGKILL), ElementsAre(HasSubstr("was stopped after 6 s"), "e"));
  EXPECT_THAT(node.read({}, 1, "due to insufficient permissions\n"), Contains(HasSubstr("systemd-journal")));
}

}  // namespace
}  // namespace p2p

#include "records/own_records.hpp"

#include <gmock/gmock.h>

#include "records/paging/cluster_cursor.hpp"
#include "testing/manual_clock.hpp"

namespace p2p {
namespace {

using system_service::LogFilter;
using testing::ElementsAre;
using testing::IsEmpty;

/// A node whose log holds a few lines.
struct Node {
  explicit Node(std::chrono::hours start = {}) {
    clock.advance(start);
    records.emplace(OwnRecords::Sources{ring, audit, traces, [] { return Value(); }, clock}, "web-1");
  }
  void log(const std::string& message, LogLevel level = LogLevel::info) {
    ring.add({.time = clock.wall(),
              .level = level,
              .trace = {},
              .logger = "Main",
              .message = message,
              .fields = {}});
  }
  std::vector<Value> read(const LogFilter& filter) { return records->read_log(filter)->next(); }

  ManualClock clock;
  LogRing ring{10};
  NodeAudit audit{"web-1"};
  std::vector<TraceRing> traces{2};
  std::optional<OwnRecords> records;
};

std::vector<std::string> messages(const std::vector<Value>& rows) {
  std::vector<std::string> texts;
  for (const Value& row : rows)
    texts.push_back(row["message"].is_string()   ? row["message"].as_string()
                    : !row["dropped"].is_null()  ? "dropped " + std::to_string(row["dropped"].as_int())
                    : row["live"] == Value(true) ? "live"
                                                 : "position");
  return texts;
}

/// The end of a page whose last row this is.
std::string end_at(const Value& row, const char* column, const std::string& node = "web-1") {
  return PageEnd{Value{{column, row[column]}}, node, row["position"].as_string()}.text();
}

TEST(OwnRecords, the_log_is_read_page_by_page_from_its_end) {
  Node node;
  for (const char* text : {"a", "b", "c", "d", "e"}) {
    node.log(text);
    if (*text != 'c') node.clock.advance(std::chrono::milliseconds(1));  // c and d have the same time
  }
  const auto newest = node.read({.tail = 2});
  EXPECT_THAT(messages(newest), ElementsAre("d", "e"));
  EXPECT_THAT(messages(node.read({.tail = 2, .before = end_at(newest.front(), "timestamp")})),
              ElementsAre("b", "c"));
  // when the last row was of another node, its id decides about lines of the same time
  EXPECT_THAT(messages(node.read({.tail = 2, .before = end_at(newest.front(), "timestamp", "web-0")})),
              ElementsAre("c", "d"));
  EXPECT_THAT(messages(node.read({.tail = 2, .before = end_at(newest.front(), "timestamp", "web-2")})),
              ElementsAre("a", "b"));
  EXPECT_THROW((void)node.read({.before = "17"}), Error);
}

TEST(OwnRecords, lines_are_sorted_by_time_when_the_clock_was_set_back) {
  Node node;
  node.clock.advance(std::chrono::hours(1));
  node.log("late");
  node.clock.advance(-std::chrono::minutes(30));
  node.log("early");
  const auto newest = node.read({.tail = 1});
  EXPECT_THAT(messages(newest), ElementsAre("late"));
  EXPECT_THAT(messages(node.read({.before = end_at(newest.front(), "timestamp")})), ElementsAre("early"));
}

TEST(OwnRecords, a_reader_is_told_when_lines_since_its_time_are_no_longer_kept) {
  Node node;
  for (int i = 0; i < 10; ++i) node.log("kept");
  EXPECT_EQ(messages(node.read({.since = "1h"})).front(), "kept");
  node.log("one too many");
  EXPECT_TRUE(messages(node.read({.since = "1h"})).front().starts_with("older log lines"));
}

TEST(OwnRecords, a_position_of_an_earlier_start_is_not_one_of_this) {
  Node earlier, later(std::chrono::hours(2));
  earlier.log("a");
  later.log("b");
  later.log("c");
  const Value row = earlier.read({}).front();
  EXPECT_THAT(later.read({.before = end_at(row, "timestamp")}), IsEmpty());
  EXPECT_THAT(messages(later.read({.follow = true, .after = row["position"].as_string()})),
              ElementsAre("b", "c", "live"));
}

TEST(OwnRecords, a_reader_that_follows_gets_past_lines_then_new_ones) {
  Node node;
  node.log("a");
  node.log("b");
  const auto lines = node.records->read_log({.level = "info", .tail = 1, .follow = true});
  EXPECT_THAT(messages(lines->next()), ElementsAre("b", "live"));
  EXPECT_THAT(lines->next(), IsEmpty());
  int notifications = 0;
  lines->notify([&] { ++notifications; });
  node.log("not shown", LogLevel::debug);
  node.log("c");
  EXPECT_EQ(notifications, 1);
  EXPECT_THAT(messages(lines->next()), ElementsAre("c"));
}

TEST(OwnRecords, a_reader_that_returns_goes_on_and_is_told_how_many_lines_are_gone) {
  Node node;
  node.log("a");
  const std::string position = node.read({}).front()["position"].as_string();
  node.log("b");
  EXPECT_THAT(messages(node.read({.follow = true, .after = position})), ElementsAre("b", "live"));
  for (int i = 0; i < 12; ++i) node.log(std::to_string(i));
  const auto rows = messages(node.read({.follow = true, .after = position}));
  EXPECT_EQ(rows.front(), "dropped 3") << "b, 0 and 1; the log keeps 10 lines";
  EXPECT_EQ(rows.size(), 12U);
}

TEST(OwnRecords, a_reader_that_gets_no_line_for_long_still_learns_where_it_is) {
  Node node;
  const auto lines = node.records->read_log({.level = "error", .follow = true});
  EXPECT_THAT(messages(lines->next()), ElementsAre("live"));
  std::vector<std::string> rows;
  for (int i = 0; i < 1000; ++i) {
    node.log("x");
    for (const std::string& row : messages(lines->next())) rows.push_back(row);
  }
  EXPECT_THAT(rows, ElementsAre("position"));
}

TEST(OwnRecords, readers_that_follow_end_when_the_node_takes_no_calls) {
  Node node;
  const auto lines = node.records->read_log({.follow = true});
  (void)lines->next();
  int notifications = 0;
  lines->notify([&] { ++notifications; });
  node.records->end_log_readers();
  EXPECT_EQ(notifications, 1);
  EXPECT_THROW((void)lines->next(), Error);
}

TEST(OwnRecords, a_filter_that_is_wrong_is_refused) {
  Node node;
  EXPECT_THROW((void)node.read({.level = "loud"}), Error);
  EXPECT_THROW((void)node.read({.since = "a while ago"}), Error);
  EXPECT_THROW((void)node.records->read_calls({.slow = "very"}), Error);
}

TEST(OwnRecords, calls_of_all_loops_are_read_page_by_page_newest_first) {
  Node node;
  for (int i = 0; i < 4; ++i) {
    TracedCall call;
    call.span = static_cast<std::uint64_t>(i + 1);
    call.path = "shop/" + std::to_string(i);
    call.duration_ns = i == 2 ? 5'000'000 : 1'000'000;
    call.error = i % 2 == 0 ? -1 : 0;
    call.started = WallTime(std::chrono::seconds(i / 2));  // two at once
    node.traces[static_cast<std::size_t>(i) % 2].add(std::move(call));
  }
  const auto methods = [&](const system_service::CallFilter& filter) {
    std::vector<std::string> paths;
    for (const Value& row : node.records->read_calls(filter)) paths.push_back(row["method"].as_string());
    return paths;
  };
  EXPECT_THAT(methods({}), ElementsAre("shop/3", "shop/2", "shop/1", "shop/0"));
  const Value second = node.records->read_calls({.limit = 2}).back();
  EXPECT_THAT(methods({.before = end_at(second, "started_at")}), ElementsAre("shop/1", "shop/0"));
  EXPECT_THAT(methods({.sort = "method"}), ElementsAre("shop/0", "shop/1", "shop/2", "shop/3"));
  const Value slowest = node.records->read_calls({.sort = "-duration_ms", .limit = 1}).front();
  EXPECT_EQ(slowest["method"], Value("shop/2"));
  EXPECT_THAT(methods({.sort = "-duration_ms", .before = end_at(slowest, "duration_ms")}),
              ElementsAre("shop/3", "shop/1", "shop/0"));
  EXPECT_THAT(methods({.errors = true}), ElementsAre("shop/3", "shop/1"));
  EXPECT_THAT(methods({.method = "shop.2"}), ElementsAre("shop/2"));
}

}  // namespace
}  // namespace p2p

#include "records/paging/cluster_cursor.hpp"

#include <algorithm>
#include <map>
#include <set>

#include <gmock/gmock.h>

#include "records/paging/merged_rows.hpp"
#include "service_layer/lists/list_query.hpp"

namespace p2p {
namespace {

const RowOrder newest_first("-at");
constexpr std::size_t most_in_a_url = 2048;

/// Nodes with their rows, which are read page by page.
class Cluster {
 public:
  void add(const std::string& node, int at) {
    rows_[node].push_back(Value{{"at", at}, {"position", std::to_string(++count_)}});
  }
  void remove(const std::string& node) { rows_.erase(node); }
  /// Its rows are there, but it does not respond.
  void suspend(const std::string& node) { suspended_.insert(node); }
  void resume(const std::string& node) { suspended_.erase(node); }

  /// The positions of the next page's rows; empty after the last one.
  std::vector<std::string> read(std::size_t limit) {
    if (is_over_) return {};
    ClusterCursor cursor = *ClusterCursor::read(cursor_);
    std::vector<std::string> responded, missed, nodes;
    for (const auto& [node, rows] : rows_) nodes.push_back(node);
    const Value before = cursor.before(nodes);
    MergedRows merged(newest_first, limit);
    for (const std::string& node : nodes) {
      (suspended_.contains(node) ? missed : responded).push_back(node);
      if (suspended_.contains(node)) continue;
      const Value* own = before.find(node);
      merged.add(node, read_node(node, (own != nullptr ? *own : before["*"]).as_string(), limit));
    }
    const auto end = merged.end();
    is_over_ = !end;
    if (end) cursor.advance(newest_first, *end, responded, missed);
    cursor_ = cursor.text();
    longest_cursor = std::max(longest_cursor, make_cursor("12345678", cursor_).size());
    std::vector<std::string> positions;
    for (const Value& row : merged.take()) positions.push_back(row["position"].as_string());
    return positions;
  }

  /// Reads on to the end, and says how many rows came, each once.
  std::size_t read_all(std::size_t limit, std::multiset<std::string> seen = {}) {
    for (auto page = read(limit); !page.empty(); page = read(limit)) seen.insert(page.begin(), page.end());
    for (const std::string& position : seen) EXPECT_EQ(seen.count(position), 1U) << position;
    return seen.size();
  }

  std::size_t longest_cursor = 0;

 private:
  /// As a node does.
  Array read_node(const std::string& node, const std::string& before, std::size_t limit) const {
    Array rows(rows_.at(node).rbegin(), rows_.at(node).rend());
    if (!before.empty()) {
      const PageEnd end = *PageEnd::read(before);
      std::erase_if(rows, [&](const Value& row) {
        const int place = end.compare(newest_first, row, node);
        return place < 0 || (place == 0 && std::stoi(row["position"].as_string()) >= std::stoi(end.position));
      });
    }
    newest_first.sort(rows);
    if (rows.size() > limit) rows.resize(limit);
    return rows;
  }

  std::map<std::string, Array> rows_;
  std::set<std::string> suspended_;
  std::string cursor_;
  bool is_over_ = false;
  int count_ = 0;
};

std::string node_name(int number) { return "worker-in-a-data-center-" + std::to_string(number); }

TEST(ClusterCursor, of_a_thousand_nodes_is_short_and_pages_have_each_row_once) {
  Cluster cluster;
  for (int at = 0; at < 2; ++at)
    for (int node = 0; node < 1000; ++node) cluster.add(node_name(node), at * node % 7);
  EXPECT_EQ(cluster.read_all(300), 2000U);
  EXPECT_LT(cluster.longest_cursor, 256U);
}

TEST(ClusterCursor, rows_of_a_node_that_did_not_respond_follow_when_it_does) {
  Cluster cluster;
  for (int at = 0; at < 10; ++at)
    for (const char* node : {"a", "b", "c"}) cluster.add(node, at);
  cluster.suspend("b");
  auto page = cluster.read(4);
  std::multiset<std::string> seen(page.begin(), page.end());
  cluster.suspend("c");
  page = cluster.read(4);
  seen.insert(page.begin(), page.end());
  cluster.resume("b");
  page = cluster.read(4);
  seen.insert(page.begin(), page.end());
  cluster.resume("c");
  EXPECT_EQ(cluster.read_all(4, std::move(seen)), 30U);
}

TEST(ClusterCursor, stays_short_when_hundreds_of_nodes_do_not_respond) {
  Cluster cluster;
  for (int node = 0; node < 1000; ++node) {
    cluster.add(node_name(node), node);
    if (node % 10 == 0) cluster.suspend(node_name(node));
  }
  auto page = cluster.read(100);
  for (int node = 0; node < 1000; node += 10) cluster.resume(node_name(node));
  EXPECT_EQ(cluster.read_all(100, {page.begin(), page.end()}), 1000U);
  Cluster worse;
  for (int node = 0; node < 1000; ++node) {
    worse.add(node_name(node), node);
    if (node % 2 == 0) worse.suspend(node_name(node));
  }
  EXPECT_EQ(worse.read_all(100), 500U);
  EXPECT_LT(std::max(cluster.longest_cursor, worse.longest_cursor), most_in_a_url);
}

TEST(ClusterCursor, nodes_may_join_and_vanish_between_pages) {
  Cluster cluster;
  for (int at = 0; at < 6; ++at)
    for (const char* node : {"a", "m", "z"}) cluster.add(node, at);
  const auto first = cluster.read(4);  // 5 of a, m and z, 4 of a
  cluster.remove("a");                 // whose row was the last one
  for (int at = 0; at < 4; ++at) cluster.add("new", at);
  cluster.add("z", 9);  // written after the first page
  EXPECT_EQ(cluster.read_all(4, {first.begin(), first.end()}), 4U + 2 * 5 + 4);
}

TEST(ClusterCursor, of_an_earlier_version_is_refused_with_what_to_do) {
  const auto old = ClusterCursor::read(R"({"web-1":"17","web-2":"0"})");
  ASSERT_FALSE(old.has_value());
  EXPECT_NE(old.error().message().find("earlier version"), std::string::npos);
  EXPECT_FALSE(old.error().detail()["hint"].is_null());
  for (const char* text : {"x", "[]", "[1]", R"(["x"])", R"(["[{},\"a\",\"1\"]","x","h"])"})
    EXPECT_FALSE(ClusterCursor::read(text).has_value()) << text;
}

}  // namespace
}  // namespace p2p

#include "cli/output/column_order.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "cli/output/lists.hpp"

namespace p2p {
namespace {

/// In every column but ROLE, web-2 shows less than web-10.
std::string nodes_sorted_by(const std::string& keys) {
  Value document = json::parse(R"({"nodes": [
    {"node_id": "web-10", "role": "worker", "status": "alive", "state": "stopping", "address": "10.0.0.10",
     "port": 8001, "cpu_percent": 10.5, "memory_percent": 60, "services": ["a", "b"], "rtt_ms": 11,
     "last_seen": "2026-01-01T00:00:00.000Z", "labels": {"rack": "10"}, "tags": {"zone": "b"}, "incarnation": 1,
     "metadata": {"started_at": "2025-01-01T00:00:00.000Z", "version": "1.10.0"}},
    {"node_id": "web-2", "role": "worker", "status": "alive", "state": "ready", "address": "10.0.0.2",
     "port": 8001, "cpu_percent": 9, "memory_percent": 7, "services": ["z"], "rtt_ms": 2,
     "last_seen": "2026-01-02T00:00:00.000Z", "labels": {"rack": "9"}, "tags": {"zone": "a"}, "incarnation": 0,
     "metadata": {"started_at": "2025-06-01T00:00:00.000Z", "version": "1.4.0"}}]})")
                       .value();
  ColumnOrder(node_list, keys).sort(document);
  return row_name(node_list, document["nodes"][0]) + ' ' + row_name(node_list, document["nodes"][1]);
}

TEST(ColumnOrder, sorts_nodes_by_what_each_column_shows) {
  for (const Column& column : node_list.columns) {
    const std::string title(column.title);
    if (title == "ROLE") continue;
    EXPECT_EQ(nodes_sorted_by(title), "web-2 web-10") << title;
    EXPECT_EQ(nodes_sorted_by('-' + title), "web-10 web-2") << title;
  }
}

TEST(ColumnOrder, later_keys_decide_between_equal_rows) {
  EXPECT_EQ(nodes_sorted_by("role"), "web-10 web-2");
  EXPECT_EQ(nodes_sorted_by("role,cpu"), "web-2 web-10");
  EXPECT_EQ(nodes_sorted_by("role,incarnation"), "web-2 web-10");
}

TEST(ColumnOrder, leaves_other_keys_to_the_node) {
  EXPECT_EQ(ColumnOrder(node_list, "-cpu,-port,colour").members(), "port,colour");
  EXPECT_FALSE(ColumnOrder(node_list, "-cpu_percent").has_titles());
}

}  // namespace
}  // namespace p2p

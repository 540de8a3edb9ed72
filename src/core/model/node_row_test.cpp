#include "model/node_row.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

TEST(NodeRow, keeps_the_null_empty_and_absent_members_of_release_1_3_0) {
  const std::string common =
      R"({"node_id":"a","address":"::1","port":1,"role":"coordinator","capabilities":["rpc","admin"],)"
      R"("last_seen":"2026-01-31T08:00:00.000Z",)"
      R"("metadata":{"started_at":null,"version":"","protocol_level":1,"instance":""},)"
      R"("status":"dead","state":"dead","self":false,"tags":{},"services":[],"rtt_ms":null,"incarnation":0,)"
      R"("since_ms":0,"cpu_percent":null,"memory_percent":null,"facts_age_ms":null,"catalog_known":false,)"
      R"("hostname":null,"in_inventory":false,"ephemeral":false,"labels":{})";
  for (const std::string& text : {common + '}', common + R"(,"dial_out":true,"via":[],"roaming":false})"})
    EXPECT_EQ(json::dump(to_response(from_response<NodeRow>(Value::from_json(text)).value())), text);
}

TEST(NodeRow, of_another_release_is_read_despite_missing_and_unexpected_members) {
  const NodeRows rows = read_node_rows(Value::from_json(
      R"([{"node_id":"old","status":"left"},{"node_id":"new","port":"x","role":"witness","labels":{"a":"b"},"x":1}])"));
  ASSERT_EQ(rows.size(), 2U);
  EXPECT_TRUE(rows[0].is_off() && rows[0].in_inventory);
  EXPECT_EQ(rows[0].level(), 1);
  EXPECT_EQ(rows[1].role, "witness");
  EXPECT_EQ(rows[1].labels, (Labels{{"a", "b"}}));
}

TEST(NodeRow, its_schema_does_not_require_what_older_releases_lack) {
  Value named = Value::object();
  const std::string required =
      json::dump(document_schema(NodeRow::document, DocumentForm::response, named)["required"]);
  EXPECT_TRUE(required.contains("tags"));
  EXPECT_FALSE(required.contains("labels"));
}

}  // namespace
}  // namespace p2p

#include "service_layer/openapi/schema_example.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

std::string example(std::string_view schema) {
  const auto value = example_of(*json::parse(schema));
  return value ? json::dump(*value) : "none";
}

TEST(SchemaExample, has_the_required_members_and_those_with_a_default) {
  EXPECT_EQ(example(R"({"type":"object","required":["name","count"],"properties":{
      "name":{"type":"string"},"count":{"type":"integer","minimum":5},"sort":{"type":"string","default":"pid"},
      "left_out":{"type":"string"},"also":{"type":["integer","null"],"default":null}}})"),
            R"({"name":"text","count":5,"sort":"pid"})");
}

TEST(SchemaExample, keeps_the_limits_of_the_schema) {
  EXPECT_EQ(example(R"({"type":"integer","maximum":-3})"), "-3");
  EXPECT_EQ(example(R"({"type":"integer","exclusiveMinimum":1})"), "2");
  EXPECT_EQ(example(R"({"type":"string","maxLength":2})"), R"("te")");
  EXPECT_EQ(example(R"({"type":"string","minLength":6})"), R"("texttt")");
  EXPECT_EQ(example(R"({"enum":["start","stop"]})"), R"("start")");
  EXPECT_EQ(example(R"({"type":"array","items":{"type":"boolean"}})"), "[true]");
}

TEST(SchemaExample, there_is_none_where_a_valid_value_cannot_be_found) {
  EXPECT_EQ(example(R"({"type":"string","pattern":"^[a-f]+$"})"), "none");
  EXPECT_EQ(
      example(R"({"type":"object","required":["id"],"properties":{"id":{"type":"string","format":"uuid"}}})"),
      "none");
  EXPECT_EQ(example(R"({"type":"array","minItems":3})"), "none");
  EXPECT_EQ(example(R"({"type":"string","minLength":1000000000})"), "none");
  std::string nested = "{}";
  for (int i = 0; i < 20; ++i) nested = R"({"type":"array","minItems":1,"items":)" + nested + "}";
  EXPECT_EQ(example(nested), "none");
}

}  // namespace
}  // namespace p2p

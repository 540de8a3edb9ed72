#include "cache/params_group.hpp"

#include <chrono>
#include <random>
#include <set>

#include <fmt/chrono.h>
#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

/// Of a method with one parameter. Both arguments are JSON.
std::optional<std::string> group_of(const std::string& schema, const std::string& value) {
  return params_group(json::parse(R"({"x":)" + value + '}').value(),
                      json::parse(R"({"required":["x"],"properties":{"x":)" + schema + "}}").value());
}

/// Each of `groups` is a JSON array with the spellings of one value.
void expect_groups(const std::string& schema, const std::vector<std::string>& groups) {
  std::set<std::optional<std::string>> seen{std::nullopt};
  for (const std::string& text : groups) {
    const Value spellings = json::parse(text).value();
    const auto first = group_of(schema, json::dump(spellings[0]));
    EXPECT_TRUE(seen.insert(first).second) << "unknown, or like an earlier one: " << text;
    for (const Value& spelling : spellings.as_array())
      EXPECT_EQ(group_of(schema, json::dump(spelling)), first) << json::dump(spelling) << " in " << text;
  }
}

TEST(ParamsGroup, is_the_same_for_all_spellings_of_a_time) {
  for (const char* schema : {R"({"format":"date-time"})", "{}"})
    expect_groups(
        schema,
        {R"(["2025-01-31T23:00:00Z", "2025-02-01T00:00:00+01:00", "2025-01-31t23:00:00.000z",
                               "2025-01-31 17:30-0530", "20250131T230000+00"])",
         R"(["2025-01-31T23:00:00.5Z", "2025-01-31T23:00:00,500123Z"])", R"(["2025-01-31T23:00:00+01:00"])"});
  expect_groups(R"({"format":"date"})", {R"(["2025-01-31", "20250131"])", R"(["2025-02-01"])"});
  expect_groups(R"({"format":"time"})",
                {R"(["00:30", "00:30:00.000", "0030", "23:30-01:00"])", R"(["00:30:01"])"});
}

TEST(ParamsGroup, is_the_same_for_an_instant_in_any_zone) {
  std::mt19937 random(7);
  for (int round = 0; round < 500; ++round) {
    const std::chrono::sys_seconds instant{std::chrono::seconds(random())};
    const int hours = static_cast<int>(random() % 27) - 12;
    const auto written = [](std::chrono::sys_seconds time, int zone) {
      const std::time_t local = (time + std::chrono::hours(zone)).time_since_epoch().count();
      return fmt::format(R"("{:%FT%T}{:+03}:00")", fmt::gmtime(local), zone);
    };
    expect_groups(R"({"format":"date-time"})",
                  {'[' + written(instant, 0) + ',' + written(instant, hours) + ']',
                   '[' + written(instant + std::chrono::seconds(1), hours) + ']'});
  }
}

TEST(ParamsGroup, is_the_same_for_all_spellings_of_a_decimal) {
  for (const char* schema : {R"({"format":"decimal"})", "{}"})
    expect_groups(schema,
                  {R"(["1.50", 1.5, "+01.5", "15E-1", ".15e+1"])", R"(["-1.5"])", R"([150, "150.", "1.5e2"])",
                   R"([0, "-0.00"])", R"(["1.5000000000000000000001"])"});
}

TEST(ParamsGroup, tells_an_id_with_leading_zeros_from_a_number) {
  expect_groups(R"({"type":"string"})", {R"(["007"])", R"(["7"])"});
  expect_groups(R"({"format":"decimal"})", {R"(["007", "7"])"});
}

TEST(ParamsGroup, is_the_same_for_the_name_and_the_value_of_an_enumerator) {
  expect_groups(R"({"enum":["small","large",1,2,null],"x-aliases":{"small":1,"large":2}})",
                {R"(["small", 1])", R"(["large", 2])", "[null]"});
  expect_groups(R"({"x-aliases":{"read":1,"write":2}})",
                {R"(["read|write", "write|read", 3])", R"(["read", 1])"});
}

TEST(ParamsGroup, is_the_same_for_all_spellings_of_ids_addresses_and_paths) {
  expect_groups(R"({"format":"uuid"})",
                {R"(["123e4567-e89b-12d3-a456-426614174000", "{123E4567E89B12D3A456426614174000}"])",
                 R"(["123e4567-e89b-12d3-a456-426614174001"])"});
  expect_groups(R"({"format":"ipv6"})", {R"(["fd00::1", "FD00:0:0:0:0:0:0:0001"])", R"(["fd00::2"])"});
  expect_groups(R"({"format":"path"})", {R"(["a/b", "./a//b/"])", R"(["/a/b"])", R"(["", "."])"});
}

TEST(ParamsGroup, looks_into_structs_lists_maps_and_unions) {
  const std::string size = R"({"enum":["small",1,2],"x-aliases":{"small":1}})";
  expect_groups(R"({"items":{"anyOf":[{"type":"null"},{"type":"object","properties":{"size":)" + size +
                    R"(,"tax":{"default":"0.20"}}}]}})",
                {R"([[{"size":"small"},null], [null,{"size":1,"tax":0.2,"undeclared":1}]])",
                 R"([[{"size":1,"tax":0.1},null]])", R"([[{"size":2},null]])"});
  expect_groups(R"({"propertyNames":{"x-aliases":{"small":1}},"additionalProperties":)" + size + '}',
                {R"([{"small":"small","2":2}, {"2":2,"1":1}])", R"([{"small":2,"2":1}])"});
  expect_groups(R"({"prefixItems":[{},{}]})", {R"([[1,2], ["1.0",2]])", "[[2,1]]"});
}

TEST(ParamsGroup, leaves_out_optional_members_whose_default_is_in_the_code) {
  expect_groups(R"({"required":["a"],"properties":{"a":{},"b":{}}})",
                {R"([{"a":1}, {"a":1,"b":5}])", R"([{"a":2}])"});
}

TEST(ParamsGroup, leaves_out_the_members_in_which_a_type_contains_itself) {
  expect_groups(R"({"properties":{"size":{},"parts":{"items":{"type":"object"}}}})",
                {R"([{"size":1,"parts":[{"size":"small"}]}, {"size":1,"parts":[{"size":1}]}])",
                 R"([{"size":2,"parts":[]}])"});
}

TEST(ParamsGroup, is_unknown_where_the_service_may_read_more_than_the_node) {
  for (const char* time :
       {R"("2025-W05-5T12:00Z")", R"("2025-01-31T12:00:00")", R"("2025-02-30T12:00Z")", "1738324800"})
    EXPECT_FALSE(group_of(R"({"format":"date-time"})", time)) << time;
  for (const char* number : {R"("1_000")", R"(" 1")", R"("1e99999999999")"})
    EXPECT_FALSE(group_of(R"({"format":"decimal"})", number)) << number;
  EXPECT_FALSE(group_of(R"({"enum":[1,2]})", R"("small")"));
  EXPECT_FALSE(group_of(R"({"properties":{"size":{"type":"integer"}}})", "{}")) << "a struct of C++";
  EXPECT_FALSE(group_of(R"({"$ref":"#/$defs/box"})", "{}"));
  EXPECT_FALSE(group_of(R"({"anyOf":[{"type":"string"},{"x-aliases":{"small":1}}]})", R"("small")"));
}

}  // namespace
}  // namespace p2p

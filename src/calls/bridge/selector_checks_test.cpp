#include "bridge/selector_checks.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

bool takes_request(std::string_view body) {
  return check_select_member(json::parse(body).value()).has_value();
}

bool takes_exclusions(const NodeSelector& select, const NodeSelector& stored = {}) {
  const NodeRows rows{{.id = "web-1", .labels = {{"env", "prod"}}}, {.id = "db-1", .tags = {{"zone", "a"}}}};
  return check_exclusions(select, rows, stored).has_value();
}

TEST(SelectorChecks, a_selector_that_names_nothing_is_refused) {
  for (const char* body :
       {R"({"select": null})", R"({"select": {}})", R"({"select": []})", R"({"target_role": []})",
        R"({"select": {"nodes": ""}})", R"({"select": {"nodes": ["a", null]}})",
        R"({"select": {"nodes": ["!"]}})", R"({"select": {"nodes": [], "role": "worker"}})",
        R"({"select": {"tags": [" "]}})", R"({"select": {"among": null}})"})
    EXPECT_FALSE(takes_request(body)) << body;
  for (const char* body : {"{}", R"({"select": {"nodes": "*"}})", R"({"select": {"among": []}})"})
    EXPECT_TRUE(takes_request(body)) << body;
}

TEST(SelectorChecks, a_list_with_commas_may_have_no_empty_item) {
  for (const char* list : {"", ",", ",!db", "!db,", "a, ,b"})
    EXPECT_FALSE(check_selector_list("node", list)) << list;
  for (const char* list : {"a,b", "web-[1,3]", "a\n\nb\n"})
    EXPECT_TRUE(check_selector_list("node", list)) << list;
}

TEST(SelectorChecks, an_exclusion_must_match_a_machine) {
  EXPECT_TRUE(
      takes_exclusions({.nodes = {"later-*", "!WEB-[1:3]"}, .tags = {"!zone=a"}, .labels = {"!env"}}));
  EXPECT_FALSE(takes_exclusions({.nodes = {"!db-01"}}));
  EXPECT_FALSE(takes_exclusions({.tags = {"!zone=b"}}));
  EXPECT_FALSE(takes_exclusions({.labels = {"!env=prdo"}}));
}

TEST(SelectorChecks, a_stored_exclusion_outlasts_its_machine) {
  const NodeSelector given{.nodes = {"!Old", "!gone-[1:2]"}, .labels = {"!team=lab"}};
  EXPECT_TRUE(takes_exclusions(given, given.resolved({})));
  EXPECT_FALSE(takes_exclusions({.nodes = {"!old", "!typo"}}, given.resolved({})));
}

}  // namespace
}  // namespace p2p

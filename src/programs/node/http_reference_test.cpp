// Generates the tables of docs/reference/http-api.md and docs/reference/http-api-cluster.md from the routes and the
// schemas of their bodies, and fails when a page is stale. P2P_GOLDEN_WRITE=1 rewrites the pages.
//
// A table stands between `<!-- generated: WHAT -->` and `<!-- end -->`. WHAT is `routes`, `other routes`, or a route such as
// `POST /jobs` for the members of its request.
#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <regex>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "node/node_routes_test.hpp"
#include "service_layer/openapi/openapi_route.hpp"

namespace p2p {
namespace {

const ApiTexts& node_api_texts() {
  static const ApiTexts texts = ApiTexts::read(node_routes().all());
  return texts;
}

std::string role_and_scope_cells(const RoutePolicy& policy) {
  std::string role(role_name(policy.min_role));
  switch (policy.access) {
    case Access::open:
    case Access::credential: role = "none"; break;
    case Access::local: role = "none on loopback, else " + role; break;
    case Access::by_method: return "the method's | `rpc:SERVICE/METHOD`";
    case Access::role: role += policy.rules == 0 ? "" : " or rule"; break;
    case Access::peer: break;
  }
  return policy.scope.empty() ? role + " |" : fmt::format("{} | `{}`", role, policy.scope);
}

std::vector<const Route*> routes_by_path() {
  std::vector<const Route*> routes;
  for (const Route& route : node_routes().all()) routes.push_back(&route);
  std::ranges::sort(routes, {}, [](const Route* route) { return std::pair(route->pattern, route->verb); });
  return routes;
}

std::string table_of_routes() {
  std::string text = "| Route | Role | Scope | Description |\n| --- | --- | --- | --- |\n";
  for (const Route* route : routes_by_path())
    if (!route->doc.id.empty())
      text += fmt::format("| `{} {}` | {} | {} |\n", route->verb, route->pattern,
                          role_and_scope_cells(route->policy), route->doc.summary);
  return text;
}

std::string table_of_other_routes() {
  std::map<std::string, std::vector<std::string>> by_policy;
  for (const Route* route : routes_by_path())
    if (route->doc.id.empty())
      by_policy[role_and_scope_cells(route->policy)].push_back(
          fmt::format("`{} {}`", route->verb, route->pattern));
  std::string text = "| Role | Scope | Routes |\n| --- | --- | --- |\n";
  for (const auto& [cells, routes] : by_policy)
    text += fmt::format("| {} | {} |\n", cells, fmt::join(routes, ", "));
  return text;
}

/// The description of a member, or else its type, and its limits.
std::string member_cell(const Value& schema) {
  std::vector<std::string> sentences, choices;
  if (auto text = schema["description"].get<std::string>(); !text.empty())
    sentences.push_back(text.ends_with('.') ? text : text + '.');
  if (schema["enum"].is_array()) {
    for (const Value& choice : schema["enum"].as_array()) choices.push_back(choice.get<std::string>());
    sentences.push_back(fmt::format("One of `{}`.", fmt::join(choices, "`, `")));
  }
  if (sentences.empty() && schema["type"].is_string())
    sentences.push_back(fmt::format("A JSON {}.", schema["type"].get<std::string>()));
  if (const auto minimum = schema["minimum"].get<std::int64_t>(); minimum > 1)
    sentences.push_back(fmt::format("At least {}.", minimum));
  for (const auto& [limit, unit] : std::map<std::string_view, std::string_view>{
           {"maximum", ""}, {"maxItems", " items"}, {"maxLength", " bytes"}})
    if (!schema[limit].is_null())
      sentences.push_back(fmt::format("At most {}{}.", schema[limit].get<std::int64_t>(), unit));
  return fmt::format("{}", fmt::join(sentences, " "));
}

std::string member_rows(const Value& schema, const std::string& prefix) {
  std::string text;
  if (!schema["properties"].is_object()) return text;
  for (const auto& [key, member] : schema["properties"].as_object()) {
    const std::string name = prefix + std::string(key);
    text += fmt::format("| `{}` | {} |\n", name, member_cell(member));
    // The page describes the selectors once, and clients can send `service_toml` instead of `program`.
    if (name != "select" && name != "program") text += member_rows(member, name + '.');
  }
  return text;
}

std::string generated_table(std::string_view what) {
  if (what == "routes") return table_of_routes();
  if (what == "other routes") return table_of_other_routes();
  std::string rows;
  for (const Route& route : node_routes().all()) {
    if (what != fmt::format("{} {}", route.verb, route.pattern)) continue;
    const Value operation = describe_route(route, node_api_texts(), true).value();
    rows = member_rows(
        node_api_texts().inlined(operation["requestBody"]["content"]["application/json"]["schema"]), "");
  }
  EXPECT_FALSE(rows.empty()) << what << ": no such route, or its request has no members";
  return "| Request member | Description |\n| --- | --- |\n" + rows;
}

std::string with_current_tables(std::string page) {
  constexpr std::string_view begin = "<!-- generated: ", close = " -->\n";
  for (auto mark = page.find(begin); mark != std::string::npos; mark = page.find(begin, mark)) {
    mark += begin.size();
    const std::string what = page.substr(mark, page.find(close, mark) - mark);
    const auto from = mark + what.size() + close.size(), to = page.find("<!-- end -->", mark);
    if (to >= page.find(begin, mark))
      ADD_FAILURE() << what << ": the table has no <!-- end -->";
    else
      page.replace(from, to - from, generated_table(what));
  }
  return page;
}

std::vector<std::filesystem::path> http_pages() {
  return {P2P_API_GUIDE, std::filesystem::path(P2P_API_GUIDE).replace_filename("http-api-cluster.md")};
}

std::string read_http_page(const std::filesystem::path& path) {
  std::ifstream file(path);
  EXPECT_TRUE(file) << path;
  return {std::istreambuf_iterator<char>(file), {}};
}

TEST(HttpReference, the_tables_are_up_to_date) {
  for (const auto& path : http_pages()) {
    const std::string current = with_current_tables(read_http_page(path));
    if (std::getenv("P2P_GOLDEN_WRITE") != nullptr) std::ofstream(path) << current;
    EXPECT_TRUE(read_http_page(path) == current)
        << path << " is stale; run p2p_node_test with P2P_GOLDEN_WRITE=1";
  }
  const std::string page = read_http_page(P2P_API_GUIDE);
  EXPECT_TRUE(page.contains(table_of_routes()) && page.contains(table_of_other_routes()));
}

TEST(HttpReference, each_schema_that_it_names_exists) {
  const std::regex named(R"(schema\s`(\w+)`)");
  for (const auto& path : http_pages()) {
    const std::string page = read_http_page(path);
    for (std::sregex_iterator found(page.begin(), page.end(), named), end; found != end; ++found)
      EXPECT_NE(node_api_texts().schemas.find(found->str(1)), nullptr) << path << ": " << found->str();
  }
}

}  // namespace
}  // namespace p2p

#include "service_layer/catalogue/offered_rows.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

CatalogueDocumentPtr document(std::string hash, std::string version, std::string params) {
  auto made = std::make_shared<CatalogueDocument>();
  made->hash = std::move(hash);
  made->services.push_back({.name = "prices",
                            .version = std::move(version),
                            .methods = {{.service = "prices",
                                         .name = "get",
                                         .path = "prices/get",
                                         .description = "One price",
                                         .parameters = {"name"},
                                         .params = std::move(params),
                                         .result = "{}",
                                         .policy = {.role = Role::viewer, .timeout_ms = 5000}}}});
  return made;
}

CatalogueView::Node node(std::string id, const CatalogueDocumentPtr& of, bool self = false) {
  return {.id = std::move(id), .at = {}, .hash = of->hash, .document = of, .self = self};
}

const CatalogueDocumentPtr old_prices = document("a", "1.0.0", "{}");
const CatalogueDocumentPtr same_prices = document("b", "1.0.1", "{}");
const CatalogueDocumentPtr new_prices = document("c", "2.0.0", R"({"type":"object"})");

CatalogueQuery default_query() {
  static constexpr ListShape shape{"methods", "method", {}, {}};
  return {*ListQuery::read(*Query::parse("", {}), shape), true, {}, {}};
}

std::string methods(const CatalogueView& view, const CatalogueQuery& wanted, Rows rows = {}) {
  add_remote_methods(rows, view, wanted);
  std::string text;
  for (const auto& [name, row] : rows)
    text += name + ' ' + json::dump(row["nodes"]) + ' ' + json::dump(row["variants"]) + '\n';
  return text;
}

TEST(OfferedRows, a_method_is_listed_with_all_nodes_that_offer_it) {
  const CatalogueView view({node("a", old_prices), node("b", same_prices), node("c", old_prices)});
  EXPECT_EQ(methods(view, default_query()), "prices/get [\"a\",\"c\",\"b\"] null\n")
      << "one variant, though the documents differ";
}

TEST(OfferedRows, methods_that_only_this_node_offers_are_not_added) {
  EXPECT_EQ(methods(CatalogueView({node("me", old_prices, true)}), default_query()), "");
}

TEST(OfferedRows, different_variants_are_counted_including_the_local_one) {
  const CatalogueView view({node("me", old_prices, true), node("b", new_prices)});
  Rows local_rows{{"prices/get", Value{{"nodes", Value::array({"me"})}}}};
  EXPECT_EQ(methods(view, default_query(), local_rows), "prices/get [\"me\",\"b\"] 2\n");
}

TEST(OfferedRows, nodes_that_are_not_chosen_are_left_out) {
  const CatalogueView view({node("a", old_prices), node("b", new_prices)});
  CatalogueQuery wanted = default_query();
  wanted.nodes = {{"b"}};
  EXPECT_EQ(methods(view, wanted), "prices/get [\"b\"] null\n");
  wanted.nodes->clear();
  EXPECT_EQ(methods(view, wanted), "");
  wanted = default_query();
  wanted.names = {"other*"};
  EXPECT_EQ(methods(view, wanted), "");
}

TEST(OfferedRows, a_service_lists_its_versions_if_they_differ) {
  Rows rows;
  add_remote_services(rows, CatalogueView({node("a", old_prices), node("b", new_prices)}), default_query());
  EXPECT_EQ(
      json::dump(rows.at("prices")),
      R"({"name":"prices","status":"running","version":"1.0.0","methods":1,"calls":0,"nodes":["a","b"],)"
      R"("versions":["1.0.0","2.0.0"]})");
}

TEST(OfferedRows, a_service_that_fails_on_some_nodes_says_where_and_why) {
  auto broken = std::make_shared<CatalogueDocument>();
  broken->hash = "f";
  broken->failed_services = {{"prices", "no database"}, {"stock", "no disk"}};
  const CatalogueView view({node("a", old_prices), node("b", broken)});
  Rows rows;
  add_remote_services(rows, view, default_query());
  EXPECT_EQ(rows.at("prices")["status"], Value("running"));
  EXPECT_EQ(rows.at("prices")["nodes"], Value::array({"a"}));
  EXPECT_EQ(rows.at("prices")["failures"], (Value{{"b", "no database"}}));
  EXPECT_EQ(rows.at("stock")["status"], Value("failed"));
  EXPECT_EQ(rows.at("stock")["failures"], (Value{{"b", "no disk"}}));
}

TEST(OfferedRows, a_row_has_role_timeout_and_parameters) {
  const Value row = offered_row(old_prices->services[0].methods[0]);
  EXPECT_EQ(row["role"], Value("viewer"));
  EXPECT_EQ(row["timeout_ms"], Value(5000));
  EXPECT_EQ(row["parameters"], Value::array({"name"}));
}

}  // namespace
}  // namespace p2p

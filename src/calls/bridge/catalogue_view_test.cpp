#include "bridge/catalogue_view.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using Node = CatalogueView::Node;
using Names = std::vector<std::string>;

CatalogueDocumentPtr document(std::string hash, std::string service, const Names& methods,
                              std::string version = "1.0.0") {
  auto made = std::make_shared<CatalogueDocument>();
  made->hash = std::move(hash);
  OfferedService offered{.name = service, .version = std::move(version)};
  for (const std::string& name : methods)
    offered.methods.push_back({.service = service,
                               .name = name,
                               .path = service + '/' + name,
                               .description = made->hash,
                               .params = "{}",
                               .result = "{}",
                               .policy = {}});
  made->services.push_back(std::move(offered));
  return made;
}

Node node(std::string id, const CatalogueDocumentPtr& of, std::string hash = {}) {
  return {.id = std::move(id),
          .at = *Endpoint::parse("127.0.0.1", 8001),
          .hash = of != nullptr ? of->hash : std::move(hash),
          .document = of};
}

Names ids(const CatalogueView::Nodes& nodes) {
  Names all;
  for (const Node* node : nodes) all.push_back(node->id);
  return all;
}

const CatalogueDocumentPtr old_prices = document("a", "prices", {"get", "list"});
const CatalogueDocumentPtr new_prices = document("b", "prices", {"get"});

TEST(CatalogueView, lists_the_nodes_of_a_method_and_its_most_common_description) {
  const CatalogueView view({node("web-2", new_prices), node("db-1", old_prices), node("web-1", new_prices)});
  EXPECT_EQ(ids(view.nodes_offering("prices/get")), (Names{"db-1", "web-1", "web-2"}));
  EXPECT_EQ(ids(view.nodes_offering("prices/list")), (Names{"db-1"}));
  EXPECT_EQ(ids(view.nodes_offering("prices/put")), Names{});
  EXPECT_EQ(view.describe("prices/get")->description, "b");
  EXPECT_EQ(view.describe("prices/put"), nullptr);
  EXPECT_EQ(view.methods().size(), 2U);
  EXPECT_EQ(view.services().at("prices").size(), 2U) << "two documents list it";
}

/// A document whose only method has the option failed_if.
CatalogueDocumentPtr with_rule(std::string hash, std::string service, std::string rule) {
  CatalogueDocument made = *document(std::move(hash), std::move(service), {"run"});
  made.services[0].methods[0].policy.failed_if = std::move(rule);
  return std::make_shared<const CatalogueDocument>(std::move(made));
}

TEST(CatalogueView, nodes_that_share_the_document_of_a_service_make_one_offer) {
  const auto index = [](std::string hash, std::vector<CatalogueDocumentPtr> parts) {
    auto made = std::make_shared<CatalogueDocument>();
    made->hash = std::move(hash);
    made->parts = std::move(parts);
    return made;
  };
  const auto jobs = document("c", "jobs", {"run"});
  const auto partly = index("z", {old_prices});
  partly->is_complete = false;
  const CatalogueView view({node("a", index("x", {jobs, old_prices})),
                            node("b", index("y", {new_prices, jobs})), node("c", partly)});
  EXPECT_EQ(view.services().at("jobs").size(), 1U);
  EXPECT_EQ(view.services().at("prices").size(), 2U);
  EXPECT_EQ(ids(view.nodes_offering("jobs/run")), (Names{"a", "b"}));
  EXPECT_EQ(ids(view.nodes_offering("prices/list")), (Names{"a", "c"}));
  EXPECT_EQ(ids(view.nodes_without_catalogue()), Names{"c"});
}

TEST(CatalogueView, a_result_means_failure_by_the_rule_of_the_node_that_gave_it) {
  const CatalogueView view({node("web-1", with_rule("a", "jobs", "error")),
                            node("web-2", with_rule("b", "jobs", "!ok")),
                            node("web-3", document("c", "jobs", {"run"}))});
  const Value result{{"ok", false}, {"error", 0}};
  EXPECT_FALSE(view.reports_failure("web-1", "jobs/run", result));
  EXPECT_TRUE(view.reports_failure("web-2", "jobs/run", result));
  EXPECT_FALSE(view.reports_failure("web-3", "jobs/run", result));
  EXPECT_FALSE(view.reports_failure("web-2", "jobs/stop", result));
}

TEST(CatalogueView, the_built_in_service_of_earlier_versions_has_the_rules_of_this_one) {
  const CatalogueView view(
      {node("new", with_rule("a", "system", "!success")), node("old", document("b", "system", {"run"}))});
  EXPECT_TRUE(view.reports_failure("old", "system/run", Value{{"success", false}}));
  EXPECT_FALSE(view.reports_failure("old", "system/run", Value{{"success", true}}));
}

TEST(CatalogueView, names_nodes_whose_catalogue_is_missing) {
  const CatalogueView view(
      {node("late", nullptr, "cafe"), node("silent", nullptr), node("web-1", new_prices)});
  EXPECT_EQ(ids(view.nodes_without_catalogue()), Names{"late"})
      << "a node that announces none is not missing one";
  EXPECT_EQ(view.node("web-1")->document, new_prices);
  EXPECT_EQ(view.node("web"), nullptr);
}

TEST(CatalogueView, an_error_lists_the_nodes_that_offer_the_method) {
  const CatalogueView view({node("web-1", new_prices)});
  const Error error =
      add_offering_nodes(Error(Errc::service_not_found, "no service prices"), view, {"prices", "get"});
  EXPECT_EQ(error.detail()["hint"],
            Value("web-1 (127.0.0.1:8001) offers it; call it without a target to run it there"));
  EXPECT_EQ(error.detail()["nodes"][0]["node_id"], Value("web-1"));
  EXPECT_EQ(error.code(), Errc::service_not_found);
}

TEST(CatalogueView, a_mistyped_method_of_a_service_elsewhere_is_reported_as_that) {
  const CatalogueView view({node("web-1", new_prices)});
  const Error unknown(Errc::service_not_found, "no service prices");
  const Error error = add_offering_nodes(unknown, view, {"prices", "gte"});
  EXPECT_EQ(error.code(), Errc::method_not_found);
  EXPECT_EQ(error.message(), "no method prices/gte");
  EXPECT_EQ(error.detail()["hint"], Value("did you mean prices/get?"));
  EXPECT_EQ(add_offering_nodes(unknown, view, {"prices", "something"}).detail()["hint"], Value());
  const Error stopped(Errc::service_not_found, "service prices is stopped");
  EXPECT_EQ(add_offering_nodes(stopped, view, {"prices", "gte"}).message(), "service prices is stopped");
}

TEST(CatalogueView, a_mistyped_service_gets_the_nearest_name_of_the_cluster) {
  const CatalogueView view({node("web-1", new_prices)});
  const Error error =
      add_offering_nodes(Error(Errc::service_not_found, "no service price"), view, {"price", "get"});
  EXPECT_EQ(error.code(), Errc::service_not_found);
  EXPECT_EQ(error.detail()["hint"], Value("did you mean prices?"));
}

TEST(CatalogueView, an_error_lists_at_most_three_nodes) {
  const CatalogueView view({node("a", new_prices), node("b", new_prices), node("c", new_prices),
                            node("d", new_prices), node("e", new_prices)});
  const Error error = add_offering_nodes(Error(Errc::service_not_found, ""), view, {"prices", "get"});
  EXPECT_TRUE(error.detail()["hint"].as_string().contains("c (127.0.0.1:8001) and 2 more offer it"))
      << error.detail()["hint"].as_string();
  EXPECT_EQ(error.detail()["nodes"].size(), 5U);
}

TEST(CatalogueView, without_any_known_node_an_error_lists_the_missing_catalogues) {
  const CatalogueView view({node("late", nullptr, "cafe"), node("web-1", new_prices)});
  const Error error = add_offering_nodes(Error(Errc::method_not_found, ""), view, {"prices", "put"});
  EXPECT_TRUE(error.detail()["nodes"].is_null());
  EXPECT_EQ(error.detail()["catalogues_missing"][0]["node_id"], Value("late"));
}

TEST(CatalogueView, an_error_does_not_list_this_node) {
  Node self = node("me", new_prices);
  self.self = true;
  const Error error =
      add_offering_nodes(Error(Errc::unavailable, ""), CatalogueView({self}), {"prices", "get"});
  EXPECT_TRUE(error.detail()["nodes"].is_null());
}

}  // namespace
}  // namespace p2p

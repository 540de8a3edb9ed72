#include "service_layer/openapi/openapi_document.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "service_layer/api_context.hpp"
#include "service_layer/openapi/openapi_documents.hpp"

namespace p2p {
namespace {

const RouteTable all{all_routes()};

Value method_named(std::string_view path) {
  const std::string_view service = path.substr(0, path.find('/'));
  return Value{{"method", path},
               {"service", service},
               {"name", path.substr(service.size() + 1)},
               {"description", "Adds"},
               {"role", "operator"},
               {"timeout_ms", 1500},
               {"cache_ttl_ms", 0},
               {"idempotent", true},
               {"stream", false},
               {"nodes", Value::array({"a", "b", "c", "d", "e", "f", "g", "h"})},
               {"params_schema", *json::parse(R"({"type":"object","required":["by"],
                                                  "properties":{"by":{"type":"integer","minimum":2}}})")},
               {"result_schema", *json::parse(R"({"type":"integer"})")}};
}

Value openapi_of(const OpenApiRequest& request) { return json::parse(write_openapi(request)).value(); }

TEST(OpenApi, routes_between_nodes_are_left_out) {
  const Value made = openapi_of({.version = "1", .routes = all.all(), .methods = {}, .describe = {}});
  EXPECT_GT(made["paths"].size(), 20U);
  for (const auto& [path, operations] : made["paths"].as_object())
    EXPECT_FALSE(path.starts_with("/peer")) << path;
}

TEST(OpenApi, a_method_is_an_operation_with_its_schemas_and_an_example) {
  const Value made = openapi_of({.version = "1", .methods = {"sums/add"}, .describe = method_named});
  EXPECT_EQ(made["paths"].size(), 1U);
  const Value& operation = made["paths"]["/rpc/sums/add"]["post"];
  EXPECT_EQ(operation["operationId"], Value("sums_add"));
  EXPECT_EQ(operation["description"],
            Value("Required role: operator, timeout 1500 ms, can be repeated safely.\n\nRuns "
                  "on a, b, c, d, e and 3 more nodes."));
  const Value& body = operation["requestBody"]["content"]["application/json"];
  EXPECT_EQ(json::dump(body["example"]), R"({"params":{"by":2}})");
  EXPECT_EQ(body["schema"]["properties"]["params"], method_named("sums/add")["params_schema"]);
  const Value& result =
      operation["responses"]["200"]["content"]["application/json"]["schema"]["properties"]["result"];
  EXPECT_EQ(json::dump(result), R"({"type":"integer"})");
}

TEST(OpenApi, equal_names_get_different_operation_ids) {
  const Value made = openapi_of({.version = "1", .methods = {"a/b_c", "a_b/c"}, .describe = method_named});
  EXPECT_EQ(made["paths"]["/rpc/a/b_c"]["post"]["operationId"], Value("a_b_c"));
  EXPECT_EQ(made["paths"]["/rpc/a_b/c"]["post"]["operationId"], Value("a_b_c_"));
}

TEST(OpenApi, a_schema_that_refers_to_its_own_document_is_left_out) {
  const auto describe = [](std::string_view path) {
    return method_named(path).set("params_schema", *json::parse(R"({"items":[{"$ref":"#/$defs/x"}]})"));
  };
  const std::string made = write_openapi({.version = "1", .methods = {"sums/add"}, .describe = describe});
  EXPECT_EQ(made.find("$defs"), made.npos);
  EXPECT_NE(made.find("GET /methods/sums/add has the schema"), made.npos);
}

TEST(OpenApi, methods_beyond_the_limit_are_left_out_and_counted) {
  OpenApiRequest request{.version = "1", .methods = {}, .describe = method_named, .max_bytes = 50'000};
  for (int i = 1000; i < 6000; ++i) request.methods.insert("sums/m" + std::to_string(i));
  const std::string text = write_openapi(request);
  EXPECT_LT(text.size(), request.max_bytes + 20'000);
  const Value made = *json::parse(text);
  const std::size_t left_out = request.methods.size() - made["paths"].size();
  EXPECT_GT(made["paths"].size(), 10U);
  EXPECT_NE(
      made["info"]["description"].as_string().find(std::to_string(left_out) + " of the methods did not fit"),
      std::string::npos);
}

TEST(OpenApi, a_document_is_built_once_for_each_state_of_the_catalogue) {
  const auto offered = std::make_shared<const CatalogueDocument>();
  const auto view_of = [](const CatalogueDocumentPtr& document, std::uint16_t port) {
    return std::make_shared<const CatalogueView>(std::vector<CatalogueView::Node>{
        {.id = "a", .at = *Endpoint::parse("127.0.0.1", port), .hash = {}, .document = document}});
  };
  const auto view = view_of(offered, 1), moved = view_of(offered, 2);
  const auto changed = view_of(std::make_shared<const CatalogueDocument>(), 2);
  OpenApiDocuments documents;
  int built = 0;
  const auto build = [&] { return std::to_string(++built); };
  EXPECT_EQ(documents.get({1, view}, "", build).text, "1");
  const std::string etag = documents.get({1, view}, "", build).etag;
  EXPECT_EQ(documents.get({1, view}, "sums", build).text, "2");
  EXPECT_EQ(documents.get({1, moved}, "", build).text, "1") << "the node offers the same";
  EXPECT_EQ(documents.get({2, moved}, "", build).text, "3") << "the services of this node changed";
  EXPECT_EQ(documents.get({2, changed}, "", build).text, "4") << "those of another node changed";
  EXPECT_NE(documents.get({2, changed}, "", build).etag, etag);
}

}  // namespace
}  // namespace p2p

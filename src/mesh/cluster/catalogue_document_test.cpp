#include "cluster/catalogue_document.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

OfferedMethod method(std::string service, std::string name) {
  return {.service = service,
          .name = name,
          .path = service + '/' + name,
          .description = "What it does",
          .params = R"({"type":"object","properties":{}})",
          .result = R"({"type":"object"})",
          .policy = {.role = Role::viewer,
                     .timeout_ms = 30000,
                     .idempotent = true,
                     .broadcastable = true,
                     .threadsafe = true}};
}

/// A document with one method, whose members a test may change.
struct Written {
  Value method = Value{{"name", "get"},
                       {"params", Value::object()},
                       {"result", Value::object()},
                       {"policy", Value{{"role", "viewer"}, {"timeout_ms", 30000}}}};
  Value service = Value{{"name", "prices"}, {"version", "1.0.0"}};
  Value root = Value{{"v", 1}};

  [[nodiscard]] std::string text() const {
    Value with_method = service, with_service = root;
    if (with_method["methods"].is_null()) with_method.set("methods", Value::array({method}));
    if (with_service["services"].is_null()) with_service.set("services", Value::array({with_method}));
    return json::dump(with_service);
  }
};

std::string refusal(const Written& written) {
  const auto read = read_catalogue(written.text());
  return read ? "taken" : read.error().message();
}

TEST(CatalogueDocument, is_written_in_canonical_form) {
  OfferedMethod metrics = method("system", "get_system_metrics");
  metrics.description = "CPU, memory, disks";
  const std::string text = write_catalogue({{.name = "system", .version = "1.0.0", .methods = {metrics}}});
  EXPECT_EQ(text,
            R"({"services":[{"methods":[{"description":"CPU, memory, disks","name":"get_system_metrics",)"
            R"("params":{"properties":{},"type":"object"},"policy":{"broadcastable":true,"cache_ttl":0,)"
            R"("idempotent":true,"role":"viewer","threadsafe":true,"timeout_ms":30000},)"
            R"("result":{"type":"object"}}],"name":"system","version":"1.0.0"}],"v":1})");
  EXPECT_EQ(catalogue_hash(text), "6d899e83cd4c4ac4");
}

TEST(CatalogueDocument, says_which_results_mean_failure) {
  OfferedMethod run = method("jobs", "run");
  run.policy.failed_if = "!ok";
  const auto read = read_catalogue(write_catalogue({{.name = "jobs", .version = "1", .methods = {run}}}));
  ASSERT_TRUE(read);
  EXPECT_EQ((*read)->services[0].methods[0].policy.failed_if, "!ok");

  Written later;
  later.method.set("policy", Value{{"role", "viewer"}, {"failed_if", "code > 3"}});
  const auto unknown = read_catalogue(later.text());
  ASSERT_TRUE(unknown) << "a later version may have other rules";
  EXPECT_EQ((*unknown)->services[0].methods[0].policy.failed_if, "");
}

TEST(CatalogueDocument, says_which_services_have_a_page) {
  const std::string text = write_catalogue({{.name = "a", .version = "1", .methods = {}, .has_page = true},
                                            {.name = "b", .version = "1", .methods = {}}});
  const auto read = read_catalogue(text);
  ASSERT_TRUE(read);
  EXPECT_TRUE((*read)->services[0].has_page);
  EXPECT_FALSE((*read)->services[1].has_page);
}

TEST(CatalogueDocument, says_which_services_do_not_run_and_why) {
  const std::string text = write_catalogue({}, {{"prices", "no such\nfile"}, {"../x", "wrong name"}});
  const std::vector<std::pair<std::string, std::string>> failed{{"prices", "no such file"}};
  EXPECT_EQ((*read_catalogue(text))->failed_services, failed);
  EXPECT_EQ(write_catalogue({}, Value::object()), write_catalogue({}));
}

TEST(CatalogueDocument, does_not_depend_on_the_order_of_services_and_methods) {
  const OfferedService a{.name = "a", .version = "1", .methods = {method("a", "x"), method("a", "y")}};
  const OfferedService a_turned{.name = "a", .version = "1", .methods = {method("a", "y"), method("a", "x")}};
  const OfferedService b{.name = "b", .version = "1", .methods = {}};
  EXPECT_EQ(write_catalogue({a, b}), write_catalogue({b, a_turned}));
}

TEST(CatalogueDocument, survives_a_round_trip) {
  OfferedMethod put = method("prices", "put");
  put.params = R"({"properties":{"amount":{"type":"number"},"name":{"type":"string"}},"type":"object"})";
  put.result = R"({"type":"null"})";
  put.parameters = {"name", "amount"};
  put.policy = {
      .role = Role::admin, .timeout_ms = 1500, .cache_ttl_ms = 2500, .max_concurrency = 3, .stream = true};
  const auto read = read_catalogue(write_catalogue({{.name = "prices", .version = "2.1", .methods = {put}}}));
  ASSERT_TRUE(read.has_value()) << read.error().message();
  const OfferedService& service = (*read)->services.at(0);
  EXPECT_EQ(service.version, "2.1");
  const OfferedMethod& decoded = service.methods.at(0);
  EXPECT_EQ(decoded.path, "prices/put");
  EXPECT_EQ(decoded.description, "What it does");
  EXPECT_EQ(decoded.parameters, put.parameters) << "in their declared order";
  EXPECT_TRUE(decoded.same_contract(put));
}

TEST(CatalogueDocument, unknown_members_are_accepted) {
  Written written;
  written.method.set("colour", "red");
  written.root.set("more", Value::array({1, 2}));
  EXPECT_EQ(refusal(written), "taken");
}

TEST(CatalogueDocument, an_invalid_name_is_refused) {
  const auto read_names = [](const char* service, const char* method) {
    Written written;
    written.service.set("name", service);
    written.method.set("name", method);
    return refusal(written);
  };
  EXPECT_EQ(read_names("prices", "get"), "taken");
  EXPECT_EQ(read_names("prices\x1b[31m", "get"), "a service has no valid name");
  EXPECT_EQ(read_names("Prices", "get"), "a service has no valid name");
  EXPECT_EQ(read_names("prices", "get/all"), "a method of prices has no valid name");
  EXPECT_EQ(read_names("prices", std::string(65, 'x').c_str()), "a method of prices has no valid name");
}

TEST(CatalogueDocument, duplicates_are_refused) {
  Written written;
  written.service.set("methods", Value::array({written.method, written.method}));
  EXPECT_EQ(refusal(written), "get is listed twice");
  Written services;
  Value service = services.service;
  service.set("methods", Value::array());
  services.root.set("services", Value::array({service, service}));
  EXPECT_EQ(refusal(services), "prices is listed twice");
}

TEST(CatalogueDocument, an_invalid_policy_is_refused) {
  const auto with = [](const char* key, Value value) {
    Written written;
    Value policy = written.method["policy"];
    policy.set(key, std::move(value));
    written.method.set("policy", std::move(policy));
    return refusal(written);
  };
  EXPECT_EQ(with("role", "admin"), "taken");
  EXPECT_EQ(with("role", "node"), "method prices.get: its required role is not viewer, operator or admin");
  EXPECT_EQ(with("role", "king"), "method prices.get: its required role is not viewer, operator or admin");
  EXPECT_EQ(with("role", 3), "method prices.get: policy.role is not a string");
  EXPECT_EQ(with("timeout_ms", -1),
            "method prices.get: policy.timeout_ms is not an integer from 0 to 31536000000");
  EXPECT_EQ(with("timeout_ms", 1.5),
            "method prices.get: policy.timeout_ms is not an integer from 0 to 31536000000");
  EXPECT_EQ(with("cache_ttl", 1e300),
            "method prices.get: cache_ttl is not a number of seconds from 0 to one year");
  EXPECT_EQ(with("cache_ttl", "5"),
            "method prices.get: cache_ttl is not a number of seconds from 0 to one year");
  EXPECT_EQ(with("stream", 1), "method prices.get: policy.stream is not a boolean");
}

TEST(CatalogueDocument, members_of_a_wrong_type_are_refused) {
  for (const char* text : {"", "[]", "null", "{}", R"({"v":2,"services":[]})", R"({"v":1,"services":{}})",
                           R"({"v":1,"services":[1]})", R"({"v":1,"services":[{"name":"a"}]})",
                           R"({"v":1,"services":[{"name":"a","methods":[7]}]})"})
    EXPECT_FALSE(read_catalogue(text).has_value()) << text;
  for (const char* schema : {"params", "result", "policy"}) {
    Written written;
    written.method.set(schema, "text");
    EXPECT_NE(refusal(written), "taken") << schema;
  }
}

TEST(CatalogueDocument, parameters_are_those_of_the_schema) {
  Written written;
  written.method.set("params", Value{{"properties", Value{{"b", Value::object()}, {"a", Value::object()}}}});
  EXPECT_EQ((*read_catalogue(written.text()))->services[0].methods[0].parameters,
            (std::vector<std::string>{"a", "b"}));
  written.method.set("parameters", Value::array({"b", "c"}));
  EXPECT_EQ(refusal(written), "method prices.get: its parameter names differ from those in its schema");
  written.method.set("parameters", nullptr);
  written.method.set("params", Value{{"properties", Value{{"a\x1b", Value::object()}}}});
  EXPECT_EQ(refusal(written),
            "method prices.get: a parameter name is invalid; use 1 to 128 letters, digits and '_', and do "
            "not begin with a digit");
}

TEST(CatalogueDocument, control_characters_are_removed_from_texts) {
  Written written;
  written.method.set("description",
                     "red \x1b[31m\r\n\xc2\x9b"
                     "31m \u202e turned \u00e9");
  written.method.set("params", Value{{"description", "a\x07z"}});
  written.service.set("version", "1\x1b" + std::string(100, '0'));
  const auto read = read_catalogue(written.text());
  ASSERT_TRUE(read.has_value()) << read.error().message();
  const OfferedService& service = (*read)->services[0];
  EXPECT_EQ(service.methods[0].description, "red  [31m   31m   turned \u00e9");
  EXPECT_EQ(service.methods[0].params, R"({"description":"a z"})");
  EXPECT_EQ(service.version, "1 " + std::string(62, '0'));
}

TEST(CatalogueDocument, size_depth_and_number_of_entries_are_limited) {
  EXPECT_EQ(read_catalogue(std::string(max_catalogue_size + 1, ' ')).error().code(), Errc::too_large);
  EXPECT_EQ(read_catalogue(std::string(100, '[')).error().code(), Errc::parse_error);
  std::string many = R"({"v":1,"services":[)";
  for (int i = 0; i < 1001; ++i) many += (i == 0 ? "" : ",") + std::string("1");
  EXPECT_EQ(read_catalogue(many + "]}").error().message(), "invalid list of services");
  Written written;
  Value methods = Value::array();
  for (int i = 0; i < 10'001; ++i) methods.push_back(1);
  written.service.set("methods", std::move(methods));
  EXPECT_EQ(refusal(written), "more than 10,000 methods");
}

std::vector<CatalogueDocumentPtr> parts_of(const std::vector<OfferedService>& services) {
  std::vector<CatalogueDocumentPtr> parts;
  for (const OfferedService& service : services) parts.push_back(*read_catalogue(write_catalogue({service})));
  return parts;
}

TEST(CatalogueDocument, documents_of_services_join_to_that_of_all) {
  const std::vector<OfferedService> services{
      {.name = "a", .version = "1", .methods = {method("a", "x"), method("a", "y")}},
      {.name = "b", .version = "2", .methods = {method("b", "z")}, .has_page = true}};
  const Value failed{{"prices", "no disk"}};
  EXPECT_EQ(join_catalogues(parts_of(services), failed), write_catalogue(services, failed));
  EXPECT_EQ(join_catalogues({}, {}), write_catalogue({}));
}

TEST(CatalogueDocument, joined_documents_stay_within_the_limits_of_earlier_versions) {
  std::vector<OfferedService> services;
  for (int i = 0; i < 3; ++i) {
    const std::string name = "s" + std::to_string(i);
    services.push_back({.name = name, .version = "1", .methods = {method(name, "x")}});
    services.back().methods[0].result = R"({"description":")" + std::string(16'000, 'x') + "\"}";
  }
  for (int i = 0; i < 1100; ++i) services.push_back({.name = "t" + std::to_string(i), .version = "1"});
  const auto many = read_catalogue(join_catalogues(parts_of(services), {}));
  ASSERT_TRUE(many);
  EXPECT_EQ((*many)->services.size(), 1000U);
  std::vector<CatalogueDocumentPtr> large;
  for (int i = 0; i < 100; ++i) large.push_back(parts_of({services[0]})[0]);
  EXPECT_LE(join_catalogues(large, {}).size(), max_catalogue_size);
}

TEST(CatalogueIndex, names_the_documents_of_services_and_what_failed) {
  const auto parts = parts_of({{.name = "b", .version = "1"}, {.name = "a", .version = "1"}});
  const std::string text = write_catalogue_index(parts, Value{{"prices", "no disk"}});
  EXPECT_TRUE(is_catalogue_index(text));
  EXPECT_FALSE(is_catalogue_index(*parts[0]->text));
  const auto index = read_catalogue_index(text);
  ASSERT_TRUE(index);
  EXPECT_EQ(index->documents[0], (std::pair<std::string, std::string>{"a", parts[1]->hash}));
  EXPECT_EQ(index->failed_services.size(), 1U);
  for (const char* wrong :
       {"", "[]", R"({"documents":{},"v":1})", R"({"documents":{"A":"9f2c41d07be3a816"},"v":2})",
        R"({"documents":{"a":"../x"},"v":2})", R"({"documents":[],"v":2})"})
    EXPECT_FALSE(read_catalogue_index(wrong)) << wrong;
}

TEST(CatalogueDocument, a_hash_is_sixteen_lower_case_hex_digits) {
  EXPECT_TRUE(is_catalogue_hash("9f2c41d07be3a816"));
  for (const char* word :
       {"", "9f2c41d07be3a81", "9F2C41D07BE3A816", "9f2c41d07be3a8160", "../../../../etc/"})
    EXPECT_FALSE(is_catalogue_hash(word)) << word;
}

TEST(CatalogueDocument, names_unhealthy_services_in_the_index_and_in_the_joined_document) {
  const std::vector parts{*read_catalogue(write_catalogue({{.name = "shop", .version = "1"}}))};
  const Value unhealthy{{"shop", "no database"}};
  const std::string index = write_catalogue_index(parts, {}, {}, unhealthy);
  EXPECT_TRUE(is_catalogue_index(index));
  EXPECT_EQ(read_catalogue_index(index)->unhealthy_services.at(0).second, "no database");
  const CatalogueDocumentPtr joined = *read_catalogue(join_catalogues(parts, {}, unhealthy));
  EXPECT_EQ(joined->unhealthy_services.at(0).first, "shop");
  EXPECT_EQ(joined->services.size(), 1U);
}

}  // namespace
}  // namespace p2p

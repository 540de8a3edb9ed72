#include "hosting/lint/lint_warnings.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

Value method(const std::string& name, bool is_public, const std::string& role = "operator") {
  return Value{{"name", name},
               {"description", "Does it"},
               {"public", is_public},
               {"role", role},
               {"broadcastable", is_public},
               {"inherited", false},
               {"cache_ttl_ms", 0},
               {"stream", false}};
}

Value described(Value methods) {
  return Value{
      {"service", "prices"},        {"description", "Knows prices"}, {"dependencies", Value::array()},
      {"rejected", Value::array()}, {"methods", std::move(methods)}, {"warning", ""}};
}

std::string lines(const Value& description, const std::vector<LintSource>& sources = {},
                  const std::vector<std::string>& others = {}) {
  std::string text;
  for (const LintFinding& finding : find_description_problems(description, "prices", others, sources))
    text += finding.text() + '\n';
  return text;
}

TEST(LintWarnings, a_service_with_described_public_methods_has_no_warnings) {
  EXPECT_EQ(lines(described(Value::array({method("get", true)}))), "");
}

TEST(LintWarnings, a_warning_about_a_method_has_the_position_of_its_declaration) {
  Value get = method("get", true);
  get.set("description", "");
  const std::vector<LintSource> sources{{"prices/other.cpp", "// SERVICE_METHOD(get_all, ())\n"},
                                        {"prices/main.cpp", "class Run {\n  SERVICE_METHOD( get , (id));\n"}};
  EXPECT_EQ(lines(described(Value::array({get})), sources),
            "prices/main.cpp:2:3: warning: get has no description\n");
  EXPECT_EQ(
      lines(described(Value::array({get})), {{"prices/main.py", "class Run:\n    async def get(self):\n"}}),
      "prices/main.py:2:11: warning: get has no description\n");
}

TEST(LintWarnings, a_service_without_public_methods_gets_a_warning) {
  EXPECT_TRUE(
      lines(described(Value::array({method("get", false)})))
          .starts_with("warning: no method is public: only services on the same node can call this service"));
  Value inherited = method("health_check", true);
  inherited.set("inherited", true);
  EXPECT_TRUE(lines(described(Value::array({inherited}))).starts_with("warning: no method is declared"));
}

TEST(LintWarnings, a_public_method_with_role_admin_gets_a_warning) {
  EXPECT_TRUE(lines(described(Value::array({method("wipe", true, "admin")})))
                  .starts_with("warning: wipe is public and requires the admin role"));
}

TEST(LintWarnings, failed_if_must_name_a_member_that_the_result_can_have) {
  const auto warning = [](const std::string& rule, Value result) {
    Value run = method("run", true);
    run.set("failed_if", rule);
    run.set("result_schema", std::move(result));
    return lines(described(Value::array({run})));
  };
  const Value typed{{"type", "object"},
                    {"properties", Value{{"ok", Value::object()}, {"code", Value::object()}}}};
  EXPECT_EQ(warning("!ok", typed), "");
  EXPECT_EQ(warning("!okay", typed),
            "warning: run has failed_if = \"okay\", but its result has no such member; it has ok, code\n");
  EXPECT_EQ(
      warning("error", Value{{"type", "string"}}),
      "warning: run has failed_if, but its result has no members; return an object, or remove failed_if\n");
  EXPECT_EQ(warning("error", Value::object()), "") << "any result";
}

TEST(LintWarnings, an_invalid_method_name_is_an_error) {
  Value description = described(Value::array({method("get", true)}));
  description.set("rejected", Value::array({"start"}));
  EXPECT_EQ(lines(description), "error: start is not a valid name for a method and is not registered\n");
}

TEST(LintWarnings, a_missing_dependency_is_a_warning_and_a_dependency_on_itself_an_error) {
  Value description = described(Value::array({method("get", true)}));
  description.set("dependencies", Value::array({"system", "storage", "far@any", "stock"}));
  EXPECT_EQ(lines(description, {}, {"stock"}),
            "warning: the service depends on storage, which is not in the same services folder: it will not "
            "start until that service runs on the same node\n");
  description.set("dependencies", Value::array({"prices"}));
  EXPECT_EQ(lines(description),
            "error: the service depends on itself, so it would never start; remove its own name from its "
            "dependencies\n");
}

TEST(LintWarnings, a_service_name_that_differs_from_its_folder_gets_a_warning) {
  Value description = described(Value::array({method("get", true)}));
  description.set("service", "price");
  EXPECT_EQ(lines(description),
            "warning: the service is named price, but its folder is prices: call it as price/...\n");
}

}  // namespace
}  // namespace p2p

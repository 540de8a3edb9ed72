#include "service_layer/mcp/mcp_tools.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

OfferedMethod offered_method(std::string service, std::string name, MethodPolicy policy = {}) {
  OfferedMethod made;
  made.path = service + '/' + name;
  made.service = std::move(service);
  made.name = std::move(name);
  made.description = "Does it";
  made.params = R"({"type":"object","properties":{"a":{"type":"integer"}},"additionalProperties":false})";
  made.result = R"({"type":"object"})";
  made.policy = std::move(policy);
  return made;
}

CatalogueView::Node node_with(std::string id, std::vector<OfferedMethod> methods) {
  auto document = std::make_shared<CatalogueDocument>();
  document->hash = id;
  document->services.push_back(
      {.name = methods.front().service, .version = "1", .methods = std::move(methods)});
  return {.id = std::move(id), .at = {}, .hash = document->hash, .document = document};
}

std::string tool_names(const Value& page) {
  std::string text;
  for (const Value& tool : page["tools"].as_array()) text += tool["name"].as_string() + ' ';
  return text;
}

Caller caller_with(Role role) {
  Caller caller;
  caller.subject = "assistant";
  caller.role = role;
  return caller;
}
const Caller viewing = caller_with(Role::viewer), operating = caller_with(Role::operator_);

Result<Value> tools_for(const CatalogueView& view, const Caller& caller, std::string_view cursor,
                        const Rights& rights = {}) {
  return mcp::list_tools(view, rights, std::make_shared<const Caller>(caller), cursor);
}

TEST(McpTools, a_rule_adds_the_tools_that_it_allows_on_a_node_that_has_them) {
  const MethodPolicy admin{.role = Role::admin};
  const CatalogueView view(
      {node_with("a", {offered_method("shop", "put"), offered_method("shop", "wipe", admin)}),
       node_with("b", {offered_method("system", "execute_command", admin),
                       offered_method("system", "service_action", admin)})});
  Caller user = viewing;
  user.user_id = 7;
  const auto names = [&](const Caller& caller, const char* action, const char* node) {
    const Rights rights({{"assistant", {7, {Rule{.id = "r", .action = action, .nodes = {node}}}}}},
                        [](const Rights::Nodes& ids) { return std::vector<RuleMachine>{{ids.at(0)}}; });
    return tool_names(tools_for(view, caller, "", rights).value());
  };
  EXPECT_EQ(names(user, "call:shop/w*", "a"), "list_nodes list_problems broadcast shop-wipe ");
  EXPECT_EQ(names(user, "call:shop/w*", "b"), "list_nodes list_problems broadcast ");
  EXPECT_EQ(names(user, "call:system/*", "b"), "list_nodes list_problems broadcast ");
  EXPECT_EQ(names(user, "unit:nginx", "b"), "list_nodes list_problems broadcast system-service_action ");
  EXPECT_EQ(names(viewing, "call:shop/*", "a"), "list_nodes list_problems ") << "a token with only her name";
  EXPECT_EQ(names(operating, "logs", "a"),
            "list_nodes list_problems broadcast shop-put system-service_action ");
}

TEST(McpTools, a_name_leads_back_to_its_method_even_with_hyphens_and_underscores) {
  const MethodPath path{"my-web_shop", "get_all"};
  EXPECT_EQ(mcp::tool_name(path), "my-web_shop-get_all");
  EXPECT_EQ(mcp::method_of_tool("my-web_shop-get_all"), path);
  for (const char* name :
       {"", "-", "ping", "system-", "-ping", "System-ping", "system.ping", "system-get all"})
    EXPECT_FALSE(mcp::method_of_tool(name)) << name;
}

TEST(McpTools, a_caller_sees_the_tools_that_its_role_and_scopes_permit) {
  const CatalogueView view(
      {node_with("a", {offered_method("shop", "get", {.role = Role::viewer}), offered_method("shop", "put"),
                       offered_method("shop", "wipe", {.role = Role::admin})})});
  EXPECT_EQ(tool_names(*tools_for(view, viewing, "")), "list_nodes list_problems shop-get ");
  EXPECT_EQ(tool_names(*tools_for(view, operating, "")),
            "list_nodes list_problems broadcast shop-get shop-put ");
  Caller narrow = operating;
  narrow.scopes = {{"rpc:shop/put"}};
  EXPECT_EQ(tool_names(*tools_for(view, narrow, "")), "shop-put ");
}

TEST(McpTools, a_tool_has_the_schemas_of_its_method_and_an_argument_for_the_node) {
  const Value tool = mcp::describe_tool(offered_method("shop", "get"), true);
  EXPECT_EQ(tool["inputSchema"]["properties"]["a"]["type"], Value("integer"));
  EXPECT_EQ(tool["inputSchema"]["properties"]["_node"]["type"], Value("string"));
  EXPECT_EQ(tool["inputSchema"]["additionalProperties"], Value(false));
  EXPECT_EQ(tool["outputSchema"], (Value{{"type", "object"}}));

  OfferedMethod odd = offered_method("shop", "odd");
  odd.params = "{}";
  odd.result = R"({"type":["object","null"]})";
  const Value loose = mcp::describe_tool(odd, true);
  EXPECT_EQ(loose["inputSchema"]["type"], Value("object"));
  EXPECT_EQ(loose.find("outputSchema"), nullptr) << "structured content is always an object";
}

TEST(McpTools, a_parameter_of_the_method_named_as_the_node_argument_keeps_its_meaning) {
  OfferedMethod own = offered_method("shop", "own");
  own.parameters = {"_node"};
  own.params = R"({"type":"object","properties":{"_node":{"type":"integer"}}})";
  EXPECT_EQ(mcp::describe_tool(own, true)["inputSchema"]["properties"]["_node"]["type"], Value("integer"));
}

TEST(McpTools, only_what_the_policy_proves_is_said_to_be_harmless) {
  const auto reads = [](MethodPolicy policy) {
    return mcp::describe_tool(offered_method("shop", "x", std::move(policy)),
                              true)["annotations"]["readOnlyHint"];
  };
  EXPECT_EQ(reads({.role = Role::viewer, .idempotent = true}), Value(true));
  EXPECT_EQ(reads({.role = Role::operator_, .cache_ttl_ms = 1000}), Value(true));
  EXPECT_EQ(reads({.role = Role::viewer}), Value(false)) << "it may count its callers";
  EXPECT_EQ(reads({.role = Role::operator_, .idempotent = true}), Value(false));
}

TEST(McpTools, nodes_that_return_different_things_promise_no_result_schema) {
  OfferedMethod newer = offered_method("shop", "get");
  newer.result = R"({"type":"object","required":["b"]})";
  const CatalogueView view({node_with("a", {offered_method("shop", "get")}), node_with("b", {newer})});
  const Value page = *tools_for(view, operating, "");
  EXPECT_EQ(page["tools"][3]["name"], Value("shop-get"));
  EXPECT_EQ(page["tools"][3].find("outputSchema"), nullptr);
}

TEST(McpTools, pages_have_each_tool_once) {
  std::vector<OfferedMethod> methods;
  for (std::size_t i = 0; i < 2 * mcp::page_size; ++i)
    methods.push_back(offered_method("shop", "m" + std::to_string(i)));
  const CatalogueView view({node_with("a", std::move(methods))});
  std::size_t tools = 0, pages = 0;
  std::string cursor;
  do {
    const Result<Value> page = tools_for(view, operating, cursor);
    ASSERT_TRUE(page);
    EXPECT_LE((*page)["tools"].size(), mcp::page_size);
    tools += (*page)["tools"].size();
    cursor = (*page)["nextCursor"].is_string() ? (*page)["nextCursor"].as_string() : "";
  } while (!cursor.empty() && ++pages < 10);
  EXPECT_EQ(tools, 2 * mcp::page_size + 3) << "with list_nodes, list_problems and broadcast";
  EXPECT_FALSE(tools_for(view, operating, "page 2"));
}

}  // namespace
}  // namespace p2p

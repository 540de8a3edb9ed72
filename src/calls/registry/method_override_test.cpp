#include "registry/method_override.hpp"

#include <gtest/gtest.h>

#include "testing/fake_node.hpp"

namespace p2p {
namespace {

class Shop : public BaseService {
 public:
  SERVICE_METHOD(buy, (item, password), secret = "password", role = "admin");
  int buy(std::string, std::string) { return 1; }
  SERVICE_METHOD(list, (), public = true, role = "viewer", broadcastable = false);
  int list() { return 2; }
  SERVICE_METHOD(pay, (), failed_if = "refused");
  Value pay() { return Value{{"refused", true}}; }
};

struct MethodOverrideTest : testing::Test {
  const MethodEntry& with(const std::string& method, MethodOverride settings) {
    generation.emplace("shop", 1, &shop.object(), shop.object().declared_methods(), node.stats, nullptr,
                       MethodOverrides{{method, std::move(settings)}});
    return *generation->find(method);
  }
  FakeNode node;
  FakeService<Shop> shop{node.registry, node.runner, node.log, "shop"};
  std::optional<Generation> generation;
};

TEST_F(MethodOverrideTest, without_settings_the_declaration_applies) {
  const MethodEntry& buy = with("buy", {});
  EXPECT_EQ(buy.role, Role::admin);
  EXPECT_FALSE(buy.is_public);
  EXPECT_EQ(buy.timeout_ns, 0);  // the node's default
  EXPECT_TRUE(buy.overridden_options.empty());
  EXPECT_TRUE(generation->loosened().empty());
}

TEST_F(MethodOverrideTest, settings_replace_the_declaration_and_are_shown) {
  const MethodEntry& list = with("list", {.is_public = false,
                                          .role = Role::operator_,
                                          .timeout_ns = 5,
                                          .cache_ttl_ns = 7,
                                          .max_concurrency = 3,
                                          .max_body = 9,
                                          .description = "All",
                                          .cache_scope = "caller",
                                          .cache_tags = "a"});
  EXPECT_EQ(list.role, Role::operator_);
  EXPECT_FALSE(list.is_public);
  EXPECT_EQ(list.timeout_ns, 5);
  EXPECT_EQ(list.cache_ttl_ns, 7);
  EXPECT_TRUE(list.idempotent) << "a cached method is idempotent";
  EXPECT_EQ(list.max_body, 9);
  EXPECT_EQ(list.description, "All");
  EXPECT_EQ(list.cache_scope, "caller");
  EXPECT_EQ(list.cache_tags, "a");
  ASSERT_NE(list.limiter, nullptr);
  EXPECT_EQ(list.overridden_options,
            (std::vector<std::string>{"description", "public", "role", "timeout", "cache_ttl", "cache_scope",
                                      "cache_tags", "max_concurrency", "max_body"}));
  EXPECT_TRUE(generation->loosened().empty()) << "it is tightened";
}

TEST_F(MethodOverrideTest, settings_that_widen_access_are_listed) {
  with("buy", {.is_public = true, .role = Role::viewer, .secrets = std::vector<std::string>{"item"}});
  EXPECT_EQ(generation->loosened(),
            (std::vector<std::string>{"shop/buy is public, but the code declares it internal",
                                      "shop/buy needs role viewer, but the code declares role admin",
                                      "shop/buy: password is logged, but the code declares it secret"}));
}

TEST_F(MethodOverrideTest, which_results_mean_failure_can_be_changed) {
  const Value refused{{"refused", true}};
  EXPECT_TRUE(with("pay", {}).reports_failure(refused));
  EXPECT_FALSE(with("pay", {.failed_if = ""}).reports_failure(refused));
  EXPECT_FALSE(with("pay", {.failed_if = "!refused"}).reports_failure(refused));
}

TEST_F(MethodOverrideTest, the_schema_marks_secret_parameters) {
  const auto is_marked = [](const MethodEntry& method, const char* parameter) {
    return method.params_schema["properties"][parameter]["writeOnly"] == Value(true);
  };
  const MethodEntry& declared = with("buy", {});
  EXPECT_TRUE(is_marked(declared, "password"));
  EXPECT_FALSE(is_marked(declared, "item"));
  EXPECT_TRUE(is_marked(with("buy", {.secrets = std::vector<std::string>{"item", "password"}}), "item"));
}

TEST_F(MethodOverrideTest, public_methods_may_be_broadcast_unless_configured_otherwise) {
  EXPECT_TRUE(with("buy", {.is_public = true}).broadcastable);
  EXPECT_FALSE(with("buy", {.is_public = true, .broadcastable = false}).broadcastable);
  EXPECT_FALSE(with("list", {.is_public = true}).broadcastable) << "the code says so";
}

TEST_F(MethodOverrideTest, a_disabled_method_does_not_exist_for_services_either) {
  generation.emplace("shop", 1, &shop.object(), shop.object().declared_methods(), node.stats, nullptr,
                     MethodOverrides{{"buy", {.enabled = false}}});
  EXPECT_EQ(generation->find("buy"), nullptr);
  EXPECT_NE(generation->find("list"), nullptr);
  for (const MethodEntry* method : generation->methods()) EXPECT_NE(method->name, "buy");
}

}  // namespace
}  // namespace p2p

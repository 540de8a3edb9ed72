#include "host/declared_service.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

Value document(std::string_view text) { return *json::parse(text); }

std::string trouble(std::string_view methods) {
  const auto declared = parse_declared_service(Value{{"name", "a"}, {"methods", document(methods)}});
  return declared ? "none" : declared.error().message();
}

std::string refusal(const MethodInfo& method, std::string_view arguments) {
  try {
    check_arguments(method, document(arguments));
    return "none";
  } catch (const Error& error) {
    return std::string(errc_name(error.code())) + ' ' + error.message() + ' ' +
           json::dump(error.detail()["errors"]);
  }
}

class Shop : public BaseService {
 public:
  Shop() {
    service_name = "shop";
    info.dependencies = {"system"};
  }
  SERVICE_METHOD(find, (text, limit = 10, key = null), description = "Finds", public = true, role = "viewer",
                 cache_ttl = 1.5, timeout = 5, secret = "key");
  std::string find(std::string text, int, std::optional<std::string>) { return text; }
  SERVICE_METHOD(lines, (), stream = true);
  Stream<int> lines() { co_yield 1; }
};

TEST(DeclaredService, a_declaration_survives_a_round_trip) {
  Shop shop;
  const Result<DeclaredService> read = parse_declared_service(declaration_document(shop));
  ASSERT_TRUE(read) << read.error().message();
  EXPECT_EQ(read->name, "shop");
  EXPECT_EQ(read->info.dependencies, std::vector<std::string>{"system"});
  ASSERT_EQ(read->methods.size(), shop.declared_methods().size());
  for (std::size_t i = 0; i < read->methods.size(); ++i) {
    const MethodInfo &there = shop.declared_methods()[i], &here = read->methods[i];
    EXPECT_EQ(here.name, there.name);
    EXPECT_EQ(here.description, there.description);
    EXPECT_EQ(here.options.role, there.options.role);
    EXPECT_EQ(here.options.is_public, there.options.is_public);
    EXPECT_EQ(here.options.stream, there.options.stream);
    EXPECT_EQ(here.options.idempotent, there.options.idempotent);
    EXPECT_EQ(here.options.cache_ttl_ns, there.options.cache_ttl_ns);
    EXPECT_EQ(here.options.timeout_ns, there.options.timeout_ns);
    EXPECT_EQ(here.params_schema, there.params_schema);
    EXPECT_EQ(here.result_schema, there.result_schema) << here.name;
    ASSERT_EQ(here.parameters.size(), there.parameters.size());
    for (std::size_t p = 0; p < here.parameters.size(); ++p)
      EXPECT_EQ(here.parameters[p].secret, there.parameters[p].secret);
  }
}

TEST(DeclaredService, omitted_members_have_their_defaults) {
  const auto declared =
      parse_declared_service(document(R"({"methods":[{"name":"a"},{"name":"b","public":true}]})"));
  ASSERT_TRUE(declared);
  EXPECT_EQ(declared->name, "");
  EXPECT_EQ(declared->info.version, "1.0.0");
  EXPECT_EQ(declared->methods[0].options.role, Role::operator_);
  EXPECT_FALSE(declared->methods[0].options.is_public);
  EXPECT_FALSE(declared->methods[0].options.broadcastable);
  EXPECT_TRUE(declared->methods[1].options.broadcastable);
}

TEST(DeclaredService, an_invalid_member_is_named) {
  EXPECT_EQ(trouble("7"), "service.methods must be a list of at most 1000 items");
  EXPECT_EQ(trouble("[{}]"), "a method has no name");
  EXPECT_EQ(trouble(R"([{"name":"a"},{"name":"a"}])"), "the method a is declared twice");
  EXPECT_EQ(trouble(R"([{"name":"a","public":"yes"}])"), "a: public must be true or false");
  EXPECT_EQ(trouble(R"([{"name":"a","role":"root"}])"), "a: role must be viewer, operator or admin");
  EXPECT_EQ(trouble(R"([{"name":"a","timeout":1e9}])"), "a: timeout must be a number from 0 to 600");
  EXPECT_EQ(trouble(R"([{"name":"a","secret":"key"}])"), "a: secret must be a list of strings");
  EXPECT_EQ(trouble(R"([{"name":"a","params":{"properties":{"first-name":{}}}}])"),
            "a: parameter first-name must be named with only ASCII letters, digits and _, starting with a "
            "letter or _");
}

TEST(DeclaredService, names_and_types_of_arguments_are_checked_before_calling_the_process) {
  const auto declared = parse_declared_service(document(R"({"methods":[
      {"name":"closed","params":{"type":"object","properties":{"text":{"type":"string"},
        "limit":{"type":["integer","null"],"default":3},"ratio":{"type":"number"},"any":{}},
        "required":["text","ratio"],"additionalProperties":false}},
      {"name":"open","params":{"type":"object"}}]})"));
  ASSERT_TRUE(declared);
  const MethodInfo &closed = declared->methods[0], &open = declared->methods[1];
  EXPECT_EQ(refusal(closed, R"({"text":"x","ratio":1,"limit":null,"any":[1]})"), "none");
  EXPECT_EQ(refusal(closed, R"({"ratio":2.5})"),
            R"(invalid_params text: is missing [{"pointer":"#/text","detail":"is missing"}])");
  EXPECT_EQ(refusal(closed, R"({"text":1,"ratio":1})"),
            "invalid_params text: expected string, got integer "
            R"([{"pointer":"#/text","detail":"expected string, got integer","got":1}])");
  EXPECT_EQ(refusal(closed, R"({"text":"x","ratio":1,"limits":1})"),
            "invalid_params limits: no such parameter; did you mean limit? "
            R"([{"pointer":"#/limits","detail":"no such parameter; did you mean limit?"}])");
  EXPECT_EQ(refusal(open, R"({"whatever":1})"), "none");
  EXPECT_EQ(refusal(open, "7").substr(0, 14), "invalid_params");
}

}  // namespace
}  // namespace p2p

#include "cli/commands/calls/unnamed_parameters.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

const Value command = json::parse(R"({"properties":{"command":{"type":"string"},"timeout":{"type":"integer"}},
  "required":["command"]})")
                          .value();
const Value copy = json::parse(R"({"properties":{"from":{"type":"string"},"to":{"type":"string"}},
  "required":["from","to"]})")
                       .value();

/// The named words, or "error | hint".
std::string named(const std::vector<std::string>& words, const Value& schema = command) {
  const auto result = name_parameters(words, schema);
  if (!result) return result.error().message() + " | " + result.error().detail()["hint"].as_string();
  std::string text;
  for (const std::string& word : *result) text += (text.empty() ? "" : "; ") + word;
  return text;
}

TEST(UnnamedParameters, one_value_is_that_of_the_only_required_parameter) {
  EXPECT_EQ(named({"uptime"}), "command=uptime");
  EXPECT_EQ(named({"ls --color=auto", "timeout=5"}), "command=ls --color=auto; timeout=5");
  EXPECT_EQ(named({"command=uptime"}), "command=uptime");
  EXPECT_EQ(named({"uptime"}, Value()), "uptime") << "without a schema nothing is known";
}

TEST(UnnamedParameters, an_uncertain_meaning_gives_the_line_to_type) {
  EXPECT_EQ(named({"df", "/tmp"}), "'df' is not a parameter | write command='df /tmp'");
  EXPECT_EQ(named({"A=1 env"}), "the method has no parameter A | write command='A=1 env'");
  EXPECT_EQ(named({"comand=ls -l"}), "comand=ls -l") << "the node says which name is near";
  EXPECT_EQ(named({"timeout"}), "'timeout' is not a parameter | write timeout=VALUE");
  EXPECT_EQ(named({"command:uptime"}), "'command:uptime' is not a parameter | write command=uptime");
  EXPECT_EQ(named({"@p.json"}), "'@p.json' is not a parameter | for all parameters write -d @p.json");
  EXPECT_EQ(named({"[1]"}), "'[1]' is not a parameter | for all parameters write -d '[1]'");
  EXPECT_EQ(named({""}), "'' is not a parameter | write NAME=VALUE");
  EXPECT_EQ(named({"a", "b"}, copy), "'a' is not a parameter | write from=a to=b");
  EXPECT_EQ(named({"command=x", "y"}), "'y' is not a parameter | write NAME=VALUE, NAME:=JSON or NAME=@FILE");
}

TEST(UnnamedParameters, an_object_of_parameters_is_a_document) {
  EXPECT_TRUE(is_parameter_document({R"({"command":"uptime"})"}, command));
  EXPECT_FALSE(is_parameter_document({R"({"other":1})"}, command));
  EXPECT_FALSE(is_parameter_document({R"({"command":"uptime"})", "timeout=5"}, command));
  EXPECT_FALSE(is_parameter_document({"uptime"}, command));
}

}  // namespace
}  // namespace p2p

#include "vars/var_warnings.hpp"

#include <gmock/gmock.h>

#include "framework/overridden_hooks.hpp"
#include "hosting/settings/service_toml.hpp"
#include "vars/var_reload.hpp"

namespace p2p {
namespace {

std::vector<std::string> warnings_of_secret(const std::string& value) {
  const VarEntry entry{.name = "KEY", .selection = {.nodes = {"*"}}, .value = value, .is_secret = true};
  return var_remarks({entry}, {}, {}, {.machines = {{"web-1", {}}}}).warnings;
}

TEST(VarWarnings, blanks_at_the_ends_of_a_secret_are_named_but_the_end_of_a_file_of_lines_is_not) {
  for (const char* value :
       {"Hunter-42 ", "Hunter-42\t", "Hunter-42\n", "Hunter-42\n\n", "Hunter-42\r", " Hunter-42",
        "Hunter-42\u00A0", "Hunter-42\nHunter-43\n\n", "Hunter-42\nHunter-43 \n"})
    EXPECT_THAT(warnings_of_secret(value),
                ::testing::ElementsAre(::testing::AllOf(::testing::HasSubstr("part of the secret"),
                                                        ::testing::Not(::testing::HasSubstr("Hunter")))))
        << value;
  for (const char* value : {"Hunter 42", "Hunter-42\nHunter-43\n", "Hunter-42\r\nHunter-43\r\n"})
    EXPECT_THAT(warnings_of_secret(value), ::testing::IsEmpty()) << value;
}

TEST(VarReaders, no_batch_has_all_copies_of_a_service) {
  VarChange change;
  change.entries.push_back({.name = "KEY"});
  VarReports reports;
  for (const char letter : std::string_view("abcdefghijkl")) {
    const std::string id(1, letter);
    change.machines.push_back({.id = id, .is_reader = true});
    reports.emplace(id,
                    VarReport{.uses = {{.service = id == "e" || id == "f" ? "db" : "web", .name = "KEY"}}});
  }
  EXPECT_EQ(batch_that_keeps_copies(change, reports, 3), 1U);
  EXPECT_EQ(batch_that_keeps_copies(change, reports, 6), 5U);
  EXPECT_EQ(batch_that_keeps_copies(change, reports, 12), 12U);
}

TEST(VarTypes, a_variable_that_declares_no_type_takes_that_of_its_value_in_config) {
  const auto settings = read_service_toml(
      "shop",
      "config = { a = false, b = 1.0, c = 'text', d = 1, e = 1, g = [], h = {} }\n"
      "[vars]\na = 'A'\nb = 'B'\nc = 'C'\nd = { name = 'D', type = 'string' }\nf = 'F'\ng = 'G'\nh = 'H'");
  ASSERT_TRUE(settings);
  std::map<std::string, VarType> wanted{
      {"a", VarType::boolean}, {"b", VarType::number}, {"g", VarType::array}, {"h", VarType::table}};
  EXPECT_EQ(settings->implied_types, wanted);
  wanted["d"] = VarType::string;
  EXPECT_EQ(settings->var_types, wanted);
  for (const std::string var : {"{ name = 'A' }", "{ type = 'boolean' }", "{ name = 'A', type = 'bool' }",
                                "{ name = 'A', type = 'array' }", "{ name = 'A-B', type = 'string' }",
                                "{ name = 'A', type = 'string', default = 'a' }"})
    EXPECT_FALSE(read_service_toml("shop", "vars.a = " + var)) << var;
}

TEST(VarWarnings, a_service_in_cpp_is_known_to_have_or_lack_config_changed) {
  struct Starting : BaseService {
    Task<> initialize() override { co_return; }
    Task<> cleanup() override { co_return; }
    Task<Value> get_service_info() override { co_return Value(); }
  };
  struct Changing : BaseService {
    Task<> config_changed() override { co_return; }
  };
  struct Inheriting : Changing {};
  EXPECT_FALSE(overrides_config_changed(Starting()));
  EXPECT_TRUE(overrides_config_changed(Changing()));
  EXPECT_TRUE(overrides_config_changed(Inheriting()));
}

TEST(VarReloads, a_service_is_reloaded_for_the_change_and_for_its_undoing_only_if_it_took_the_value) {
  using enum VarReload;
  const VarEntries first{{.name = "KEY", .stamp = 1}},
      reloading{{.name = "KEY", .stamp = 2, .reloads = true}}, later{{.name = "KEY", .stamp = 3}};
  EXPECT_EQ(next_var_reload(none, {"KEY"}, first, reloading), due);
  EXPECT_EQ(next_var_reload(none, {"OTHER"}, first, reloading), none);
  EXPECT_EQ(next_var_reload(none, {"KEY"}, reloading, first), due);
  EXPECT_EQ(next_var_reload(running, {"KEY"}, reloading, first), due);
  EXPECT_EQ(next_var_reload(running, {"KEY"}, later, first), due);
  EXPECT_EQ(next_var_reload(failed, {"KEY"}, reloading, first), none);
  EXPECT_EQ(next_var_reload(due, {"KEY"}, reloading, first), none);
  EXPECT_EQ(next_var_reload(none, {"KEY"}, reloading, later), none);
  EXPECT_EQ(next_var_reload(none, {"KEY"}, later, reloading), none);
}

}  // namespace
}  // namespace p2p

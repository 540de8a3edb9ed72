#include "deploy/plans/new_settings.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "deploy/deploy_kit_test.hpp"

namespace p2p {
namespace {

using namespace test_deploy;

TEST(NewSettings, keys_count_only_in_their_place_however_they_are_written) {
  const TempFolder temp;
  const auto found_in = [&](std::string_view text) {
    put(temp / "service.toml", text);
    return new_settings_in(packed(temp.path()).archive);
  };
  EXPECT_THAT(found_in("interchangeable = false\n[health]"),
              testing::ElementsAre("interchangeable", "health"));
  EXPECT_THAT(found_in("health.timeout = '1s'"), testing::ElementsAre("health"));
  EXPECT_TRUE(found_in("# [health]\n[config]\ninterchangeable = true").empty());
  EXPECT_THAT(found_in("[health]\nwarm_up = '5m'"), testing::ElementsAre("health", "health.warm_up"));
  EXPECT_THAT(found_in("restart.if_unhealthy_for = '5m'"), testing::ElementsAre("restart.if_unhealthy_for"));
  EXPECT_THAT(found_in("isolation = 'auto'\nlimits.tasks = 9"),
              testing::ElementsAre("limits.tasks", "isolation=auto"));
  EXPECT_THAT(found_in("isolation = 'account'"), testing::ElementsAre("isolation=account"));
  EXPECT_TRUE(found_in("isolation = 'process'\nlimits.processes = 9").empty());
  EXPECT_TRUE(found_in("[health").empty());
  EXPECT_THAT(found_in("reload = 'stop-first'"), testing::ElementsAre(stop_first_setting));
  EXPECT_THAT(found_in("vars.type = 'TYPE'"), testing::ElementsAre("vars"));
  EXPECT_THAT(found_in("vars.a = { name = 'A', type = 'string' }"),
              testing::ElementsAre("vars", "vars.*.type"));
}

TEST(NewSettings, the_error_names_only_the_nodes_and_keys_concerned) {
  const NodeRows rows{{.id = "a", .metadata = {.protocol_level = 10}},
                      {.id = "b", .metadata = {.protocol_level = 11}}};
  EXPECT_EQ(check_settings_known({"health", "health.warm_up"}, rows).error().message(),
            "service.toml: p2p_admin on a is too old for 'health.warm_up'; nothing was changed");
}

TEST(NewSettings, a_large_package_is_refused_for_older_nodes) {
  const TempFolder temp;
  put(temp / "main.py", "");
  for (std::size_t i = 1; i < small_package_files; ++i)
    fs::create_hard_link(temp / "main.py", temp / std::to_string(i));
  EXPECT_TRUE(new_settings_in(packed(temp.path()).archive).empty());
  put(temp / "one_more", "");
  const NodeRows rows{{.id = "a", .metadata = {.protocol_level = 12}},
                      {.id = "b", .metadata = {.protocol_level = 13}}};
  EXPECT_THAT(message_of(check_settings_known(new_settings_in(packed(temp.path()).archive), rows)),
              testing::HasSubstr("on a is too old for more than 64 MiB or 10000 files"));
}

TEST(NewSettings, a_service_for_the_nodejs_sdk_needs_nodes_that_have_it) {
  const TempFolder temp;
  put(temp / "service.toml", "nodejs = 'node'");
  const NodeRows rows{{.id = "a", .metadata = {.protocol_level = 14}},
                      {.id = "b", .metadata = {.protocol_level = 15}}};
  EXPECT_THAT(message_of(check_settings_known(new_settings_in(packed(temp.path()).archive), rows)),
              testing::HasSubstr("on a is too old for 'nodejs'"));
}

TEST(NewSettings, are_read_through_symbolic_links) {
  const TempFolder temp;
  put(temp / "prod/service.toml", "[health]");
  EXPECT_TRUE(new_settings_in(packed(temp.path()).archive).empty());
  fs::create_symlink("prod", temp / "current");
  fs::create_symlink("./current/service.toml", temp / "service.toml");
  EXPECT_THAT(new_settings_in(packed(temp.path()).archive), testing::ElementsAre("health"));
}

}  // namespace
}  // namespace p2p

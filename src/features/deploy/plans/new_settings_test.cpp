#include "deploy/plans/new_settings.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "deploy/deploy_kit_test.hpp"
#include "model/previous_release.hpp"

namespace p2p {
namespace {

using namespace test_deploy;

TEST(NewSettings, keys_count_only_in_their_place_however_they_are_written) {
  const TempFolder temp;
  const auto found_in = [&](std::string_view text) {
    put(temp / "service.toml", text);
    return new_settings_in(packed(temp.path()).archive);
  };
  for (const char* text : {"limits.threads = 2", "[limits]\nthreads = 2", "limits = { threads = 2 }"})
    EXPECT_THAT(found_in(text), testing::ElementsAre("limits.threads")) << text;
  EXPECT_TRUE(found_in("# limits.threads = 2\n[config]\nlimits.threads = 2").empty());
  EXPECT_THAT(found_in("isolation = 'account'"), testing::ElementsAre("isolation=account"));
  EXPECT_TRUE(found_in("isolation = 'process'\nlimits.processes = 9").empty());
  EXPECT_TRUE(found_in("[limits").empty());
  EXPECT_THAT(found_in("reload = 'stop-first'"), testing::ElementsAre(stop_first_setting));
}

TEST(NewSettings, the_error_names_only_the_nodes_and_keys_concerned) {
  const NodeRows rows{{.id = "a", .metadata = {.protocol_level = previous_release_level}},
                      {.id = "b", .metadata = {.protocol_level = protocol_level}}};
  EXPECT_EQ(check_settings_known({"program", "limits.threads"}, rows).error().message(),
            "service.toml: p2p_admin on a is too old for 'limits.threads'; nothing was changed");
}

TEST(NewSettings, a_large_package_is_listed) {
  const TempFolder temp;
  put(temp / "main.py", "");
  for (std::size_t i = 1; i < small_package_files; ++i)
    fs::create_hard_link(temp / "main.py", temp / std::to_string(i));
  EXPECT_TRUE(new_settings_in(packed(temp.path()).archive).empty());
  put(temp / "one_more", "");
  EXPECT_THAT(new_settings_in(packed(temp.path()).archive), testing::ElementsAre(large_package_setting));
}

TEST(NewSettings, are_read_through_symbolic_links) {
  const TempFolder temp;
  put(temp / "prod/service.toml", "limits.threads = 2");
  EXPECT_TRUE(new_settings_in(packed(temp.path()).archive).empty());
  fs::create_symlink("prod", temp / "current");
  fs::create_symlink("./current/service.toml", temp / "service.toml");
  EXPECT_THAT(new_settings_in(packed(temp.path()).archive), testing::ElementsAre("limits.threads"));
}

}  // namespace
}  // namespace p2p

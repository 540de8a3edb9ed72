#include "hosting/environments/environment_needs.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

class EnvironmentNeedsTest : public testing::Test {
 protected:
  using Names = std::set<std::string>;

  void install(const std::string& package, const std::string& name) {
    survey_.folders = Names{"shop"};
    survey_.changed = {{.service = "shop", .package = package, .names = std::vector{name}}};
    survey_.present.insert(name);
    if (!package.empty()) kept_["shop"].packages.insert(package);
  }
  /// What is needed once the grace period has passed.
  Names settle() {
    for (int round = 0; round < 2; ++round) {
      now_ += EnvironmentNeeds::grace;
      (void)needs_.update(survey_, kept_, holds_, now_);
      survey_.changed.clear();
    }
    return needs_.record().needed();
  }

  Instant now_{};
  EnvironmentNeeds needs_{EnvironmentRecord(), now_};
  EnvironmentSurvey survey_;
  KeptVersions kept_;
  std::vector<EnvironmentHold> holds_;
};

TEST_F(EnvironmentNeedsTest, a_drained_node_keeps_the_environment_until_the_deployment_is_removed) {
  install("v1", "a");
  EXPECT_EQ(settle(), Names{"a"});
  survey_.folders = Names{};
  EXPECT_EQ(settle(), Names{"a"});
  kept_.clear();
  EXPECT_EQ(settle(), Names{});
  EXPECT_TRUE(needs_.record().services.empty());
}

TEST_F(EnvironmentNeedsTest, the_environment_of_a_release_command_stays_until_its_rollout_ends) {
  install("v1", "a");
  kept_["shop"].is_changing = true;
  holds_ = {{"shop", {"b"}}};
  settle();
  holds_.clear();
  EXPECT_EQ(settle(), (Names{"a", "b"}));
  kept_["shop"].is_changing = false;
  EXPECT_EQ(settle(), Names{"a"});
}

TEST_F(EnvironmentNeedsTest, an_edited_version_keeps_the_environment_of_its_package) {
  for (const char* name : {"a", "b", "c", "d", "e", "f", "g", "h"}) {
    install("v1", name);
    settle();
  }
  EXPECT_TRUE(settle().contains("a"));
  EXPECT_TRUE(settle().contains("h"));
  EXPECT_FALSE(settle().contains("g"));
}

TEST_F(EnvironmentNeedsTest, a_broken_service_toml_or_an_unreadable_services_folder_ends_no_need) {
  install("", "a");
  settle();
  survey_.changed = {{.service = "shop"}};
  EXPECT_EQ(settle(), Names{"a"});
  survey_.folders.reset();
  EXPECT_EQ(settle(), Names{"a"});
}

TEST_F(EnvironmentNeedsTest, after_an_upgrade_a_disabled_service_keeps_all_until_it_has_started) {
  needs_ = EnvironmentNeeds(std::nullopt, now_);
  survey_.present = {"old"};
  install("", "a");
  EXPECT_EQ(settle(), (Names{"a", "old"}));
  install("", "a");
  EXPECT_EQ(settle(), (Names{"a", "old"}));
  holds_ = {{"shop", {"a"}, true}};
  EXPECT_EQ(settle(), Names{"a"});
}

TEST_F(EnvironmentNeedsTest, after_an_upgrade_only_services_that_have_run_here_keep_what_exists) {
  needs_ = EnvironmentNeeds(std::nullopt, now_);
  survey_ = {.folders = Names{}, .present = {"old"}, .has_run = {"drained"}};
  kept_ = {{"drained", {.packages = {"v1"}}}, {"elsewhere", {.packages = {"v1"}}}};
  EXPECT_EQ(settle(), Names{"old"});
  kept_.erase("drained");
  EXPECT_EQ(settle(), Names{});
}

}  // namespace
}  // namespace p2p

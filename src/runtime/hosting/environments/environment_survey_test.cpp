#include "hosting/environments/environment_survey.hpp"

#include <filesystem>

#include <gtest/gtest.h>

#include "hosting/temp_folder_kit_test.hpp"

namespace p2p {
namespace {

TEST(EnvironmentSurvey, an_unreadable_file_makes_the_needs_unknown_and_a_missing_one_means_none) {
  for (const char* const file : {"requirements.txt", "service.toml"}) {
    const TempFolder services;
    std::filesystem::create_directory(services.path("shop"));
    const EnvironmentPlaces places{services.path(), services.path(".venv"), "/usr/bin", {}};
    const auto names = [&] { return survey_environments(places, std::nullopt).changed.at(0).names; };
    EXPECT_EQ(names(), std::vector<std::string>());
    // Root can read a file without permissions, but not a link to itself.
    std::filesystem::create_symlink(file, services.path("shop/") + file);
    EXPECT_EQ(names(), std::nullopt) << file;
  }
}

}  // namespace
}  // namespace p2p

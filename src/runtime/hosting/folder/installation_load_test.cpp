#include "hosting/folder/installation_load.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(InstallationLoad, a_load_of_the_installed_files_serves_one_deployment) {
  InstallationLoad load;
  load.note_load("one");
  EXPECT_FALSE(load.claim("two"));
  load.note_load("two");  // the one that this claim has caused
  EXPECT_FALSE(load.claim("two"));
  load.note_load("three");
  EXPECT_TRUE(load.claim("three"));
  EXPECT_FALSE(load.claim("three"));
}

TEST(InstallationLoad, a_manual_copy_counts_only_when_a_rollback_has_brought_it_back) {
  InstallationLoad load;
  load.note_load("");
  EXPECT_FALSE(load.claim(""));
  load.note_load("one");
  load.note_load("");
  EXPECT_TRUE(load.claim(""));
}

TEST(InstallationLoad, only_a_load_after_restored_files_counts_for_them) {
  InstallationLoad load;
  load.note_load("one");
  load.forget();
  EXPECT_FALSE(load.claim("one"));
  load.forget();
  load.note_load("one");
  EXPECT_TRUE(load.claim("one"));
}

}  // namespace
}  // namespace p2p

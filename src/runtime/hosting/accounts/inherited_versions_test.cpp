#include "hosting/accounts/inherited_versions.hpp"

#include <array>
#include <random>

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(InheritedVersions, a_renewal_counts_until_it_is_undone_and_for_good_once_it_is_confirmed) {
  InheritedVersions inherited("shop one\nshop zero\nshopping one\n", [](const std::string&) {});
  EXPECT_FALSE(inherited.keeps("shop", "two"));
  EXPECT_FALSE(inherited.begin_renewal("shop", "two"));
  EXPECT_TRUE(inherited.begin_renewal("shop", "one"));
  EXPECT_FALSE(inherited.begin_renewal("shop", "one"));
  EXPECT_FALSE(inherited.keeps("shop", "one"));
  EXPECT_FALSE(inherited.is_being_renewed("shopping"));
  inherited.forget("shop", "one");  // as its first start under its own account does
  EXPECT_TRUE(inherited.undo_renewal("shop"));
  EXPECT_TRUE(inherited.keeps("shop", "one"));
  EXPECT_TRUE(inherited.begin_renewal("shop", "one"));
  inherited.confirm_renewal("shop");
  EXPECT_FALSE(inherited.undo_renewal("shop"));
  EXPECT_FALSE(inherited.keeps("shop", "one"));
  EXPECT_FALSE(inherited.keeps("shop", "zero"));
  EXPECT_TRUE(inherited.keeps("shopping", "one"));
}

TEST(InheritedVersions, no_sequence_of_steps_adds_a_version_and_a_restart_changes_nothing) {
  const std::array<std::string, 3> versions{"one", InheritedVersions::by_hand, "new"};
  int undone = 0;
  for (unsigned seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    std::string file = "a one\na by-hand\nb one\n";
    InheritedVersions inherited(file, [&file](const std::string& text) { file = text; });
    for (int step = 0; step < 12; ++step) {
      const std::string& version = versions.at(random() % versions.size());
      switch (random() % 4) {
        case 0: inherited.begin_renewal("a", version); break;
        case 1: inherited.confirm_renewal("a"); break;
        case 2: undone += inherited.undo_renewal("a") ? 1 : 0; break;
        default: inherited.forget("a", version);
      }
      const InheritedVersions restarted(file, {});
      for (const std::string& each : versions)
        ASSERT_EQ(restarted.keeps("a", each), inherited.keeps("a", each)) << seed;
      ASSERT_EQ(restarted.is_being_renewed("a"), inherited.is_being_renewed("a")) << seed;
      ASSERT_FALSE(inherited.keeps("a", "new")) << seed;
      ASSERT_TRUE(restarted.keeps("b", "one")) << seed;
    }
  }
  EXPECT_GT(undone, 0);
}

}  // namespace
}  // namespace p2p

#include "cluster/persistent_keyring.hpp"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/secrets/random.hpp"

namespace p2p {
namespace {

struct PersistentKeyringTest : testing::Test {
  static std::string key(char fill, std::size_t size = 32) { return std::string(size, fill); }
  SystemRandom random;
  gossip::Keyring keyring = *gossip::Keyring::make(Secret(key('a')), random);
  std::vector<std::string> changes;
  PersistentKeyring kept{keyring, true, [this](std::string_view what) { changes.emplace_back(what); }};
};

TEST_F(PersistentKeyringTest, only_actual_changes_are_reported) {
  EXPECT_TRUE(kept.install(key('b')));
  EXPECT_TRUE(kept.install(key('b')));
  EXPECT_TRUE(kept.use(key('b')));
  EXPECT_TRUE(kept.use(key('b')));
  EXPECT_TRUE(kept.remove(key('a')));
  EXPECT_FALSE(kept.remove(key('a')));
  EXPECT_FALSE(kept.remove(key('b'))) << "it encrypts";
  EXPECT_EQ(changes, (std::vector<std::string>{"added", "made the primary key", "removed"}));
}

TEST_F(PersistentKeyringTest, keys_that_the_state_directory_cannot_store_are_refused) {
  EXPECT_FALSE(kept.install(key('b', 16)));
  EXPECT_FALSE(kept.install(key('b', 24)));
  EXPECT_TRUE(kept.install(key('b')));
  EXPECT_TRUE(kept.install(key('c')));
  EXPECT_FALSE(kept.install(key('d')));
  EXPECT_TRUE(kept.install(key('c'))) << "it is here";
  EXPECT_EQ(kept.keys().size(), 3U);
  PersistentKeyring free(keyring, false, [](std::string_view) {});
  EXPECT_TRUE(free.install(key('d', 16)));
}

}  // namespace
}  // namespace p2p

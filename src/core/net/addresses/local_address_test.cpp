#include "net/addresses/local_address.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(LocalAddress, towards_loopback_it_is_a_loopback_address) {
  const auto local = local_address_towards(*Endpoint::parse("127.0.0.1", 8001));
  ASSERT_TRUE(local);
  EXPECT_EQ(local->text(), "127.0.0.1:0");
}

TEST(LocalAddress, the_default_address_is_reachable_or_there_is_none) {
  const auto local = default_address(false);
  if (local) {
    EXPECT_FALSE(local->is_loopback());
  } else {
    EXPECT_EQ(local.error().message(), "this machine has no IPv4 address that other machines can reach");
  }
}

}  // namespace
}  // namespace p2p

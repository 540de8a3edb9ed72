#include "gateway/forward_task.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

bool allows(std::vector<std::string> patterns, const std::string& host, const char* address,
            std::uint16_t port) {
  return may_forward_to(host, Endpoint::parse(address, port).value(), patterns);
}

TEST(Forward, only_loopback_is_allowed_by_default) {
  EXPECT_TRUE(allows({}, "localhost", "127.0.0.1", 22));
  EXPECT_TRUE(allows({}, "::1", "::1", 22));
  EXPECT_FALSE(allows({}, "localhost", "192.0.2.7", 22));
}

TEST(Forward, a_pattern_allows_a_name_or_an_address_with_its_port) {
  EXPECT_TRUE(allows({"db.example:5432"}, "DB.example", "192.0.2.7", 5432));
  EXPECT_FALSE(allows({"db.example:5432"}, "db.example", "192.0.2.7", 22));
  EXPECT_TRUE(allows({"192.0.2.*:*"}, "db.example", "192.0.2.7", 22));
  EXPECT_TRUE(allows({"[2001:db8::*]:22"}, "db.example", "2001:db8::7", 22));
}

TEST(Forward, a_name_cannot_pass_for_an_address) {
  EXPECT_FALSE(allows({"192.0.2.*:*"}, "192.0.2.example", "198.51.100.1", 22));
}

}  // namespace
}  // namespace p2p

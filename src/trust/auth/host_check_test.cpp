#include "auth/host_check.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(HostCheck, the_nodes_own_names_are_allowed_with_any_port) {
  for (const char* host : {"127.0.0.1:8001", "localhost:8001", "LocalHost:8001", "[::1]:8001", "localhost",
                           "127.0.0.1", "localhost:9289", "localhost:1", "[::1]", "localhost:65535"}) {
    EXPECT_TRUE(is_host_allowed(host, "127.0.0.1")) << host;
  }
  EXPECT_TRUE(is_host_allowed("127.0.0.5:8001", "127.0.0.5"));
  EXPECT_TRUE(is_host_allowed("[::1]:8001", "::1"));
}

TEST(HostCheck, every_other_host_is_refused) {
  for (const char* host : {"",
                           ":8001",
                           "localhost:08001",
                           "localhost:8001x",
                           "localhost:",
                           "localhost:0",
                           "localhost:+8001",
                           "localhost:73537",
                           "example.net:8001",
                           "localhost.example.net:8001",
                           "localhost.:8001",
                           "127.0.0.2:8001",
                           "127.1:8001",
                           "2130706433:8001",
                           "0.0.0.0:8001",
                           "::1:8001",
                           "[::1:8001",
                           "[::1]8001",
                           "[0:0:0:0:0:0:0:1]:8001",
                           "[127.0.0.1]:8001",
                           "user@localhost:8001",
                           " localhost:8001",
                           "localhost:8001 ",
                           "localhost:8001:8001",
                           "localhost:8001,localhost:8001",
                           "xn--localhost:8001",
                           "[::ffff:127.0.0.1]:8001"}) {
    EXPECT_FALSE(is_host_allowed(host, "127.0.0.1")) << host;
    EXPECT_FALSE(is_own_host(host, "127.0.0.1", 8001)) << host;
  }
  EXPECT_FALSE(is_host_allowed("::1:8001", "::1"));
}

TEST(HostCheck, a_port_forward_is_recognised_by_the_port) {
  EXPECT_TRUE(is_own_host("localhost:8001", "127.0.0.1", 8001));
  EXPECT_TRUE(is_own_host("localhost", "127.0.0.1", 80)) << "no port means 80";
  for (const char* host : {"localhost", "localhost:8002", "127.0.0.1:9289"})
    EXPECT_FALSE(is_own_host(host, "127.0.0.1", 8001)) << host;
}

TEST(HostCheck, only_origins_of_this_node_are_its_own) {
  EXPECT_TRUE(is_own_origin("http://127.0.0.1:8001", "127.0.0.1", 8001));
  EXPECT_TRUE(is_own_origin("http://localhost:8001", "127.0.0.1", 8001));
  EXPECT_TRUE(is_own_origin("https://localhost:8001", "127.0.0.1", 8001));
  EXPECT_TRUE(is_own_origin("https://localhost", "127.0.0.1", 443));
  for (const char* origin :
       {"", "null", "http://localhost:8002", "http://evil.example", "http://localhost:8001/",
        "http://localhost", "localhost:8001", "file://", "HTTP://localhost:8001", "ws://localhost:8001",
        "http://localhost:8001 http://evil.example"}) {
    EXPECT_FALSE(is_own_origin(origin, "127.0.0.1", 8001)) << origin;
  }
}

}  // namespace
}  // namespace p2p

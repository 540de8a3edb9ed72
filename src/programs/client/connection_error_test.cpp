#include "client/connection_error.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

const WallTime now{std::chrono::seconds(1'795'326'813)};

std::string text_of(const std::string& cause) {
  const Error error = connection_error("web2:8001", cause, "start it", now);
  return error.message() + " | " + error.detail()["hint"].as_string();
}

TEST(ConnectionError, says_that_a_clock_may_be_wrong) {
  EXPECT_EQ(text_of("TLS: certificate rejected: certificate is not yet valid"),
            "web2:8001: its certificate is not valid yet, so this machine's clock is behind | this machine's "
            "clock says 2026-11-22 05:53 UTC; correct the clock");
  EXPECT_TRUE(text_of("TLS: certificate rejected: certificate is not yet valid; its clock is 2 days ahead")
                  .starts_with("web2:8001: its certificate is not valid yet"));
  EXPECT_TRUE(text_of("TLS: certificate rejected: certificate has expired")
                  .starts_with("web2:8001: its certificate has expired, or this machine's clock is ahead | "
                               "this machine's clock says 2026-11-22 05:53 UTC; if the clock is correct, "));
}

TEST(ConnectionError, distinguishes_another_cluster_from_no_cluster) {
  const Error other = connection_error(
      "web2:8001", "TLS: certificate rejected: self-signed certificate in certificate chain", "", now);
  EXPECT_EQ(other.code(), Errc::unauthenticated);
  EXPECT_EQ(other.message(), "web2:8001 belongs to another cluster");
  EXPECT_TRUE(text_of("TLS: wrong version number").starts_with("web2:8001 does not use TLS"));
}

TEST(ConnectionError, names_a_loopback_interface_that_is_down) {
  const Error down = connection_error("127.0.0.1:8001", "network is unreachable", "start it", now);
  EXPECT_EQ(down.detail()["cause"], Value("the loopback interface of this machine is down"));
  EXPECT_EQ(text_of("network is unreachable"), "web2:8001 does not respond | start it");
}

TEST(ConnectionError, otherwise_gives_the_cause_and_the_hint) {
  const Error refused = connection_error("web2:8001", "connection refused", "start it", now);
  EXPECT_EQ(refused.code(), Errc::node_unreachable);
  EXPECT_EQ(refused.message(), "web2:8001 does not respond");
  EXPECT_EQ(refused.detail(), (Value{{"cause", "connection refused"}, {"hint", "start it"}}));
}

}  // namespace
}  // namespace p2p

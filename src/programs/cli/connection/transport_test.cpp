#include "cli/connection/transport.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

const std::string this_cluster = "4e1d07c2a9b84f6e8d3c5b7a90f1e2d3", other_cluster = std::string(32, 'a');

TEST(Transport, a_node_cannot_name_a_worker_or_another_cluster_as_coordinator) {
  P2PClient::Settings settings{.address = "10.0.0.9:8001"};
  require_coordinator(settings, this_cluster);
  const auto is_accepted = [&settings](const std::string& uri) {
    TlsPeer peer;
    peer.uri = uri;
    return settings.check_server(peer).has_value();
  };
  EXPECT_TRUE(is_accepted("p2p://" + this_cluster + "/coordinator/web1"));
  EXPECT_FALSE(is_accepted("p2p://" + this_cluster + "/worker/web2"));
  EXPECT_FALSE(is_accepted("p2p://" + other_cluster + "/coordinator/web1"));
  EXPECT_FALSE(is_accepted(""));
}

TEST(Transport, the_ca_of_an_api_key_is_enough_for_tls) {
  P2PClient::Settings settings{.address = "127.0.0.1:8001"};
  ASSERT_TRUE(choose_transport(settings, {.ca_key_hash = std::string(43, 'h'), .may_use_socket = false}, {}));
  EXPECT_NE(settings.tls, nullptr) << "even on this machine: the port may be forwarded";
}

}  // namespace
}  // namespace p2p

#include "cli/connection/credential.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

const std::string cluster_uri = "p2p://4e1d07c2a9b84f6e8d3c5b7a90f1e2d3";

TEST(Credential, an_api_key_is_for_coordinators_alone) {
  const std::string text = "p2pk1.0123456789ab." + std::string(43, 'x') + '.' + std::string(43, 'h');
  const Credential key(*ApiKeyText::parse(text), "");
  EXPECT_EQ(key.ca_key_hash(), std::string(43, 'h')) << "only this CA's coordinator";
  EXPECT_EQ(key.text_for(cluster_uri + "/coordinator/web1", {})->reveal(), text);
  const auto refused = key.text_for(cluster_uri + "/worker/web2", {});
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().message(), "web2 is not the coordinator; only the coordinator accepts API keys");
  EXPECT_FALSE(key.text_for("", {})) << "without TLS";
}

}  // namespace
}  // namespace p2p

#include "state/network_files.hpp"

#include <string>

#include <gtest/gtest.h>

#include "state/state_test_kit.hpp"

namespace p2p {
namespace {

using namespace test_state;

struct NetworkFiles : testing::Test {
  TempFolder folder;
  StateDir state = std::move(*StateDir::open(folder / "state"));

  [[nodiscard]] bool write_node(std::string_view id, const std::string& text) const {
    const auto written = write_node_certificate(
        state, id, {.certificate = text + " certificate", .private_key = Secret(text + " key")});
    return written.has_value();
  }
  /// "one" when certificate and key are of the same `write_node`.
  [[nodiscard]] std::string read_node(std::string_view id) const {
    const auto node = read_node_certificate(state, id);
    if (!node) return node.error().message();
    if (!*node) return "none";
    const std::string& certificate = (*node)->certificate;
    const std::string text = certificate.substr(0, certificate.find(' '));
    return (*node)->private_key.reveal() == text + " key" ? text : "mixed";
  }
};

TEST_F(NetworkFiles, network_mode_begins_with_the_certificate_of_the_ca) {
  EXPECT_FALSE(in_network_mode(state).value());
  EXPECT_EQ(read_ca(state).error().code(), Errc::not_found);
  ASSERT_TRUE(write_ca(state, {.certificate = "certificate", .private_key = Secret("key")}));
  EXPECT_TRUE(in_network_mode(state).value());
  const auto ca = read_ca(state);
  ASSERT_TRUE(ca && ca->private_key);
  EXPECT_EQ(ca->certificate, "certificate");
  EXPECT_EQ(ca->private_key->reveal(), "key");
  EXPECT_EQ(mode_of(folder / "state/tls"), 0700U);
  EXPECT_EQ(mode_of(folder / "state/tls/ca.key"), 0600U);
}

TEST_F(NetworkFiles, a_worker_knows_the_ca_without_its_key) {
  ASSERT_TRUE(write_ca(state, {.certificate = "certificate", .private_key = {}}));
  const auto ca = read_ca(state);
  ASSERT_TRUE(ca);
  EXPECT_FALSE(ca->private_key);
}

TEST_F(NetworkFiles, a_damaged_certificate_does_not_lead_back_to_local_mode) {
  ASSERT_TRUE(write_ca(state, {.certificate = "certificate", .private_key = {}}));
  put(folder / "state/tls/ca.pem", "");
  const auto mode = in_network_mode(state);
  ASSERT_FALSE(mode);
  EXPECT_NE(mode.error().message().find("tls/ca.pem: is damaged"), std::string::npos);
}

TEST_F(NetworkFiles, each_node_has_a_certificate_of_its_own) {
  EXPECT_EQ(read_node("web1"), "none");
  ASSERT_TRUE(write_node("web1", "one") && write_node("web2", "two") && write_node("web2", "three"));
  EXPECT_EQ(read_node("web1"), "one");
  EXPECT_EQ(read_node("web2"), "three");
}

TEST_F(NetworkFiles, a_node_named_ca_does_not_replace_the_ca) {
  ASSERT_TRUE(write_ca(state, {.certificate = "certificate", .private_key = Secret("key")}));
  ASSERT_TRUE(write_node("ca", "node"));
  EXPECT_EQ(read_ca(state)->certificate, "certificate");
  EXPECT_EQ(read_node("ca"), "node");
}

TEST_F(NetworkFiles, a_renewal_that_was_interrupted_leaves_no_mixed_pair) {
  ASSERT_TRUE(write_node("web1", "old"));
  {
    const Blocked file(folder / "state/tls/node-web1.pem");  // after the key
    ASSERT_FALSE(write_node("web1", "new"));
  }
  state = std::move(*StateDir::open(folder / "state"));
  EXPECT_EQ(read_node("web1"), "old");
}

TEST_F(NetworkFiles, what_is_no_name_or_no_certificate_is_refused) {
  for (const char* id : {"", "../ca", "a/b", "all"}) EXPECT_FALSE(write_node(id, "x")) << id;
  EXPECT_FALSE(write_node_certificate(state, "web1", {.certificate = "", .private_key = Secret("key")}));
  EXPECT_FALSE(write_node_certificate(state, "web1", {.certificate = "x", .private_key = Secret()}));
  EXPECT_FALSE(write_ca(state, {.certificate = std::string(max_pem_bytes + 1, 'x'), .private_key = {}}));
  EXPECT_FALSE(std::filesystem::exists(folder / "state/tls"));
}

}  // namespace
}  // namespace p2p

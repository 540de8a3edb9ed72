#include "pki/certificate_identity.hpp"

#include <gtest/gtest.h>

#include "pki/pki_test_kit.hpp"

namespace p2p {
namespace {

using test_pki::cluster_id;

TEST(CertificateIdentity, is_read_from_its_uri) {
  const CertificateIdentity identity{cluster_id, "coordinator", "web-1.example_2"};
  EXPECT_EQ(identity.uri(), "p2p://" + cluster_id + "/coordinator/web-1.example_2");
  EXPECT_EQ(CertificateIdentity::parse(identity.uri()).value(), identity);
  const std::string longest(63, 'n');
  EXPECT_EQ(CertificateIdentity::parse("p2p://" + cluster_id + "/worker/" + longest)->node_id, longest);
}

TEST(CertificateIdentity, any_other_text_is_refused) {
  const std::string cluster = "p2p://" + cluster_id;
  const std::string texts[] = {
      "",
      "p2p://",
      cluster,
      cluster + "/worker",
      cluster + "/worker/",
      cluster + "//web2",
      cluster + "/admin/web2",
      cluster + "/Worker/web2",
      cluster + "/worker/web2/",
      cluster + "/worker/web2/coordinator/web1",
      cluster + "/worker/web2?x",
      cluster + "/worker/web2#x",
      cluster + "/worker/web%32",
      cluster + "/worker/Web2",
      cluster + "/worker/-web2",
      cluster + "/worker/..",
      cluster + "/worker/web2 ",
      cluster + "/worker/" + std::string("web2\0", 5),
      cluster + "/worker/" + std::string(64, 'n'),
      " " + cluster + "/worker/web2",
      "P2P://" + cluster_id + "/worker/web2",
      "https://" + cluster_id + "/worker/web2",
      "p2p://" + cluster_id + "0/worker/web2",
      "p2p://" + cluster_id.substr(1) + "/worker/web2",
      "p2p://4E1D07C2A9B84F6E8D3C5B7A90F1E2D3/worker/web2",
  };
  for (const std::string& text : texts) {
    const auto identity = CertificateIdentity::parse(text);
    ASSERT_FALSE(identity) << text;
    EXPECT_EQ(identity.error().code(), Errc::invalid_params);
  }
}

}  // namespace
}  // namespace p2p

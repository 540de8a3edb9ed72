#include "pki/ca_bundle.hpp"

#include <gtest/gtest.h>

#include "pki/certificate_request.hpp"
#include "pki/cluster_ca.hpp"

namespace p2p {
namespace {

class CaBundle : public testing::Test {
 protected:
  [[nodiscard]] std::string step(const ClusterCa& from, const ClusterCa& to) const {
    return from.cross_sign(to, now).value() + to.certificate();
  }

  const std::string cluster = std::string(32, 'a');
  const WallTime now{std::chrono::years(50)};
  const ClusterCa first = ClusterCa::create(cluster, now).value(),
                  second = ClusterCa::create(cluster, now).value(),
                  third = ClusterCa::create(cluster, now).value();
  const std::string both = first.certificate() + step(first, second);
};

TEST_F(CaBundle, accepts_what_either_ca_has_signed_and_nothing_else) {
  EXPECT_EQ(ca_key_hashes(both), (std::vector{first.key_hash(), second.key_hash()}));
  const std::string request = make_certificate_request(make_private_key().value()).value();
  for (const ClusterCa* ca : {&first, &second, &third}) {
    EXPECT_EQ(verify_ca_signature(both, "text", ca->sign("text").value()).has_value(), ca != &third);
    EXPECT_EQ(issuer_in(both, ca->issue(request, {cluster, "worker", "web"}, {}, now).value()),
              ca == &third ? "" : ca->key_hash());
  }
}

TEST_F(CaBundle, a_node_follows_a_rotation_only_forwards) {
  const std::vector<std::string> steps{first.certificate(), both, second.certificate(),
                                       second.certificate() + step(second, third)};
  for (std::size_t at = 0; at < steps.size(); ++at)
    for (std::size_t offered = 0; offered < steps.size(); ++offered)
      EXPECT_EQ(is_later_bundle(steps[offered], steps[at], at >= 2 ? first.certificate() : ""), offered > at)
          << at << " to " << offered;
  EXPECT_TRUE(is_later_bundle(both + step(first, third), both)) << "a rotation that is begun again";
  EXPECT_FALSE(is_later_bundle(first.renewed(now).value().certificate(), first.certificate()));
}

TEST_F(CaBundle, a_damaged_one_is_never_followed) {
  for (const std::string& text :
       {std::string(), "text" + both, both + "text", both.substr(0, both.size() - 40)}) {
    EXPECT_TRUE(ca_key_hashes(text).empty());
    EXPECT_FALSE(is_later_bundle(text, first.certificate()));
  }
}

}  // namespace
}  // namespace p2p

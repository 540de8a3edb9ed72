#include "access/certificates/node_tls.hpp"

#include <gtest/gtest.h>

#include "pki/pki_test_kit.hpp"
#include "state/network_files.hpp"
#include "state/state_test_kit.hpp"

namespace p2p {
namespace {

using test_pki::problem;

const CertificateIdentity coordinator{test_pki::cluster_id, "coordinator", "web1"};

class NodeTlsTest : public testing::Test {
 protected:
  /// `has_key`: as on the coordinator's machine.
  void belong_to_cluster(bool has_key) {
    CaFiles files{ca_.certificate(), {}};
    if (has_key) files.private_key = ca_.private_key().clone();
    ASSERT_TRUE(write_ca(state_, files));
  }
  void store_certificate(const CertificateIdentity& identity) {
    Secret key = make_private_key().value();
    const std::string request = make_certificate_request(key).value();
    ASSERT_TRUE(write_node_certificate(
        state_, identity.node_id,
        {ca_.issue(request, identity, {"10.0.0.6"}, test_pki::now()).value(), std::move(key)}));
  }
  Result<NodeTls> open(const CertificateIdentity& self) {
    return NodeTls::open(state_, self, {"127.0.0.1"}, test_pki::now());
  }
  std::string stored_key_hash(const char* node_id) {
    return public_key_hash(read_node_certificate(state_, node_id).value()->certificate).value();
  }

  const test_state::TempFolder folder_;
  const StateDir state_ = StateDir::open(folder_.path()).value();
  const ClusterCa ca_ = test_pki::new_ca();
};

TEST_F(NodeTlsTest, a_coordinator_issues_its_certificate_itself_and_keeps_its_key) {
  belong_to_cluster(true);
  const Result<NodeTls> first = open(coordinator);
  ASSERT_TRUE(first) << problem(first);
  EXPECT_EQ(first->certificate().identity, coordinator);
  const std::string key_hash = stored_key_hash("web1");
  ASSERT_TRUE(open(coordinator));
  EXPECT_EQ(stored_key_hash("web1"), key_hash);
}

TEST_F(NodeTlsTest, a_worker_uses_the_certificate_that_it_got) {
  belong_to_cluster(false);
  store_certificate(test_pki::worker());
  const Result<NodeTls> tls = open(test_pki::worker());
  ASSERT_TRUE(tls) << problem(tls);
  EXPECT_EQ(tls->certificate().identity, test_pki::worker());
}

TEST_F(NodeTlsTest, a_worker_without_a_certificate_learns_how_to_join) {
  belong_to_cluster(false);
  const Result<NodeTls> tls = open(test_pki::worker());
  ASSERT_FALSE(tls);
  EXPECT_EQ(tls.error().code(), Errc::unauthenticated);
  EXPECT_TRUE(tls.error().detail()["hint"].as_string().contains("--join-token"));
}

TEST_F(NodeTlsTest, a_certificate_for_another_role_is_not_used) {
  belong_to_cluster(false);
  store_certificate(test_pki::worker());
  EXPECT_FALSE(open({test_pki::cluster_id, "coordinator", "web2"}));
}

TEST_F(NodeTlsTest, a_coordinator_renews_its_certificate_when_it_is_due) {
  belong_to_cluster(true);
  Result<NodeTls> tls = open(coordinator);
  ASSERT_TRUE(tls) << problem(tls);
  const WallTime due = test_pki::now() + certificate_renewal_age + std::chrono::hours(1);
  EXPECT_FALSE(tls->is_due(test_pki::now()));
  EXPECT_TRUE(tls->is_due(due));
  EXPECT_TRUE(tls->issue(state_, {"web1", "fd00::5", "10.0.0.5"}, due));
  EXPECT_FALSE(tls->is_due(due));
  EXPECT_EQ(tls->certificate().hosts, (std::vector<std::string>{"10.0.0.5", "fd00::5", "web1"}));
  EXPECT_EQ(read_ca(state_)->certificate, ca_.certificate());
}

TEST_F(NodeTlsTest, a_coordinator_renews_a_ca_that_has_expired) {
  belong_to_cluster(true);
  const WallTime late = test_pki::now() + std::chrono::days(5000);
  const Result<NodeTls> tls = NodeTls::open(state_, coordinator, {}, late);
  ASSERT_TRUE(tls) << problem(tls);
  EXPECT_FALSE(read_ca_validity(read_ca(state_)->certificate)->is_renewal_due(late));
  EXPECT_EQ(public_key_hash(read_ca(state_)->certificate).value(), ca_.key_hash());
}

TEST_F(NodeTlsTest, a_worker_takes_a_new_certificate_of_its_own_ca_only) {
  belong_to_cluster(false);
  store_certificate(test_pki::worker());
  Result<NodeTls> tls = open(test_pki::worker());
  ASSERT_TRUE(tls) << problem(tls);
  const std::string next =
      ca_.issue(tls->renewal_request().value(), test_pki::worker(), {}, test_pki::now()).value();
  EXPECT_FALSE(tls->renewed(state_, next, test_pki::new_ca().certificate()));
  EXPECT_EQ(read_ca(state_)->certificate, ca_.certificate());
  const std::string renewed_ca = ca_.renewed(test_pki::now())->certificate();
  EXPECT_TRUE(tls->renewed(state_, next, renewed_ca));
  EXPECT_EQ(read_ca(state_)->certificate, renewed_ca);
}

TEST_F(NodeTlsTest, a_worker_takes_the_next_certificate_only_if_it_is_its_own) {
  belong_to_cluster(false);
  store_certificate(test_pki::worker());
  Result<NodeTls> tls = open(test_pki::worker());
  ASSERT_TRUE(tls) << problem(tls);
  EXPECT_EQ(tls->ca(), nullptr) << "the coordinator issues it";
  const std::string request = tls->renewal_request().value();
  const WallTime later = test_pki::now() + certificate_renewal_age;
  const auto issue = [&](const CertificateIdentity& identity) {
    return ca_.issue(request, identity, {}, later).value();
  };
  EXPECT_FALSE(tls->renewed(state_, issue({test_pki::cluster_id, "worker", "web3"})));
  EXPECT_FALSE(tls->renewed(state_, "no certificate"));
  EXPECT_LT(tls->certificate().valid_until, later + certificate_lifetime);
  EXPECT_TRUE(tls->renewed(state_, issue(test_pki::worker())));
  EXPECT_EQ(tls->certificate().valid_until, later + certificate_lifetime);
}

TEST_F(NodeTlsTest, only_certificates_of_this_cluster_identify_a_node) {
  belong_to_cluster(true);
  const Result<NodeTls> tls = open(coordinator);
  ASSERT_TRUE(tls) << problem(tls);
  EXPECT_EQ(tls->identify({.uri = test_pki::worker().uri()}).value(), test_pki::worker());
  EXPECT_FALSE(tls->identify({}));
  EXPECT_FALSE(tls->identify({.uri = CertificateIdentity{std::string(32, 'a'), "worker", "web2"}.uri()}));
}

TEST_F(NodeTlsTest, a_connection_is_for_one_node_and_role) {
  belong_to_cluster(true);
  const Result<NodeTls> tls = open(coordinator);
  ASSERT_TRUE(tls) << problem(tls);
  const Endpoint at = Endpoint::parse("10.0.0.6", 8001).value();
  const TlsPeer web2{.uri = test_pki::worker().uri()};
  EXPECT_TRUE(tls->address_of(at, "web2").check_server(web2));
  EXPECT_FALSE(tls->address_of(at, "web3").check_server(web2));
  EXPECT_FALSE(tls->address_of(at, "web2", "coordinator").check_server(web2));
}

}  // namespace
}  // namespace p2p

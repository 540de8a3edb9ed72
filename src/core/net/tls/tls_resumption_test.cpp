#include <array>
#include <thread>

#include "net/impl/tls_groups.hpp"
#include "net/sockets/memory_socket.hpp"
#include "net/tls/tls_kit_test.hpp"

namespace p2p::test {
namespace {

class TlsResumptionTest : public testing::Test {
 protected:
  TlsServerPtr server_of(const TestCa& issuer, Validity validity = {}) {
    return TlsServer::make({"node", issuer.issue("URI:p2p://c/worker/a", validity), ca.certificate()})
        .value();
  }

  /// One request of a new client. Returns "full", "resumed" or the error.
  std::string visit() {
    auto [near, far] = memory_socket_pair();
    StreamSocket client = TlsClient::make(settings).value()->connect(std::move(near));
    StreamSocket node = server->accept(std::move(far));
    std::array<char, 16> room{};
    for (int step = 0; step < 4; ++step) {
      if (client.handshake() < 0 && errno != EAGAIN) return client.error_text();
      (void)node.read(room);
    }
    EXPECT_FALSE(client.is_readable()) << "it would pass for the end of the connection";
    EXPECT_EQ(client.write("ask"), 3);
    EXPECT_EQ(node.read(room), 3);
    EXPECT_EQ(node.write("reply"), 5);
    EXPECT_EQ(client.read(room), 5);
    EXPECT_EQ(client.tls_peer()->uri, "p2p://c/worker/a");
    return client.tls_peer()->is_resumed ? "resumed" : "full";
  }

  const TestCa ca, other_ca;
  TlsServerPtr server = server_of(ca);
  std::string saved;
  TlsClient::Settings settings{.server_name = "node",
                               .ca = ca.certificate(),
                               .checks_name = false,
                               .sessions = {.load = [this] { return Secret(saved); },
                                            .save = [this](const Secret& made) { saved = made.reveal(); }}};
};

TEST_F(TlsResumptionTest, later_clients_resume_the_first_session_without_renewing_it) {
  EXPECT_EQ(visit(), "full");
  const std::string first = saved;
  EXPECT_EQ(visit(), "resumed");
  EXPECT_EQ(visit(), "resumed");
  EXPECT_EQ(saved, first);
}

TEST_F(TlsResumptionTest, a_server_with_a_new_certificate_is_verified_again) {
  EXPECT_EQ(visit(), "full");
  server = server_of(ca);
  EXPECT_EQ(visit(), "full");
  EXPECT_EQ(visit(), "resumed");
  server = server_of(other_ca);
  EXPECT_TRUE(visit().starts_with(certificate_rejected));
}

TEST_F(TlsResumptionTest, a_session_ends_with_the_trust_in_its_ca) {
  EXPECT_EQ(visit(), "full");
  settings.ca = other_ca.certificate();
  EXPECT_TRUE(visit().starts_with(certificate_rejected));
  settings.ca_key_hash = ca.key_hash();
  EXPECT_EQ(visit(), "full");
  EXPECT_EQ(visit(), "resumed");
  settings.ca_key_hash = other_ca.key_hash();
  EXPECT_TRUE(visit().starts_with(certificate_rejected));
}

TEST_F(TlsResumptionTest, a_session_ends_when_the_certificate_expires) {
  for (long seconds = 1; saved.empty() && seconds < 30; seconds *= 2) {
    server = server_of(ca, {.until = seconds});
    (void)visit();
  }
  ASSERT_FALSE(saved.empty());
  for (int tries = 0; tries < 400 && visit() == "resumed"; ++tries)
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  EXPECT_EQ(visit(), std::string(certificate_rejected) + "certificate has expired");
}

TEST_F(TlsResumptionTest, a_client_with_a_certificate_gets_no_session) {
  const TlsCertificate own = ca.issue("URI:p2p://c/worker/b");
  settings.certificate = &own;
  EXPECT_EQ(visit(), "full");
  EXPECT_EQ(saved, "");
}

TEST_F(TlsResumptionTest, a_damaged_session_is_replaced) {
  EXPECT_EQ(visit(), "full");
  for (std::size_t at = 0; at < saved.size(); at += 31) {
    ++saved[at];
    EXPECT_EQ(visit(), "full") << at;
  }
  saved.resize(40);
  EXPECT_EQ(visit(), "full");
  EXPECT_EQ(visit(), "resumed");
}

/// As a server sees them, from a client with this configuration.
std::vector<int> offered_groups(const char* configured) {
  const OpenSslPtr<SSL_CTX> context(SSL_CTX_new(TLS_method()));
  EXPECT_EQ(SSL_CTX_set1_groups_list(context.get(), configured), 1);
  prefer_x25519(*context);
  const OpenSslPtr<SSL> client(SSL_new(context.get())), server(SSL_new(context.get()));
  BIO *near = nullptr, *far = nullptr;
  BIO_new_bio_pair(&near, 0, &far, 0);
  SSL_set_bio(client.get(), near, near);
  SSL_set_bio(server.get(), far, far);
  (void)SSL_connect(client.get());
  (void)SSL_accept(server.get());
  std::vector<int> groups(16);
  groups.resize(static_cast<std::size_t>(SSL_get1_groups(server.get(), groups.data())));
  return groups;
}

TEST(TlsGroups, x25519_comes_first_only_if_the_configuration_has_it) {
  EXPECT_EQ(offered_groups("P-384:P-521:X25519:ffdhe3072"),
            (std::vector{NID_X25519, NID_secp384r1, NID_secp521r1, NID_ffdhe3072}));
  EXPECT_EQ(offered_groups("P-521:P-384"), (std::vector{NID_secp521r1, NID_secp384r1}));
}

}  // namespace
}  // namespace p2p::test

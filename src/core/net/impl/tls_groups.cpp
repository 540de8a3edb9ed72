#include "net/impl/tls_groups.hpp"

#include <algorithm>
#include <array>
#include <span>

#include <openssl/err.h>

#include "net/impl/tls_session.hpp"

namespace p2p {
namespace {

struct ConfiguredGroups {
  std::array<int, 64> room{};
  std::size_t count = 0;
  bool are_all_classical = true;
  [[nodiscard]] std::span<int> nids() { return std::span(room).first(count); }
};

int note_and_refuse_group(const SSL* /*session*/, const SSL_CTX* /*context*/, int question, int /*bits*/,
                          int nid, void* id, void* found) {
  if (question != SSL_SECOP_CURVE_SUPPORTED) return 1;
  auto& groups = *static_cast<ConfiguredGroups*>(found);
  // In IANA's registry, the two-byte ids of elliptic curves begin with 0, and those of finite fields with 1.
  const bool is_classical =
      *static_cast<const unsigned char*>(id) <= 1 && nid != NID_undef && nid < TLSEXT_nid_unknown;
  if (!is_classical || groups.count == groups.room.size())
    groups.are_all_classical = false;
  else if (std::ranges::count(groups.nids(), nid) == 0)
    groups.room[groups.count++] = nid;
  return 0;
}

/// OpenSSL has no function that returns the list, but asks the security callback about each group while it writes a ClientHello.
/// Since all are refused, this handshake ends before a key is generated.
ConfiguredGroups configured_groups(SSL_CTX& client) {
  ConfiguredGroups groups;
  const OpenSslPtr<SSL> probe(SSL_new(&client));
  BIO* const nowhere = probe == nullptr ? nullptr : BIO_new(BIO_s_null());
  if (nowhere == nullptr) return groups;
  SSL_set_bio(probe.get(), nowhere, nowhere);
  SSL_set0_security_ex_data(probe.get(), &groups);
  SSL_set_security_callback(probe.get(), &note_and_refuse_group);
  (void)SSL_connect(probe.get());
  ERR_clear_error();
  return groups;
}

}  // namespace

void prefer_x25519(SSL_CTX& client) {
  if (EVP_default_properties_is_fips_enabled(nullptr) == 1) return;
  ConfiguredGroups groups = configured_groups(client);
  const std::span<int> nids = groups.nids();
  const auto fast = std::ranges::find(nids, NID_X25519);
  if (!groups.are_all_classical || fast == nids.end() || fast == nids.begin()) return;
  std::rotate(nids.begin(), fast, fast + 1);
  (void)SSL_CTX_set1_groups(&client, nids.data(), std::ssize(nids));  // a failure keeps the configured order
}

}  // namespace p2p

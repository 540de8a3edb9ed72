// NodeTls: the certificate of this node in network mode, and what follows from it: how it serves and makes
// connections, and which node is at the other end of one.
//
// A coordinator has the cluster's CA, and renews both certificates itself. A worker got one by joining and asks a
// coordinator for the next one (`renewal_request`, `renewed`).
//
// Threads: the main loop; `identify` any.
#pragma once

#include <string>
#include <vector>

#include "base/files/write_queue.hpp"
#include "base/result.hpp"
#include "base/time/clock.hpp"
#include "net/sockets/connect.hpp"
#include "pki/certificate.hpp"
#include "pki/cluster_ca.hpp"
#include "pki/host_claim.hpp"
#include "pki/public_certificate.hpp"
#include "pki/renewal_schedule.hpp"
#include "state/state_dir.hpp"

namespace p2p {

/// Nodes connect to each other by this server name, whatever their addresses are.
inline constexpr const char* node_server_name = "node.p2p-admin.internal";

/// How browsers and curl reach a node. `advertise`: the setting node.advertise.
[[nodiscard]] HostClaim own_host_claim(const Endpoint& advertised, const std::string& advertise);
/// The hosts in the certificate of a node that has the CA, sorted: those of the claim, and loopback.
[[nodiscard]] std::vector<std::string> self_issued_hosts(const HostClaim& claim);

class NodeTls {
 public:
  /// `hosts`: names and addresses of this node, for browsers and curl. unauthenticated with the remedy when there
  /// is no certificate for this identity and no CA to issue one.
  [[nodiscard]] static Result<NodeTls> open(const StateDir& state, CertificateIdentity self,
                                            const std::vector<std::string>& hosts, WallTime now);

  [[nodiscard]] const TlsServerPtr& server() const noexcept { return server_; }
  [[nodiscard]] const TlsClientPtr& client() const noexcept { return client_; }
  /// For a connection to the node `node_id` at `endpoint`, or to any; `role`: "coordinator", or empty for any.
  [[nodiscard]] ServerAddress address_of(const Endpoint& endpoint, const std::string& node_id,
                                         const std::string& role = {}) const;
  /// Whom a valid certificate identifies; unauthenticated when there is none, or for another cluster.
  [[nodiscard]] Result<CertificateIdentity> identify(const TlsPeer& peer) const;

  [[nodiscard]] const CertificateIdentity& self() const noexcept { return self_; }
  /// All CAs that this node trusts (pki/ca_bundle.hpp).
  [[nodiscard]] const std::string& ca_certificate() const noexcept { return ca_certificate_; }
  [[nodiscard]] const CertificateInfo& certificate() const noexcept { return info_; }
  [[nodiscard]] const CaValidity& ca_validity() const noexcept { return ca_validity_; }
  /// The newest CA whose key this node has. Null unless it shares its state directory with a coordinator.
  [[nodiscard]] const ClusterCa* ca() const noexcept { return ca_ ? &*ca_ : nullptr; }
  /// During a rotation: the CA that `ca` replaces. Otherwise null.
  [[nodiscard]] const ClusterCa* outgoing_ca() const noexcept {
    return outgoing_ca_ ? &*outgoing_ca_ : nullptr;
  }
  /// The key hashes of the CA of this node's certificate, and of the newest CA.
  [[nodiscard]] const std::string& issuer() const noexcept { return issuer_; }
  [[nodiscard]] const std::string& newest_ca() const noexcept { return newest_ca_; }
  /// During a rotation: this node has the key of the old CA, but not yet that of the new one.
  [[nodiscard]] bool lacks_newest_key() const noexcept { return ca_ && ca_->key_hash() != newest_ca_; }
  /// Reads the files of the CA again, and trusts `certificates` instead if they belong to a later step of a rotation. Changes server().
  [[nodiscard]] Result<void> trust(const StateDir& state, const std::string& certificates);
  /// Whether the dates of this node's certificate or of the CA's, or a new CA, call for a new one.
  [[nodiscard]] bool is_due(WallTime now) const;
  [[nodiscard]] RenewalSchedule& schedule() noexcept { return schedule_; }
  /// What browsers get instead of the cluster's certificate; null: nothing else. Changes server().
  [[nodiscard]] Result<void> set_public_certificate(const PublicCertificate* certificate);
  /// When that ends; none without one.
  [[nodiscard]] std::optional<WallTime> public_valid_until() const noexcept { return public_valid_until_; }
  /// Issues the next certificate, after renewing that of the CA if it is due. Requires ca(); changes server().
  [[nodiscard]] Result<void> issue(const StateDir& state, const std::vector<std::string>& hosts,
                                   WallTime now);
  /// For the certificates that `issue` makes from now on (pki/serial_number.hpp).
  void set_epoch(std::uint64_t epoch) noexcept { epoch_ = epoch; }
  /// A request for the next certificate, to be sent to a coordinator.
  [[nodiscard]] Result<std::string> renewal_request() const;
  /// Stores and uses the certificate that the coordinator has issued, and that of the CA unless it is empty.
  [[nodiscard]] Result<void> renewed(const StateDir& state, const std::string& certificate,
                                     const std::string& ca_certificate = {});

  /// The steps of `issue` and `renewed` for a running node, which writes its certificate through `writes`.
  [[nodiscard]] Result<std::string> next_certificate(const StateDir& state,
                                                     const std::vector<std::string>& hosts, WallTime now);
  void renewed_later(const StateDir& state, const std::string& certificate, const std::string& ca_certificate,
                     WriteQueue& writes, WriteQueue::Done done);

 private:
  NodeTls() = default;
  [[nodiscard]] Result<void> load_ca(const StateDir& state);
  [[nodiscard]] Result<void> write_bundle(const StateDir& state, const std::string& certificates,
                                          std::string retired) const;
  [[nodiscard]] Result<void> renew_ca(const StateDir& state, WallTime now);
  [[nodiscard]] Result<void> check_renewal(const StateDir& state, const std::string& certificate,
                                           const std::string& ca_certificate);
  [[nodiscard]] Result<void> use(const std::string& certificate);
  [[nodiscard]] Result<TlsServerPtr> make_server(const TlsCertificate& own,
                                                 const TlsCertificate* others) const;

  CertificateIdentity self_;
  std::string ca_certificate_, newest_ca_, issuer_;
  std::optional<ClusterCa> ca_, outgoing_ca_;  // only on a coordinator
  std::uint64_t epoch_ = 0;
  Secret private_key_;
  CertificateInfo info_;
  std::string certificate_;  // with that of the CA
  CaValidity ca_validity_;
  RenewalSchedule schedule_;
  std::optional<TlsCertificate> public_certificate_;
  std::optional<WallTime> public_valid_until_;
  TlsServerPtr server_;
  TlsClientPtr client_;
};

}  // namespace p2p

// CertificateRenewal: keeps this node's certificate of the cluster valid and its hosts current. A node with the key of the
// CA issues the next one itself; a worker asks the coordinator, by whose clock it decides whether one is due.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <functional>

#include "access/certificates/node_tls.hpp"
#include "access/joining/enrolment.hpp"
#include "access/tokens/peer_identity.hpp"
#include "feature/feature.hpp"

namespace p2p {

/// Any node responds to it, so it shows a node's certificate and clock.
inline constexpr PeerRoute liveness_route{.verb = "GET", .pattern = "/livez"};

class CertificateRenewal {
 public:
  static constexpr PeerRoute route{
      .verb = "POST",
      .pattern = "/peer/certificate",
      .accepts_returning = true,
      .timeout = std::chrono::seconds(15)};  // the coordinator may have to look names up

  /// `enrolment`: null on a worker. `use` makes new connections use NodeTls::server.
  CertificateRenewal(NodeContext& node, NodeTls& tls, const PeerIdentity& identity, Enrolment* enrolment,
                     std::function<void()> use)
      : node_(node), tls_(tls), identity_(identity), enrolment_(enrolment), use_(std::move(use)) {}

  /// Call it once a second, so that a change of the clock, the address or the host name is noticed.
  void tick();
  /// Renews the certificate of a worker if it is due. Call it when gossip reports changes.
  void renew_at_coordinator(const ClusterView& view);

 private:
  [[nodiscard]] HostClaim claim() const {
    return node_.config.dials_out() ? HostClaim()
                                    : own_host_claim(node_.advertised(), node_.config.advertise);
  }
  void request_certificate();
  void take_response(const Value& response, const HostClaim& claimed);
  void on_renewed();
  void on_failure(const Error& error);

  NodeContext& node_;
  NodeTls& tls_;
  const PeerIdentity& identity_;
  Enrolment* const enrolment_;
  const std::function<void()> use_;
  WriteQueue writes_{&node_.loop};
};

}  // namespace p2p

// The witnesses of this node's audit log, and this node as the witness of others.
#include "node/impl/parts.hpp"
#include "pki/certificate.hpp"
#include "state/network_files.hpp"

namespace p2p {
namespace {

/// What tells this installation from an earlier one with the same name. Deleting files must not change it: a worker gets
/// another key only by joining again, and the coordinator is the same as long as the cluster is. In local mode a log
/// belongs to a port.
Result<std::string> installation_in_network(const StateDir& state, const CertificateIdentity& self) {
  const std::string& node_id = self.node_id;
  if (self.role == "coordinator") return "coordinator " + self.cluster_id.substr(0, 16);
  const auto saved = read_node_certificate(state, node_id);
  if (!saved) return fail(saved.error());
  if (!*saved) return fail(Errc::unavailable, "the certificate of " + node_id + " is missing; join again");
  const Result<std::string> key = public_key_hash((*saved)->certificate);
  if (!key) return fail(key.error());
  return "key " + hex(as_text(sha256(*key))).substr(0, 32);
}

}  // namespace

Result<void> P2PAdminSystem::Parts::make_audit_checks() {
  const std::string& node_id = settled_id.id;
  Result<std::string> installation = tls ? installation_in_network(*state, tls->self())
                                         : Result<std::string>("port " + std::to_string(listen.port));
  if (!installation) return fail(std::move(installation.error()));
  const auto send = [this](PeerHttpRequest request, PeerHttpClient::Done done) {
    cluster->peer_client().send(std::move(request), std::move(done));
  };
  audit_witnesses.emplace(
      AuditWitnesses::Parts{.executor = loop,
                            .log = log,
                            .node_id = node_id,
                            .installation = *std::move(installation),
                            .fleet = [this] { return fleet(); },
                            .send = send,
                            .head = [this] { return audit_log->head(); },
                            .contains = [this](const AuditLink& link) { return audit->contains(link); }});
  audit_checks.emplace(AuditChecks::Parts{.executor = loop,
                                          .state = *state,
                                          .audit = *audit,
                                          .witnesses = *audit_witnesses,
                                          .node_id = node_id,
                                          .folder = node_folder(listen.port) + "/witnessed",
                                          .fleet = [this] { return fleet(); },
                                          .send = send});
  node->set_audit_view(*audit_checks);
  return {};
}

}  // namespace p2p

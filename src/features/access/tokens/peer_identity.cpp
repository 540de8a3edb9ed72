#include "access/tokens/peer_identity.hpp"

#include "access/tokens/token_keys.hpp"
#include "model/previous_release.hpp"
#include "pki/serial_number.hpp"

namespace p2p {
namespace {

/// What a node signs when it accepts GET /peer. The request's token identifies the request.
PeerRequest proof_request(std::string_view token) { return {"101", "/peer", token}; }

}  // namespace

Result<CallerPtr> PeerIdentity::identify(const TlsPeer& peer, const RoutePolicy& policy) const {
  const bool accepts_returning = policy.accepts_returning;
  if (tls_ == nullptr)
    return fail(Errc::unauthenticated,
                "request refused: the caller identified itself with a certificate, but this node is in local "
                "mode, which accepts no certificates and no other machines");
  const Result<CertificateIdentity> identity = tls_->identify(peer);
  if (!identity) return fail(identity.error());
  const bool is_revoked = is_removed(identity->node_id, peer);
  if (is_revoked && (!policy.accepts_removed_coordinator || identity->role != "coordinator"))
    return fail(Errc::forbidden, identity->node_id + " was removed from the cluster",
                Value{{"hint", "it can rejoin with a new join token: p2p_admin token join"},
                      {"access_version", store_->table()->version}});
  if (peer.is_early && !accepts_returning)
    return fail(Errc::unauthenticated,
                "the certificate of " + identity->node_id + " is not valid yet by the clock of " +
                    node_.facts.node_id,
                Value{{"hint", "compare the clocks of the nodes: p2p_admin doctor"}});
  if (peer.is_expired && !accepts_returning)
    return fail(Errc::unauthenticated, "the certificate of " + identity->node_id + " has expired",
                Value{{"hint",
                       "the certificate is renewed as soon as that node reaches a coordinator; check that "
                       "node's clock"}});
  auto caller = std::make_shared<Caller>();
  caller->subject = identity->node_id;
  caller->role = Role::node;
  caller->amr = is_revoked ? revoked_certificate : "certificate";
  caller->expires = WallTime::max();
  if (identity->role != "coordinator") {
    caller->scopes = {{"read:cluster"}};
    caller->role_hint = identity->node_id +
                        " is a worker, and only a coordinator can control other nodes; send the command to "
                        "the coordinator, or to the node itself (--coord)";
  }
  if (forbids_calls(peer.serial)) {
    caller->scopes = {{"none"}};  // an empty list would allow everything
    caller->role_hint =
        identity->node_id + " has joined with --no-calls, so it may not read from other nodes";
  }
  if (accepts_returning) return caller;
  if (auto admitted = check_member(*caller); !admitted) return fail(std::move(admitted.error()));
  return caller;
}

Result<void> PeerIdentity::check_member(const Caller& peer) const {
  if (peer.subject == node_.facts.node_id)
    return fail(Errc::forbidden, "request refused: it was signed by this node itself (" + peer.subject +
                                     "), but only other nodes may send it");
  const ClusterViewPtr view = node_.peers.members();
  const ClusterMember* member = view->find(peer.subject);
  if (member != nullptr && is_too_old(member->level()))
    return fail(Errc::forbidden, "request refused: the release of " + peer.subject +
                                     " is too old for this cluster; stop its node, and upgrade it");
  if (member == nullptr || member->status == MemberStatus::dead || member->status == MemberStatus::left)
    return fail(
        Errc::forbidden,
        "request refused: the calling node " + peer.subject +
            " is not a live member of the cluster; try again when 'p2p_admin nodes' shows it as alive");
  return {};
}

bool PeerIdentity::is_removed(std::string_view node_id, const TlsPeer& certificate) const {
  return store_->table()->is_removed(node_id, certificate.valid_until - certificate_lifetime,
                                     epoch_of_serial(certificate.serial));
}

ServerAddress PeerIdentity::address_of(const ClusterMember& member) const {
  const std::string role =
      member.role() == "coordinator" ? "coordinator" : "";  // the tag alone proves nothing
  ServerAddress address = tls_->address_of(member.endpoint, member.id, role);
  address.check_server = [this, id = member.id,
                          check = std::move(address.check_server)](const TlsPeer& peer) {
    if (auto is_right = check(peer); !is_right) return is_right;
    if (!is_removed(id, peer)) return Result<void>();
    return Result<void>(fail(Errc::forbidden, id + " was removed from the cluster"));
  };
  if (route_) route_(member, address);
  return address;
}

Role PeerIdentity::role_limit(const StreamSocket& connection) const {
  const TlsPeer* const peer = connection.tls_peer();
  if (peer == nullptr || tls_ == nullptr) return Role::admin;
  if (forbids_calls(peer->serial)) return Role::none;
  const Result<CertificateIdentity> identity = tls_->identify(*peer);
  return identity && identity->role == "coordinator" ? Role::admin : Role::operator_;
}

// ---------------------------------------------------------------- local mode

Result<std::string> PeerIdentity::sign(const PeerRequest& request, std::string_view node,
                                       std::string_view instance) const {
  return authenticator_.sign_for_peer(node_.facts.node_id, request, peer_audience(node, instance),
                                      node_.clock.wall());
}

Result<CallerPtr> PeerIdentity::authenticate(const PeerRequest& request, std::string_view token) {
  Result<CallerPtr> caller = authenticator_.authenticate_peer(token, request, audience(), node_.clock.wall());
  if (!caller) return caller;
  if (auto member = check_member(**caller); !member) return fail(std::move(member.error()));
  if (auto first = used_tokens_.use((*caller)->jti, node_.clock.now()); !first)
    return fail(std::move(first.error()));
  return caller;
}

Result<std::string> PeerIdentity::make_proof(std::string_view peer, std::string_view token) const {
  const ClusterViewPtr view = node_.peers.members();
  const ClusterMember* member = view->find(peer);
  if (member == nullptr)
    return fail(
        Errc::forbidden,
        "request refused: the calling node " + std::string(peer) +
            " is not a member of the cluster as far as this node knows; if it has just joined, try again");
  return sign(proof_request(token), peer, member->tag("inst"));
}

Result<void> PeerIdentity::check_proof(const std::string& expected_id, std::string_view proof,
                                       std::string_view token) const {
  const Result<CallerPtr> peer =
      authenticator_.authenticate_peer(proof, proof_request(token), audience(), node_.clock.wall());
  if (!peer) return fail(peer.error());
  if ((*peer)->subject != expected_id)
    return fail(Errc::unauthenticated, "connected to the wrong node, " + (*peer)->subject);
  return {};
}

/// Once for each start of a node, as long as it is a member. The other one does the same, so both logs have it.
void PeerIdentity::report_other_secrets(const ClusterView& view) {
  const ClusterMember* const self = view.find(node_.facts.node_id);
  if (self == nullptr) return;
  std::set<std::string, std::less<>> reported;
  for (const ClusterMember& member : view.members()) {
    if (!refuse_tokens(*self, member)) continue;
    const std::string start(member.tag("inst"));
    const bool is_known = other_secrets_.contains(start);
    if (!is_known && !member.is_living()) continue;
    if (!is_known)
      node_.log.warn(
          "Auth",
          "{} has a different JWT_SECRET_KEY than this node, so they refuse each other's calls; start both "
          "with the same one ('p2p_admin config show --origin auth' shows where it comes from)",
          member.id);
    reported.insert(start);
  }
  other_secrets_ = std::move(reported);
}

}  // namespace p2p

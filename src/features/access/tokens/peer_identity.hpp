// PeerIdentity: how nodes know each other. In network mode each presents its certificate. In local mode each signs its
// requests with a key of the state directory, and signs a proof when it accepts a link.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <set>
#include <string>

#include "access/certificates/node_tls.hpp"
#include "access/table/access_store.hpp"
#include "access/tokens/used_tokens.hpp"
#include "auth/authenticator.hpp"
#include "feature/feature.hpp"

namespace p2p {

class PeerIdentity {
 public:
  static constexpr std::string_view revoked_certificate = "revoked certificate";  ///< as Caller::amr

  /// `tls` and `store` are null in local mode.
  PeerIdentity(const NodeContext& node, Authenticator& authenticator, const NodeTls* tls,
               const AccessStore* store)
      : node_(node), authenticator_(authenticator), tls_(tls), store_(store) {}

  // In network mode.

  /// The node with this certificate. unauthenticated when the certificate is missing, has expired or belongs to another
  /// cluster; forbidden when the node was removed or is not a live member, unless `policy` accepts that.
  [[nodiscard]] Result<CallerPtr> identify(const TlsPeer& peer, const RoutePolicy& policy) const;
  /// How to reach a member, which must not have been removed.
  [[nodiscard]] ServerAddress address_of(const ClusterMember& member) const;
  /// Lets `address_of` lead through hubs.
  void use_route(std::function<void(const ClusterMember&, ServerAddress&)> route) {
    route_ = std::move(route);
  }
  /// The highest role of the users for whom the node at the other end may call: for a worker operator, or none.
  [[nodiscard]] Role role_limit(const StreamSocket& connection) const;

  // In local mode.

  /// A token for this request only, to this start of that node.
  [[nodiscard]] Result<std::string> sign(const PeerRequest& request, std::string_view node,
                                         std::string_view instance) const;
  /// The live member that has signed the token; unauthenticated when the token was used before.
  [[nodiscard]] Result<CallerPtr> authenticate(const PeerRequest& request, std::string_view token);
  /// A proof for the node `peer`, which sent `token`, that it is connected to this node and no other.
  [[nodiscard]] Result<std::string> make_proof(std::string_view peer, std::string_view token) const;
  [[nodiscard]] Result<void> check_proof(const std::string& expected_id, std::string_view proof,
                                         std::string_view token) const;
  /// Logs the members that have another JWT_SECRET_KEY.
  void report_other_secrets(const ClusterView& view);

 private:
  [[nodiscard]] bool is_removed(std::string_view node_id, const TlsPeer& certificate) const;
  [[nodiscard]] Result<void> check_member(const Caller& peer) const;
  [[nodiscard]] std::string audience() const {
    return peer_audience(node_.facts.node_id, node_.facts.instance);
  }

  const NodeContext& node_;
  Authenticator& authenticator_;
  const NodeTls* const tls_;
  const AccessStore* const store_;
  std::function<void(const ClusterMember&, ServerAddress&)> route_;
  UsedTokens used_tokens_{Authenticator::peer_token_memory};
  std::set<std::string, std::less<>> other_secrets_;  // nodes that were reported, by their tag `inst`
};

}  // namespace p2p

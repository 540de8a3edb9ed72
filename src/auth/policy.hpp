// Policy: which role and scope each HTTP route requires, as a table. The router checks it before it runs a
// handler; a route without an entry keeps the node from starting.
//
// Methods declare their own permissions; routes that call a method are `by_method` here.
#pragma once

#include <span>
#include <string_view>

#include <p2p/context.hpp>

#include "base/result.hpp"
#include "model/caller.hpp"

namespace p2p {

enum class Access {
  open,        ///< everyone
  local,       ///< everyone on a loopback node, otherwise as `role`
  role,        ///< a token of at least `min_role`
  peer,        ///< a node that signed this request (auth/peer_request.hpp)
  by_method,   ///< a token; the called method decides what it permits
  credential,  ///< checked by the token endpoint itself
};

struct RoutePolicy {
  std::string_view verb;     ///< HTTP method; "GET" also covers HEAD
  std::string_view pattern;  ///< "/rpc/{service}/{method}"
  Access access = Access::role;
  Role min_role = Role::admin;
  bool allows_nodes = false;  ///< whether role `node` has access; it is outside the order of roles
  std::string_view scope{};   ///< required of tokens that have scopes; empty: none
  /// also nodes that return after a long time: their certificate has expired, or gossip does not know them
  bool accepts_returning = false;
  /// runs shell commands or shows their output, so a token with scopes also needs one that permits such commands
  bool runs_commands = false;
};

[[nodiscard]] std::span<const RoutePolicy> route_policies() noexcept;

/// The entry of a route; null is a programming error.
[[nodiscard]] const RoutePolicy* find_route_policy(std::string_view verb, std::string_view pattern) noexcept;

/// Whether the route needs no token on such a node; a token that is sent anyway is ignored, even if invalid.
[[nodiscard]] bool needs_no_token(const RoutePolicy& route, bool loopback_node) noexcept;

/// Checks that `caller` may use a route that needs a token; forbidden names what is missing.
[[nodiscard]] Result<void> check_access(const RoutePolicy& route, const Caller& caller);

}  // namespace p2p

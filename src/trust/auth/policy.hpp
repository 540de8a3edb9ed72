// RoutePolicy: which role and scope an HTTP route requires. Each route declares one, and the router checks it
// before it runs the handler.
//
// Methods declare their own permissions; routes that call a method are `by_method` here.
#pragma once

#include <string_view>

#include <p2p/context.hpp>

#include "base/result.hpp"
#include "model/action.hpp"
#include "model/caller.hpp"

namespace p2p {

enum class Access {
  open,        ///< everyone
  local,       ///< everyone on a loopback node, otherwise as `role`
  role,        ///< a token of at least `min_role`
  peer,        ///< a node that signed this request (auth/authenticator.hpp)
  by_method,   ///< a token; the called method decides what it permits
  credential,  ///< checked by the token endpoint itself
};

struct RoutePolicy {
  Access access = Access::role;
  Role min_role = Role::admin;
  bool allows_nodes = false;  ///< whether role `node` has access; it is outside the order of roles
  std::string_view scope{};   ///< required of tokens that have scopes; empty: none
  /// also nodes that return after a long time: their certificate has expired, or gossip does not know them
  bool accepts_returning = false;
  bool accepts_removed_coordinator = false;  ///< its Caller then has the `amr` "revoked certificate"
  /// runs shell commands or shows their output, so a token with scopes also needs one that permits such commands
  bool runs_commands = false;
  /// A user with a rule for one of these reaches the handler with any role. The handler must then ask Rights.
  Actions rules = 0;
  /// Also for clients that a hub has passed on without knowing them: what a machine needs to join, or to return.
  bool admits_guests = false;

  [[nodiscard]] constexpr bool is_reviewable() const { return (rules & actions_of(Action::review)) != 0; }
};

/// The policies that several routes share.
namespace policies {

inline constexpr RoutePolicy everyone{.access = Access::open, .min_role = Role::none, .allows_nodes = true};
inline constexpr RoutePolicy credential{
    .access = Access::credential, .min_role = Role::none, .allows_nodes = true};
[[nodiscard]] constexpr RoutePolicy with_guests(RoutePolicy policy) {
  policy.admits_guests = true;
  return policy;
}
/// Opens a route to the rule `review`. A change_route then admits only dry runs; any other route must only read.
[[nodiscard]] constexpr RoutePolicy reviewable(RoutePolicy policy) {
  policy.rules |= actions_of(Action::review);
  return policy;
}
/// Opens a route to the rule `own:`. Its handler must ask Rights about the service and the machines.
[[nodiscard]] constexpr RoutePolicy for_owners(RoutePolicy policy) {
  policy.rules |= actions_of(Action::own);
  return policy;
}
inline constexpr RoutePolicy read_cluster{
    .min_role = Role::viewer, .allows_nodes = true, .scope = "read:cluster"};
inline constexpr RoutePolicy read_logs{.min_role = Role::operator_, .scope = "read:cluster"};
/// A node that calls for a user does so over the link between nodes, never over HTTP with its own token.
inline constexpr RoutePolicy call{.access = Access::by_method, .min_role = Role::viewer};
inline constexpr RoutePolicy broadcast{.min_role = Role::operator_, .scope = "admin:broadcast"};
inline constexpr RoutePolicy control_services{.min_role = Role::operator_, .scope = "admin:services"};
inline constexpr RoutePolicy deploy{
    .min_role = Role::admin, .scope = "admin:services", .rules = actions_of(Action::deploy)};
inline constexpr RoutePolicy manage_access{.min_role = Role::admin, .scope = "admin:access"};
inline constexpr RoutePolicy read_rights{
    .min_role = Role::admin, .scope = "admin:access", .rules = actions_of(Action::rights)};
inline constexpr RoutePolicy manage_nodes{.min_role = Role::admin, .scope = "admin:nodes"};
inline constexpr RoutePolicy run_jobs{.min_role = Role::admin,
                                      .scope = "admin:broadcast",
                                      .runs_commands = true,
                                      .rules = actions_of(Action::run, Action::reboot)};
inline constexpr RoutePolicy open_channels{
    .min_role = Role::admin,
    .scope = "admin:broadcast",
    .runs_commands = true,
    .rules = actions_of(Action::run, Action::shell, Action::cp, Action::forward, Action::own)};

/// Between nodes only; users have no access, whatever their role.
inline constexpr RoutePolicy peer{.access = Access::peer, .min_role = Role::node, .allows_nodes = true};

}  // namespace policies

/// Whether the route needs no token on such a node; a token that is sent anyway is ignored, even if invalid.
[[nodiscard]] bool needs_no_token(const RoutePolicy& route, bool loopback_node) noexcept;

/// Checks that `caller` may use a route that needs a token; forbidden names what is missing. `held`: the
/// actions for which the caller has rules.
[[nodiscard]] Result<void> check_access(const RoutePolicy& route, const Caller& caller, Actions held = 0);

}  // namespace p2p

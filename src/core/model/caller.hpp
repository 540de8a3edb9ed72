// Caller: the identity behind a call. Made by auth from a token, or by the node for a service that acts on
// its own. It is passed on with every nested call, so a service never has more permissions than its user.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <p2p/context.hpp>

#include "base/time/clock.hpp"
#include "model/method_path.hpp"
#include "model/token_origin.hpp"

namespace p2p {

/// A scope restricts a token's role: "rpc:system/*", "rpc:deploy/run@node-7", "read:cluster",
/// "admin:broadcast". Only the last part may be the glob `*`.
struct Scope {
  std::string text;
};

/// The number of the last rule of Revocations that a caller has passed. Loops share it; a copy is checked again.
class PassedRule {
 public:
  PassedRule() = default;
  PassedRule(const PassedRule&) noexcept {}
  PassedRule& operator=(const PassedRule& other) noexcept {
    if (this != &other) set(0);
    return *this;
  }
  ~PassedRule() = default;

  [[nodiscard]] std::uint64_t get() const noexcept { return number_.load(std::memory_order_relaxed); }
  void set(std::uint64_t number) const noexcept { number_.store(number, std::memory_order_relaxed); }

 private:
  mutable std::atomic<std::uint64_t> number_{0};
};

struct Caller {
  std::string subject;  ///< of the token, or "service:<name>@<node>"
  Role role = Role::none;
  std::string jti;            ///< the token's id; logs show its first 8 characters
  std::string amr;            ///< how the token was obtained: "local", "token"; empty for services
  std::vector<Scope> scopes;  ///< empty: the whole role
  WallTime expires{};
  std::string entry_node{};  ///< the node where the request entered the cluster; empty: this one
  std::string role_hint{};   ///< why `role` is lower than the user's, and what to do; empty: it is not
  /// The caller's work ends when this is revoked. Services and nodes have none.
  std::optional<TokenOrigin> credential{};
  PassedRule passed_rule{};
  /// Tells users of the same name apart. Only a user's own login, and a coordinator that forwards her request, set it;
  /// without it no rule applies (rights.hpp).
  std::int64_t user_id = 0;
  std::string job{};                 ///< the job that calls for this user; empty: she calls herself
  std::vector<std::string> rules{};  ///< the ids of the rules by which this node has admitted the request
  std::string runbook{};             ///< from which a coordinator has made `job`

  /// Whether the scopes permit calling `path` on `node`. Always true without scopes.
  [[nodiscard]] bool may_call(const MethodPath& path, std::string_view node) const;
  /// Whether the scopes include `scope` ("read:cluster"). Always true without scopes.
  [[nodiscard]] bool has_scope(std::string_view scope) const;
};

using CallerPtr = std::shared_ptr<const Caller>;

/// The identity of a service that acts on its own: "service:<name>@<node>".
[[nodiscard]] CallerPtr service_caller(const std::string& service, const std::string& node, Role role);

}  // namespace p2p

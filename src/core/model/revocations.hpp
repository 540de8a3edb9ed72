// Revocations: ends the work that runs on a credential when that is revoked. Anything that outlasts its request (a
// stream, a broadcast, a job, a rollout) holds a Watch; CallRunner does the same for all calls of its loop at once.
//
//   watch_ = revocations.watch(caller.credential, [this] { end("token_revoked"); });
//   revocations.apply(rule);   // when the access table has changed
//
// A token that merely expires ends nothing here.
//
// Threads:  one loop; each has its own, in its CallRunner.
// Lifetime: a Watch may outlive its Revocations.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "model/caller.hpp"

namespace p2p {

class Rights;

/// Decides which credentials are revoked. `number` is the same on all loops, and higher for each new rule.
struct RevocationRule {
  std::uint64_t number = 0;
  std::function<bool(const TokenOrigin&)> is_revoked{};
  std::shared_ptr<const Rights> rights{};  ///< of the same access table; null: there are no rules
};

class Revocations {
  struct Entry {
    TokenOrigin credential;
    std::function<void()> end;
  };
  using Entries = std::map<std::uint64_t, Entry>;

 public:
  /// Stops watching when it is destroyed or replaced.
  using Watch = std::shared_ptr<const void>;

  /// `end` runs once, inside the `apply` that revokes the credential, and may destroy the Watch. It does not run for a
  /// credential that is revoked already: check `is_revoked` first unless it has just been authenticated.
  [[nodiscard]] Watch watch(const std::optional<TokenOrigin>& credential, std::function<void()> end);

  /// Uses `rule` from now on, and ends the watched work that it revokes.
  void apply(RevocationRule rule);

  [[nodiscard]] bool is_revoked(const std::optional<TokenOrigin>& credential) const {
    return credential && rule_.is_revoked && rule_.is_revoked(*credential);
  }
  /// The same for every call: a caller that has passed the current rule costs one comparison.
  [[nodiscard]] bool is_revoked(const Caller& caller) const {
    if (caller.passed_rule.get() == rule_.number) [[likely]]
      return false;
    if (is_revoked(caller.credential)) return true;
    caller.passed_rule.set(rule_.number);
    return false;
  }

  /// The rules of users that hold now. Do not keep the reference.
  [[nodiscard]] const Rights& rights() const;

 private:
  RevocationRule rule_;
  const std::shared_ptr<Entries> entries_ = std::make_shared<Entries>();  // by the order of `watch`
  std::uint64_t last_entry_ = 0;
};

}  // namespace p2p

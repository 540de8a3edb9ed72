// AwaitedMethods: methods that no node offers at the moment, but that may be there again in a moment: this node is still
// joining the cluster, or does not have the catalogue of another node yet, or their service starts on another node, or the service or node that offered them
// restarts. Their callers get `unavailable` with a time to come back, not `method_not_found`.
//
// Part of each CatalogueView, and as immutable. A service counts as starting while its node says so, the other states for `patience` only: a node that is gone for
// good, or whose catalogue never comes, must not make each misspelt name look like a method.
//
// Threads: any.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/time/clock.hpp"

namespace p2p {

class CatalogueView;

class AwaitedMethods {
 public:
  static constexpr std::chrono::seconds patience{30};

  AwaitedMethods() = default;
  /// `after` replaces `before`.
  AwaitedMethods(const CatalogueView& before, const CatalogueView& after, bool is_joining, Instant now);

  [[nodiscard]] bool is_joining() const noexcept { return joining_since_ != Instant{}; }
  /// Why `path`, a method or a service, may be offered soon: "web-2 offered it until 3 s ago". Empty: it will not.
  [[nodiscard]] std::string reason(std::string_view path, Instant now) const;
  /// The same for a node that is not known.
  [[nodiscard]] std::string reason_for_node(Instant now) const;
  /// Whether some node's catalogue says so.
  [[nodiscard]] bool is_moving(std::string_view service) const { return moving_.contains(service); }
  [[nodiscard]] bool has_failed(std::string_view service) const { return failed_.contains(service); }

 private:
  struct Withdrawn {
    std::string node, instance;
    Instant at;
  };
  [[nodiscard]] static bool may_return(const CatalogueView& view, const Withdrawn& withdrawn,
                                       std::string_view path);

  Instant joining_since_{};                                    // zero: this node has joined
  std::map<std::string, Instant, std::less<>> missing_since_;  // nodes whose catalogue is missing, by id
  std::map<std::string, Withdrawn, std::less<>> withdrawn_;    // methods that were offered, by path
  std::map<std::string, std::string, std::less<>>
      starting_;  // services that run nowhere: a node that starts them
  std::set<std::string, std::less<>> moving_, failed_;
};

/// `unavailable` instead of an error that says that `path` is unknown, if it may be there soon; else `error`.
[[nodiscard]] Error or_awaited(Error error, const AwaitedMethods& awaited, std::string_view path,
                               Instant now);

}  // namespace p2p

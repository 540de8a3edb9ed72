// Placement: chooses the node that runs a call. Implemented by LoadBalancer (src/mesh/cluster), which is told
// about the start and end of each call to choose better.
//
// Threads: the home loop.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "bridge/target.hpp"
#include "model/method_path.hpp"

namespace p2p {

/// Which node would get a call, and why not the others.
struct Explanation {
  struct Candidate {
    std::string node;
    std::uint32_t in_flight = 0;  ///< calls from this node that are running there
    double latency_ms = -1;       ///< their mean duration; negative: none has ended yet
  };
  struct Excluded {
    std::string node;
    std::string_view reason;  ///< "kind", "no_such_method", "suspected", "degraded", ...
    std::string detail{};     ///< of "unhealthy" and "failing", for people
  };
  std::string chosen;     ///< empty: no node
  double least_cost = 0;  ///< the cost of the chosen node
  std::vector<Candidate> candidates{};
  std::vector<Excluded> excluded{};
};

/// The document of GET /methods/{service}/{method}/explain. An empty `target` is shown as "auto".
[[nodiscard]] Value as_value(const Explanation& explanation, const MethodPath& path, std::string_view target);

/// What limits the choice of a node for one call, besides its target.
struct ChoiceLimits {
  std::string_view caller{};        ///< tells callers apart
  std::string_view failed_node{};   ///< was tried before, and is not chosen again
  bool includes_self = false;       ///< this node has an interchangeable copy, which is preferred
  bool needs_working_copy = false;  ///< fail rather than choose a copy that is unhealthy or failing
  std::function<bool(const std::string& node)> is_allowed{};  ///< null: the caller may use every node
};

/// Whether this node runs the method, and whether its calls may go elsewhere now.
enum class OwnCopy : std::uint8_t { none, always, preferred };

struct EndedCall {
  std::chrono::nanoseconds duration{0};  ///< zero: the call was cancelled, which says nothing about the node
  const Error* error = nullptr;
  bool is_node_failure = false;   ///< `error` is due to neither the method nor the caller's short timeout
  bool reported_failure = false;  ///< the result means failure, by the method's option `failed_if`
  std::string_view caller{};      ///< as in ChoiceLimits
  /// False: no other copy could have got the call, so its error compares nothing.
  bool had_choice = true;
};

class Placement {
 public:
  /// The node to call. Errors name the reason: node_not_found, node_unreachable, draining, unavailable or
  /// method_not_found.
  [[nodiscard]] virtual Result<std::string> choose(const Target& target, const MethodPath& path,
                                                   const ChoiceLimits& limits) = 0;
  virtual void call_started(std::string_view node) = 0;
  virtual void call_ended(std::string_view node, const MethodPath& path, const EndedCall& outcome) = 0;
  /// Calls nothing and changes nothing.
  [[nodiscard]] virtual Explanation explain(const Target& target, const MethodPath& path, OwnCopy own) = 0;

 protected:
  ~Placement() = default;
};

}  // namespace p2p

// SimulatedLimits: max_concurrency in the test kit, by the rules of a node (src/calls/registry/concurrency_limiter.hpp).
//
// Threads: the SimulatedLoop's.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include <p2p/service.hpp>

namespace p2p::detail {

class SimulatedLimits {
 public:
  /// A call counts for as long as there is a copy of its slot.
  using Slot = std::shared_ptr<void>;

  /// Waits until a call of `method` may run. Null for a method without a limit. Throws overloaded.
  [[nodiscard]] Task<Slot> admit(BaseService& service, const MethodInfo& method);
  /// Those of the methods that run under `context`.
  [[nodiscard]] std::vector<Slot> slots_of(const Context* context) const;

  Value overrides;  ///< `methods` of service.toml

 private:
  struct Gate;
  struct Turn;

  std::map<std::string, std::shared_ptr<Gate>> gates_;  // by method
  std::multimap<const Context*, std::weak_ptr<void>> slots_;
};

}  // namespace p2p::detail

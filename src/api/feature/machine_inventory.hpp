// MachineInventory: the machines that belong to the cluster, including those that are off.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "fleet/peers.hpp"

namespace p2p {

class MachineInventory {
 public:
  /// Removes it from the inventory and from gossip.
  virtual void forget_machine(std::string id, std::move_only_function<void(Result<void>)> done) = 0;
  /// A machine that has joined, but is not listed because it has not come online.
  [[nodiscard]] virtual std::optional<ClusterMember> unlisted_machine(const std::string& id) const = 0;
  [[nodiscard]] virtual std::vector<std::string> hub_ids() const = 0;
  /// This machine's HOST:PORT with a name that tls.cert covers, preferably `requested`; empty if no such name is known.
  [[nodiscard]] virtual std::string browser_address(std::string_view requested) const = 0;
  /// Whether this node has been the writer, or has copied its inventory, since it started. True in local mode.
  [[nodiscard]] virtual bool has_all_machines() const = 0;
  /// Brings this node's copy of the labels up to date. `done` may run inside the call.
  virtual void refresh_labels(const std::function<void(bool is_current)>& done) = 0;

 protected:
  ~MachineInventory() = default;
};

}  // namespace p2p

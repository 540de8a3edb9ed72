// TableConfirmation: finds out whether this node's table of deployments is current, once after the node's start. On a
// coordinator, it also answers that question for the other nodes.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "deploy/table/deployment_store.hpp"

namespace p2p {

class TableConfirmation {
 public:
  /// Registers its route.
  TableConfirmation(DeployContext& node, DeploymentStore& table);
  TableConfirmation(const TableConfirmation&) = delete;
  TableConfirmation& operator=(const TableConfirmation&) = delete;

  /// Whether the table is as new as a coordinator has said since this node's start.
  [[nodiscard]] bool is_confirmed() const;
  /// Asks a coordinator, and fetches its table if that is newer. Call it repeatedly until `is_confirmed`.
  void ask();

 private:
  /// The version of the table, if this node knows that it is the latest.
  void tell_version(NodeDone done);

  DeployContext& node_;
  DeploymentStore& table_;
  std::optional<std::uint64_t> confirmed_version_;
  bool is_asking_ = false;
  std::size_t requests_ = 0;  // selects the coordinator to ask
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p

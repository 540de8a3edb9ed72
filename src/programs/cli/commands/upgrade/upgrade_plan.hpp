// The jobs of `upgrade`: their commands, and the order of their nodes. The work on a machine is in packaging/upgrade.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace p2p {

/// A call of the program that the package installs.
struct UpgradeCall {
  std::string action;  ///< "check", "install", "rollback" or "finish"
  std::vector<std::string> hashes{};
  std::vector<std::string> previous{};  ///< the hashes of rpms that are installed now
  std::chrono::seconds healthy_for{}, timeout{};
  std::chrono::seconds keep{};  ///< how long the machine offers the packages to others

  [[nodiscard]] std::string command() const;
  /// The action and the hashes of a job's command. The action is empty for any other command.
  [[nodiscard]] static UpgradeCall of_command(std::string_view command);
};

/// Whether `node` is one of `others`, or on a machine with one. An installation restarts all nodes of a machine.
[[nodiscard]] bool shares_machine(const Value& node, const Array& others);

/// The nodes that go one at a time: a worker, the coordinators, the hubs. `nodes`: the rows of the selected ones. `central`: those of
/// all coordinators and hubs; a worker stands in for one that is not selected. `canaries`: the nodes that have work to do.
[[nodiscard]] Value nodes_to_go_first(const Array& nodes, const Array& central,
                                      const std::vector<std::string>& canaries);

}  // namespace p2p

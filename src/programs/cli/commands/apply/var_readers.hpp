// Which entry of a variable a service gets on a machine, and how that depends on the labels which the file changes.
//
// Pure. Threads: any.
#pragma once

#include "cli/commands/apply/plan.hpp"
#include "vars/var_entry.hpp"

namespace p2p {

/// The entries of one variable that are for one service, in the cluster as it is or as it will be.
class ReadVariable {
 public:
  ReadVariable(const ClusterModel& model, std::string name, std::string service);

  /// The key of the entry that applies. Empty if none does, or two have equal rank.
  [[nodiscard]] std::string entry_on(const NodeRow& machine) const;
  /// False for a variable that this release cannot read, since machines keep theirs.
  [[nodiscard]] bool is_missing_on(const NodeRow& machine) const;
  /// Whether the file's labels give the machine another entry, or none.
  [[nodiscard]] bool follows_labels_of(const std::string& id, const PlanInput& input) const;

 private:
  std::string name_, service_;
  VarEntries entries_;
  bool is_skipped_ = false;
};

}  // namespace p2p

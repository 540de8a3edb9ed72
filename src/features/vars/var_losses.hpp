// VarLosses: collects the services that a change would leave without a variable, for the warnings of its plan.
//
//   losses.add(machine.id, table.entries_on(machine), changed.entries_on(machine), reports);
//
// An ambiguous variable has no value either.
//
// Pure. Threads: one.
#pragma once

#include <map>
#include <tuple>

#include "vars/var_report.hpp"

namespace p2p {

class VarLosses {
 public:
  /// `before` and `after` are the entries that select the machine. Without its report, all services of `--for` count.
  void add(const std::string& machine, const VarEntries& before, const VarEntries& after,
           const VarReports& reports);
  /// For a machine of which only the names of the services are known.
  void add_services(const std::string& machine, const VarEntries& before, const VarEntries& after,
                    const std::vector<std::string>& services);
  [[nodiscard]] std::vector<std::string> warnings() const;

 private:
  /// By service, variable, and whether the service is known to read it.
  std::map<std::tuple<std::string, std::string, bool>, std::vector<std::string>> machines_;
};

/// Names the machines that gain a secret by its move, and those that have known it. Empty for a plain value.
[[nodiscard]] std::vector<std::string> moved_secret_warnings(const VarEntry& source, const VarEntry& target,
                                                             const std::vector<RuleMachine>& machines);

}  // namespace p2p

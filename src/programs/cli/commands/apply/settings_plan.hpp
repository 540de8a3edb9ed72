// The machines' values of `config set`, the jobs that make them match [[settings]], and their export.
//
// Pure. Threads: any.
#pragma once

#include <map>

#include "cli/commands/apply/plan.hpp"
#include "cli/commands/apply/settings_entries.hpp"

namespace p2p {

struct MachineSettings {
  /// What a running node uses, where that does not follow from `stored`.
  struct InEffect {
    std::string overridden_by{};  ///< "env P2P_LOG_LEVEL"
    bool awaits_restart = false;
    bool is_from_config_set = false;
  };

  std::map<std::string, Value> stored{};  ///< in their normal form; null: a secret
  std::map<std::string, InEffect> in_effect{};
  std::string unknown_because{};  ///< empty if `stored` is known
};
/// By id. It has no machine that is off.
using ClusterSettings = std::map<std::string, MachineSettings>;

/// From the response of POST /cluster/config for the machines `asked`.
[[nodiscard]] ClusterSettings read_cluster_settings(const std::vector<std::string>& asked,
                                                    const Value& response);

/// For PlanInput::secret_commands.
[[nodiscard]] std::vector<std::string> secret_setting_commands(const std::vector<SettingsEntry>& entries,
                                                               const ClusterSettings& known,
                                                               const ClusterModel& future);

[[nodiscard]] Result<void> plan_settings(const std::vector<SettingsEntry>& entries,
                                         const ClusterSettings& known, const PlanInput& input,
                                         ApplyPlan& plan);

[[nodiscard]] std::string exported_settings(const ClusterSettings& known, const ClusterModel& now,
                                            ApplyPlan& gaps);

}  // namespace p2p

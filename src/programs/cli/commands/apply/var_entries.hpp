// The entries of [[vars.NAME]], and the cluster's variables in the same terms. The value of a secret is always empty here.
//
// Pure. Threads: any.
#pragma once

#include <map>
#include <set>

#include "base/text/toml.hpp"
#include "cli/commands/apply/plan.hpp"
#include "model/batch.hpp"
#include "vars/var_entry.hpp"

namespace p2p {

struct ListedVar {
  VarEntry entry{};
  std::optional<std::string> value{};
  std::optional<Batch> batch{};
  std::optional<std::chrono::milliseconds> healthy_for{};
  const TomlNode* node = nullptr;

  /// The members of POST /vars that say how a change is rolled out.
  [[nodiscard]] Value rollout_options() const;
  static const DocumentType document;
};

struct ListedVariable {
  std::map<std::string, ListedVar> entries{};  ///< by key
  const TomlNode* node = nullptr;
};
using ListedVariables = std::map<std::string, ListedVariable>;

/// The services that read one variable at present, by machine.
using VarUses = std::map<std::string, std::set<std::string>>;

struct UnappliedVar {
  std::string machine{}, service{}, problem{};
};

struct KnownVariables {
  std::map<std::string, VarEntries> entries{};  ///< by name
  std::map<std::string, VarUses> uses{};        ///< by name
  std::vector<std::string> skipped{};           ///< as `skipped_var_names`
  std::vector<std::string> unreachable{};       ///< machines that have not reported
  /// By name: the services that run with another value than the stored one.
  std::map<std::string, std::vector<UnappliedVar>> unapplied{};
  /// The names of which some copy has yet to take the coordinator's value, also by starting.
  std::set<std::string> awaited{};

  /// From the response of GET /vars.
  [[nodiscard]] static KnownVariables of(const Value& listing);
  [[nodiscard]] const VarEntries& named(const std::string& name) const;
};

[[nodiscard]] Result<ListedVariables> read_listed_variables(const TomlNode& section);
/// The entry with its heading, as the file has it.
[[nodiscard]] std::string var_entry_text(const VarEntry& entry);
/// "p2p_admin var rm DB_HOST --label env=prod"
[[nodiscard]] std::string var_command_text(std::string_view verb, const VarEntry& entry);
/// The machines that the entry selects. Exact names are looked up, so that an entry for each machine stays cheap.
[[nodiscard]] std::set<const NodeRow*> machines_of_var(const VarEntry& entry, const ClusterModel& model);
/// The machines that the entry names exactly, and that have not joined.
[[nodiscard]] std::vector<std::string> unjoined_machines(const VarEntry& entry, const ClusterModel& model);

}  // namespace p2p

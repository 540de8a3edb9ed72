#include "cli/commands/apply/settings_plan.hpp"

#include <algorithm>
#include <span>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/json/json.hpp"
#include "bridge/selector_checks.hpp"
#include "cli/commands/apply/file_errors.hpp"
#include "cli/commands/apply/held_steps.hpp"
#include "cli/commands/apply/named_entries.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/toml_files.hpp"
#include "config/managed_settings.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

using SettingsMachineIds = std::vector<std::string>;

Value normal_stored_setting(const std::string& name, const Value& text) {
  const ConfigKey* const key = find_config_key(name);
  if (key == nullptr || !text.is_string()) return text;
  const Result<Value> value = value_of_text(*key, text.as_string());
  return (value ? normal_setting(*key, *value) : value).value_or(text);
}

/// Null, and a remainder in `plan`, if the machine cannot tell. `row` is null if it has not joined.
const MachineSettings* settings_or_remainder(const ClusterSettings& known, const std::string& id,
                                             const NodeRow* row, ApplyPlan& plan) {
  const auto found = known.find(id);
  if (found == known.end())
    add_absent_machine(id, row, plan);
  else if (!found->second.unknown_because.empty())
    plan.remainders.push_back({Remainder::Kind::unknown, "machine " + id,
                               "its settings are not known: " + found->second.unknown_because});
  else
    return &found->second;
  return nullptr;
}

/// False for a machine that has left for good.
bool may_have_settings(const NodeRow& row) { return row.in_inventory || !row.is_off(); }

/// Includes the exact names that no machine has.
SettingsMachineIds machines_for_settings(NodeSelector select, const ClusterModel& model) {
  const auto is_id = [&model](const std::string& name) { return model.find_machine(name) != nullptr; };
  // An export lists ids. Matching each against each machine would take quadratic time.
  const bool lists_ids = !select.nodes.empty() && std::ranges::all_of(select.nodes, is_id);
  if (!lists_ids) select = select.resolved(model.machines);
  SettingsMachineIds ids = select.exact_ids();
  if (lists_ids) {
    select.nodes.clear();
    std::erase_if(ids, [&](const std::string& id) { return !select.matches(*model.find_machine(id)); });
    return ids;
  }
  std::erase_if(ids, is_id);
  for (const NodeRow& row : model.machines)
    if (may_have_settings(row) && select.matches(row)) ids.push_back(row.id);
  return ids;
}

std::string settings_node_options(const SettingsMachineIds& ids) {
  return fmt::format("--node {}", fmt::join(ids, ","));
}

class SettingsPlanner {
 public:
  SettingsPlanner(const ClusterSettings& known, const PlanInput& input, ApplyPlan& plan)
      : known_(known), input_(input), plan_(plan) {}

  Result<void> add(const SettingsEntry& entry) {
    const std::size_t pace = pace_numbers_.try_emplace(json::dump(entry.pace), paces_.size()).first->second;
    if (pace == paces_.size()) paces_.push_back(entry.pace);
    if (auto valid = check_exclusions(entry.select, input_.future.machines); !valid)
      return invalid_at(*entry.node->find("select"), "settings", valid.error());
    const SettingsMachineIds ids = machines_for_settings(entry.select, input_.future);
    const RelabelledMachines relabelled =
        entry.select.labels.empty()
            ? RelabelledMachines()
            : RelabelledMachines::of(entry.select.resolved(input_.now.machines), input_);
    entering_.insert(relabelled.entering.begin(), relabelled.entering.end());
    if (ids.empty()) {  // perhaps by a typing mistake, after which --prune would unset these values everywhere
      const std::string object = fmt::format("the settings in line {}", entry.node->key_position.line);
      plan_.refused.push_back({object, {.guards = relabelled.leaving}});
      plan_.remainders.push_back({Remainder::Kind::differs, object, "no machine matches their selector"});
    }
    for (const std::string& id : ids)
      for (const SettingsEntry::Setting& setting : entry.settings) {
        const SettingsEntry::Setting& first =
            *wanted_[id]
                 .try_emplace(std::string(setting.key->name), Wanted{&setting, pace})
                 .first->second.setting;
        if (first.value != setting.value)
          return invalid_at(*setting.node,
                            fmt::format("settings: {} has two values on {}, here and in line {}; narrow one "
                                        "of the selectors",
                                        setting.key->name, id, first.node->key_position.line));
      }
    return {};
  }

  void finish() {
    if (input_.prunes)
      for (const NodeRow& row : input_.now.machines)
        if (may_have_settings(row)) wanted_.try_emplace(row.id);
    for (const auto& [id, wanted] : wanted_) {
      const MachineSettings* const machine =
          settings_or_remainder(known_, id, input_.now.find_machine(id), plan_);
      if (machine == nullptr) continue;
      compare_listed(id, wanted, *machine);
      if (input_.prunes) prune_unlisted(id, wanted, *machine);
      for (const auto& [name, effect] : machine->in_effect)
        if (effect.awaits_restart && effect.is_from_config_set && !machine->stored.contains(name))
          note_restart(name, id);
    }
    for (const auto& [name, missing] : missing_secrets_)
      add_missing_secret(
          *missing.node, "settings",
          fmt::format("the secret {} has no value from `config set` on {}", name, names_text(missing.ids)),
          input_, plan_);
    for (const auto& [job, ids] : jobs_) plan_.steps.push_back(step_of(job, ids));
    for (const auto& [name, ids] : unlisted_secrets_)
      plan_.remainders.push_back(
          {Remainder::Kind::differs, fmt::format("setting {} on {}", name, names_text(ids)),
           "the file does not list it as a secret, but apply never removes or replaces one",
           fmt::format("p2p_admin config unset {} {}", name, settings_node_options(ids))});
    for (const auto& [text, ids] : warnings_) plan_.warnings.push_back(text + names_text(ids, all_names));
  }

 private:
  struct Wanted {
    const SettingsEntry::Setting* setting;
    std::size_t pace;
  };
  struct MissingSecret {
    const TomlNode* node;
    SettingsMachineIds ids{};
  };
  using WantedByKey = std::map<std::string, Wanted>;
  /// Machines with the same changes share a job. The keys of one job are checked together, as tls.cert and tls.key must be.
  struct Job {
    std::optional<std::size_t> pace{};                            ///< none: it unsets
    std::map<std::string, std::optional<std::string>> changes{};  ///< as `config set` takes them
    auto operator<=>(const Job&) const = default;
  };

  void note_restart(const std::string& name, const std::string& id) {
    warnings_["setting " + name + ": the change takes effect only after a restart of "].push_back(id);
  }

  void compare_listed(const std::string& id, const WantedByKey& wanted, const MachineSettings& machine) {
    std::map<std::size_t, Job> jobs;
    for (const auto& [name, each] : wanted) {
      const Value& value = each.setting->value;
      const auto stored = machine.stored.find(name);
      const bool differs = stored == machine.stored.end() || (!value.is_null() && stored->second != value);
      if (differs && value.is_null()) {
        missing_secrets_.try_emplace(name, MissingSecret{each.setting->node}).first->second.ids.push_back(id);
      } else if (differs && stored != machine.stored.end() && stored->second.is_null()) {
        unlisted_secrets_[name].push_back(id);
      } else if (differs) {
        jobs.try_emplace(each.pace, Job{each.pace}).first->second.changes[name] = toml_text(value);
      }
      const auto effect = machine.in_effect.find(name);
      const bool has_effect = effect != machine.in_effect.end();
      if (has_effect && !effect->second.overridden_by.empty())
        warnings_[fmt::format("setting {} is overridden by {} on ", name, effect->second.overridden_by)]
            .push_back(id);
      else if (differs ? !each.setting->key->reload : has_effect && effect->second.awaits_restart)
        note_restart(name, id);
    }
    for (const auto& [pace, job] : jobs) jobs_[job].push_back(id);
  }

  void prune_unlisted(const std::string& id, const WantedByKey& wanted, const MachineSettings& machine) {
    Job job;
    for (const auto& [name, value] : machine.stored) {
      if (wanted.contains(name)) continue;
      const ConfigKey* const key = find_config_key(name);
      if (key == nullptr) {
        plan_.remainders.push_back({Remainder::Kind::differs, fmt::format("setting {} on {}", name, id),
                                    "this release does not know it; use a later p2p_admin"});
      } else if (value.is_null()) {
        unlisted_secrets_[name].push_back(id);
      } else {
        job.changes[name] = std::nullopt;
        if (!key->reload) note_restart(name, id);
      }
    }
    if (!job.changes.empty()) jobs_[job].push_back(id);
  }

  /// One row for the machines with the same old value.
  void describe_change(const std::string& name, bool is_set, const SettingsMachineIds& ids,
                       Differences& differences) const {
    std::map<std::string, std::pair<Value, SettingsMachineIds>> by_old_value;
    for (const std::string& id : ids) {
      const std::map<std::string, Value>& stored = known_.at(id).stored;
      Value old;
      if (const auto found = stored.find(name); found != stored.end())
        old = found->second.is_null() ? Value(Differences::masked) : found->second;
      auto& group = by_old_value[json::dump(old)];
      group.first = std::move(old);
      group.second.push_back(id);
    }
    const Value after = is_set ? wanted_.at(ids.front()).at(name).setting->value : Value();
    for (const auto& [text, group] : by_old_value) {
      const Differences::Action if_set =
          group.first.is_null() ? Differences::Action::add : Differences::Action::change;
      differences.add(fmt::format("setting {} on {}", name, names_text(group.second, all_names)), "value",
                      group.first, after, is_set ? if_set : Differences::Action::remove);
    }
  }

  [[nodiscard]] ApplyStep step_of(const Job& job, const SettingsMachineIds& ids) const {
    ApplyStep step{.phase = job.pace ? ApplyPhase::settings : ApplyPhase::remove_settings,
                   .path = "/jobs",
                   .body = job.pace ? paces_[*job.pace] : Value::object()};
    Value config = Value::object();
    std::vector<std::string> names;
    for (const auto& [name, text] : job.changes) {
      config.set(name, text ? Value(*text) : Value());
      names.push_back(name);
      describe_change(name, text.has_value(), ids, step.differences);
    }
    step.title =
        fmt::format("config {} {} on {}", job.pace ? "set" : "unset", names_text(names), names_text(ids));
    for (const std::string& id : ids)
      if (entering_.contains(labels_dependency(id))) step.dependencies.needs.insert(labels_dependency(id));
    const char* const selector = ids.size() <= NodeSelector::max_terms ? "nodes" : "among";
    step.body.set("config", std::move(config))
        .set("select", Value::object().set(selector, Array(ids.begin(), ids.end())));
    return step;
  }

  const ClusterSettings& known_;
  const PlanInput& input_;
  ApplyPlan& plan_;
  std::vector<Value> paces_;  // distinct ones, in the file's order
  std::map<std::string, std::size_t> pace_numbers_;
  std::map<std::string, WantedByKey> wanted_;  // by machine
  std::map<Job, SettingsMachineIds> jobs_;
  std::map<std::string, SettingsMachineIds> unlisted_secrets_, warnings_;
  std::map<std::string, MissingSecret> missing_secrets_;
  std::set<std::string> entering_;  // the labels by which machines enter the entries' selections
};

/// A long list gets a line for each name.
std::string settings_selector_text(std::span<const std::string> ids) {
  constexpr std::size_t longest_line = 100;
  const std::string line = toml_line(Value(Array(ids.begin(), ids.end())));
  if (line.size() <= longest_line) return "select = { nodes = " + line + " }\n";
  std::string text = "select.nodes = [\n";
  for (const std::string& id : ids) text += "  " + toml_line(Value(id)) + ",\n";
  return text + "]\n";
}

}  // namespace

ClusterSettings read_cluster_settings(const std::vector<std::string>& asked, const Value& response) {
  ClusterSettings known;
  const auto each_row = [&response](const char* member, const auto& take) {
    for (std::size_t i = 0; response[member].is_array() && i < response[member].size(); ++i)
      take(response[member][i]);
  };
  const auto each_machine = [&known](const Value& ids, const auto& take) {
    for (std::size_t i = 0; ids.is_array() && i < ids.size(); ++i)
      if (const auto found = known.find(string_or_empty(ids[i])); found != known.end()) take(found->second);
  };
  for (const std::string& id : asked) known[id].unknown_because = "it has not reported them";
  each_row("keys", [&](const Value& row) {
    const std::string name = string_or_empty(row["key"]), origin = string_or_empty(row["origin"]);
    const bool is_overridden = origin.starts_with("env ") || origin.starts_with("flag ");
    const MachineSettings::InEffect effect{is_overridden ? origin : "", !row["after_restart"].is_null(),
                                           origin.ends_with(managed_origin)};
    if (is_overridden || effect.awaits_restart)
      each_machine(row["nodes"], [&](MachineSettings& machine) { machine.in_effect[name] = effect; });
    if (name == "node.id" && response["stored"].is_array())  // every node that responds has this key
      each_machine(row["nodes"], [](MachineSettings& machine) { machine.unknown_because.clear(); });
  });
  each_row("stored", [&](const Value& row) {
    const std::string name = string_or_empty(row["key"]);
    const Value value = normal_stored_setting(name, row["value"]);
    each_machine(row["nodes"], [&](MachineSettings& machine) { machine.stored[name] = value; });
  });
  for (const char* member : {"failed", "stored_unknown"})
    each_row(member, [&known](const Value& row) {
      if (const auto found = known.find(string_or_empty(row["node_id"])); found != known.end())
        found->second.unknown_because = cell_text(row["error"]);
    });
  return known;
}

std::vector<std::string> secret_setting_commands(const std::vector<SettingsEntry>& entries,
                                                 const ClusterSettings& known, const ClusterModel& future) {
  std::vector<std::string> commands;
  for (const SettingsEntry& entry : entries)
    for (const SettingsEntry::Setting& setting : entry.settings) {
      if (!setting.value.is_null()) continue;
      const std::string name(setting.key->name);
      SettingsMachineIds ids = machines_for_settings(entry.select, future);
      std::erase_if(ids, [&](const std::string& id) {
        const auto found = known.find(id);
        return found == known.end() || !found->second.unknown_because.empty() ||
               found->second.stored.contains(name);
      });
      if (!ids.empty())
        commands.push_back(fmt::format("p2p_admin config set {}=VALUE {}", name, settings_node_options(ids)));
    }
  return commands;
}

Result<void> plan_settings(const std::vector<SettingsEntry>& entries, const ClusterSettings& known,
                           const PlanInput& input, ApplyPlan& plan) {
  SettingsPlanner planner(known, input, plan);
  for (const SettingsEntry& entry : entries)
    if (auto added = planner.add(entry); !added) return added;
  planner.finish();
  return {};
}

std::string exported_settings(const ClusterSettings& known, const ClusterModel& now, ApplyPlan& gaps) {
  std::map<std::string, SettingsMachineIds> by_line;
  for (const NodeRow& row : now.machines) {
    const MachineSettings* const machine =
        may_have_settings(row) ? settings_or_remainder(known, row.id, &row, gaps) : nullptr;
    if (machine == nullptr) continue;
    for (const auto& [name, value] : machine->stored) {
      if (find_config_key(name) == nullptr)
        gaps.remainders.push_back({Remainder::Kind::unknown, fmt::format("setting {} on {}", name, row.id),
                                   "this release does not know it; use a later p2p_admin"});
      else
        by_line[fmt::format("{} = {}\n", toml_key(name),
                            value.is_null() ? "{ secret = true }" : toml_line(value))]
            .push_back(row.id);
    }
  }
  std::map<SettingsMachineIds, std::string> by_machines;
  for (const auto& [line, ids] : by_line) by_machines[ids] += line;
  std::string text;
  for (const auto& [ids, lines] : by_machines)
    for (std::size_t at = 0; at < ids.size(); at += NodeSelector::max_terms) {
      const auto some = std::span(ids).subspan(at, std::min(NodeSelector::max_terms, ids.size() - at));
      text += "\n[[settings]]\n" + settings_selector_text(some) + "[settings.config]\n" + lines;
    }
  return text.empty() ? "\nsettings = []\n" : text;
}

}  // namespace p2p

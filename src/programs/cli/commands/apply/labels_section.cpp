// [labels]: all labels of the machines that it names.
#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "cli/commands/apply/file_errors.hpp"
#include "cli/commands/apply/file_section.hpp"
#include "cli/commands/apply/held_steps.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/toml_files.hpp"
#include "model/definition_digest.hpp"
#include "model/value_text.hpp"
#include "state/node_id.hpp"

namespace p2p {
namespace {

/// The secrets and rights that follow from these labels.
std::set<std::string> granted_by_labels(const ClusterModel& model, const RuleMachine& machine) {
  std::set<std::string> granted;
  for (const ClusterModel::Variable& variable : model.variables)
    if (variable.is_secret && variable.selection.selects(machine))
      granted.insert("the secret " + variable.name);
  for (const ClusterModel::Grant& grant : model.rules)
    if (grant.rule.selects(machine))
      granted.insert(fmt::format("{}'s rule {}", grant.user, grant.rule.action));
  return granted;
}

/// Names the secrets and rights that the machine gains or loses by its new labels.
void warn_of_label_effects(const std::string& id, const PlanInput& input, ApplyStep& step) {
  const std::set<std::string> had = granted_by_labels(input.future, {id, input.now.find_machine(id)->labels}),
                              has = granted_by_labels(input.future,
                                                      {id, input.future.find_machine(id)->labels});
  for (const std::string& what : has)
    if (!had.contains(what)) step.warnings.push_back({"labels extend " + what + " to ", {id}});
  for (const std::string& what : had)
    if (!has.contains(what)) step.warnings.push_back({"labels withdraw " + what + " from ", {id}});
}

ApplyStep relabelling(const std::vector<std::string>& ids, const Labels& before, const Labels& after) {
  Array removed;
  for (const auto& [key, value] : before)
    if (!after.contains(key)) removed.emplace_back(key);
  ApplyStep step{.phase = ApplyPhase::labels,
                 .title = "label " + names_text(ids),
                 .path = "/admin/labels",
                 .body = {{"nodes", Array(ids.begin(), ids.end())},
                          {"set", labels_value(after)},
                          {"remove", std::move(removed)}},
                 .digest = definition_digest(labels_value(before)),
                 .has_impact = true,
                 .batch = {"/batch/labels"}};
  for (const std::string& id : ids) {
    step.differences.compare("machine " + id, Value{{"labels", labels_value(before)}},
                             Value{{"labels", labels_value(after)}});
    step.dependencies.changes.insert(labels_dependency(id));
  }
  return step;
}

class LabelsSection final : public FileSection {
 public:
  [[nodiscard]] std::string_view name() const override { return "labels"; }

  [[nodiscard]] Value schema(Value&) const override {
    const Value text{{"type", "string"}, {"maxLength", max_label_text}};
    return {
        {"type", "object"},
        {"description", "All labels of each machine, by its exact name. Other machines are never touched"},
        {"additionalProperties",
         Value{{"type", "object"}, {"maxProperties", max_labels}, {"additionalProperties", text}}}};
  }

  [[nodiscard]] Result<void> read(const TomlNode& node, const std::filesystem::path&, CliContext&) override {
    if (!node.is_table)
      return invalid_at(node, R"(labels: expected a table of machines, such as web-1 = { env = "prod" })");
    for (const TomlNode& machine : node.members) {
      const std::string object = fmt::format("labels of {:.64}", machine.key);
      if (!is_node_id(machine.key))
        return invalid_at(machine, object + ": expected the exact name of one machine");
      if (!machine.is_table)
        return invalid_at(machine, object + R"(: expected a table, such as { env = "prod" })");
      for (const TomlNode& label : machine.members) {
        if (!label.value.is_string())
          return invalid_at(
              label, fmt::format("{}: {:.64}: expected a text in quotes; names with dots need quotes too",
                                 object, label.key));
        if (auto valid = check_label(label.key, label.value.as_string()); !valid)
          return invalid_at(label, object, valid.error());
      }
      Result<Labels> labels = read_labels(machine.to_value());
      if (!labels) return invalid_at(machine, object, labels.error());
      wanted_[machine.key] = *std::move(labels);
    }
    node_ = &node;
    return {};
  }

  [[nodiscard]] Result<void> fetch(const ApplyConnection& connection, const NodeRows&) override {
    is_networked_ = connection.is_networked;
    if (is_networked_ || wanted_.empty()) return {};
    return invalid_at(*node_, "labels: they need network mode, and this cluster listens only on loopback");
  }

  void describe(PlanInput& input) const override {
    for (NodeRow& machine : input.future.machines)
      if (const auto listed = wanted_.find(machine.id); listed != wanted_.end())
        machine.labels = listed->second;
  }

  /// Machines with the same old and new labels share a request.
  [[nodiscard]] Result<void> plan(const PlanInput& input, ApplyPlan& plan) const override {
    std::map<std::pair<Labels, Labels>, std::vector<std::string>> changes;
    for (const auto& [id, labels] : wanted_) {
      const NodeRow* const machine = input.now.find_machine(id);
      if (machine == nullptr || machine->is_off()) add_absent_machine(id, machine, plan);
      if (machine == nullptr || machine->labels == labels) continue;
      changes[{machine->labels, labels}].push_back(id);
    }
    for (const auto& [labels, ids] : changes) {
      plan.steps.push_back(relabelling(ids, labels.first, labels.second));
      for (const std::string& id : ids) warn_of_label_effects(id, input, plan.steps.back());
    }
    return {};
  }

  [[nodiscard]] Result<void> finish(const ApplyStep&, const Value& response, const ApplyConnection&,
                                    ApplyPlan& outcome) override {
    for (const Value& row : response["nodes"].as_array()) {
      const std::string id = string_or_empty(row["node_id"]);
      if (row["confirmed"] != Value(true))
        outcome.remainders.push_back({Remainder::Kind::unknown, "machine " + id,
                                      "it has not confirmed its labels: " + string_or_empty(row["reason"])});
      if (row["warning"].is_string()) outcome.warnings.push_back(id + ": " + row["warning"].as_string());
      if (const Value& known = row["secrets_to_replace"]; known.size() > 0)
        outcome.warnings.push_back(
            fmt::format("{} has known these secrets; consider replacing them: {}", id, plain_text(known)));
    }
    return {};
  }

  [[nodiscard]] std::string exported(const ClusterModel& now, ApplyPlan&) const override {
    if (!is_networked_) return {};
    std::string text = "\n[labels]\n";
    for (const NodeRow& machine : now.machines)
      if (machine.in_inventory && !machine.is_ephemeral)  // those get theirs from their join token
        text += toml_key(machine.id) + " = " + toml_line(labels_value(machine.labels)) + '\n';
    return text;
  }

 private:
  std::map<std::string, Labels> wanted_;
  const TomlNode* node_ = nullptr;
  bool is_networked_ = true;
};

}  // namespace

std::unique_ptr<FileSection> make_labels_section() { return std::make_unique<LabelsSection>(); }

}  // namespace p2p

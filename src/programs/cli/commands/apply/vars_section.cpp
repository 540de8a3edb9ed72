// [[vars.NAME]]: all entries of the variables that it names. Secrets are only named.
#include "base/interrupted.hpp"
#include "cli/commands/apply/file_section.hpp"
#include "cli/commands/apply/held_steps.hpp"
#include "cli/commands/apply/named_entries.hpp"
#include "cli/commands/apply/var_steps.hpp"
#include "cli/commands/vars/var_output.hpp"
#include "cli/output/cells.hpp"

namespace p2p {
namespace {

bool is_changed_by(const ApplyStep& step, const Value& name) {
  for (const char* member : {"set", "keep", "move", "remove"})
    for (std::size_t i = 0; i < step.body[member].size(); ++i)
      if (const Value& item = step.body[member][i]; (item.is_object() ? item["name"] : item) == name)
        return true;
  return false;
}

/// Whether one of the `deployed` services reads a variable of the step on a machine where it is no longer wanted.
Result<bool> is_read_by_leaving_copy(const ApplyStep& step, const std::set<std::string>& deployed,
                                     P2PClient& client) {
  const Result<Value> listing = fetch_list(client, QueryBuilder("/vars"), var_list);
  if (!listing) return fail(listing.error());
  std::map<std::string, std::set<std::string>> readers;  // machines by service
  for (std::size_t i = 0; i < (*listing)["uses"].size(); ++i)
    if (const Value& use = (*listing)["uses"][i];
        deployed.contains(string_or_empty(use["service"])) && is_changed_by(step, use["name"]))
      readers[string_or_empty(use["service"])].insert(string_or_empty(use["node_id"]));
  for (auto& [service, machines] : readers) {
    const Result<Value> page = client.get("/deployments/" + percent_encoded(service));
    if (!page) continue;  // the change itself finds out whether the service still needs the variable
    for (const Value& node : (*page)["nodes"].as_array())
      if (node["wanted"].is_string()) machines.erase(string_or_empty(node["node_id"]));
    if (!machines.empty()) return true;
  }
  return false;
}

/// The order of a variable's steps assumes that all of its entries select by the file's labels. While its steps are held back, the
/// stored entries must keep their machines.
void add_labels_needed_by_vars(const PlanInput& input, ApplyPlan& plan) {
  std::map<std::string, std::set<std::string>> needs, guards;  // by variable
  for (const ClusterModel* model : {&input.now, &input.future})
    for (const ClusterModel::Variable& variable : model->variables)
      needs[variable_dependency(variable.name)].merge(
          RelabelledMachines::of({.labels = variable.selection.labels}, input).all());
  for (const ClusterModel::Variable& variable : input.now.variables)
    guards[variable_dependency(variable.name)].merge(
        RelabelledMachines::of({.labels = variable.selection.labels}, input).leaving);
  for (ApplyStep& step : plan.steps)
    for (const std::string& changed : step.dependencies.changes) {
      step.dependencies.needs.insert(needs[changed].begin(), needs[changed].end());
      if (step.phase == ApplyPhase::variables)
        step.dependencies.guards.insert(guards[changed].begin(), guards[changed].end());
    }
}

class VarsSection final : public FileSection {
 public:
  [[nodiscard]] std::string_view name() const override { return "vars"; }

  [[nodiscard]] Value schema(Value& named) const override {
    const Value entries{{"type", "array"},
                        {"items", document_schema(ListedVar::document, DocumentForm::request, named)}};
    return {{"type", "object"},
            {"description", "All entries of each variable, by its name"},
            {"additionalProperties", entries}};
  }

  [[nodiscard]] Result<void> read(const TomlNode& node, const std::filesystem::path&, CliContext&) override {
    Result<ListedVariables> listed = read_listed_variables(node);
    if (!listed) return fail(listed.error());
    listed_ = *std::move(listed);
    is_in_file_ = true;
    return {};
  }

  [[nodiscard]] bool informs_others() const override { return true; }

  /// A label may have given a machine another value, with which its programs are still restarting.
  [[nodiscard]] Result<void> fetch(const ApplyConnection& connection, const NodeRows&) override {
    constexpr std::chrono::milliseconds pause{250};
    constexpr std::chrono::seconds time_to_apply{30};
    const Instant limit = connection.cli.clock.now() + time_to_apply;
    for (bool has_noted = false;; has_noted = true) {
      if (auto fetched = fetch_after_changes(connection); !fetched) return fetched;
      if (!connection.has_changed_labels || !has_unapplied_value() || connection.cli.clock.now() >= limit)
        return {};
      if (!has_noted) connection.cli.terminal.note("waiting for the services to apply their variables\n");
      if (!connection.session.client().wait(pause)) return fail(interrupted_error());
    }
  }

  void describe(PlanInput& input) const override { describe_variables(listed_, known_, input); }

  [[nodiscard]] Result<void> plan(const PlanInput& input, ApplyPlan& plan) const override {
    deployed_ = input.now.services;
    if (auto planned = plan_variables(listed_, known_, input, plan); !planned) return planned;
    add_labels_needed_by_vars(input, plan);
    return {};
  }

  /// A copy that has been removed reads its variables until it has stopped. If it never does, the change itself fails and says why.
  [[nodiscard]] Result<void> prepare(const ApplyStep& step, const ApplyConnection& connection) override {
    constexpr std::chrono::milliseconds pause{250};
    constexpr std::chrono::minutes longest_stop{3};
    if (step.phase != ApplyPhase::remove_variables) return {};
    P2PClient& client = connection.session.client();
    const Instant limit = connection.cli.clock.now() + longest_stop;
    while (!deployed_.empty() && connection.cli.clock.now() < limit) {
      const Result<bool> is_read = is_read_by_leaving_copy(step, deployed_, client);
      if (!is_read) return fail(is_read.error());
      if (!*is_read) break;
      if (!client.wait(pause))
        return fail(Errc::cancelled, "stopped waiting for the removed services to stop");
    }
    return {};
  }

  [[nodiscard]] Result<void> finish(const ApplyStep&, const Value& response,
                                    const ApplyConnection& connection, ApplyPlan& outcome) override {
    const Result<Value> change = await_var_change(connection.cli, connection.session, response);
    if (!change) return fail(change.error());
    if ((*change)["status"] == Value("undone"))
      return fail(Errc::method_failed, "it was undone: " + string_or_empty((*change)["error"]));
    for (std::size_t i = 0; i < (*change)["nodes"].size(); ++i) {
      const Value& row = (*change)["nodes"][i];
      const std::string id = string_or_empty(row["node_id"]), note = string_or_empty(row["note"]);
      if (row["state"] == Value("failed"))
        return fail(Errc::method_failed, "it is stored, but has failed on " + id + ": " + note);
      if (row["state"] != Value("applied"))
        outcome.remainders.push_back(
            {Remainder::Kind::unknown, "machine " + id, "it has not applied all variables: " + note});
    }
    return {};
  }

  [[nodiscard]] std::string exported(const ClusterModel& now, ApplyPlan& gaps) const override {
    std::string text;
    VarEntries all;
    for (const auto& [name, entries] : known_.entries)
      for (const VarEntry& entry : entries) {
        text += var_entry_text(entry);
        all.push_back(entry);
      }
    add_absent_var_machines(all, {}, now, gaps);
    for (const std::string& name : known_.skipped)
      gaps.remainders.push_back(unreadable_remainder("variable " + name));
    return text.empty() ? "\n[vars]\n" : text;
  }

 private:
  /// The list shows a change only once it is accepted, so a running one is awaited, however it ends.
  Result<void> fetch_after_changes(const ApplyConnection& connection) {
    constexpr int most_awaited = 20;
    for (int awaited = 0; awaited < most_awaited; ++awaited) {
      const Result<Value> listing = fetch_list(connection.session.client(), QueryBuilder("/vars"), var_list);
      if (!listing) return fail(listing.error());
      const Value& change = (*listing)["change"];
      if (change["status"] != Value("running") || !(is_in_file_ || connection.is_export)) {
        known_ = KnownVariables::of(*listing);
        return {};
      }
      connection.cli.terminal.note("waiting for the change of variables that " + cell_text(change["by"]) +
                                   " has started\n");
      if (auto ended = await_var_change(connection.cli, connection.session, change); !ended)
        return fail(ended.error());
    }
    return fail(Errc::conflict,
                "vars: others keep changing variables; repeat the command when they have finished");
  }

  [[nodiscard]] bool has_unapplied_value() const {
    return std::ranges::any_of(known_.awaited,
                               [this](const std::string& name) { return listed_.contains(name); });
  }

  ListedVariables listed_;
  KnownVariables known_;
  bool is_in_file_ = false;
  mutable std::set<std::string> deployed_;  ///< before the latest plan
};

}  // namespace

std::unique_ptr<FileSection> make_vars_section() { return std::make_unique<VarsSection>(); }

}  // namespace p2p

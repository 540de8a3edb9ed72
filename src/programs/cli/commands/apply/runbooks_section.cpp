// [runbooks]: the definitions of `runbook export`, with their grants. Pauses are no part of a definition.
#include <algorithm>
#include <map>

#include "cli/commands/apply/file_section.hpp"
#include "cli/commands/apply/held_steps.hpp"
#include "cli/commands/apply/named_entries.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/toml_files.hpp"
#include "jobs/runbooks/runbook.hpp"
#include "model/definition_digest.hpp"

namespace p2p {
namespace {

/// TOML has no null, and in a job it means the same as an omitted member.
Value without_null_members(const Value& value) {
  if (!value.is_object()) return value;
  Value kept = Value::object();
  for (const auto& [key, member] : value.as_object())
    if (!member.is_null()) kept.set(key, without_null_members(member));
  return kept;
}

/// As the file has them: without the name and without defaults. Equal definitions give equal members.
Value runbook_members(Runbook runbook) {
  if (runbook.services) std::ranges::sort(*runbook.services);
  Value members = without_null_members(to_response(runbook));
  std::erase_if(members.make_object(), [](const Member& each) {
    return each.first == "name" || each.second == Value("") || each.second == Value::array();
  });
  if (!runbook.schedule) return members;
  const Value defaults = to_response(ScheduleSpec());
  Value schedule = to_response(*runbook.schedule);
  std::erase_if(schedule.make_object(),
                [&](const Member& each) { return each.second == defaults[each.first]; });
  members.set("schedule", std::move(schedule));
  return members;
}

Value shown_runbook(const Runbook& runbook) { return with_visible_job(runbook_members(runbook)); }

/// The node revokes grants only for an explicit empty list.
Value runbook_request(Runbook runbook) {
  runbook.services = runbook.grantees();
  return to_request(runbook);
}

void describe_runbook_in(ClusterModel& model, const Runbook& runbook) {
  model.runbooks.insert(runbook.name);
  if (runbook.expand({.env = Value{{"P2P_EVENT_ID", ""}}})) model.event_runbooks.insert(runbook.name);
}

class RunbooksSection final : public FileSection {
 public:
  [[nodiscard]] std::string_view name() const override { return "runbooks"; }

  [[nodiscard]] Value schema(Value& named) const override {
    Value entry = entry_schema(Runbook::document, {"name"}, named);
    Value members = std::as_const(entry)["properties"];
    members.set("job", Value{{"$ref", "#/components/schemas/JobRequest"}});
    entry.set("properties", std::move(members)).set("required", Array(1, Value("job")));
    return {{"type", "object"},
            {"description", "Saved jobs by their name, as in `runbook export`"},
            {"additionalProperties", entry}};
  }

  [[nodiscard]] Result<void> read(const TomlNode& node, const std::filesystem::path&, CliContext&) override {
    if (!node.is_table)
      return invalid_at(node, "runbooks: expected tables with headings such as [runbooks.disk]");
    for (const TomlNode& table : node.members) {
      const std::string object = "runbook " + table.key.substr(0, 64);
      if (!table.is_table || table.find("name") != nullptr)
        return invalid_at(
            table, object + ": expected a table whose heading alone names it, such as [runbooks.disk]");
      Result<Runbook> runbook = from_request<Runbook>(table.to_value().set("name", table.key));
      if (!runbook) return invalid_at(table, object, runbook.error());
      listed_[table.key] = *std::move(runbook);
    }
    node_ = &node;
    return {};
  }

  [[nodiscard]] bool informs_others() const override { return true; }

  [[nodiscard]] Result<void> fetch(const ApplyConnection& connection, const NodeRows&) override {
    // The digests are read first, so that they are never newer than the definitions.
    P2PClient& client = connection.session.client();
    const Result<Value> rows = client.get("/runbooks");
    const Result<Value> all = rows ? client.get("/runbooks?export=1") : rows;
    if (!all) return fail(all.error());
    known_.clear();
    digests_.clear();
    for (std::size_t i = 0; i < (*rows)["runbooks"].size(); ++i) {
      const Value& row = (*rows)["runbooks"][i];
      digests_[string_or_empty(row["name"])] = string_or_empty(row["digest"]);
    }
    for (std::size_t i = 0; i < (*all)["runbooks"].size(); ++i) {
      Runbook runbook = readable_part<Runbook>((*all)["runbooks"][i]);
      runbook.is_skipped = runbook.job.size() == 0;
      known_[runbook.name] = runbook;
    }
    return check_at_node(client);
  }

  void describe(PlanInput& input) const override {
    for (const auto& [name, runbook] : known_) {
      describe_runbook_in(input.now, runbook);
      if (!input.prunes && !listed_.contains(name)) describe_runbook_in(input.future, runbook);
    }
    for (const auto& [name, runbook] : listed_) describe_runbook_in(input.future, runbook);
  }

  [[nodiscard]] Result<void> plan(const PlanInput& input, ApplyPlan& plan) const override {
    for (const std::string& name : changed_) {
      // An unchanged one is not checked, so that an export can always be applied.
      if (const TomlNode* const job = node_->find(name)->find("job"))
        if (auto valid = check_no_empty_selector(job->find("select"), "runbook " + name); !valid)
          return valid;
      ApplyStep step{.phase = ApplyPhase::runbooks,
                     .title = "set runbook " + name,
                     .path = "/runbooks",
                     .body = Value::object().set("runbooks", Array(1, runbook_request(listed_.at(name)))),
                     .object = "runbook " + name,
                     .digest = digest_of(name),
                     .batch = {"/batch/runbooks"}};
      step.differences.compare(step.object, known_.contains(name) ? shown_runbook(known_.at(name)) : Value(),
                               shown_runbook(listed_.at(name)));
      step.dependencies = {
          .changes = {step.object},
          .needs = labels_needed_by(step.body["runbooks"][0]["job"]["select"]["labels"], input)};
      plan.steps.push_back(std::move(step));
    }
    for (const auto& [name, runbook] : known_) {
      const bool is_listed = listed_.contains(name);
      if (runbook.is_skipped && (is_listed || input.prunes))
        plan.remainders.push_back(unreadable_remainder("runbook " + name));
      if (runbook.is_skipped || is_listed || !input.prunes) continue;
      ApplyStep step{.phase = ApplyPhase::remove_runbooks,
                     .title = "remove runbook " + name,
                     .path = "/runbooks/" + percent_encoded(name),
                     .object = "runbook " + name,
                     .digest = digest_of(name),
                     .has_impact = true};
      step.differences.compare(step.object, shown_runbook(runbook), Value());
      plan.steps.push_back(std::move(step));
    }
    return {};
  }

  void add_warnings(const ApplyStep& step, const ApplyConnection&,
                    std::vector<std::string>& warnings) const override {
    if (step.has_impact) return;
    const std::string name = string_or_empty(step.body["runbooks"][0]["name"]);
    for (const std::string& doubt : doubts_)
      if (is_runbook_warning(doubt, name)) warnings.push_back(step.title + ": " + doubt);
  }

  [[nodiscard]] std::string exported(const ClusterModel&, ApplyPlan& gaps) const override {
    std::string text;
    for (const auto& [name, runbook] : known_) {
      const std::string path = "runbooks." + toml_key(name);
      if (runbook.is_skipped)
        gaps.remainders.push_back(unreadable_remainder("runbook " + name));
      else
        text += "\n[" + path + "]\n" + toml_members(path, runbook_members(runbook).as_object());
    }
    return text.empty() ? "\n[runbooks]\n" : text;
  }

 private:
  [[nodiscard]] std::string digest_of(const std::string& name) const {
    const auto found = digests_.find(name);
    return found == digests_.end() ? std::string(absent_digest) : found->second;
  }

  /// Finds the changed runbooks, and has the node check them together. Only it knows its time zones, facts and limits.
  [[nodiscard]] Result<void> check_at_node(P2PClient& client) {
    changed_.clear();
    doubts_.clear();
    Array definitions;
    for (const auto& [name, runbook] : listed_) {
      const auto old = known_.find(name);
      if (old != known_.end() &&
          (old->second.is_skipped || runbook_members(old->second) == runbook_members(runbook)))
        continue;
      changed_.insert(name);
      definitions.push_back(runbook_request(runbook));
    }
    if (definitions.empty()) return {};
    const Result<Value> preview =
        client.post("/runbooks", Value{{"runbooks", std::move(definitions)}, {"dry_run", true}});
    if (!preview) return located(preview.error());
    for (std::size_t i = 0; i < (*preview)["warnings"].size(); ++i)
      doubts_.push_back(cell_text((*preview)["warnings"][i]));
    // Such as a zone in another letter case.
    for (std::size_t i = 0; i < (*preview)["unchanged"].size(); ++i)
      changed_.erase(string_or_empty((*preview)["unchanged"][i]));
    return {};
  }

  /// Gives the node's refusal of the definitions a line.
  [[nodiscard]] std::unexpected<Error> located(const Error& error) const {
    constexpr std::array refusals{Errc::invalid_params, Errc::invalid_request, Errc::conflict,
                                  Errc::too_large};
    if (std::ranges::count(refusals, error.code()) == 0) return fail(error);
    for (const TomlNode& table : node_->members) {
      const std::string object = "runbook " + table.key;
      if (!error.message().starts_with(object + ": ")) continue;
      const Error inner(error.code(), error.message().substr(object.size() + 2), error.detail());
      // The node names the members of the schedule, the parameters and the job without their table.
      const std::string word = inner.message().substr(0, inner.message().find_first_of(":.[ "));
      const char* part = "job";
      if (word == "zone" || word == "cron") part = "schedule";
      if (word == "parameter") part = "params";
      const bool is_own_member = table.find(word) != nullptr || table.find(part) == nullptr;
      return invalid_at(is_own_member ? table : *table.find(part), object, inner);
    }
    return invalid_at(*node_, error.message());
  }

  std::map<std::string, Runbook> listed_, known_;
  std::map<std::string, std::string> digests_;
  std::set<std::string> changed_;
  std::vector<std::string> doubts_;  // the node's warnings about those
  const TomlNode* node_ = nullptr;
};

}  // namespace

std::unique_ptr<FileSection> make_runbooks_section() { return std::make_unique<RunbooksSection>(); }

}  // namespace p2p

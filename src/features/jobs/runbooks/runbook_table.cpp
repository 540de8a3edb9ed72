// RunbookTable and its changes.
#include <algorithm>
#include <array>

#include "base/json.hpp"
#include "jobs/job_request.hpp"
#include "jobs/runbooks/runbook.hpp"
#include "jobs/schedules/scheduler.hpp"

namespace p2p {
namespace {

Result<void> check_runbook_limits(const RunbookTable& table) {
  const auto scheduled = std::ranges::count_if(
      table.runbooks, [](const auto& each) { return each.second.schedule.has_value(); });
  if (table.runbooks.size() > RunbookTable::max_runbooks ||
      std::cmp_greater(scheduled, Scheduler::max_schedules))
    return fail(Errc::conflict,
                "runbooks: the limit is 500, of which 100 may have a schedule; remove some first");
  if (json::dump(table.exported()).size() > RunbookTable::max_export ||
      !RunbookTable::parse(table.serialise()))
    return fail(Errc::too_large,
                "runbooks: the limit is 900 KiB and 100,000 values for all together; copy large scripts to "
                "the machines instead");
  return {};
}

/// It keeps its schedule, so that a pause lasts and each due time is reported.
Runbook unreadable_runbook(const Value& definition, const Error& error) {
  Runbook runbook{.name = text_in(definition["name"]),
                  .description = "this release cannot read it (" + error.message() +
                                 "); upgrade the coordinator, or set it again",
                  .job = Value::object(),
                  .unreadable = definition};
  if (const Value& times = definition["schedule"]; !times.is_null())
    runbook.schedule = ScheduleSpec{text_in(times["cron"]), text_in(times["zone"])};
  return runbook;
}

Value stored_definition(const Runbook& runbook) {
  return runbook.unreadable.is_null() ? runbook.definition() : runbook.unreadable;
}

}  // namespace

Value RunbookTable::exported() const {
  Array all;
  for (const auto& [name, runbook] : runbooks) all.push_back(stored_definition(runbook));
  return Value{{"runbooks", std::move(all)}};
}

std::vector<TableRows> RunbookTable::rows() {
  return {{"runbooks", "runbook", [](const Value& row) { return text_in(row["definition"]["name"]); }}};
}

std::string RunbookTable::serialise() const {
  Array all;
  for (const auto& [name, runbook] : runbooks)
    all.push_back(Value{
        {"definition", stored_definition(runbook)}, {"by", runbook.updated_by}, {"at", runbook.updated_at}});
  return json::dump(Value{{"version", version}, {"runbooks", std::move(all)}});
}

Result<RunbookTable> RunbookTable::parse(std::string_view text) {
  const Value document = json::parse(text).value_or(Value());
  const auto damaged = fail(Errc::parse_error, "the table of runbooks is damaged");
  if (!document["runbooks"].is_array() || document["version"].kind() != Value::Kind::integer) return damaged;
  RunbookTable table{unsigned_in(document["version"])};
  for (const Value& row : document["runbooks"].as_array()) {
    Result<Runbook> runbook = Runbook::read(row["definition"]);
    if (!runbook) runbook = unreadable_runbook(row["definition"], runbook.error());
    if (runbook->name.empty()) return damaged;
    runbook->updated_by = text_in(row["by"]);
    runbook->updated_at = text_in(row["at"]);
    table.runbooks.emplace(runbook->name, *runbook);
  }
  return table;
}

Result<RunbookChange> RunbookChange::read(const Value& body) {
  constexpr std::array<std::string_view, 3> members{"runbooks", "prune", "dry_run"};
  RunbookChange change;
  for (const Result<void>& valid :
       {check_known_members(body, members), read_job_flag(body, "prune", change.prunes),
        read_job_flag(body, "dry_run", change.is_dry_run)})
    if (!valid) return fail(valid.error());
  if (!body["runbooks"].is_array() || body["runbooks"].size() > RunbookTable::max_runbooks)
    return invalid_job("runbooks: expected a list of at most 500 runbooks");
  for (const Value& definition : body["runbooks"].as_array()) {
    const std::string name = text_in(definition["name"]);
    const Result<Runbook> runbook = Runbook::read(definition);
    if (auto valid = runbook ? runbook->check() : fail(runbook.error()); !valid)
      return runbook_error(name.empty() ? "number " + std::to_string(change.set.size() + 1) : name,
                           valid.error());
    if (!change.set.emplace(name, *runbook).second)
      return invalid_job("runbook " + name + ": is defined twice");
  }
  return change;
}

Result<Value> RunbookChange::apply(RunbookTable& table, const std::string& user, WallTime now) const {
  Array added, changed, unchanged, removed;
  for (const auto& [name, runbook] : table.runbooks)
    if (name == remove || (prunes && !set.contains(name))) removed.emplace_back(name);
  for (const Value& name : removed) table.runbooks.erase(name.as_string());
  for (const auto& [name, runbook] : set) {
    Runbook& stored = table.runbooks[name];
    const bool is_same = stored.definition() == runbook.definition();
    (is_same ? unchanged : stored.name.empty() ? added : changed).emplace_back(name);
    table.written.push_back("runbook " + name);
    if (is_same) continue;
    Value job = stored.job == runbook.job ? stored.job : runbook.job;  // its digest depends on the order
    stored = runbook;
    stored.job = std::move(job);
    stored.updated_by = user;
    stored.updated_at = rfc3339(now);
  }
  if (auto fits = check_runbook_limits(table); !fits) return fail(fits.error());
  return Value{{"added", added}, {"changed", changed}, {"unchanged", unchanged}, {"removed", removed}};
}

}  // namespace p2p

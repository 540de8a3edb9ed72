#include "jobs/runbooks/runbook_change.hpp"

#include <algorithm>

#include "jobs/planning/job_request.hpp"
#include "jobs/schedules/scheduler.hpp"
#include "model/definition_digest.hpp"
#include "model/documents/fields.hpp"
#include "model/value_text.hpp"

namespace p2p {

/// Errors name the runbook instead of its position.
template <>
struct MemberCodec<GivenRunbooks> {
  static Result<GivenRunbooks> read(const Value& given);
  static Value write(const GivenRunbooks& runbooks) { return runbooks.as_sent; }
  static constexpr const char* schema =
      R"({"type": "array", "items": {"$ref": "#/components/schemas/Runbook"}})";
};

namespace {

constexpr std::array runbook_change_fields{
    field<&RunbookChange::set>("runbooks").required().expected("a list of at most 500 runbooks"),
    field<&RunbookChange::prunes>("prune", "Remove all other runbooks"),
    field<&RunbookChange::renews>("renew",
                                  "Give inherited runbooks today's defaults, even if they are unchanged")
        .omit_empty(),
    field<&RunbookChange::is_dry_run>("dry_run", "Only report what would change")};

constexpr std::array runbook_outcome_fields{
    field<&RunbookOutcome::added>("added"),
    field<&RunbookOutcome::changed>("changed"),
    field<&RunbookOutcome::unchanged>("unchanged"),
    field<&RunbookOutcome::removed>("removed"),
    field<&RunbookOutcome::warnings>("warnings"),
    field<&RunbookOutcome::differences>("differences",
                                        "For each changed runbook, a line for each member that differs"),
    field<&RunbookOutcome::next>("next", "The next three times of each given schedule"),
    field<&RunbookOutcome::when>("when", "When each given schedule runs, in English")
        .absent_in_older_releases(),
    field<&RunbookOutcome::is_dry_run>("dry_run"),
    field<&RunbookOutcome::digest>("digest", "Of the runbook, if the request has only one").omit_empty(),
    embedded<&RunbookOutcome::copies>().when<&RunbookOutcome::is_made>()};

/// As in release 1.3.0, any mistake in a parameter has status 422, and a definition or schedule that is no object 400.
Error with_released_code(const Error& error) {
  const Value& member = error.detail()["member"];
  Errc code = error.code();
  if (text_in(member).starts_with("params[")) code = Errc::invalid_params;
  if (member == Value("") || member == Value("schedule")) code = Errc::invalid_request;
  return {code, error.message(), error.detail()};
}

/// A client that does not know grants would either revoke one by accident, or give the service another job.
std::unexpected<Error> grant_not_mentioned(const Runbook& runbook) {
  return runbook_error(runbook.name, {Errc::conflict,
                                      "it is granted to " + names_text(runbook.grantees()) +
                                          ", but the request lacks `for`; list the services, send an empty "
                                          "list to revoke the grant, or upgrade your client",
                                      Value{{"reason", "has_grant"}}});
}

Result<void> check_runbook_limits(const RunbookTable& table) {
  const RunbookExport all = table.exported();
  const auto scheduled =
      std::ranges::count_if(all.runbooks, [](const auto& each) { return each.schedule.has_value(); });
  if (all.runbooks.size() > RunbookTable::max_runbooks ||
      std::cmp_greater(scheduled, Scheduler::max_schedules))
    return fail(Errc::conflict,
                "runbooks: the limit is 500, of which 100 may have a schedule; remove some first");
  if (json::dump(to_response(all)).size() > RunbookTable::max_export ||
      !parse_table<RunbookTable>(serialise_table(table)))
    return fail(Errc::too_large,
                "runbooks: the limit is 900 KiB and 100,000 values for all together; copy large scripts to "
                "the machines instead");
  return {};
}

}  // namespace

constinit const DocumentType RunbookChange::document = document_type<RunbookChange>(
    runbook_change_fields, {.request_name = "RunbookRequest", .rules = Runbook::request_rules});
constinit const DocumentType RunbookOutcome::document =
    document_type<RunbookOutcome>(runbook_outcome_fields, {.response_name = "RunbookChange"});

Result<GivenRunbooks> MemberCodec<GivenRunbooks>::read(const Value& given) {
  if (!given.is_array() || given.size() > RunbookTable::max_runbooks)
    return invalid_job("runbooks: expected a list of at most 500 runbooks");
  GivenRunbooks all;
  for (const Value& definition : given.as_array()) {
    const std::string name = text_in(definition["name"]);
    const Result<Runbook> runbook = from_request<Runbook>(definition);
    if (auto valid = runbook ? runbook->check() : fail(with_released_code(runbook.error())); !valid)
      return runbook_error(name.empty() ? "number " + std::to_string(all.size() + 1) : name, valid.error());
    if (!all.emplace(name, *runbook).second) return invalid_job("runbook " + name + ": is defined twice");
  }
  all.as_sent = given;
  return all;
}

std::string RunbookChange::audit_object() const {
  std::vector<std::string> names;
  for (const auto& [name, runbook] : set) names.push_back(name);
  return names_text(names);
}

std::string runbook_digest(const StoredRunbook* row) {
  return row == nullptr ? std::string(absent_digest) : definition_digest(to_response(row->definition));
}

Result<void> RunbookChange::check_unchanged(const RunbookTable& table) const {
  for (const auto& [name, digest] : matches)
    if (auto same = check_match(digest, runbook_digest(table.find(name)), "runbook " + name); !same)
      return same;
  if (if_match.empty()) return {};
  if (remove.empty() && (set.size() != 1 || prunes))
    return invalid_job("if_match: it applies to one runbook; send only that one, without prune");
  const std::string& name = remove.empty() ? set.begin()->first : remove;
  return check_match(if_match, runbook_digest(table.find(name)), "runbook " + name.substr(0, 64));
}

Result<RunbookOutcome> RunbookChange::apply(RunbookTable& table, const std::string& user,
                                            WallTime now) const {
  if (auto same = check_unchanged(table); !same) return fail(same.error());
  RunbookOutcome outcome;
  for (const StoredRunbook* row : table.all())
    if (row->name() == remove || (prunes && !set.contains(row->name())))
      outcome.removed.push_back(row->name());
  for (const std::string& name : outcome.removed) table.erase(name);
  for (auto [name, runbook] : set) {
    table.written.push_back("runbook " + name);
    const StoredRunbook* const old = table.find(name);
    if (old != nullptr && old->definition.services && !runbook.services)
      return grant_not_mentioned(old->definition);
    if (runbook.grantees().empty()) runbook.services.reset();  // release 1.3.0 cannot read the member
    // Only known members count, so that applying an export keeps the others.
    if (old != nullptr && to_request(old->definition) == to_request(runbook) &&
        !(renews && old->is_inherited())) {
      outcome.unchanged.push_back(name);
      continue;
    }
    (old == nullptr ? outcome.added : outcome.changed).push_back(name);
    StoredRunbook row{runbook, user, rfc3339(now)};
    // Another schedule or description must not change what the job does.
    const bool has_same_job = old != nullptr && old->definition.job == runbook.job;
    if (has_same_job) row.definition.job = old->definition.job;  // its digest depends on the order
    row.has_safe_defaults = !has_same_job || renews || old->has_safe_defaults;
    table.put(std::move(row));
  }
  if (auto fits = check_runbook_limits(table); !fits) return fail(fits.error());
  if (set.size() == 1) outcome.digest = runbook_digest(table.find(set.begin()->first));
  return outcome;
}

}  // namespace p2p

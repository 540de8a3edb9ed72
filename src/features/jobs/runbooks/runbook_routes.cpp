// The routes of /runbooks. Running one is a request to POST /jobs.
#include "jobs/kinds/job_kind.hpp"
#include "jobs/planning/job_request.hpp"
#include "jobs/runbooks/runbooks.hpp"
#include "model/documents/fields.hpp"
#include "model/rights.hpp"
#include "service_layer/batch_route.hpp"
#include "service_layer/dry_run.hpp"

namespace p2p {
namespace {

struct RunbookRow {
  StoredRunbook stored{};
  std::optional<ScheduleStatus> schedule{};
  std::vector<std::string> services{};
  std::optional<std::string> paused_by{};
  bool shows_job = false;

  [[nodiscard]] std::string_view kind() const {
    return kind_of(read_job_spec(stored.definition.job).value_or(JobSpec())).name();
  }
  [[nodiscard]] Acceptance accept() const {
    Acceptance all = read_job_spec(stored.definition.job).value_or(JobSpec()).accept;
    if (stored.accepts_outages_by_inheritance()) all.add(Risk::Kind::outage);
    return all;
  }
  [[nodiscard]] bool is_inherited() const { return stored.is_inherited(); }
  [[nodiscard]] std::string digest() const { return runbook_digest(&stored); }
  [[nodiscard]] std::string revision() const { return stored.revision(); }
  [[nodiscard]] Value select() const { return stored.definition.job["select"]; }
  [[nodiscard]] std::string service() const { return text_in(stored.definition.job["in"]); }
  static const DocumentType document;
};

template <auto member>
constexpr DocumentField definition_field(const char* name) {
  return field<&RunbookRow::stored, &StoredRunbook::definition, member>(name);
}

constexpr std::array runbook_row_fields{
    definition_field<&Runbook::name>("name").required(),
    definition_field<&Runbook::description>("description"),
    definition_field<&Runbook::job>("job").schema("JobRequest").when<&RunbookRow::shows_job>(),
    definition_field<&Runbook::params>("params"),
    field<&RunbookRow::schedule>("schedule"),
    field<&RunbookRow::services>(
        "for", "The folders of the services that may start it. Required to replace a runbook that has some")
        .absent_in_older_releases(),
    field<&RunbookRow::paused_by>("paused_by", "Who has paused its schedule and its grants")
        .read_only()
        .absent_in_older_releases(),
    computed<&RunbookRow::kind>("kind").one_of("command|unit|reboot|patch"),
    computed<&RunbookRow::select>("select", "The selectors of `job`")
        .schema(R"({"anyOf": [{"$ref": "#/components/schemas/Selector"}, {"type": "null"}]})"),
    computed<&RunbookRow::service>("in", "The service in whose environment `job` runs").omit_empty(),
    computed<&RunbookRow::accept>("accept", "The risks that every run accepts").omit_empty(),
    computed<&RunbookRow::is_inherited>("inherited",
                                        "It has the defaults of release 1.5.0, which has stored it")
        .omit_empty(),
    computed<&RunbookRow::digest>("digest", "Of the definition, for `if_match`; only administrators get it")
        .when<&RunbookRow::shows_job>(),
    computed<&RunbookRow::revision>("revision",
                                    "Changes whenever it is saved; a request for its job can name it")
        .absent_in_older_releases(),
    field<&RunbookRow::stored, &StoredRunbook::updated_by>("updated_by").read_only(),
    field<&RunbookRow::stored, &StoredRunbook::updated_at>("updated_at")
        .read_only()
        .schema(R"({"type": "string", "format": "date-time"})")};
constinit const DocumentType RunbookRow::document = document_type<RunbookRow>(
    runbook_row_fields,
    {.response_name = "Runbook",
     .request_name = "Runbook",
     .description = "A saved job. `job` is required in a request, and only administrators can read it"});

struct RunbookList {
  std::vector<RunbookRow> runbooks{};

  static const DocumentType document;
};
constexpr std::array runbook_list_fields{field<&RunbookList::runbooks>("runbooks")};
constinit const DocumentType RunbookList::document =
    document_type<RunbookList>(runbook_list_fields, {.response_name = "RunbookList"});

/// A schedule runs commands, so a token that may not run them may not write runbooks either.
constexpr RoutePolicy runbook_policy(Actions rules) {
  RoutePolicy policy = policies::run_jobs;
  policy.rules = rules;
  return policy;
}

std::string runbook_in_path(const Request& request) {
  return std::string(request.path_params[0].substr(0, 64));
}

RunbookRow describe_runbook(Runbooks& runbooks, const StoredRunbook& stored, const Caller& reader) {
  RunbookRow row{
      .stored = stored, .services = stored.definition.grantees(), .shows_job = reader.role == Role::admin};
  if (const auto& schedule = row.stored.definition.schedule)
    row.schedule = runbooks.scheduler().describe(row.stored.name(), *schedule);
  if (const std::string by = runbooks.scheduler().paused_by(stored.name()).value_or(""); !by.empty())
    row.paused_by = by;
  return row;
}

Result<Value> runbook_row(Runbooks& runbooks, const ApiContext& api, const CallerPtr& by,
                          const std::string& name) {
  const auto admitted = api.runner.rights().admit(by, {.action = Action::runbook, .object = name}, {});
  const Result<const StoredRunbook*> runbook = admitted ? runbooks.find(name) : fail(admitted.error());
  if (!runbook) return fail(runbook.error());
  return to_response(describe_runbook(runbooks, **runbook, *by));
}

Result<Value> runbook_list(Runbooks& runbooks, const ApiContext& api, const CallerPtr& by, bool is_export) {
  const bool may_review = api.runner.rights().may_review(*by);
  if (auto allowed = check_access(runbook_policy(0), *by); is_export && !may_review && !allowed)
    return fail(allowed.error());
  const Result<const RunbookTable*> table = runbooks.table();
  if (!table) return fail(table.error());
  if (is_export) return to_response((*table)->exported());
  RunbookList list;
  for (const StoredRunbook* row : (*table)->all())
    if (may_review || api.runner.rights().admit(by, {.action = Action::runbook, .object = row->name()}, {}))
      list.runbooks.push_back(describe_runbook(runbooks, *row, *by));
  return to_response(list);
}

void list_runbooks(Runbooks& runbooks, ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (const auto query = parse_query(api, request, exchange))
    responder(api, request, exchange)(runbook_list(
        runbooks, api, request.caller, query->get("export") == "1" || query->get("export") == "true"));
}

void show_runbook(Runbooks& runbooks, ApiContext& api, const Request& request, HttpExchange& exchange) {
  responder(api, request, exchange)(runbook_row(runbooks, api, request.caller, runbook_in_path(request)));
}

void apply_runbooks(Runbooks* runbooks, const RouteChange<RunbookChange, RunbookOutcome>& change) {
  RunbookChange asked = change.body();
  asked.preview = preview_of(change.call());
  asked.if_match = change.call().query.get("if_match");
  runbooks->change(
      asked, change.call().request.caller,
      [change, finish = finishing(change, asked.preview)](const Result<RunbookOutcome>& outcome) {
        if (outcome)
          change.call().event.params = Value{{"added", string_array(outcome->added)},
                                             {"changed", string_array(outcome->changed)},
                                             {"removed", string_array(outcome->removed)},
                                             {"runbooks", change.body().set.as_sent}};
        if (outcome) outcome->recorded.record_in(change.call().event.params);
        finish(outcome);
      });
}

struct RunbookBatch {
  std::vector<BatchResult> results{};
  Confirmations copies{};

  static const DocumentType document;
};
constexpr std::array runbook_batch_fields{field<&RunbookBatch::results>("results", "One for each part"),
                                          embedded<&RunbookBatch::copies>()};
constinit const DocumentType RunbookBatch::document =
    document_type<RunbookBatch>(runbook_batch_fields, {.response_name = "RunbookBatch"});

/// Completes the audit records, and returns the response. The lists of `outcome` are sorted.
Value report_runbook_batch(BatchParts parts, const RunbookOutcome& outcome) {
  RunbookBatch response{.copies = outcome.copies};
  for (BatchPart& part : parts) {
    const Value& sent = std::as_const(part.body)["runbooks"];
    const std::string name = text_in(sent[0]["name"]);
    const auto own = [&name](const std::vector<std::string>& names) {
      return Array(std::ranges::binary_search(names, name) ? 1 : 0, Value(name));
    };
    part.event.params = Value{{"added", own(outcome.added)},
                              {"changed", own(outcome.changed)},
                              {"removed", Value::array()},
                              {"runbooks", sent}};
    std::ranges::copy_if(outcome.warnings, std::back_inserter(response.results.emplace_back().warnings),
                         [&name](const std::string& warning) { return is_runbook_warning(warning, name); });
  }
  record_batch_differences(parts, outcome.recorded);
  return to_response(response);
}

Result<BatchStart> read_runbook_batch(Runbooks* runbooks, BatchParts parts, ChangeCall& call) {
  RunbookChange whole;
  for (BatchPart& part : parts) {
    Result<RunbookChange> one = part.read<RunbookChange>("/runbooks");
    if (!one) return fail(one.error());
    if (one->set.size() != 1 || one->prunes)
      return invalid_job("runbooks: a part of a batch sets one runbook, without prune");
    const std::string name = one->set.begin()->first;
    if (!whole.matches.emplace(name, part.if_match).second)
      return invalid_job("runbook " + name + ": is defined twice");
    part.event.action = "runbook.set";
    part.event.object = one->audit_object();
    part.objects = {"runbook " + name};
    whole.set.merge(one->set);
  }
  return BatchStart(
      [runbooks, whole = std::move(whole), parts, by = call.request.caller](const BatchDone& done) {
        runbooks->change(whole, by, [parts, done](const Result<RunbookOutcome>& outcome) {
          if (!outcome) return done(fail(outcome.error()));
          done(report_runbook_batch(parts, *outcome));
        });
      });
}

void remove_runbook(Runbooks* runbooks, const RouteChange<NoBody, RunbookOutcome>& change) {
  const Preview preview = preview_of(change.call());
  runbooks->change({.remove = change.name(),
                    .is_dry_run = change.call().is_dry_run,
                    .preview = preview,
                    .if_match = std::string(change.call().query.get("if_match"))},
                   change.call().request.caller, [change, preview](const Result<RunbookOutcome>& outcome) {
                     if (outcome) outcome->recorded.record_in(change.call().event.params);
                     finishing(change, preview)(outcome);
                   });
}

void pause_runbook(Runbooks* runbooks, bool pauses, const RouteChange<NoBody, ScheduleStatus>& change) {
  const Preview preview = preview_of(change.call());
  runbooks->scheduler().set_paused(change.name(), pauses, change.user(), preview, finishing(change, preview));
}

}  // namespace

std::vector<Route> runbook_routes(Runbooks& runbooks) {
  constexpr RoutePolicy reading = runbook_policy(actions_of(Action::runbook)), writing = runbook_policy(0);
  const std::vector errors{Errc::not_found, Errc::conflict, Errc::unavailable};
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/runbooks", .handler = bound(&list_runbooks, runbooks), .policy = policies::reviewable(reading), .query = {"export"},
       .doc = {.id = "listRunbooks", .tag = "Administration", .summary = "List or export the runbooks that the caller may run",
               .response_type = &RunbookList::document, .errors = {Errc::unavailable}}},
      change_route<RunbookChange, RunbookOutcome>(
          {.verb = "POST", .pattern = "/runbooks", .policy = policies::reviewable(writing), .query = {"if_match"}, .needs_writer = true,
           .doc = {.id = "applyRunbooks", .tag = "Administration", .summary = "Add or replace runbooks, all or none",
                   .example = R"({"runbooks": [{"name": "uptime", "job": {"command": "uptime"}}]})",
                   .errors = {Errc::conflict, Errc::too_large, Errc::unavailable}}},
          "runbook.set", std::bind_front(&apply_runbooks, &runbooks)),
      batch_route(
          {.verb = "POST", .pattern = "/batch/runbooks", .policy = writing, .needs_writer = true,
           .doc = {.id = "setManyRunbooks", .tag = "Administration", .summary = "Set many runbooks unless one has changed",
                   .description = "The parts are requests to `/runbooks` with one runbook each.",
                   .example = R"({"parts": [{"path": "/runbooks", "if_match": "absent", "body": {"runbooks": [{"name": "load", "job": {"command": "uptime"}}]}}]})",
                   .response_type = &RunbookBatch::document, .errors = {Errc::conflict, Errc::too_large, Errc::unavailable}}},
          std::bind_front(&read_runbook_batch, &runbooks)),
      {.verb = "GET", .pattern = "/runbooks/{name}", .handler = bound(&show_runbook, runbooks), .policy = reading,
       .doc = {.id = "getRunbook", .tag = "Administration", .summary = "Get a runbook and the state of its schedule",
               .parameters = {{"name", "runbook_name"}}, .response_type = &RunbookRow::document,
               .errors = {Errc::not_found, Errc::unavailable}}},
      change_route<NoBody, RunbookOutcome>(
          {.verb = "DELETE", .pattern = "/runbooks/{name}", .policy = policies::reviewable(writing), .query = {"dry_run", "if_match"}, .needs_writer = true,
           .doc = {.id = "removeRunbook", .tag = "Administration", .summary = "Remove a runbook and its schedule",
                   .parameters = {{"name", "runbook_name"}}, .errors = errors}},
          "runbook.remove", std::bind_front(&remove_runbook, &runbooks)),
      change_route<NoBody, ScheduleStatus>(
          {.verb = "POST", .pattern = "/runbooks/{name}/pause", .policy = writing, .query = {"dry_run"}, .needs_writer = true,
           .doc = {.id = "pauseRunbook", .tag = "Administration", .summary = "Pause a runbook's schedule and grants",
                   .parameters = {{"name", "runbook_name"}}, .errors = errors}},
          "runbook.pause", std::bind_front(&pause_runbook, &runbooks, true)),
      change_route<NoBody, ScheduleStatus>(
          {.verb = "POST", .pattern = "/runbooks/{name}/resume", .policy = writing, .query = {"dry_run"}, .needs_writer = true,
           .doc = {.id = "resumeRunbook", .tag = "Administration", .summary = "Resume a runbook's schedule and grants",
                   .parameters = {{"name", "runbook_name"}}, .errors = errors}},
          "runbook.resume", std::bind_front(&pause_runbook, &runbooks, false)),
  };
  // clang-format on
}

}  // namespace p2p

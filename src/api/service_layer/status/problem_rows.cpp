#include "service_layer/status/problem_rows.hpp"

#include "model/documents/fields.hpp"
#include "model/value_text.hpp"

namespace p2p {

template <>
struct MemberCodec<ProblemReason> {
  static Result<ProblemReason> read(const Value& given) {
    if (given.is_string()) return ProblemReason{.sentence = given.as_string()};
    Result<ReportedFailure> failure = from_response<ReportedFailure>(given);
    if (!failure) return fail(failure.error());
    return ProblemReason{.failure = *std::move(failure)};
  }
  static Value write(const ProblemReason& reason) {
    return reason.failure ? to_response(*reason.failure) : Value(reason.sentence);
  }
  static constexpr const char* schema =
      R"({"anyOf": [{"type": "string"}, {"$ref": "#/components/schemas/ReportedFailure"}]})";
};

namespace {

/// A node's own report names no nodes, and a difference of versions names them for each version.
bool problem_lists_nodes(const ProblemRow& row) {
  return !row.nodes.empty() || row.id.is(ProblemCode::service_runs_nowhere);
}

FeatureProblem unreadable_problem(const Error& error) {
  return make_problem(ProblemCode::problems_unreadable, {error.message()});
}

std::span<const Value> reported_items(const Value& list) {
  return list.is_array() ? std::span(list.as_array()) : std::span<const Value>();
}

std::vector<ProblemRow> read_problem_rows(const Value& list) {
  std::vector<ProblemRow> rows;
  for (const Value& given : reported_items(list)) {
    if (!given.is_object()) continue;
    Result<ProblemRow> row = from_response<ProblemRow>(given);
    rows.push_back(row ? *std::move(row) : ProblemRow::of(unreadable_problem(row.error())));
  }
  return rows;
}

Problem read_summary_row(const Value& given) {
  Result<Problem> row = from_response<Problem>(given);
  if (!row) {
    const FeatureProblem unread = unreadable_problem(row.error());
    return {unread.reason, "p2p_admin doctor", unread.id};
  }
  return *std::move(row);
}

}  // namespace

constexpr std::array reported_failure_fields{
    field<&ReportedFailure::step>("step").omit_empty(),
    field<&ReportedFailure::file>("file").omit_empty(),
    field<&ReportedFailure::line>("line").omit_empty(),
    field<&ReportedFailure::column>("column").omit_empty(),
    field<&ReportedFailure::log>("log", "The build log on one of the nodes").omit_empty(),
    field<&ReportedFailure::message>("message")};
constinit const DocumentType ReportedFailure::document =
    document_type<ReportedFailure>(reported_failure_fields, {.response_name = "ReportedFailure"});

constexpr std::array reported_update_fields{field<&ReportedUpdate::pending>("pending").omit_empty(),
                                            field<&ReportedUpdate::reason>("reason").omit_empty()};
constinit const DocumentType ReportedUpdate::document = document_type<ReportedUpdate>(reported_update_fields);

constexpr std::array reported_state_fields{
    field<&ReportedState::status>("status", "Of the service, as in GET /services").omit_empty(),
    field<&ReportedState::reason>("reason").omit_empty(),
    field<&ReportedState::update>("update").omit_empty(),
    field<&ReportedState::problem>("problem").omit_empty(),
    field<&ReportedState::step>("step").omit_empty(),
    field<&ReportedState::waits_long>("waits_long").omit_empty()};
constinit const DocumentType ReportedState::document = document_type<ReportedState>(reported_state_fields);

constexpr std::array reported_version_fields{
    field<&ReportedVersion::version>("version"),
    field<&ReportedVersion::program>("program", "A hash of the service's files").omit_empty(),
    field<&ReportedVersion::package>("package",
                                     "The deployed version, if the service was not installed by hand")
        .omit_empty(),
    field<&ReportedVersion::nodes>("nodes").omit_empty()};
constinit const DocumentType ReportedVersion::document =
    document_type<ReportedVersion>(reported_version_fields);

constexpr std::array problem_row_fields{
    embedded<&ProblemRow::id>(),
    field<&ProblemRow::service>("service").omit_empty(),
    embedded<&ProblemRow::state>(),
    field<&ProblemRow::detail>("detail", "The reason without the service's name").omit_empty(),
    field<&ProblemRow::since>("since", "When the copy became unhealthy").omit_empty(),
    field<&ProblemRow::about>("about", "Only between nodes: the node that a warning concerns").omit_empty(),
    field<&ProblemRow::versions>("versions", "The most common one first").omit_empty(),
    field<&ProblemRow::nodes>("nodes").when<&problem_lists_nodes>()};
constinit const DocumentType ProblemRow::document =
    document_type<ProblemRow>(problem_row_fields, {.response_name = "ReportedProblem"});

constexpr std::array problem_fix_fields{
    field<&ProblemFix::command>("command", "For a shell; FOLDER, NODES and N are placeholders"),
    field<&ProblemFix::when>("when", "Its condition or purpose")};
constinit const DocumentType ProblemFix::document =
    document_type<ProblemFix>(problem_fix_fields, {.response_name = "ProblemFix"});

constexpr std::array problem_summary_fields{
    field<&Problem::severity>("severity").one_of("problem|warning"),
    embedded<&Problem::id>(),
    field<&Problem::what>("text"),
    field<&Problem::hint>("hint", "The command that shows more"),
    field<&Problem::nodes>("nodes"),
    field<&Problem::short_text>("short_text", "The text with at most three names of nodes").omit_empty(),
    field<&Problem::service>("service").omit_empty(),
    field<&Problem::remedy>("remedy", "What to do about problems with this code").omit_empty(),
    field<&Problem::actions>("actions",
                             "What may help: reload, enable, rollback, resume, retry, dismiss, mute")
        .omit_empty(),
    field<&Problem::fixes>("fixes", "The commands that can end it, the most likely first").omit_empty(),
    field<&Problem::muted>("muted", "The end of the mute for each of its machines that is muted")
        .omit_empty()};
constinit const DocumentType Problem::document =
    document_type<Problem>(problem_summary_fields, {.response_name = "ClusterProblem"});

constexpr std::array problem_report_fields{
    field<&ProblemReport::problems>("problems"), field<&ProblemReport::programs>("programs"),
    field<&ProblemReport::warnings>("warnings"), field<&ProblemReport::running>("running"),
    field<&ProblemReport::starting>("starting").omit_empty()};
constinit const DocumentType ProblemReport::document = document_type<ProblemReport>(problem_report_fields);

constexpr std::array problem_list_fields{
    field<&ProblemList::problems>("problems"),
    field<&ProblemList::warnings>("warnings", "They fail no check"),
    field<&ProblemList::nodes>("nodes").schema("ReadNodes"),
    field<&ProblemList::summary>("summary", "The complete list, as `p2p_admin status` shows it")};
constinit const DocumentType ProblemList::document =
    document_type<ProblemList>(problem_list_fields, {.response_name = "ClusterProblems"});

std::string ProblemReason::text() const { return text_of_reason(MemberCodec<ProblemReason>::write(*this)); }

std::optional<ProblemCode> ReportedState::service_code() const {
  if (status != "running" && status != "starting") return ProblemCode::service_not_running;
  if (waits_long) return ProblemCode::service_waiting;
  if (!update.reason.empty()) return ProblemCode::service_update_failed;
  if (!problem.empty()) return ProblemCode::service_impaired;
  return std::nullopt;
}

ProblemRow ProblemRow::of(FeatureProblem problem) {
  return {.id = std::move(problem.id), .state = {.reason = {std::move(problem.reason)}}};
}

ProblemRow ProblemRow::of_service(const FeatureProblem& problem) {
  const std::string& name = problem.id.scope.service;
  return {.id = problem.id,
          .service = name,
          .state = {.reason = {name + ": " + problem.reason}},
          .detail = problem.reason};
}

std::optional<ProblemRow> ProblemRow::of_state(const std::string& name, const Value& service) {
  Result<ReportedState> state = from_response<ReportedState>(service);
  if (!state) return of(unreadable_problem(state.error()));
  const std::optional<ProblemCode> code = state->service_code();
  const bool only_stands_by = service["standby"] == Value(true) && !state->waits_long &&
                              state->update.reason.empty() && state->problem.empty();
  if (!code || only_stands_by) return std::nullopt;
  return ProblemRow{.id = make_problem(*code, {name}).id, .service = name, .state = *std::move(state)};
}

ProblemReport ProblemReport::read(const Value& given) {
  ProblemReport report{read_problem_rows(given["problems"]), read_problem_rows(given["warnings"])};
  if (given["programs"].is_object())
    for (const auto& [service, program] : given["programs"].as_object()) {
      if (auto version = from_response<ReportedVersion>(program))
        report.programs.emplace(service, *std::move(version));
      else
        report.problems.push_back(ProblemRow::of(unreadable_problem(version.error())));
    }
  if (given["running"].is_array()) {
    std::vector<std::string>& folders = report.running.emplace();
    for (const Value& folder : given["running"].as_array()) folders.push_back(plain_text(folder));
  }
  if (given["starting"].is_object())
    for (const auto& [folder, step] : given["starting"].as_object())
      report.starting.emplace(folder, plain_text(step));
  return report;
}

ProblemList ProblemList::read(const Value& given) {
  ProblemList list{read_problem_rows(given["problems"]), read_problem_rows(given["warnings"])};
  if (given["nodes"].is_array()) list.nodes = given["nodes"].as_array();
  for (const Value& row : reported_items(given["summary"])) list.summary.push_back(read_summary_row(row));
  return list;
}

}  // namespace p2p

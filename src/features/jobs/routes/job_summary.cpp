#include "jobs/routes/job_summary.hpp"

#include "model/documents/fields.hpp"

namespace p2p {

constexpr std::array job_node_fields{
    field<&JobNodeRow::id>("node_id"),
    field<&JobNodeRow::status>("status").one_of("waiting|running|done|failed|cancelled|unreachable|skipped"),
    field<&JobNodeRow::outcome>("outcome", "Null until the work has ended there")
        .one_of("ok|failed|not_run|unknown")
        .absent_in_older_releases(),
    field<&JobNodeRow::return_code>("return_code", "The exit status; negative for a signal"),
    field<&JobNodeRow::duration_ms>("duration_ms", "How long the work took"),
    field<&JobNodeRow::last_line>("last_line", "The last line of its output"),
    field<&JobNodeRow::error>("error", "Why it has failed or has not run"),
    field<&JobNodeRow::output_bytes>("output_bytes", "How much of its output has been read")
        .absent_in_older_releases(),
    field<&JobNodeRow::protocol_level>("protocol_level", "Of the node when its work started")
        .absent_in_older_releases(),
    field<&JobNodeRow::was_off>("was_off", "The machine was off when the job started").omit_empty(),
    field<&JobNodeRow::may_still_run>("may_still_run",
                                      "The node is unreachable; its outcome is recorded when it returns")
        .omit_empty(),
    field<&JobNodeRow::was_awaited>("waited_for", "The job waits, or has waited, for the machine to return")
        .omit_empty(),
    field<&JobNodeRow::is_awaited>("offline", "The job waits for it at the moment").omit_empty(),
    field<&JobNodeRow::is_beside_job>("beside_job",
                                      "It is on the machine that stores the job, so it restarts last")
        .omit_empty(),
    field<&JobNodeRow::goes_alone>("alone", "The restart rule gives the machine a batch of its own")
        .omit_empty(),
    field<&JobNodeRow::waits_for>("waits_for", "Why the machine has not started although it is its turn")
        .omit_empty(),
    field<&JobNodeRow::services>("services",
                                 "The deployed services that must be ready again after the restart")
        .omit_empty(),
    field<&JobNodeRow::warnings>("warnings",
                                 "For example, that a service had no ready copy during the restart")
        .omit_empty(),
    field<&JobNodeRow::call>("call", "In a unit job: the machine's row, as in a broadcast")
        .schema("NodeResult")
        .omit_empty(),
    field<&JobNodeRow::lacks_output>("output_dropped",
                                     "Part of its output was lost before the job could store it")
        .omit_empty(),
    field<&JobNodeRow::accepts_input>("accepts_input",
                                      "A channel of the kind `input` can now be opened to this node")
        .omit_empty()};
constinit const DocumentType JobNodeRow::document =
    document_type<JobNodeRow>(job_node_fields, {.response_name = "JobNode"});

constexpr std::array job_option_fields{
    field<&JobOptions::runbook>("runbook", "The runbook from which it was made").omit_empty(),
    field<&JobOptions::params>("params", "The runbook's parameters, including the defaults")
        .schema(R"({"type": "object", "additionalProperties": {"type": "string"}})")
        .omit_empty(),
    field<&JobOptions::first>("first", "As in the request").omit_empty(),
    field<&JobOptions::wait_offline>("wait_offline_ms", "As in the request").omit_empty(),
    field<&JobOptions::accept>("accept",
                               "The risks that the request, its runbook or an earlier attempt accepts")
        .omit_empty(),
    computed<&JobOptions::allows_outage>("allow_outage", "`accept` includes `cluster`").omit_empty(),
    field<&JobOptions::is_forced>("force", "As in the request").omit_empty(),
    field<&JobOptions::waits_for_jobs>("wait_jobs", "As in the request").omit_empty(),
    field<&JobOptions::keeps_available>("keep_available", "As in the request").omit_empty(),
    field<&JobOptions::ignores_services>("ignore_services", "As in the request").omit_empty()};
constinit const DocumentType JobOptions::document = document_type<JobOptions>(job_option_fields, {});

constexpr std::array job_description_fields{
    field<&JobDescription::kind>("kind", "`command`, `reboot`, `patch`, `config`, `unit` or `upgrade`")
        .absent_in_older_releases(),
    field<&JobDescription::title>("title", "One line for lists").absent_in_older_releases(),
    field<&JobDescription::name>("name", "As in the request").omit_empty(),
    field<&JobDescription::is_attached>("attached", "As in the request").omit_empty(),
    field<&JobDescription::config>("config", "The settings that the job changes; null unsets one")
        .schema(R"({"type": "object", "additionalProperties": {"type": ["string", "null"]}})")
        .omit_empty(),
    field<&JobDescription::patch>("patch", "The options of a job that installs updates").omit_empty(),
    field<&JobDescription::reboot>("reboot", "The options of a job that reboots machines").omit_empty(),
    field<&JobDescription::unit>("unit", "Of a job that changes a systemd unit").omit_empty(),
    field<&JobDescription::account>("as", "The account that the request named, if any").omit_empty(),
    field<&JobDescription::service>("in", "The service in whose environment the commands run").omit_empty(),
    field<&JobDescription::has_input>("stdin", "The commands read input from a channel").omit_empty(),
    field<&JobDescription::vars>("vars", "The names of its stored variables").omit_empty(),
    field<&JobDescription::upgrade>("upgrade", "Of a job that replaces p2p_admin").omit_empty(),
    field<&JobDescription::timeout>("timeout_ms", "The time limit per machine of a reboot or a patch job")
        .omit_empty(),
    field<&JobDescription::trace_id>("trace_id", "Of a unit job: the trace of its calls").omit_empty(),
    field<&JobDescription::changed_count>("changed_count",
                                          "Of a rollback: the machines that had something to undo")
        .omit_empty(),
    embedded<&JobDescription::options>()};
constinit const DocumentType JobDescription::document =
    document_type<JobDescription>(job_description_fields, {});

constexpr std::array job_obstacle_fields{
    field<&JobObstacle::nodes>("nodes"),
    field<&JobObstacle::cause>(
        "cause", "For example allow_list, root_socket, account, polkit, off, no_response or earlier_release"),
    field<&JobObstacle::reason>("reason"),
    field<&JobObstacle::hint>("hint", "A command that removes the obstacle").omit_empty(),
    field<&JobObstacle::warning>("warning", "The entry of the plan's `warnings` that says the same")};
constinit const DocumentType JobObstacle::document =
    document_type<JobObstacle>(job_obstacle_fields, {.response_name = "JobObstacle"});

constexpr std::array job_remark_fields{
    embedded<&JobRemarks::facts>(),
    field<&JobRemarks::is_repeated>("repeated", "An earlier request with the same `key` has started it")
        .omit_empty(),
    field<&JobRemarks::cancelled_jobs>("cancelled_jobs",
                                       "At the start of a rollback: the upgrades that it has cancelled")
        .omit_empty(),
    field<&JobRemarks::secrets>("secrets", "In a dry run: those of `vars` that are secrets").omit_empty(),
    field<&JobRemarks::denied>(
        "denied", "In a dry run: the machines that do not permit the unit, the account or acting as root")
        .omit_empty(),
    field<&JobRemarks::unchecked>("unchecked", "In a dry run: the machines for which that is not known")
        .omit_empty(),
    field<&JobRemarks::changes>("changes").schema("Differences").omit_empty(),
    field<&JobRemarks::warnings>("warnings", "Only in a plan and in the response to the start").omit_empty(),
    field<&JobRemarks::notes>("notes", "As `warnings`, for effects that were asked for or accepted")
        .omit_empty(),
    field<&JobRemarks::left_unknown>(
        "left_unknown",
        "In the response to a retry: the machines left out because the job may have run there")
        .omit_empty()};
constinit const DocumentType JobRemarks::document = document_type<JobRemarks>(job_remark_fields, {});

namespace {

template <class T>
std::optional<T> absent_from_job(const JobSummary&) {
  return std::nullopt;
}
/// Clients that were written against release 1.3.0 use the type Job for plans too.
template <class T>
constexpr DocumentField member_of_plans(const char* name) {
  return computed<&absent_from_job<T>>(name, "Only in a dry run; see JobPlan").omit_empty();
}

}  // namespace

constexpr std::array job_summary_fields{
    field<&JobSummary::id>("job_id"),
    field<&JobSummary::command>("command", "The beginning of the command or script, or what the job does"),
    field<&JobSummary::status>("status").one_of("running|done|failed|cancelled|interrupted"),
    field<&JobSummary::node_id>("node_id", "The node that stores the job"),
    field<&JobSummary::by>("by", "Who has started it"),
    field<&JobSummary::started_at>("started_at").schema(R"({"type": "string", "format": "date-time"})"),
    field<&JobSummary::ended_at>("ended_at").schema(R"({"type": ["string", "null"], "format": "date-time"})"),
    field<&JobSummary::total_count>("total_count", "The selected nodes"),
    field<&JobSummary::success_count>("success_count", "Nodes that succeeded"),
    field<&JobSummary::failed_count>(
        "failed_count", "Nodes that failed or were unreachable, including those whose outcome is unknown"),
    field<&JobSummary::unknown_count>("unknown_count", "Nodes whose outcome is unknown")
        .absent_in_older_releases(),
    field<&JobSummary::stopped_by>(
        "stopped_by", "Why the job stopped early: `max_failures`, `cancel`, `client` or `write_failed`"),
    field<&JobSummary::retry_of>("retry_of", "The id of the first attempt").absent_in_older_releases(),
    field<&JobSummary::protocol_level>("protocol_level", "Of the node that stores the job")
        .absent_in_older_releases(),
    embedded<&JobSummary::work>(),
    field<&JobSummary::awaits_until>("wait_offline_until",
                                     "When the job stops waiting for machines that are off")
        .omit_empty(),
    field<&JobSummary::offline_count>("offline_count", "The machines that it waits for at the moment")
        .omit_empty(),
    field<&JobSummary::warning_count>("warning_count",
                                      "The machines that have `warnings`; absent if there are none")
        .omit_empty(),
    field<&JobSummary::is_automatic>("automatic", "A schedule, a notification or a service has started it")
        .omit_empty(),
    field<&JobSummary::takeovers>("takeovers", "How often another coordinator has continued it").omit_empty(),
    field<&JobSummary::rules>("rules", "The ids of the rules that allowed it").omit_empty(),
    field<&JobSummary::attempt>("attempt", "Of a retry: its number, from 1").omit_empty(),
    field<&JobSummary::successor>("successor", "A later attempt that another coordinator has taken over")
        .omit_empty(),
    field<&JobSummary::is_restored>("restored", "It comes from a backup, so later retries are not known")
        .omit_empty(),
    field<&JobSummary::earlier_outcomes>("earlier_outcomes",
                                         "Of a retry: the outcome of each node in the attempts before it")
        .omit_empty(),
    field<&JobSummary::nodes>("nodes", "The job's progress on each node; omitted in lists of jobs")
        .omit_empty(),
    field<&JobSummary::is_output_complete>("output_complete",
                                           "Whether the job still has the complete output of its commands")
        .omit_empty(),
    field<&JobSummary::env>("env", "The names of the environment variables that the request set")
        .omit_empty(),
    field<&JobSummary::is_cancel_pending>("cancel_pending",
                                          "It is cancelled, but the other coordinators do not know that yet")
        .omit_empty(),
    field<&JobSummary::is_shared>(
        "shared", "With three or more coordinators, while it runs: whether another one could continue it")
        .omit_empty(),
    field<&JobSummary::write_error>("write_error", "Why the job cannot be saved at the moment").omit_empty(),
    field<&JobSummary::request>("request").schema("JobRequest").omit_empty(),
    embedded<&JobSummary::remarks>(),
    member_of_plans<bool>("dry_run"),
    member_of_plans<std::vector<std::vector<std::string>>>("batches"),
    member_of_plans<int>("batch_size"),
    member_of_plans<std::optional<int>>("max_failures"),
    member_of_plans<std::string>("last")};
constinit const DocumentType JobSummary::document =
    document_type<JobSummary>(job_summary_fields, {.response_name = "Job"});

constexpr std::array job_plan_fields{
    field<&JobPlan::is_dry_run>("dry_run", "Always true"),
    field<&JobPlan::command>("command", "As in a job"),
    field<&JobPlan::total_count>("total_count", "The selected nodes"),
    field<&JobPlan::batch_size>("batch_size", "The most nodes that run at once"),
    field<&JobPlan::max_failures>("max_failures",
                                  "The failures that the job tolerates; null if there is no limit"),
    field<&JobPlan::nodes>("nodes", "The state in which each node would begin"),
    field<&JobPlan::batches>("batches", "The node ids of each batch"),
    field<&JobPlan::request>("request").schema("JobRequest"),
    embedded<&JobPlan::work>(),
    field<&JobPlan::last>("last", "The node that stores the job, if it restarts alone at the end")
        .omit_empty(),
    embedded<&JobPlan::remarks>()};
constinit const DocumentType JobPlan::document = document_type<JobPlan>(
    job_plan_fields, {.response_name = "JobPlan", .description = "The response to a dry run"});

void JobRemarks::add_to(Value& response) const {
  for (const Value members = to_response(*this); const auto& [member, value] : members.as_object())
    response.set(member, value);
}

std::uint64_t JobSummary::unfinished_count() const {
  const std::uint64_t others = success_count + failed_count + offline_count.value_or(0);
  return total_count > others ? total_count - others : 0;
}

JobSummaries read_job_summaries(const Array& jobs) {
  JobSummaries summaries;
  summaries.reserve(jobs.size());
  for (const Value& job : jobs) summaries.push_back(readable_part<JobSummary>(job));
  return summaries;
}

}  // namespace p2p

// jobs ls | attach | cancel | retry | log: the jobs that `run` has started, on whichever node.
#include <algorithm>
#include <ranges>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/log_line.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/jobs/job_following.hpp"
#include "cli/commands/jobs/job_summary.hpp"
#include "cli/commands/jobs/run.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"
#include "client/p2p_client.hpp"

namespace p2p {
namespace {

// Finds a job by the first letters of its id, and what is left to do of it.

struct JobRetry {
  Value request;                     ///< for POST /jobs, once `select` is set
  std::vector<std::string> nodes;    ///< where the command failed or did not run
  std::vector<std::string> unknown;  ///< left out, because the command may have run there
};

Result<Value> all_jobs(P2PClient& client) { return client.get("/jobs?limit=1000"); }

/// The ids of the first job and of its retries, the oldest first. Always includes `id`.
Result<std::vector<std::string>> attempts_of(P2PClient& client, const std::string& first,
                                             const std::string& id) {
  const Result<Value> list = all_jobs(client);
  if (!list) return fail(list.error());
  if ((*list)["total"].get<std::size_t>() > (*list)["jobs"].size())
    return fail(
        Errc::conflict,
        "jobs retry: nothing was started, because the list of jobs is too long to search for earlier retries "
        "of this job; run the job's command on the failed nodes with p2p_admin run --node NAME");
  std::vector<std::string> ids;
  for (const Value& job : std::views::reverse((*list)["jobs"].as_array()))
    if (job["job_id"] == Value(first) || job["retry_of"] == Value(first))
      ids.push_back(cell_text(job["job_id"]));
  if (std::ranges::find(ids, id) == ids.end()) ids.insert(ids.begin(), id);
  return ids;
}

/// An attempt that did not run on a node says nothing new about it, and a success is final.
void add_outcomes(const Value& job, Value& outcomes) {
  for (const Value& node : job["nodes"].as_array()) {
    const std::string name = cell_text(node["node_id"]);
    const Value& before = outcomes[name];
    if (before.is_null() || (before != Value("ok") && node["outcome"] != Value("not_run")))
      outcomes.set(name, node["outcome"]);
  }
}

/// The whole id for its first letters.
Result<std::string> find_job_id(P2PClient& client, const std::string& typed) {
  if (typed.contains('-')) return typed;
  const Result<Value> document = all_jobs(client);
  if (!document) return fail(document.error());
  std::vector<std::string> matches;
  for (const Value& job : (*document)["jobs"].as_array())
    if (const std::string id = cell_text(job["job_id"]); id.starts_with(typed)) matches.push_back(id);
  if (matches.size() == 1) return matches.front();
  if (matches.empty()) return fail(Errc::not_found, "no job " + typed, Value{{"hint", "p2p_admin jobs"}});
  return fail(Errc::invalid_params, fmt::format("the ids of {} jobs begin with {}", matches.size(), typed),
              Value{{"cause", names_text(matches, 5)}, {"hint", "type more of the id"}});
}

/// Takes earlier retries into account, so that a node where one of them succeeded does not run the command again. conflict
/// while the job or one of its retries runs.
Result<JobRetry> plan_retry(P2PClient& client, const std::string& typed, bool includes_unknown) {
  const Result<std::string> id = find_job_id(client, typed);
  const Result<Value> job = id ? client.get(job_path(*id) + "?request=1") : fail(id.error());
  if (!job) return fail(job.error());
  if (!(*job)["request"].is_object())
    return fail(
        Errc::invalid_request,
        fmt::format("jobs retry: the node that you are connected to ({}) or the one that stores the job ({}) "
                    "runs an earlier release, which cannot retry jobs; upgrade p2p_admin there",
                    client.address(), cell_text((*job)["node_id"])));
  const std::string first = (*job)["retry_of"].get<std::string>(*id);
  const Result<std::vector<std::string>> attempts = attempts_of(client, first, *id);
  if (!attempts) return fail(attempts.error());
  Value outcomes = Value::object();
  for (const std::string& each : *attempts) {
    const Result<Value> attempt = client.get(job_path(each));
    if (!attempt) return fail(attempt.error());
    if ((*attempt)["status"] == Value("running"))
      return fail(Errc::conflict, "jobs retry: job " + each + " is still running",
                  Value{{"hint", "wait for it to finish: p2p_admin jobs attach " + each}});
    add_outcomes(*attempt, outcomes);
  }
  JobRetry retry{Value((*job)["request"]).set("retry_of", first), {}, {}};
  for (const auto& [node, outcome] : outcomes.as_object())
    if (outcome != Value("ok"))
      (outcome == Value("unknown") && !includes_unknown ? retry.unknown : retry.nodes).push_back(node);
  return retry;
}

constexpr std::int64_t max_listed_jobs = 1000;  // of GET /jobs

constexpr Column job_columns[] = {
    {.title = "JOB", .member = "job_id"},
    {.title = "STATUS", .member = "status", .cell = Cell::state},
    {.title = "NODES", .member = "total_count", .cell = Cell::count},
    {.title = "OK", .member = "success_count", .cell = Cell::count},
    {.title = "FAILED", .member = "failed_count", .cell = Cell::count},
    {.title = "UNKNOWN", .member = "unknown_count", .cell = Cell::count, .drop_order = 2},
    {.title = "BY", .member = "by", .drop_order = 1},
    {.title = "AS", .member = "as", .drop_order = 3},
    {.title = "STARTED", .member = "started_at", .cell = Cell::ago},
    {.title = "ENDED", .member = "ended_at", .cell = Cell::ago, .wide = true},
    {.title = "COMMAND", .member = "command", .min_width = 16},
};

std::string job_list_summary(const Value& document) {
  const std::string parts = tally(document["jobs"], "status");
  return quantity(document["jobs"].size(), "job") + (parts.empty() ? "" : ": " + parts);
}

std::string waiting_note(const Value& job) {
  const auto offline = job["offline_count"].get<std::size_t>(0);
  if (offline == 0) return {};
  return fmt::format("waits for {} until {}", quantity(offline, "machine"),
                     cell_text(job["wait_offline_until"]));
}

constexpr ListLayout job_list{.member = "jobs",
                              .command = "jobs",
                              .columns = job_columns,
                              .summary = &job_list_summary,
                              .row_note = &waiting_note,
                              .paged = false};

struct OpenJob {
  std::unique_ptr<NodeSession> session;
  std::string id;
  Value document;
};

Result<OpenJob> open_job(const Invocation& args, CliContext& cli) {
  Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  Result<std::string> id = find_job_id((*session)->client(), args.text("ID"));
  if (!id) return fail(id.error());
  Result<Value> document = (*session)->client().get(job_path(*id));
  if (!document) return fail(document.error());
  return OpenJob{*std::move(session), *std::move(id), *std::move(document)};
}

/// The nodes on which the command may still be running.
std::vector<std::string> unconfirmed_nodes(const Value& job) {
  std::vector<std::string> names;
  for (const Value& node : job["nodes"].as_array())
    if (node["status"] == Value("running") || node["may_still_run"] == Value(true))
      names.push_back(cell_text(node["node_id"]));
  return names;
}

/// Cancels the job, and waits a while for its nodes to confirm.
Result<Value> cancel_and_wait(const OpenJob& job) {
  constexpr std::chrono::milliseconds time_for_nodes{10'000};  // a command gets SIGKILL 2 s after SIGTERM
  P2PClient& client = job.session->client();
  if (Result<Value> cancelled = client.remove(job_path(job.id)); !cancelled) return cancelled;
  return await_job(client, job.id,
                   std::min(time_for_nodes, client.time_left().value_or(2 * time_for_nodes) / 2));
}

void note_missing_jobs(CliContext& cli, const Value& document) {
  warn_of_incomplete_job_list(cli, document);
  const std::size_t shown = document["jobs"].size(), total = document["total"].get<std::size_t>();
  if (total > shown)
    cli.terminal.err(fmt::format("not shown: {}; use --limit {}\n", quantity(total - shown, "older job"),
                                 std::min<std::size_t>(total, max_listed_jobs)));
}

/// `failed_count` includes the nodes whose outcome is unknown, for which the table has a column.
Value counting_nodes_once(Value document) {
  Array jobs = document["jobs"].as_array();
  for (Value& job : jobs)
    job.set("failed_count", std::max<std::int64_t>(0, job["failed_count"].get<std::int64_t>() -
                                                          job["unknown_count"].get<std::int64_t>()));
  return std::move(document.set("jobs", Value(std::move(jobs))));
}

Result<int> list_jobs(const Invocation& args, CliContext& cli) {
  const Result<std::int64_t> limit = args.number("limit", 100, 1, max_listed_jobs);
  if (!limit) return fail(limit.error());
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  const Result<Value> document = (*session)->client().get("/jobs?limit=" + std::to_string(*limit));
  if (!document) return fail(document.error());
  print_list(cli, job_list, is_machine_readable(cli.output) ? *document : counting_nodes_once(*document));
  note_missing_jobs(cli, *document);
  return 0;
}

Result<int> attach_job(const Invocation& args, CliContext& cli) {
  const Result<OpenJob> job = open_job(args, cli);
  if (!job) return fail(job.error());
  if (auto usable = check_raw_view(args, cli, job->document); !usable) return fail(usable.error());
  if (const std::string note = waiting_note(job->document); !note.empty())
    cli.terminal.note("the job " + note + '\n');
  return follow_job(args, cli, *job->session, job->document, OnInterrupt::leave_job);
}

Result<int> cancel_job(const Invocation& args, CliContext& cli) {
  const Result<OpenJob> job = open_job(args, cli);
  if (!job) return fail(job.error());
  if (auto agreed = confirm(args, cli, *job->session, "jobs cancel " + job->id); !agreed)
    return fail(agreed.error());
  const Result<Value> after = cancel_and_wait(*job);
  if (!after) return fail(after.error());
  const std::vector<std::string> unconfirmed = unconfirmed_nodes(*after);
  const bool has_stopped_it =
      job->document["status"] == Value("running") && (*after)["status"] != Value("done");
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, *after);
  else if (unconfirmed.empty())
    cli.terminal.out(has_stopped_it
                         ? job->id + " is cancelled\n"
                         : fmt::format("{} has already ended: {}\n", job->id, cell_text((*after)["status"])));
  if (const Value& error = (*after)["write_error"]; error.is_string())
    cli.terminal.err("warning: the job's cancellation cannot be saved to disk yet: " + cell_text(error) +
                     '\n');
  if (unconfirmed.empty()) return 0;
  cli.terminal.err(
      fmt::format("{}: the cancellation is not confirmed, and the command may still be running on {}; the "
                  "request is retried until it is delivered\n",
                  job->id, names_text(unconfirmed, all_names)));
  return exit_partial;
}

Result<int> show_job_log(const Invocation& args, CliContext& cli) {
  const Result<OpenJob> job = open_job(args, cli);
  if (!job) return fail(job.error());
  if (auto usable = check_raw_view(args, cli, job->document); !usable) return fail(usable.error());
  return print_job_log(args, cli, *job->session, job->document);
}

/// A job keeps only the names of its variables.
Result<void> renew_env(CliContext& cli, Value& request) {
  if (!request["env"].is_object() || request["env"].size() == 0) return {};
  std::vector<std::string> names;
  for (const Member& variable : request["env"].as_object()) names.push_back(variable.first);
  Result<Value> env = env_member(names);
  if (!env)
    return fail(env.error().with("cause", "the job was started with --env, whose values are never stored"));
  cli.terminal.note(escape_control(fmt::format("passing {} from your environment", fmt::join(names, ", "))) +
                    '\n');
  request.set("env", *std::move(env));
  return {};
}

Result<void> confirm_retry(const Invocation& args, CliContext& cli, NodeSession& session,
                           const JobRetry& retry) {
  if (args.has("dry-run")) return {};
  const bool has_input = retry.request["stdin"] == Value(true);
  if (has_input && !args.has("stdin"))
    return fail(Errc::invalid_params,
                "jobs retry: the job was started with --stdin, and its input is never stored",
                Value{{"hint", "p2p_admin jobs retry " + args.text("ID") + " --stdin < FILE"}});
  if (!has_input && args.has("stdin"))
    return fail(Errc::invalid_params,
                "--stdin: the job was started without --stdin; omit --stdin, or start a new job with "
                "p2p_admin run --stdin");
  if (!retry.request["reboot"].is_null()) return confirm_nodes(args, cli, session, "reboot", retry.nodes);
  return confirm(args, cli, session,
                 fmt::format("jobs retry {} on {}", args.text("ID"), names_text(retry.nodes, 5)));
}

Result<int> retry_job(const Invocation& args, CliContext& cli, NodeSession& session) {
  session.client().set_timeout(time_for_request);
  Result<JobRetry> retry = plan_retry(session.client(), args.text("ID"), args.has("unknown"));
  if (!retry) return fail(retry.error());
  if (!retry->unknown.empty())
    cli.terminal.err(
        fmt::format("{}: not retried, because the command may have run there; check those nodes, then add "
                    "--unknown to retry on them too\n",
                    names_text(retry->unknown, all_names)));
  const int least_status = retry->unknown.empty() || args.has("dry-run") ? 0 : exit_partial;
  if (retry->nodes.empty()) {
    if (retry->unknown.empty())
      cli.terminal.note("nothing to retry: the job has succeeded on all of its nodes\n");
    return least_status;
  }
  if (auto renewed = renew_env(cli, retry->request); !renewed) return fail(renewed.error());
  if (auto agreed = confirm_retry(args, cli, session, *retry); !agreed) return fail(agreed.error());
  select_exactly(retry->request, retry->nodes);
  const Result<int> status = start_and_follow(args, cli, session, retry->request);
  return status == 0 ? least_status : status;
}

constexpr Option jobs_ls_options{"--limit", "N", "list at most N jobs; running jobs are always listed",
                                 "100"};
constexpr Argument known_job{
    .name = "ID", .purpose = "the job id, or a unique prefix of it", .required = true};

}  // namespace

Command jobs_command() {
  const Command ls{.name = "ls",
                   .purpose = "list the jobs of all nodes, newest first",
                   .run = &list_jobs,
                   .options = {jobs_ls_options},
                   .option_sets = request_options,
                   .examples = {"p2p_admin jobs ls -o wide"},
                   .prints_list = true};
  const Command attach{.name = "attach",
                       .purpose = "print a job's output from the beginning and follow it",
                       .run = &attach_job,
                       .arguments = {known_job},
                       .options = {group_option, raw_option},
                       .option_sets = request_options,
                       .examples = {"p2p_admin jobs attach k7m2xq"},
                       .description =
                           "Returns when the job ends, with the same exit status as `run`. Ctrl-C stops "
                           "printing the output and leaves the job running."};
  const Command cancel{.name = "cancel",
                       .purpose = "cancel a job on all nodes",
                       .run = &cancel_job,
                       .arguments = {known_job},
                       .option_sets = request_options | confirmation_options,
                       .examples = {"p2p_admin jobs cancel k7m2xq"},
                       .description =
                           "Waits until the nodes confirm the cancellation. Exits with status 7 if a node "
                           "does not confirm; that node cancels the job when it reconnects."};
  const Command retry{
      .name = "retry",
      .purpose = "run a job again on the nodes where it failed or did not run",
      .run = &connected<retry_job, false>,
      .arguments = {known_job},
      .options = {{.names = "--unknown",
                   .purpose = "also retry on nodes where it is unknown whether the command ran; the command "
                              "may then run twice"},
                  {.names = "--stdin",
                   .purpose =
                       "send standard input to the command; required if the job was started with --stdin"},
                  plan_job_option,
                  group_option,
                  raw_option,
                  detach_job_option},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin jobs retry k7m2xq --dry-run", "p2p_admin jobs retry k7m2xq"},
      .description =
          "Starts a new job with the same command and options. Nodes where an earlier retry succeeded are "
          "skipped. Variables that were passed with --env are read from your environment again. The exit "
          "status is the same as for `run`."};
  const Command log{.name = "log",
                    .purpose = "print the output that a job has produced so far",
                    .run = &show_job_log,
                    .arguments = {known_job},
                    .options = {group_option, raw_option},
                    .option_sets = request_options,
                    .examples = {"p2p_admin jobs log k7m2xq --group"},
                    .description = "Exits with status 7 if part of the output is missing."};
  return {.name = "jobs",
          .purpose = "manage the jobs of `run` and `reboot` (ls, attach, cancel, retry, log)",
          .run = &list_jobs,
          .options = {jobs_ls_options},
          .option_sets = request_options,
          .examples = {"p2p_admin jobs", "p2p_admin jobs attach k7m2xq"},
          .subcommands = {ls, attach, cancel, retry, log},
          .prints_list = true};
}

}  // namespace p2p

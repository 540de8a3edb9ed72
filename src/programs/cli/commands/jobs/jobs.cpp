// jobs ls | show | attach | cancel | retry | log: the jobs of every kind, on whichever node.
#include <algorithm>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/log/log_line.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/jobs/job_following.hpp"
#include "cli/commands/jobs/job_summary.hpp"
#include "cli/commands/jobs/patch.hpp"
#include "cli/commands/jobs/run.hpp"
#include "cli/connection/absent_nodes.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"
#include "client/p2p_client.hpp"

namespace p2p {
namespace {

/// The whole id for its first letters.
Result<std::string> find_job_id(P2PClient& client, const std::string& typed) {
  if (typed.contains('-')) return typed;
  const Result<Value> document = client.get("/jobs?limit=1000");
  if (!document) return fail(document.error());
  std::vector<std::string> matches;
  for (const Value& job : (*document)["jobs"].as_array())
    if (const std::string id = cell_text(job["job_id"]); id.starts_with(typed)) matches.push_back(id);
  if (matches.size() == 1) return matches.front();
  if (matches.empty()) return fail(Errc::not_found, "no job " + typed, Value{{"hint", "p2p_admin jobs"}});
  return fail(Errc::invalid_params, fmt::format("the ids of {} jobs begin with {}", matches.size(), typed),
              Value{{"cause", names_text(matches, 5)}, {"hint", "type more of the id"}});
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

/// The service is no column, because scripts rely on the positions of the columns in CSV.
std::string job_list_note(const Value& job) {
  std::string note;
  const auto add = [&](const std::string& part) { note += (note.empty() ? "" : "; ") + part; };
  if (job["in"].is_string()) add("in the service " + cell_text(job["in"]));
  if (const std::string waiting = waiting_note(job); !waiting.empty()) add(waiting);
  if (const auto warned = job["warning_count"].get<std::size_t>(0); warned > 0)
    add(fmt::format("warnings on {}; see `p2p_admin jobs show`", quantity(warned, "machine")));
  return note;
}

constexpr ListLayout job_list{.member = "jobs",
                              .command = "jobs",
                              .columns = job_columns,
                              .summary = &job_list_summary,
                              .row_note = &job_list_note,
                              .paged = false};

constexpr Column job_node_columns[] = {
    {.title = "NODE", .member = "node_id"},
    {.title = "STATUS", .member = "status", .cell = Cell::state},
    {.title = "OUTCOME", .member = "outcome"},
    {.title = "EXIT", .member = "return_code"},
    {.title = "TOOK", .member = "duration_ms", .cell = Cell::milliseconds},
    {.title = "OUTPUT", .member = "last_line", .min_width = 16},
    {.title = "REASON", .member = "reason", .min_width = 24, .hides_if_empty = true},
};

std::string job_counts(const Value& job) { return std::string(first_line(job_summary_text(job))); }

constexpr ListLayout job_node_list{.member = "nodes",
                                   .command = "jobs show",
                                   .columns = job_node_columns,
                                   .summary = &job_counts,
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

/// `failed_count` includes the nodes whose outcome is unknown, for which the table has a column. CSV keeps the whole command.
Value jobs_for_table(Value document, OutputFormat output) {
  Array jobs = document["jobs"].as_array();
  for (Value& job : jobs) {
    job.set("failed_count", std::max<std::int64_t>(0, job["failed_count"].get<std::int64_t>() -
                                                          job["unknown_count"].get<std::int64_t>()));
    if (output != OutputFormat::csv &&
        (job["name"].is_string() || job["runbook"].is_string() || job["upgrade"].is_object()))
      job.set("command", Value(job["title"]));
  }
  return std::move(document.set("jobs", Value(std::move(jobs))));
}

/// A node refuses a parameter that it does not know, so the list is never unfiltered.
Result<std::string> job_list_target(const Invocation& args, WallTime now) {
  const Result<std::int64_t> limit = args.number("limit", 100, 1, max_listed_jobs);
  if (!limit) return fail(limit.error());
  for (const char* key : {"state", "node", "since", "runbook"})
    if (args.has(key) && args.text(key).empty())
      return fail(Errc::invalid_params, fmt::format("--{}: the value is empty", key));
  if (args.all("node").size() > 1 || args.text("node").find_first_of("*?[!,") != std::string::npos)
    return fail(Errc::invalid_params, "--node: expected the id of one node");
  QueryBuilder query("/jobs");
  query.add("limit", std::to_string(*limit));
  if (args.has("state")) query.add("state", fmt::to_string(fmt::join(args.all("state"), ",")));
  for (const char* key : {"node", "runbook"})
    if (args.has(key)) query.add(key, args.text(key));
  if (args.has("since")) query.add("since", args.past_time("since", now));
  return query.text();
}

Result<int> list_jobs(const Invocation& args, CliContext& cli) {
  const Result<std::string> target = job_list_target(args, cli.clock.wall());
  if (!target) return fail(target.error());
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  Result<Value> document = (*session)->client().get(*target);
  if (!document) return fail(document.error());
  warn_of_absent_nodes(cli, (*session)->client(), args.all("node"), Absent::unknown);
  print_list(cli, job_list,
             is_machine_readable(cli.output) ? *document : jobs_for_table(*document, cli.output));
  note_missing_jobs(cli, *document);
  return 0;
}

Value reason_of_node(const Value& node, const Value& job) {
  if (node["status"] == Value("skipped")) return why_node_failed(node, job);
  if (node["offline"] == Value(true)) return "the machine is off";
  return node["error"].is_null() ? node["waits_for"] : node["error"];
}

Result<int> show_job_results(const Invocation& args, CliContext& cli) {
  const Result<OpenJob> opened = open_job(args, cli);
  if (!opened) return fail(opened.error());
  if (args.has("packages")) return print_job_packages(cli, opened->session->client(), opened->id);
  const Value& job = opened->document;
  Array nodes = job["nodes"].as_array();
  if (!is_machine_readable(cli.output))
    for (Value& node : nodes) node.set("reason", reason_of_node(node, job));
  if (cli.output == OutputFormat::table || cli.output == OutputFormat::wide)
    cli.terminal.out(fmt::format("job {} ({}), started by {} at {}: {}\n", cell_text(job["job_id"]),
                                 cell_text(job["status"]), cell_text(job["by"]), cell_text(job["started_at"]),
                                 cell_text(job[job["title"].is_null() ? "command" : "title"])));
  print_list(cli, job_node_list, Value(job).set("nodes", Value(std::move(nodes))));
  if (!is_machine_readable(cli.output)) cli.terminal.err(job_warning_lines(job));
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
  if (args.has("dry-run"))
    return report_dry_run(cli, job->session->client().remove(dry_run_target(job_path(job->id))));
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
  const Value& unsaved = (*after)["write_error"];
  if (unsaved.is_string())
    cli.terminal.err("error: the job's cancellation cannot be saved to disk yet: " + cell_text(unsaved) +
                     '\n');
  if (unconfirmed.empty()) return unsaved.is_string() ? exit_partial : 0;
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
Result<void> renew_env(CliContext& cli, const Value& request, Value& options) {
  if (!request["env"].is_object() || request["env"].size() == 0) return {};
  std::vector<std::string> names;
  for (const Member& variable : request["env"].as_object()) names.push_back(variable.first);
  Result<Value> env = env_member(names);
  if (!env)
    return fail(env.error().with("cause", "the job was started with --env, whose values are never stored"));
  cli.terminal.note(escape_control(fmt::format("passing {} from your environment", fmt::join(names, ", "))) +
                    '\n');
  options.set("env", *std::move(env));
  return {};
}

Result<void> confirm_retry(const Invocation& args, CliContext& cli, NodeSession& session, const Value& plan,
                           const std::vector<std::string>& nodes) {
  const Value& request = plan["request"];
  if (args.has("dry-run")) return {};
  const bool has_input = request["stdin"] == Value(true);
  if (has_input && !args.has("stdin"))
    return fail(Errc::invalid_params,
                "jobs retry: the job was started with --stdin, and its input is never stored",
                Value{{"hint", "p2p_admin jobs retry " + args.text("ID") + " --stdin < FILE"}});
  if (!has_input && args.has("stdin"))
    return fail(Errc::invalid_params,
                "--stdin: the job was started without --stdin; omit --stdin, or start a new job with "
                "p2p_admin run --stdin");
  for (const char* kind : {"reboot", "patch"})
    if (!request[kind].is_null() || plan["kind"] == Value(kind))
      return confirm_nodes(args, cli, session, kind, nodes);
  return confirm(args, cli, session,
                 fmt::format("jobs retry {} on {}", args.text("ID"), names_text(nodes, 5)));
}

void name_left_unknown(CliContext& cli, const Value& left) {
  std::vector<std::string> names;
  for (const Value& id : left.as_array()) names.push_back(cell_text(id));
  if (!names.empty())
    cli.terminal.err(
        fmt::format("{}: not retried, because the command may have run there; check those nodes, then add "
                    "--unknown to retry on them too\n",
                    names_text(names, all_names)));
}

Result<int> retry_job(const Invocation& args, CliContext& cli, NodeSession& session) {
  session.client().set_timeout(time_for_request);
  const Result<std::string> id = find_job_id(session.client(), args.text("ID"));
  if (!id) return fail(id.error());
  Value options{{"unknown", args.has("unknown")}};
  add_restart_options(args, options);
  RiskConsent consent(args, cli, session.client());
  const Result<Value> plan = consent.send([&](const Acceptance& accepted) {
    return post_retry(session.client(), *id, with_acceptance(options, accepted).set("dry_run", true));
  });
  if (!plan) return fail(plan.error());
  Value left = (*plan)["left_unknown"];
  name_left_unknown(cli, left);
  const auto least_status = [&] { return left.size() == 0 || args.has("dry-run") ? 0 : exit_partial; };
  const std::vector<std::string> nodes = node_ids_in((*plan)["nodes"]);
  if (nodes.empty()) {
    if (left.size() == 0) cli.terminal.note("nothing to retry: the job has succeeded on all of its nodes\n");
    return least_status();
  }
  const Value& request = (*plan)["request"];
  print_job_warnings(cli, *plan);
  if (auto renewed = renew_env(cli, request, options); !renewed) return fail(renewed.error());
  if (auto agreed = confirm_retry(args, cli, session, *plan, nodes); !agreed) return fail(agreed.error());
  options.set("nodes", Array(nodes.begin(), nodes.end()))
      .set("stdin", args.has("stdin"))
      .set("attached", !request["unit"].is_null() && !args.has("detach"));
  const auto post = [&](P2PClient& client, const Value& body) -> Result<Value> {
    if (body["dry_run"] == Value(true)) return *plan;
    if (!body["accept"].is_null()) options.set("accept", body["accept"]);
    Result<Value> job = post_retry(client, *id, options);
    if (job && (*job)["left_unknown"] != left) {
      left = (*job)["left_unknown"];
      name_left_unknown(cli, left);
    }
    return job;
  };
  const Result<int> status =
      start_and_follow(args, cli, session, Value(request).set("dry_run", false), {*plan, post, &consent});
  return status == 0 ? least_status() : status;
}

constexpr Argument known_job{
    .name = "ID", .purpose = "the job id, or a unique prefix of it", .required = true};

}  // namespace

Command jobs_command() {
  const std::vector<Option> list_options{
      {"--limit", "N", "list at most N jobs; running jobs are always listed", "100"},
      {.names = "--state",
       .value = "STATE",
       .purpose = "only jobs that are running, done, failed, cancelled or interrupted; repeatable",
       .repeatable = true},
      {"--node", "ID", "only jobs that include this node"},
      {"--runbook", "NAME", "only jobs of this runbook"},
      {"--since", "TIME", "only jobs that were started since this time, such as 2h or today"}};
  const Command show{
      .name = "show",
      .purpose = "show a job's result on each machine",
      .run = &show_job_results,
      .arguments = {known_job},
      .options = {{.names = "--packages",
                   .purpose =
                       "list the packages of a patch job; exits with status 7 if some may be missing"}},
      .option_sets = request_options,
      .examples = {"p2p_admin jobs show k7m2xq", "p2p_admin jobs show k7m2xq -o csv"},
      .description =
          "OUTPUT is the machine's last line; `jobs log` prints all lines. Exits with status "
          "0 even if the job has failed.",
      .prints_list = true};
  const Command ls{
      .name = "ls",
      .purpose = "list the jobs of all nodes, newest first",
      .run = &list_jobs,
      .options = list_options,
      .option_sets = request_options,
      .examples = {"p2p_admin jobs ls -o wide", "p2p_admin jobs ls --state failed --node web-1 --since 2d"},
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
                       .options = {dry_run_option},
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
                  force_restart_option,
                  accept_option,
                  allow_outage_spelling,
                  keep_available_spelling,
                  ignore_services_option,
                  plan_job_option,
                  group_option,
                  raw_option,
                  detach_job_option},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin jobs retry k7m2xq --dry-run", "p2p_admin jobs retry k7m2xq"},
      .description =
          "Starts a new job with the same command and options, and the risks that it has accepted. Nodes "
          "where an earlier retry succeeded are "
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
          .purpose = "manage running and past jobs (ls, show, attach, cancel, retry, log)",
          .run = &list_jobs,
          .options = list_options,
          .option_sets = request_options,
          .examples = {"p2p_admin jobs", "p2p_admin jobs attach k7m2xq"},
          .subcommands = {ls, show, attach, cancel, retry, log},
          .prints_list = true};
}

}  // namespace p2p

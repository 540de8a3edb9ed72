// jobs: ls, attach, cancel and log: what `run` has started, on whichever node.
#include <algorithm>

#include <fmt/format.h>

#include "cli/confirmation.hpp"
#include "cli/error_output.hpp"
#include "cli/job_following.hpp"
#include "cli/job_lookup.hpp"
#include "cli/job_summary.hpp"
#include "cli/lists.hpp"
#include "cli/verbs/verbs.hpp"

namespace p2p {
namespace {

constexpr std::int64_t max_listed_jobs = 1000;  // of GET /jobs

constexpr Column job_columns[] = {
    {.title = "JOB", .member = "job_id"},
    {.title = "STATUS", .member = "status", .cell = Cell::state},
    {.title = "NODES", .member = "total_count", .cell = Cell::count},
    {.title = "OK", .member = "success_count", .cell = Cell::count},
    {.title = "FAILED", .member = "failed_count", .cell = Cell::count},
    {.title = "UNKNOWN", .member = "unknown_count", .cell = Cell::count, .drop_order = 2},
    {.title = "BY", .member = "by", .drop_order = 1},
    {.title = "STARTED", .member = "started_at", .cell = Cell::ago},
    {.title = "ENDED", .member = "ended_at", .cell = Cell::ago, .wide = true},
    {.title = "COMMAND", .member = "command", .min_width = 16},
};

std::string job_list_summary(const Value& document) {
  const std::string parts = tally(document["jobs"], "status");
  return quantity(document["jobs"].size(), "job") + (parts.empty() ? "" : ": " + parts);
}

constexpr ListLayout job_list{.member = "jobs",
                              .command = "jobs",
                              .columns = job_columns,
                              .summary = &job_list_summary,
                              .row_note = nullptr,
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
  std::vector<std::string> silent;
  for (const Value& node : document["nodes"].as_array())
    if (node["outcome"] != Value("ok"))
      silent.push_back(fmt::format("{} ({})", cell_text(node["node_id"]), cell_text(node["outcome"])));
  if (!silent.empty())
    cli.terminal.err(fmt::format("not included: the jobs that are kept by {}\n", joined_nodes(silent)));
  const std::size_t shown = document["jobs"].size(), total = document["total"].get<std::size_t>();
  if (total > shown)
    cli.terminal.err(fmt::format("not shown: {}; use --limit {}\n", quantity(total - shown, "older job"),
                                 std::min<std::size_t>(total, max_listed_jobs)));
}

}  // namespace

Result<int> list_jobs(const Invocation& args, CliContext& cli) {
  const Result<std::int64_t> limit = args.number("limit", 100, 1, max_listed_jobs);
  if (!limit) return fail(limit.error());
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  const Result<Value> document = (*session)->client().get("/jobs?limit=" + std::to_string(*limit));
  if (!document) return fail(document.error());
  print_list(cli, job_list, *document);
  note_missing_jobs(cli, *document);
  return 0;
}

Result<int> attach_job(const Invocation& args, CliContext& cli) {
  const Result<OpenJob> job = open_job(args, cli);
  if (!job) return fail(job.error());
  if (auto usable = check_raw_view(args, cli, job->document); !usable) return fail(usable.error());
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
                         : fmt::format("{} has ended already: {}\n", job->id, cell_text((*after)["status"])));
  if (const Value& error = (*after)["write_error"]; error.is_string())
    cli.terminal.err("warning: the cancel cannot be saved yet: " + cell_text(error) + '\n');
  if (unconfirmed.empty()) return 0;
  cli.terminal.err(fmt::format(
      "{}: the cancel is not confirmed, and the command may still be running on {}; it is repeated "
      "until it arrives\n",
      job->id, joined_nodes(unconfirmed)));
  return exit_partial;
}

Result<int> show_job_log(const Invocation& args, CliContext& cli) {
  const Result<OpenJob> job = open_job(args, cli);
  if (!job) return fail(job.error());
  if (auto usable = check_raw_view(args, cli, job->document); !usable) return fail(usable.error());
  return print_job_log(args, cli, *job->session, job->document);
}

}  // namespace p2p

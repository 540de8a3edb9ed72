// run and jobs retry: start a shell command or a script on many nodes, and show its output as it comes.
#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/log_line.hpp"
#include "cli/cells.hpp"
#include "cli/confirmation.hpp"
#include "cli/error_output.hpp"
#include "cli/job_body.hpp"
#include "cli/job_following.hpp"
#include "cli/job_lookup.hpp"
#include "cli/job_summary.hpp"
#include "cli/lists.hpp"
#include "cli/node_selection.hpp"
#include "cli/not_found_hints.hpp"
#include "cli/verbs/verbs.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds time_for_request{30};  // --timeout of `run` is for the nodes

bool is_machine_off(const Value& row) {
  return row["status"] == Value("dead") || row["status"] == Value("left");
}

void select_exactly(Value& body, const std::vector<std::string>& nodes) {
  body.set("select", Value{{"nodes", Value(Array(nodes.begin(), nodes.end()))}});
}

/// On a protected context, and when all nodes are meant without having been named: asks, and then runs on exactly the
/// nodes that were shown.
Result<void> confirm_job(const Invocation& args, CliContext& cli, NodeSession& session, Value& body) {
  const bool names_nodes = !body["select"].is_null();
  if (args.has("yes") || args.has("dry-run") || (names_nodes && !session.is_protected())) return {};
  QueryBuilder query("/cluster/nodes");
  add_selectors(args, query);
  const Result<Value> rows = fetch_list(session.client(), query, node_list);
  if (!rows) return fail(rows.error());
  std::vector<std::string> nodes;
  std::size_t live = 0;
  for (const Value& row : (*rows)["nodes"].as_array()) {
    if (!is_machine_off(row)) ++live;
    if (names_nodes || !is_machine_off(row) || row["in_inventory"] != Value(false))
      nodes.push_back(cell_text(row["node_id"]));
  }
  if (nodes.empty() || (live == 1 && !session.is_protected())) return {};
  const std::string what = args.has("script") ? "run --script " + args.text("script")
                                              : "run -- " + cut_to(cell_text(body["command"]), 200);
  if (auto agreed = confirm_nodes(args, cli, session, what, nodes); !agreed) return agreed;
  select_exactly(body, nodes);
  return {};
}

/// Adds what the user needs to know after a failed POST /jobs.
Error with_start_hint(Error error, const Value& body) {
  if (error.code() == Errc::invalid_request && error.message().starts_with("unknown member"))
    return Error(error.code(),
                 "the node runs an earlier release, which lacks this option; nothing was started")
        .with("cause", error.message())
        .with("hint", "upgrade the node");
  const bool is_response_lost = error.code() == Errc::timeout || error.code() == Errc::cancelled ||
                                (error.code() == Errc::node_unreachable && error.detail()["hint"].is_null());
  if (is_response_lost && body["dry_run"].is_null())
    error.with("hint", "the job may have started; look before you repeat it: p2p_admin jobs");
  return error;
}

Result<Value> post_job(P2PClient& client, const Value& body) {
  client.set_timeout(time_for_request);
  Result<Value> job = client.post("/jobs", body);
  if (const Value keeper = job ? Value() : job.error().detail()["keeper"]; keeper.is_string())
    job.error().with("hint", "connect to it with" + coord_option_for(client, Value::array({keeper})));
  return job ? job : fail(with_start_hint(job.error(), body));
}

/// Sends a dry run for --dry-run and --raw. Otherwise, and for --raw afterwards, starts the job.
Result<Value> plan_or_start(const Invocation& args, CliContext& cli, P2PClient& client, Value body) {
  if (!args.has("dry-run") && !args.has("raw")) return post_job(client, body);
  Result<Value> plan = post_job(client, Value(body).set("dry_run", true));
  if (!plan) return plan;
  if (auto usable = check_raw_view(args, cli, *plan); !usable) return fail(usable.error());
  if (args.has("dry-run")) return plan;
  select_exactly(body, {cell_text((*plan)["nodes"][0]["node_id"])});
  return post_job(client, body);
}

int print_detached(CliContext& cli, const Value& job) {
  const std::string id = cell_text(job["job_id"]), failures = job_failure_lines(job);
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, job);
  else
    cli.terminal.out(id + '\n');
  cli.terminal.note("its output: p2p_admin jobs attach " + id + '\n');
  if (failures.empty()) return 0;
  cli.terminal.err("the job cannot run on all selected nodes:\n" + failures);
  return exit_partial;
}

/// A node of an earlier release leaves machines that are off out of the job. Names them, and returns whether there may be any.
bool report_left_out(CliContext& cli, P2PClient& client, const Value& job, const Value& body) {
  if (!job["protocol_level"].is_null() || !body["select"].is_null()) return false;
  const Result<Value> rows = fetch_list(client, QueryBuilder("/cluster/nodes"), node_list);
  if (!rows) {
    cli.terminal.err("warning: the job leaves out machines that are off, and they cannot be listed: " +
                     escape_control(rows.error().message()) + '\n');
    return true;
  }
  std::vector<std::string> off;
  for (const Value& row : (*rows)["nodes"].as_array())
    if (is_machine_off(row)) off.push_back(cell_text(row["node_id"]));
  if (!off.empty()) cli.terminal.err(joined_nodes(off) + ": not run: the machine is off\n");
  return !off.empty();
}

Result<int> start_and_follow(const Invocation& args, CliContext& cli, NodeSession& session,
                             const Value& body) {
  const Result<Value> job = plan_or_start(args, cli, session.client(), body);
  if (!job && job.error().code() == Errc::node_not_found) {
    cli.terminal.err("no node matches\n");
    return args.values_of("allow-empty").empty() ? exit_nothing_matched : 0;
  }
  if (!job) return fail(job.error());
  if (args.has("dry-run")) {
    is_machine_readable(cli.output) ? print_document(cli.terminal, cli.output, *job)
                                    : cli.terminal.out(job_plan_text(*job));
    return 0;
  }
  const bool is_partial = report_left_out(cli, session.client(), *job, body);
  const std::string id = cell_text((*job)["job_id"]);
  if (!args.has("detach"))
    cli.terminal.note(fmt::format("job {} on {}; if this terminal is lost: p2p_admin jobs attach {}\n", id,
                                  quantity((*job)["nodes"].size(), "node"), id));
  const Result<int> status = args.has("detach")
                                 ? print_detached(cli, *job)
                                 : follow_job(args, cli, session, *job, OnInterrupt::cancel_job);
  return is_partial && status == 0 ? exit_partial : status;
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

}  // namespace

Result<int> run_job(const Invocation& args, CliContext& cli) {
  Result<Value> body = job_body(args, cli);
  if (!body) return fail(body.error());
  const bool has_warned = warn_of_ignored_input(args, cli, false);
  Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, false);
  if (!session) return fail(session.error());
  (*session)->client().set_timeout(time_for_request);
  if (auto known = check_selection(args, cli, **session); !known) return fail(known.error());
  if (auto agreed = confirm_job(args, cli, **session, *body); !agreed) return fail(agreed.error());
  Result<int> status = start_and_follow(args, cli, **session, *body);
  if (!has_warned) warn_of_ignored_input(args, cli, true);  // the program before the pipe may be slow
  return status;
}

Result<int> retry_job(const Invocation& args, CliContext& cli) {
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli, false);
  if (!session) return fail(session.error());
  (*session)->client().set_timeout(time_for_request);
  Result<JobRetry> retry = plan_retry((*session)->client(), args.text("ID"), args.has("unknown"));
  if (!retry) return fail(retry.error());
  if (!retry->unknown.empty())
    cli.terminal.err(fmt::format(
        "{}: not retried, because the command may have run there; check, and then add --unknown\n",
        joined_nodes(retry->unknown)));
  const int least_status = retry->unknown.empty() || args.has("dry-run") ? 0 : exit_partial;
  if (retry->nodes.empty()) {
    if (retry->unknown.empty())
      cli.terminal.note("nothing to retry: the job has succeeded on all of its nodes\n");
    return least_status;
  }
  if (auto renewed = renew_env(cli, retry->request); !renewed) return fail(renewed.error());
  if (!args.has("dry-run"))
    if (auto agreed =
            confirm(args, cli, **session,
                    fmt::format("jobs retry {} on {}", args.text("ID"), joined_nodes(retry->nodes, 5)));
        !agreed)
      return fail(agreed.error());
  select_exactly(retry->request, retry->nodes);
  const Result<int> status = start_and_follow(args, cli, **session, retry->request);
  return status == 0 ? least_status : status;
}

}  // namespace p2p

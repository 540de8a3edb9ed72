// drain, resume, forget: operations on a node.
#include <algorithm>
#include <chrono>
#include <set>

#include <fmt/format.h>

#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/connection/hints.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/connection/removal_plan.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/changes.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/errors.hpp"
#include "fleet/broadcast.hpp"

namespace p2p {
namespace {

std::int64_t calls_of(const Value& row) {
  const Value& running = row["running_calls"];
  return running.kind() == Value::Kind::integer ? running.as_int() : 0;
}

std::string calls_text(std::int64_t calls) {
  return calls == 0 ? "no calls running"
                    : quantity(static_cast<std::size_t>(calls), "call") + " still running";
}

int print_node_operation(CliContext& cli, const Value& row, const std::string& line) {
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, row);
  else if (cli.output == OutputFormat::name)
    cli.terminal.out(cell_text(row["node_id"]) + '\n');
  else
    cli.terminal.out(line + '\n');
  return 0;
}

/// Connects to the node and asks for confirmation if that is needed.
Result<std::unique_ptr<NodeSession>> open_confirmed(const Invocation& args, CliContext& cli) {
  Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return session;
  if (auto agreed =
          confirm(args, cli, **session, fmt::format("{} {}", args.command->name, args.text("NODE")));
      !agreed)
    return fail(agreed.error());
  return session;
}

std::string drain_path(const Invocation& args, const Acceptance& accepted, std::chrono::milliseconds wait) {
  QueryBuilder target("/admin/nodes/" + percent_encoded(args.text("NODE")) + "/drain");
  if (wait.count() > 0) target.add("wait", fmt::format("{}ms", wait.count()));
  if (!accepted.empty()) target.add("accept", accepted.text());
  if (keeps_available(args)) target.add("keep_available", "1");
  if (args.has("dry-run")) target.add("dry_run", "1");
  return target.text();
}

/// How long the contacted node may wait for another node to drain: at most 30 s (the API's limit), and 2 s
/// less than this command has left, so that the response arrives in time.
std::chrono::milliseconds max_remote_wait(const P2PClient& client) {
  constexpr std::chrono::milliseconds longest{30'000}, for_the_answer{2000};
  const auto left = client.time_left();
  return left ? std::clamp(*left - for_the_answer, std::chrono::milliseconds(0), longest) : longest;
}

Array copies_in(const Value& row, const char* state) {
  Array copies = row["copies"].is_array() ? row["copies"].as_array() : Array();
  std::erase_if(copies, [&](const Value& copy) { return copy["state"] != Value(state); });
  return copies;
}

bool is_drain_unfinished(const Value& row) {
  return row["waits_for"].is_string() || !copies_in(row, "moving").empty();
}

std::string drain_progress(const Value& row) {
  if (const Value& obstacle = row["waits_for"]; obstacle.is_string())
    return obstacle == Value("") ? "" : "waiting: " + cell_text(obstacle) + '\n';
  std::string text;
  for (const Value& copy : copies_in(row, "moving"))
    text += "moving the copy of " + cell_text(copy["service"]) + '\n';
  return text;
}

/// Prints each warning once, although every response of a drain repeats it.
class DrainWarnings {
 public:
  void print_new(CliContext& cli, const Value& row) {
    for (std::size_t i = 0; i < row["warnings"].size(); ++i)
      if (const std::string text = cell_text(row["warnings"][i]); printed_.insert(text).second)
        cli.terminal.err("warning: " + text + '\n');
  }

 private:
  std::set<std::string> printed_;
};

/// Drains the node, and waits while its copies move. A resume ends the waiting request, and with it this loop.
Result<Value> drain_and_move(const Invocation& args, CliContext& cli, NodeSession& session,
                             const Acceptance& accepted, std::chrono::milliseconds first_wait,
                             DrainWarnings& warnings) {
  P2PClient& client = session.client();
  const std::string name = args.text("NODE");
  Result<Value> row = client.post(drain_path(args, accepted, first_wait), Value::object());
  if (!row || !is_drain_unfinished(*row)) return row;
  for (std::string shown; row && is_drain_unfinished(*row);) {
    warnings.print_new(cli, *row);
    if (const std::string progress = drain_progress(*row); std::exchange(shown, progress) != progress)
      cli.terminal.note(progress);
    if (!session.has_limit()) client.set_timeout(session.timeout());
    const auto wait = max_remote_wait(client);
    if (wait.count() == 0)
      return fail(
          Errc::timeout,
          name + " is still waiting for copies on other machines; to wait longer, run the command again");
    row = client.post(drain_path(args, accepted, wait), Value::object());
  }
  if (row && (*row)["state"] != Value("draining"))
    return fail(Errc::conflict, name + " was resumed while its copies were moving");
  return row;
}

/// Drains the node once and then only polls its state, so that a node which is resumed meanwhile is not drained again.
/// Only the node itself knows how many calls it runs: when another node is contacted, that one waits for the drain.
Result<Value> drain_and_wait(const Invocation& args, CliContext& cli, NodeSession& session,
                             const Acceptance& accepted, DrainWarnings& warnings) {
  const std::string name = args.text("NODE");
  P2PClient& client = session.client();
  constexpr std::chrono::milliseconds between_looks{200};
  const std::string node = "/cluster/nodes/" + percent_encoded(name);
  const Result<Value> known = client.get(node);
  if (!known) return known;
  const bool is_contacted_node = (*known)["self"] == Value(true);
  const auto wait = is_contacted_node ? std::chrono::milliseconds(0) : max_remote_wait(client);
  Result<Value> row = drain_and_move(args, cli, session, accepted, wait, warnings);
  const Value first = row.value_or(Value());
  if (row && is_contacted_node && calls_of(*row) > 0)
    cli.terminal.note(calls_text(calls_of(*row)) + ", waiting\n");
  while (row && calls_of(*row) > 0 && (*row)["state"] == Value("draining")) {
    if (!is_contacted_node)
      return fail(
          Errc::timeout, name + " accepts no new calls; " + calls_text(calls_of(*row)),
          Value{{"hint", (*known)["dial_out"] == Value(true)
                             ? "to wait longer, run the command again"
                             : "to wait for the running calls, connect to that node: p2p_admin drain " +
                                   name + " --wait --timeout 5m --coord " + cell_text((*row)["address"]) +
                                   ':' + cell_text((*row)["port"])}});
    if (!client.wait(between_looks)) return fail(interrupted_error());
    row = client.get(node);
    for (const char* member : {"copies", "warnings", "proxies_failed"})
      if (row && !first[member].is_null()) row->set(member, first[member]);
  }
  if (row && (*row)["state"] != Value("draining"))
    return fail(Errc::conflict, name +
                                    " accepts calls again: it was resumed in the meantime; run drain again "
                                    "if it should stay drained");
  return row;
}

Result<int> preview_drain(const Invocation& args, CliContext& cli) {
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  const Result<Acceptance> accepted = acceptance_of(args);
  if (!accepted) return fail(accepted.error());
  const Result<Value> row = (*session)->client().post(drain_path(args, *accepted, {}), Value::object());
  if (!row) return fail(with_node_hint((*session)->client(), args.text("NODE"), row.error()));
  DrainWarnings().print_new(cli, *row);
  std::string text;
  for (const Value& loss : (*row)["service_losses"].as_array())
    if (loss["remaining"] != Value(0)) text += cell_text(loss["text"]) + '\n';
  if ((*row)["service_losses"].size() == 0) text = "no deployed service would lose a ready copy\n";
  return print_node_operation(cli, *row, text + differences_text(*row) + "dry run: nothing was changed");
}

Result<int> drain_node(const Invocation& args, CliContext& cli) {
  if (args.has("dry-run")) return preview_drain(args, cli);
  const Result<std::unique_ptr<NodeSession>> session = open_confirmed(args, cli);
  if (!session) return fail(session.error());
  P2PClient& client = (*session)->client();
  const std::string name = args.text("NODE");
  DrainWarnings warnings;
  bool is_repeated = false, may_continue = false;
  const Result<Value> row = RiskConsent(args, cli, client).send([&](const Acceptance& accepted) {
    if (std::exchange(is_repeated, true)) client.set_timeout((*session)->timeout());
    Result<Value> drained = args.has("wait") ? drain_and_wait(args, cli, **session, accepted, warnings)
                                             : drain_and_move(args, cli, **session, accepted, {}, warnings);
    may_continue = !drained && drained.error().code() == Errc::cancelled;
    return drained;
  });
  if (may_continue)
    cli.terminal.note("the drain continues; to cancel it: p2p_admin resume " + cell_text(name) + '\n');
  if (!row) return fail(with_node_hint(client, name, row.error()));
  std::string moved;
  for (const Value& copy : copies_in(*row, "moved"))
    moved += fmt::format("{} is now on {}\n", cell_text(copy["service"]), cell_text(copy["nodes"]));
  print_node_operation(cli, *row, moved + name + " accepts no new calls, " + calls_text(calls_of(*row)));
  const Array stuck = copies_in(*row, "stuck");
  for (const Value& copy : stuck)
    cli.terminal.err(fmt::format(
        "error: the copy of {} cannot move: {}; it gets no method calls until it moves or you resume {}\n",
        cell_text(copy["service"]), cell_text(copy["reason"]), name));
  warnings.print_new(cli, *row);
  const bool has_failed_proxies = (*row)["proxies_failed"] == Value(true);
  if (has_failed_proxies)
    cli.terminal.err("error: a proxy still sends requests to " + cell_text(name) +
                     "; repair it before you stop the machine\n");
  return stuck.empty() && !has_failed_proxies ? 0 : exit_partial;
}

Result<int> preview_resume(const Invocation& args, CliContext& cli, NodeSession& session) {
  const std::string name = args.text("NODE");
  const Result<Value> plan = session.client().post(
      dry_run_target("/admin/nodes/" + percent_encoded(name) + "/resume"), Value::object());
  return report_dry_run(cli, plan ? plan : fail(with_node_hint(session.client(), name, plan.error())));
}

Result<int> resume_node(const Invocation& args, CliContext& cli) {
  if (args.has("dry-run")) return connected<preview_resume>(args, cli);
  const Result<std::unique_ptr<NodeSession>> session = open_confirmed(args, cli);
  if (!session) return fail(session.error());
  const std::string name = args.text("NODE");
  const Result<Value> row =
      (*session)->client().post("/admin/nodes/" + percent_encoded(name) + "/resume", Value::object());
  if (!row) return fail(with_node_hint((*session)->client(), name, row.error()));
  return print_node_operation(cli, *row, name + " accepts calls again");
}

Result<int> finish_forget_preview(CliContext& cli, P2PClient& client, ServiceWarnings& warnings,
                                  const std::string& name, const Value& plan, bool removes) {
  if (plan.is_null())
    return fail(Errc::unavailable, "--dry-run: there is no plan to show; nothing was changed");
  const Result<Value> known = client.get("/cluster/nodes/" + percent_encoded(name));
  if (!known && plan["hub_loss"].is_null())  // a forgotten hub is not listed
    return fail(with_node_hint(client, name, known.error()));
  if (known && !removes && !is_off(*known))
    return fail(Errc::conflict, name + " is still a member of the cluster, so it would not be forgotten",
                Value{{"hint", "stop it first, or add --remove"}});
  const std::string node = "/admin/nodes/" + percent_encoded(name);
  const auto send = [&](const std::string& target) {
    return client.post(dry_run_target(target), Value::object());
  };
  const Result<Value> tried =
      removes ? warnings.request(QueryBuilder(node + "/remove"), send) : client.remove(dry_run_target(node));
  Value shown = plan;
  if (tried) {
    report_hub_loss(cli, *tried);
    shown.set("dry_run", true).set("changes", (*tried)["changes"]);
  } else if (tried.error().code() == Errc::unavailable) {
    // The plan needs no writer.
    cli.terminal.err("cannot show the old and new values: " + cell_text(tried.error().message()) + '\n');
    if (removes) cli.terminal.note("the certificate of " + name + " would be revoked\n");
  } else {
    return fail(tried.error());
  }
  shown.set("node_id", name);
  return print_node_operation(cli, shown, differences_text(shown) + "dry run: nothing was changed");
}

Result<int> forget_node(const Invocation& args, CliContext& cli) {
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(args, cli);
  if (!session) return fail(session.error());
  const std::string name = args.text("NODE");
  P2PClient& client = (*session)->client();
  const bool removes = args.has("remove");
  ServiceWarnings warnings(args, cli, **session);
  const Result<Value> plan = show_removal_plan(cli, **session, Array{Value(name)}, warnings, removes);
  if (!plan) return fail(plan.error());
  if (args.has("dry-run")) return finish_forget_preview(cli, client, warnings, name, *plan, removes);
  if (auto agreed = confirm(args, cli, **session, "forget " + name); !agreed) return fail(agreed.error());
  client.set_timeout((*session)->timeout());
  const std::string node = "/admin/nodes/" + percent_encoded(name);
  const Result<Value> row = removes ? remove_machine(cli, **session, name, warnings) : client.remove(node);
  if (!row) return fail(with_node_hint(client, name, row.error()));
  if (removes) return report_change(cli, *row, name + " was removed from the cluster");
  return print_node_operation(cli, *row, name + " was removed from the list of nodes");
}

constexpr Argument acted_node{
    .name = "NODE", .purpose = "the name of the node", .required = true, .value_kind = ValueKind::node};

}  // namespace

Command drain_command() {
  return {
      .name = "drain",
      .purpose = "stop sending new calls to a node and let running calls finish",
      .run = &drain_node,
      .arguments = {acted_node},
      .options = {{.names = "--wait", .purpose = "wait until the node's running calls have finished"},
                  accept_option,
                  keep_available_spelling,
                  {.names = "--dry-run", .purpose = "only show which services would lose a ready copy"}},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin drain web-1 --wait --timeout 5m", "p2p_admin drain db-1 --accept outage:db"},
      .description =
          "The node stays drained until you run `resume`, also across restarts and reboots. Services that "
          "were deployed with --copies N move to other nodes first. A drain that would leave a service "
          "without a ready copy is refused unless you accept that. "
          "Exits with status 7 if a copy cannot move."};
}

Command resume_command() {
  return {.name = "resume",
          .purpose = "send calls to a drained node again",
          .run = &resume_node,
          .arguments = {acted_node},
          .options = {dry_run_option},
          .option_sets = request_options | confirmation_options,
          .examples = {"p2p_admin resume web-1"}};
}

Command forget_command() {
  return {
      .name = "forget",
      .purpose = "remove a machine that is off from the cluster's inventory",
      .run = &forget_node,
      .arguments = {acted_node},
      .options = {{.names = "--remove",
                   .purpose = "also revoke the machine's certificate, so that it needs a new join token "
                              "to rejoin the cluster"},
                  accept_option,
                  keep_available_spelling,
                  {.names = "--dry-run", .purpose = "only show what leaves the cluster with the machine"}},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin forget web-1", "p2p_admin forget web-1 --remove"},
      .description =
          "The machine's audit records and shell recordings leave with it. To save them, first run "
          "`p2p_admin backup FILE` on that machine.\n"
          "--remove is refused if it takes the last ready copy of a service or the only hub of a machine, "
          "unless you accept that risk."};
}

}  // namespace p2p

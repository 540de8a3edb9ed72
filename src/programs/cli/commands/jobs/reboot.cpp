// reboot: reboots machines one batch at a time, as a job.
#include "cli/command_line/confirmation.hpp"
#include "cli/commands/jobs/run.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/output/cells.hpp"

namespace p2p {
namespace {

Result<int> reboot_machines(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<Value> body = reboot_body(args);
  return body ? confirm_and_follow(args, cli, session, "reboot", *body) : fail(body.error());
}

}  // namespace

Result<Value> reboot_body(const Invocation& args) {
  Value options = Value::object();
  if (args.has("check")) options.set("check", args.text("check"));
  if (args.has("if-needed")) options.set("if_needed", true);
  Value body{{"reboot", std::move(options)}};
  add_restart_options(args, body);
  return with_targets(args, std::move(body));
}

Result<Value> with_targets(const Invocation& args, Value body) {
  if (Value select = selectors_of(args); select.size() > 0) body.set("select", std::move(select));
  for (const auto& [key, member] : {std::pair{"batch", "batch"}, {"max-failures", "max_failures"}})
    if (args.has(key)) body.set(member, parse_amount(args.text(key)));
  if (auto added = add_job_durations(args, body); !added) return fail(added.error());
  return body;
}

void add_restart_options(const Invocation& args, Value& body) {
  // A node without the restart rule refuses this member, and the order is then planned here.
  body.set("allow_outage", args.has("allow-outage"));
  for (const auto& [key, member] : {std::pair{"force", "force"},
                                    {"wait-jobs", "wait_jobs"},
                                    {"keep-available", "keep_available"},
                                    {"ignore-services", "ignore_services"}})
    if (!args.values_of(key).empty()) body.set(member, true);
}

Value with_acceptance(Value body, const Acceptance& accepted) {
  if (!accepted.empty()) body.set("accept", accepted.to_value());
  return body;
}

Result<Value> show_job_plan(CliContext& cli, P2PClient& client, const Value& body, const JobSubmission& how,
                            RiskConsent& consent) {
  Result<Value> plan = consent.send([&](const Acceptance& accepted) {
    return how.post(client, with_acceptance(body, accepted).set("dry_run", true));
  });
  if (plan) print_job_warnings(cli, *plan);
  return plan;
}

Result<int> confirm_and_follow(const Invocation& args, CliContext& cli, NodeSession& session,
                               std::string_view verb, Value body, const JobSubmission& how) {
  session.client().set_timeout(time_for_request);
  if (auto known = check_selection(args, cli, session); !known) return fail(known.error());
  if (args.has("yes") || args.has("dry-run")) return start_and_follow(args, cli, session, body, how);
  RiskConsent consent(args, cli, session.client());
  const Result<Value> plan = show_job_plan(cli, session.client(), body, how, consent);
  if (!plan && plan.error().code() == Errc::node_not_found) return report_no_match(args, cli);
  if (!plan) return fail(plan.error());
  const std::vector<std::string> nodes = node_ids_in((*plan)["nodes"]);
  // The question about a risk does not list the machines, or name a protected context.
  if (!consent.has_agreed() || nodes.size() > 1 || session.is_protected())
    if (auto agreed = confirm_nodes(args, cli, session, std::string(verb), nodes); !agreed)
      return fail(agreed.error());
  select_exactly(body, nodes);
  JobSubmission shown = how;
  shown.shown_plan = *plan;
  shown.consent = &consent;
  return start_and_follow(args, cli, session, body, shown);
}

Command reboot_command() {
  return {
      .name = "reboot",
      .purpose = "reboot machines in batches, and wait until each one is back",
      .run = &connected<reboot_machines, false>,
      .options =
          {{"--batch", "N|N%", "reboot this many machines at a time", "1"},
           {"--batch-wait", "DUR", "wait this long between batches of nodes (see --batch)"},
           {"--max-failures", "N|N%", "skip the remaining nodes when more than N have failed", "0"},
           {"--check", "COMMAND", "after the boot, repeat this shell command as root until it succeeds"},
           {.names = "--if-needed", .purpose = "reboot only machines whose fact reboot.pending is true"},
           {"--timeout", "DUR", "time limit for each step: locks, drain, and reboot with check", "10m"},
           wait_jobs_option,
           force_restart_option,
           accept_option,
           allow_outage_spelling,
           keep_available_spelling,
           ignore_services_option,
           plan_job_option,
           detach_job_option},
      .option_sets = fleet_change_options,
      .examples = {"p2p_admin reboot --role worker --check 'systemctl is-active nginx'",
                   "p2p_admin reboot --node 'web-*' --batch 25% --if-needed", "p2p_admin reboot --dry-run"},
      .description =
          "Refuses to leave a service without a ready copy, or the coordinators without a majority, unless "
          "you accept that.\n"
          "Waits up to --timeout for package managers and shutdown locks, and refuses a machine whose node "
          "would not start again. Then it drains the node, reboots its machine through systemd, waits for a "
          "new boot id, for the check and for the deployed services that were ready, "
          "and lets the node accept calls again. A machine that does not return, or fails the check, stops "
          "the "
          "job. Coordinators and hubs go one at a time, and the node that stores the job goes last. The "
          "machines need the root socket.\n"
          "The job continues if you lose this terminal; reattach with `jobs attach`. Ctrl-C cancels it. "
          "Exits "
          "with status 0 if all selected machines succeeded, and with status 7 otherwise."};
}

}  // namespace p2p

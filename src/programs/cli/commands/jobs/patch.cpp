// patch: installs the updates of the operating system, as a job.
#include "cli/commands/jobs/patch.hpp"

#include "cli/commands/jobs/job_following.hpp"
#include "cli/commands/jobs/job_summary.hpp"
#include "cli/commands/jobs/run.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"

namespace p2p {
namespace {

constexpr Column patch_columns[] = {
    {.title = "NODE", .member = "node_id"},    {.title = "PACKAGE", .member = "package"},
    {.title = "STATE", .member = "state"},     {.title = "OLD", .member = "old_version"},
    {.title = "NEW", .member = "new_version"}, {.title = "NOTE", .member = "note", .min_width = 24}};

std::string package_counts(const Value& report) {
  Array rows = report["packages"].as_array();
  std::erase_if(rows, [](const Value& row) { return row["package"].is_null(); });
  return rows.empty() ? "no packages" : quantity(rows.size(), "package") + ": " + tally(Value(rows), "state");
}

constexpr ListLayout patch_list{
    .member = "packages", .command = "patch", .columns = patch_columns, .summary = &package_counts};

/// Prints the plan, and asks its machines what they would install.
Result<int> preview_patch(const Invocation& args, CliContext& cli, NodeSession& session, const Value& body,
                          const JobSubmission& how) {
  session.client().set_timeout(time_for_request);
  if (auto known = check_selection(args, cli, session); !known) return fail(known.error());
  RiskConsent consent(args, cli, session.client());
  const Result<Value> plan = show_job_plan(cli, session.client(), body, how, consent);
  if (!plan && plan.error().code() == Errc::node_not_found) return report_no_match(args, cli);
  if (!plan) return fail(plan.error());
  const std::string text = job_plan_text(*plan);
  wants_only_rows(args, cli) || args.has("detach") ? cli.terminal.note(text) : cli.terminal.out(text);
  Value preview{{"patch", Value{{"security", args.has("security")}, {"preview", true}}}};
  if (args.has("timeout")) preview.set("timeout_ms", body["timeout_ms"]);
  select_exactly(preview, node_ids_in((*plan)["nodes"]));
  const Result<Value> job = how.post(session.client(), preview);
  if (!job) return fail(job.error());
  if (args.has("detach")) return print_detached(cli, *job);
  return follow_job(args, cli, session, *job, OnInterrupt::cancel_job);
}

Result<int> patch_machines(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<Value> body = patch_body(args);
  if (!body) return fail(body.error());
  Value plan, job;
  const JobSubmission how{.post = [&](P2PClient& client, const Value& request) {
    Result<Value> response = post_job(client, request);
    if (response) (request["dry_run"] == Value(true) ? plan : job) = *response;
    return response;
  }};
  const char* const verb = args.has("reboot") ? "patch --reboot" : "patch";
  Result<int> status = args.has("dry-run") ? preview_patch(args, cli, session, *body, how)
                                           : confirm_and_follow(args, cli, session, verb, *body, how);
  if (!status || job.is_null() || args.has("detach") || !wants_only_rows(args, cli)) return status;
  const std::string id = cell_text(job["job_id"]), again = "p2p_admin jobs show " + id + " --packages";
  if (*status != 0 && *status != exit_partial) {
    cli.terminal.err("to see what was installed: " + again + '\n');
    return status;
  }
  Result<int> printed = print_job_packages(cli, session.client(), id, args.has("dry-run") ? plan : Value());
  if (!printed) return fail(printed.error().with("hint", "the job has run; to see its result: " + again));
  return std::max(*status, *printed);
}

}  // namespace

Result<Value> patch_body(const Invocation& args) {
  Value body = Value::object(), patch{{"security", args.has("security")}, {"reboot", args.has("reboot")}};
  for (const char* key : {"accept", "allow-outage", "force", "wait-jobs", "ignore-services"})
    if (args.has(key) && !args.has("reboot"))
      return fail(Errc::invalid_params, std::string("--") + key + ": only valid with --reboot");
  if (args.has("reboot")) add_restart_options(args, body);
  if (args.has("check")) patch.set("check", args.text("check"));
  const auto boot = args.duration("reboot-timeout", {}), wait = args.duration("wait-offline", {});
  if (!boot || !wait) return fail(boot ? wait.error() : boot.error());
  if (args.has("reboot-timeout")) patch.set("reboot_timeout_ms", boot->count());
  if (args.has("wait-offline")) body.set("wait_offline_ms", wait->count());
  return with_targets(args, body.set("patch", std::move(patch)));
}

Result<int> print_job_packages(CliContext& cli, P2PClient& client, const std::string& id, const Value& plan) {
  client.set_timeout(10 * time_for_request);  // for all pages
  Result<Value> report = fetch_list(client, QueryBuilder(job_path(id) + "/packages"), patch_list);
  if (!report) return fail(report.error());
  bool is_complete = (*report)["complete"] == Value(true);
  std::multimap<std::string, Value> by_machine;
  for (const Value& row : (*report)["packages"].as_array()) {
    const auto node = row["node_id"].get<std::string>();
    if (cli.output != OutputFormat::name || !by_machine.contains(node)) by_machine.emplace(node, row);
    if (row["state"] == Value("incomplete")) is_complete = false;
  }
  Array rows;
  for (auto& entry : by_machine) rows.push_back(std::move(entry.second));
  if (!plan.is_null()) report->set("plan", plan);
  print_list(cli, patch_list, report->set("packages", Value(std::move(rows))).set("complete", is_complete));
  if (is_complete) return 0;
  cli.terminal.err((*report)["status"] == Value("running")
                       ? "the list of packages is incomplete: the job is still running\n"
                       : "the list of packages is incomplete: part of the job's output is missing\n");
  return exit_partial;
}

Command patch_command() {
  return {
      .name = "patch",
      .purpose = "install operating system updates in batches, with apt or dnf",
      .run = &connected<patch_machines, false>,
      .options = {{.names = "--security", .purpose = "install only security updates"},
                  {.names = "--reboot", .purpose = "afterwards, reboot the machines that need it"},
                  {"--check", "COMMAND", "a shell command that must succeed afterwards; it runs as root"},
                  {"--batch", "N|N%", "patch this many machines at a time", "10%"},
                  {"--batch-wait", "DUR", "wait this long between batches of nodes (see --batch)"},
                  {"--max-failures", "N|N%", "skip the remaining nodes when more than N have failed", "0"},
                  {"--timeout", "DUR", "time limit for the installation on each machine", "1h"},
                  {"--reboot-timeout", "DUR", "time limit for each machine's reboot and check", "10m"},
                  {"--wait-offline", "DUR", "patch machines that are off when they return within this time"},
                  accept_option,
                  allow_outage_spelling,
                  keep_available_spelling,
                  ignore_services_option,
                  wait_jobs_option,
                  force_restart_option,
                  {.names = "--dry-run", .purpose = "print the batches and what each machine would install"},
                  detach_job_option},
      .option_sets = fleet_change_options,
      .examples = {"p2p_admin patch --label env=prod --security --dry-run",
                   "p2p_admin patch --label env=prod --reboot --check 'systemctl is-active nginx'",
                   "p2p_admin patch --node 'web-*' --yes -o csv > patched.csv"},
      .description =
          "Refreshes the package lists and installs the updates. It keeps edited configuration files, "
          "respects holds, and leaves p2p-admin itself to `upgrade`. The machines need the root socket. "
          "It also installs the packages that unattended-upgrades or dnf-automatic exclude, and names them.\n"
          "With -o json or -o csv, it prints a row for each package and a row with each machine's result, as "
          "`jobs show ID --packages` does.\n"
          "The job continues if you lose this terminal; reattach with `jobs attach`. Ctrl-C cancels it. "
          "Exits "
          "with status 0 if all selected machines succeeded, and with status 7 otherwise, also in a dry run.",
      .prints_list = true};
}

}  // namespace p2p

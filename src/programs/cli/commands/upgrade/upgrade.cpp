// upgrade: replaces p2p_admin itself on many machines, as a job; upgrade watch | rollback | finish.
#include <algorithm>

#include <fmt/format.h>

#include "base/secrets/digest.hpp"
#include "base/text/lower_case.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/commands/deploy/package_upload.hpp"
#include "cli/commands/jobs/job_following.hpp"
#include "cli/commands/jobs/job_summary.hpp"
#include "cli/commands/jobs/run.hpp"
#include "cli/commands/setup/package_file.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/output/cells.hpp"
#include "jobs/kinds/upgrade_command.hpp"

namespace p2p {
namespace {

/// `key`: the argument or option with the files.
Result<std::vector<LocalPackage>> read_packages(const Invocation& args, std::string_view key) {
  const bool is_new = key == "FILE";
  std::vector<LocalPackage> packages;
  for (const std::string& path : is_new ? args.all(key) : args.values_of(key)) {
    Result<std::string> bytes = read_file_or_stdin(path, small_package_bytes);
    if (!bytes) return fail(bytes.error());
    const Result<std::string_view> kind = package_file_kind(*bytes, path);
    if (!is_new && kind.value_or("") != "rpm")
      return fail(Errc::invalid_params, path + ": is not an rpm, and other packages need no --previous");
    if (!kind) return fail(kind.error());
    std::string hash = hex(as_text(sha256(*bytes)));
    const auto is_it = [&](const std::string& given) { return lower_case(given) == hash; };
    if (!args.values_of("sha256").empty() && std::ranges::none_of(args.values_of("sha256"), is_it))
      return fail(Errc::invalid_params,
                  path + ": its SHA-256 is " + hash + ", which --sha256 does not name; nothing was changed");
    if (std::ranges::count(packages, hash, &Package::hash) == 0)
      packages.push_back({{std::move(hash)}, *std::move(bytes)});
  }
  return packages;
}

Value hashes_of(const std::vector<LocalPackage>& packages) {
  Value hashes = Value::array();
  for (const LocalPackage& package : packages) hashes.push_back(package.hash);
  return hashes;
}

/// The jobs of `upgrade` and `upgrade rollback`, the newest first.
Result<Array> upgrade_jobs(CliContext& cli, P2PClient& client) {
  client.set_timeout(time_for_request);
  const Result<Value> document = client.get("/jobs?limit=1000");
  if (!document) return fail(document.error());
  warn_of_incomplete_job_list(cli, *document);
  Array jobs = (*document)["jobs"].as_array();
  std::erase_if(jobs, [](const Value& job) {
    const std::optional<UpgradeJob> upgrade = upgrade_in(string_or_empty(job["command"]));
    return !upgrade || (upgrade->action != "install" && upgrade->action != "rollback");
  });
  std::ranges::sort(jobs, std::greater(),
                    [](const Value& job) { return string_or_empty(job["started_at"]); });
  return jobs;
}

/// The request of an installation or a rollback.
Result<Value> rollout_body(const Invocation& args, Value upgrade) {
  using namespace std::chrono;
  const auto healthy_for = args.duration("healthy-for", minutes(1)),
             timeout = args.duration("timeout", minutes(5)), wait = args.duration("wait-offline", days(30));
  for (const auto* time : {&healthy_for, &timeout, &wait})
    if (!*time) return fail(time->error());
  if (*wait > days(90)) return fail(Errc::invalid_params, "--wait-offline: expected at most 90 days");
  upgrade.set("healthy_for_ms", healthy_for->count()).set("timeout_ms", timeout->count());
  Value body{{"upgrade", std::move(upgrade)},
             {"wait_offline_ms", std::chrono::ceil<std::chrono::seconds>(*wait).count() * 1000}};
  add_restart_options(args, body);
  if (args.has("batch")) body.set("batch", parse_amount(args.text("batch")));
  name_job(body, args.all("FILE"));
  return body;
}

/// Gets a plan that needs no upload, asks, and limits the request to the machines that were shown. Null if no node matches.
Result<Value> confirm_upgrade(const Invocation& args, CliContext& cli, NodeSession& session,
                              const std::string& what, Value& body, RiskConsent& consent) {
  session.client().set_timeout(time_for_request);
  if (auto known = check_selection(args, cli, session); !known) return fail(known.error());
  if (Value select = selectors_of(args); select.size() > 0) body.set("select", std::move(select));
  const Value request = Value(body).set("upgrade", Value(body["upgrade"]).set("check", false));
  Result<Value> plan = show_job_plan(cli, session.client(), request, {}, consent);
  if (!plan) return plan.error().code() == Errc::node_not_found ? Value() : plan;
  const std::vector<std::string> nodes = node_ids_in((*plan)["nodes"]);
  if (auto agreed = args.has("dry-run") ? Result<void>() : confirm_nodes(args, cli, session, what, nodes);
      !agreed)
    return fail(agreed.error());
  select_exactly(body, nodes);
  return plan;
}

Result<void> share_packages(CliContext& cli, P2PClient& client, const std::vector<LocalPackage>& packages,
                            const Value& plan) {
  const auto keep =
      std::chrono::seconds(plan["wait_offline_ms"].get<std::int64_t>() / 1000) + std::chrono::days(1);
  for (const LocalPackage& package : packages) {
    client.set_timeout(std::chrono::hours(1));
    if (auto uploaded = upload_package(cli, client, package); !uploaded) return uploaded;
    const Result<Value> shared = client.post(
        fmt::format("/packages/{}/share?seconds={}", package.hash, keep.count()), Value::object());
    if (!shared) return fail(shared.error());
  }
  return {};
}

Result<int> install_upgrade(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<std::vector<LocalPackage>> packages = read_packages(args, "FILE");
  if (!packages) return fail(packages.error());
  const Result<std::vector<LocalPackage>> previous = read_packages(args, "previous");
  if (!previous) return fail(previous.error());
  Result<Value> body =
      rollout_body(args, Value{{"packages", hashes_of(*packages)}, {"previous", hashes_of(*previous)}});
  RiskConsent consent(args, cli, session.client());
  const Result<Value> plan = body ? confirm_upgrade(args, cli, session, "upgrade", *body, consent) : body;
  if (!plan) return fail(plan.error());
  if (plan->is_null()) return report_no_match(args, cli);
  for (const std::vector<LocalPackage>* files : {&*packages, &*previous})
    if (auto shared = share_packages(cli, session.client(), *files, *plan); !shared)
      return fail(shared.error());
  const auto live = std::ranges::count_if((*plan)["nodes"].as_array(), [](const Value& node) {
    return node["offline"].is_null() && node["was_off"].is_null();
  });
  if (live > 0)
    cli.terminal.note(fmt::format("checking {}\n", quantity(static_cast<std::size_t>(live), "node")));
  return start_and_follow(args, cli, session, *body, {.shown_plan = *plan, .consent = &consent});
}

Result<int> check_something_was_rolled_back(const Invocation& args, P2PClient& client,
                                            const std::string& id) {
  client.set_timeout(time_for_request);
  const Result<Value> job = client.get(job_path(id));
  if (!job) return fail(job.error());
  if ((*job)["changed_count"].get<std::size_t>() > 0) return 0;
  const char* const hint =
      args.has("FILE") ? "FILE is the new package that you want to undo, not the old one"
                       : "they may have been rolled back already; p2p_admin nodes shows their versions";
  return fail(Errc::conflict,
              "nothing was rolled back, because no selected machine has these packages from an upgrade",
              Value{{"hint", hint}});
}

Result<int> roll_back_upgrade(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<std::vector<LocalPackage>> packages = read_packages(args, "FILE");
  if (!packages) return fail(packages.error());
  Result<Value> body = rollout_body(args, Value{{"action", "rollback"}, {"packages", hashes_of(*packages)}});
  RiskConsent consent(args, cli, session.client());
  const Result<Value> plan =
      body ? confirm_upgrade(args, cli, session, "upgrade rollback", *body, consent) : body;
  if (!plan) return fail(plan.error());
  if (plan->is_null()) return report_no_match(args, cli);
  std::string id;
  const auto post = [&](P2PClient& client, const Value& request) {
    Result<Value> job = post_job(client, request);
    if (!job) return job;
    id = string_or_empty((*job)["job_id"]);
    const Value& cancelled = (*job)["cancelled_jobs"];
    for (std::size_t i = 0; i < cancelled.size(); ++i)
      cli.terminal.err("cancelled the job " + cell_text(cancelled[i]) +
                       ", so that it upgrades no further machine\n");
    return job;
  };
  const Result<int> status = start_and_follow(args, cli, session, *body, {*plan, post, &consent});
  if (status != 0 || id.empty() || args.has("detach")) return status;
  return check_something_was_rolled_back(args, session.client(), id);
}

Result<int> finish_upgrade(const Invocation& args, CliContext& cli, NodeSession& session) {
  Value body{{"upgrade", Value{{"action", "finish"}}}};
  RiskConsent consent(args, cli, session.client());
  const Result<Value> plan = confirm_upgrade(args, cli, session, "upgrade finish", body, consent);
  if (!plan) return fail(plan.error());
  if (plan->is_null()) return report_no_match(args, cli);
  return start_and_follow(args, cli, session, body, {.shown_plan = *plan});
}

Result<int> watch_upgrade(const Invocation& args, CliContext& cli, NodeSession& session) {
  const Result<Array> jobs = upgrade_jobs(cli, session.client());
  if (!jobs) return fail(jobs.error());
  if (jobs->empty()) return fail(Errc::not_found, "no upgrade is among the jobs of the reachable nodes");
  const Result<Value> job = session.client().get(job_path(cell_text(jobs->front()["job_id"])));
  if (!job) return fail(job.error());
  cli.terminal.note(awaited_machines_text(*job));
  return follow_job(args, cli, session, *job, OnInterrupt::leave_job);
}

}  // namespace

Command upgrade_command() {
  const std::vector<Option> rollout_options{
      {"--batch", "N|N%",
       "after the first worker, the coordinators and the hubs, change this many nodes at a time", "10%"},
      {"--healthy-for", "DUR", "how long a node must be back in the cluster with its services running",
       "60s"},
      {"--timeout", "DUR",
       "how long a node has to get there, before its machine returns to the version it had", "5m"},
      {"--wait-offline", "DUR",
       "change machines that are off when they return within this time; 0 reports them as failed", "30d"},
      wait_jobs_option,
      force_restart_option,
      accept_option,
      allow_outage_spelling,
      {.names = "--keep-available",
       .purpose = "refuse a restart that interrupts a service's last ready copy"},
      ignore_services_option,
      plan_job_option,
      detach_job_option};
  std::vector<Option> options = rollout_options;
  options.push_back({.names = "--sha256",
                     .value = "HASH",
                     .purpose = "refuse a file that has another hash; repeatable",
                     .repeatable = true});
  options.push_back({.names = "--previous",
                     .value = "FILE",
                     .purpose = "the rpm that is installed now, for a rollback; needed once; repeatable",
                     .value_kind = ValueKind::file,
                     .repeatable = true});
  const Command watch{.name = "watch",
                      .purpose = "show the latest upgrade or rollback until it ends",
                      .run = &connected<watch_upgrade, false>,
                      .option_sets = request_options,
                      .examples = {"p2p_admin upgrade watch"}};
  const Command rollback{
      .name = "rollback",
      .purpose = "return to the version that the latest upgrade has replaced",
      .run = &connected<roll_back_upgrade, false>,
      .arguments = {{.name = "FILE",
                     .purpose = "the new package to undo, if its job is no longer stored",
                     .takes_rest = true,
                     .value_kind = ValueKind::file}},
      .options = rollout_options,
      .option_sets = fleet_change_options,
      .examples = {"p2p_admin upgrade rollback"},
      .description =
          "Cancels that upgrade if it is still running. Machines that it has not changed stay as they are."};
  const Command finish{
      .name = "finish",
      .purpose = "delete the earlier version that each machine keeps for a rollback",
      .run = &connected<finish_upgrade, false>,
      .options = {plan_job_option, detach_job_option},
      .option_sets = fleet_change_options,
      .examples = {"p2p_admin upgrade finish"},
      .description =
          "Also permits the newest state format. Once all coordinators do, they convert the stores of "
          "services. It works after an upgrade with apt or dnf too."};
  return {
      .name = "upgrade",
      .purpose = "upgrade p2p_admin on many machines (also: watch, rollback, finish)",
      .run = &connected<install_upgrade, false>,
      .arguments = {{.name = "FILE",
                     .purpose = "Debian packages, rpms and archives; each machine takes those that fit it",
                     .required = true,
                     .takes_rest = true,
                     .value_kind = ValueKind::file}},
      .options = std::move(options),
      .option_sets = fleet_change_options,
      .examples = {"p2p_admin upgrade p2p-admin_2.0.0_amd64.deb --batch 10%",
                   "p2p_admin upgrade p2p-admin*.deb --role worker --dry-run"},
      .subcommands = {watch, rollback, finish},
      .description =
          "Checks all machines first. Then upgrades one worker, each coordinator, each hub, and the "
          "others in batches. "
          "A machine on which the new version does not work returns to the old one by itself, and the "
          "rollout stops. "
          "The machines need the root socket.\n"
          "The rollout continues if you lose this terminal. Ctrl-C stops it; machines that have begun "
          "finish by "
          "themselves. Exits with status 0 if all selected machines run the new version, with status 7 if "
          "one "
          "has failed or is still off, and with status 1 if the check has refused the upgrade."};
}

}  // namespace p2p

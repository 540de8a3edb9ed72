// upgrade: replaces p2p_admin itself on many machines, as a job; upgrade watch | rollback | finish.
#include <algorithm>

#include <fmt/format.h>

#include "base/digest.hpp"
#include "base/lower_case.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/commands/deploy/package_upload.hpp"
#include "cli/commands/jobs/job_following.hpp"
#include "cli/commands/jobs/job_summary.hpp"
#include "cli/commands/jobs/run.hpp"
#include "cli/commands/upgrade/upgrade_plan.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/lists.hpp"
#include "fleet/broadcast.hpp"
#include "model/protocol_level.hpp"

namespace p2p {
namespace {

constexpr std::int64_t upgrade_level = 8;  // the protocol level from which a package has the upgrade program
constexpr std::chrono::hours longest_check{1};
// Besides --timeout: for the installation, the restarts and a rollback.
constexpr std::chrono::minutes time_to_restore{15};

/// `key`: the argument or option with the files.
Result<std::vector<Package>> read_packages(const Invocation& args, std::string_view key) {
  constexpr std::string_view deb = "!<arch>\ndebian-binary", rpm = "\xed\xab\xee\xdb", gzip = "\x1f\x8b";
  const bool is_new = key == "FILE";
  std::vector<Package> packages;
  for (const std::string& path : is_new ? args.all(key) : args.values_of(key)) {
    Result<std::string> bytes = read_file_or_stdin(path, max_package_bytes);
    if (!bytes) return fail(bytes.error());
    if (!is_new && !bytes->starts_with(rpm))
      return fail(Errc::invalid_params, path + ": is not an rpm, and other packages need no --previous");
    if (!bytes->starts_with(deb) && !bytes->starts_with(rpm) && !bytes->starts_with(gzip))
      return fail(Errc::invalid_params, path + ": is not a Debian package, an rpm or a .tar.gz archive");
    std::string hash = hex(as_text(sha256(*bytes)));
    const auto is_it = [&](const std::string& given) { return lower_case(given) == hash; };
    if (!args.values_of("sha256").empty() && std::ranges::none_of(args.values_of("sha256"), is_it))
      return fail(Errc::invalid_params,
                  path + ": its SHA-256 is " + hash + ", which --sha256 does not name; nothing was changed");
    if (std::ranges::count(packages, hash, &Package::hash) == 0)
      packages.push_back({std::move(hash), *std::move(bytes)});
  }
  return packages;
}

std::vector<std::string> hashes_of(const std::vector<Package>& packages) {
  std::vector<std::string> hashes;
  hashes.reserve(packages.size());
  for (const Package& package : packages) hashes.push_back(package.hash);
  return hashes;
}

std::vector<std::string> ids_in(const Array& nodes) {
  std::vector<std::string> ids;
  for (const Value& node : nodes) ids.push_back(cell_text(node["node_id"]));
  return ids;
}

/// The jobs of `upgrade` and `upgrade rollback`, the newest first.
Result<Array> upgrade_jobs(CliContext& cli, P2PClient& client) {
  client.set_timeout(time_for_request);
  const Result<Value> document = client.get("/jobs?limit=1000");
  if (!document) return fail(document.error());
  warn_of_incomplete_job_list(cli, *document);
  Array jobs = (*document)["jobs"].as_array();
  std::erase_if(jobs, [](const Value& job) {
    const std::string action = UpgradeCall::of_command(string_or_empty(job["command"])).action;
    return action != "install" && action != "rollback";
  });
  std::ranges::sort(jobs, std::greater(),
                    [](const Value& job) { return string_or_empty(job["started_at"]); });
  return jobs;
}

/// One run of `upgrade`, `upgrade rollback` or `upgrade finish`.
class FleetUpgrade {
 public:
  FleetUpgrade(const Invocation& args, CliContext& cli, NodeSession& session)
      : args_(args), cli_(cli), session_(session), client_(session.client()) {}

  Result<int> install() {
    const Result<std::vector<Package>> packages = read_packages(args_, "FILE");
    if (!packages) return fail(packages.error());
    const Result<std::vector<Package>> previous = read_packages(args_, "previous");
    if (!previous) return fail(previous.error());
    if (auto read = read_times(); !read) return fail(read.error());
    if (auto chosen = choose_machines(); !chosen) return fail(chosen.error());
    if (nodes_.empty()) return report_no_match(args_, cli_);
    call_.hashes = hashes_of(*packages);
    if (auto idle = refuse_during_rollout(); !idle) return fail(idle.error());
    if (auto agreed = ask("upgrade"); !agreed) return fail(agreed.error());
    call_.previous = hashes_of(*previous);
    for (const std::vector<Package>* files : {&*packages, &*previous})
      for (const Package& package : *files)
        if (auto shared = share(package); !shared) return fail(shared.error());
    const Result<std::vector<std::string>> outdated = check_machines();
    if (!outdated) return fail(outdated.error());
    return roll_out("install", *outdated);
  }

  Result<int> roll_back() {
    const Result<std::vector<Package>> packages = read_packages(args_, "FILE");
    if (!packages) return fail(packages.error());
    if (auto read = read_times(); !read) return fail(read.error());
    if (auto chosen = choose_machines(); !chosen) return fail(chosen.error());
    if (nodes_.empty()) return report_no_match(args_, cli_);
    const Result<Array> jobs = upgrade_jobs(cli_, client_);
    if (!jobs) return fail(jobs.error());
    call_.hashes = hashes_of(*packages);
    std::vector<std::string> unfinished;  // they would install the packages again
    for (const Value& job : *jobs) {
      const UpgradeCall call = UpgradeCall::of_command(string_or_empty(job["command"]));
      if (call.action != "install") continue;
      if (call_.hashes.empty()) call_.hashes = call.hashes;
      if (job["status"] == Value("running") &&
          std::ranges::find_first_of(call.hashes, call_.hashes) != call.hashes.end())
        unfinished.push_back(cell_text(job["job_id"]));
    }
    if (call_.hashes.empty())
      return fail(Errc::not_found, "no upgrade is among the jobs of the reachable nodes",
                  Value{{"hint", "name the new package to undo: p2p_admin upgrade rollback FILE"}});
    if (auto agreed = ask("upgrade rollback"); !agreed) return fail(agreed.error());
    for (const std::string& job : args_.has("dry-run") ? std::vector<std::string>() : unfinished) {
      client_.set_timeout(time_for_request);
      if (const Result<Value> cancelled = client_.remove(job_path(job)); !cancelled)
        return fail(cancelled.error());
      cli_.terminal.err("cancelled the job " + job + ", so that it upgrades no further machine\n");
    }
    const Result<int> status = roll_out("rollback", {});
    if (status != 0 || args_.has("dry-run") || args_.has("detach")) return status;
    return check_something_was_rolled_back();
  }

  Result<int> finish() {
    if (auto chosen = select_nodes_of_args(); !chosen) return fail(chosen.error());
    if (nodes_.empty()) return report_no_match(args_, cli_);
    if (auto idle = refuse_during_rollout(); !idle) return fail(idle.error());
    if (auto agreed = ask("upgrade finish"); !agreed) return fail(agreed.error());
    return start_and_follow(args_, cli_, session_, job_for("finish", nodes_));
  }

 private:
  Result<int> check_something_was_rolled_back() {
    const Result<Array> jobs = upgrade_jobs(cli_, client_);
    if (!jobs) return fail(jobs.error());
    if (jobs->empty()) return 0;
    const Result<Value> job = client_.get(job_path(cell_text(jobs->front()["job_id"])));
    if (!job) return fail(job.error());
    for (const Value& node : (*job)["nodes"].as_array())
      if (string_or_empty(node["last_line"]).starts_with("runs "))
        return 0;  // see packaging/upgrade/attempt.py
    const char* const hint =
        args_.has("FILE") ? "FILE is the new package that you want to undo, not the old one"
                          : "they may have been rolled back already; p2p_admin nodes shows their versions";
    return fail(Errc::conflict,
                "nothing was rolled back, because no selected machine has these packages from an upgrade",
                Value{{"hint", hint}});
  }

  Result<void> read_times() {
    using namespace std::chrono;
    const auto healthy_for = args_.duration("healthy-for", minutes(1)),
               timeout = args_.duration("timeout", minutes(5)),
               wait = args_.duration("wait-offline", days(30));
    for (const auto* time : {&healthy_for, &timeout, &wait})
      if (!*time) return fail(time->error());
    if (*wait > days(90)) return fail(Errc::invalid_params, "--wait-offline: expected at most 90 days");
    wait_offline_ = std::chrono::ceil<std::chrono::seconds>(*wait);
    call_.healthy_for = std::chrono::ceil<std::chrono::seconds>(*healthy_for);
    call_.timeout = std::chrono::ceil<std::chrono::seconds>(*timeout);
    call_.keep = wait_offline_ + days(1);
    return {};
  }

  Result<Array> fetch_nodes(const QueryBuilder& query) {
    client_.set_timeout(time_for_request);
    const Result<Value> rows = fetch_list(client_, query, node_list);
    if (!rows) return fail(rows.error());
    Array nodes = (*rows)["nodes"].as_array();
    std::erase_if(nodes, [](const Value& row) { return is_off(row) && row["in_inventory"] == Value(false); });
    return nodes;
  }

  Result<void> select_nodes_of_args() {
    client_.set_timeout(time_for_request);
    if (auto known = check_selection(args_, cli_, session_); !known) return known;
    QueryBuilder query("/cluster/nodes");
    add_selectors(args_, query);
    Result<Array> nodes = fetch_nodes(query);
    if (!nodes) return fail(nodes.error());
    nodes_ = *std::move(nodes);
    Array older;
    std::ranges::copy_if(nodes_, std::back_inserter(older), [](const Value& row) {
      return !is_off(row) && protocol_level_of(row) < upgrade_level;
    });
    if (older.empty()) return {};
    return fail(
        Errc::conflict,
        names_text(ids_in(older), all_names) + ": the release there has no `upgrade`; nothing was changed",
        Value{{"hint",
               "install the package there by hand once, or leave those nodes out with --node '!NAME'"}});
  }

  /// A restart must not cost the coordinators their majority.
  Result<void> choose_machines() {
    if (auto chosen = select_nodes_of_args(); !chosen) return chosen;
    const Result<Array> all = fetch_nodes(QueryBuilder("/cluster/nodes"));
    if (!all) return fail(all.error());
    const Result<Value> hubs = client_.get("/cluster/hubs");
    if (!hubs) return fail(hubs.error());
    const std::vector<std::string> hub_ids = ids_in((*hubs)["hubs"].as_array());
    Array running_coordinators, stopped_coordinators;
    for (const Value& row : *all) {
      const bool is_coordinator = row["role"] == Value("coordinator");
      if (is_coordinator && is_off(row)) stopped_coordinators.push_back(row);
      if (is_coordinator && !is_off(row)) running_coordinators.push_back(row);
      if (is_coordinator || std::ranges::count(hub_ids, cell_text(row["node_id"])) > 0)
        central_.push_back(row);
    }
    const auto restarts_coordinator = [&](const Value& row) {
      return shares_machine(row, running_coordinators);
    };
    if (stopped_coordinators.empty() || std::ranges::none_of(nodes_, restarts_coordinator)) return {};
    return fail(
        Errc::conflict,
        "the coordinator " + cell_text(stopped_coordinators.front()["node_id"]) +
            " is off, so no other one may restart; nothing was changed",
        Value{{"hint", "start or remove it, or select only nodes on machines without a coordinator"}});
  }

  Result<void> refuse_during_rollout() {
    const Result<Array> jobs = upgrade_jobs(cli_, client_);
    if (!jobs) return fail(jobs.error());
    for (const Value& job : *jobs) {
      const std::string id = cell_text(job["job_id"]);
      const UpgradeCall call = UpgradeCall::of_command(string_or_empty(job["command"]));
      if (job["status"] == Value("running") && call.action == "rollback" &&
          std::ranges::find_first_of(call.hashes, call_.hashes) != call.hashes.end())
        return fail(Errc::conflict,
                    "the job " + id + " is still rolling these packages back, and would undo this upgrade",
                    Value{{"hint", "p2p_admin jobs cancel " + id}});
      std::int64_t left = job["total_count"].get<std::int64_t>();
      for (const char* count : {"success_count", "failed_count", "offline_count"})
        left -= job[count].get<std::int64_t>(0);
      if (job["status"] == Value("running") && left > 0)
        return fail(Errc::conflict, "the job " + id + " is still upgrading machines",
                    Value{{"hint", "p2p_admin upgrade watch"}});
    }
    return {};
  }

  Result<void> ask(const std::string& what) {
    if (args_.has("yes") || args_.has("dry-run")) return {};
    return confirm_nodes(args_, cli_, session_, what, ids_in(nodes_));
  }

  Result<void> share(const Package& package) {
    client_.set_timeout(longest_check);
    if (auto uploaded = upload_package(cli_, client_, package); !uploaded) return uploaded;
    const Result<Value> shared = client_.post(
        fmt::format("/packages/{}/share?seconds={}", package.hash, call_.keep.count()), Value::object());
    return shared ? Result<void>() : fail(shared.error());
  }

  Value job_for(std::string action, const Array& nodes) {
    call_.action = std::move(action);
    Value body{{"command", call_.command()}, {"as", "root"}};
    select_exactly(body, ids_in(nodes));
    return body;
  }

  /// Returns the machines that have something to install. Those that are off check themselves when they return.
  Result<std::vector<std::string>> check_machines() {
    Array live = nodes_;
    std::erase_if(live, [](const Value& row) { return is_off(row); });
    std::vector<std::string> outdated;
    if (live.empty()) return outdated;
    cli_.terminal.note(fmt::format("checking {}\n", quantity(live.size(), "node")));
    Result<Value> job = post_job(client_, job_for("check", live));
    client_.set_timeout(longest_check + time_for_request);
    if (job) job = await_job(client_, cell_text((*job)["job_id"]), longest_check);
    if (!job) return fail(job.error());
    if ((*job)["status"] != Value("done"))
      return fail(
          Errc::conflict, "no machine was changed, because the check has failed: " + job_summary_text(*job),
          Value{{"hint",
                 "check the package files, fix those machines, or leave them out with --node '!NAME'"}});
    for (const Value& node : (*job)["nodes"].as_array())
      if (!string_or_empty(node["last_line"]).empty()) outdated.push_back(cell_text(node["node_id"]));
    return outdated;
  }

  Result<int> roll_out(std::string action, const std::vector<std::string>& canaries) {
    client_.set_timeout(time_for_request);
    const std::chrono::milliseconds time_to_return = 2 * call_.timeout + time_to_restore;
    Value body = job_for(std::move(action), nodes_);
    body.set("first", nodes_to_go_first(nodes_, central_, canaries))
        .set("batch", parse_amount(args_.text("batch", "10%")))
        .set("max_failures", 0)
        .set("time_to_return_ms", time_to_return.count());
    if (wait_offline_.count() > 0) body.set("wait_offline_ms", wait_offline_.count() * 1000);
    return start_and_follow(args_, cli_, session_, body);
  }

  const Invocation& args_;
  CliContext& cli_;
  NodeSession& session_;
  P2PClient& client_;
  UpgradeCall call_;
  std::chrono::seconds wait_offline_{};
  Array nodes_;    // the rows of the selected ones
  Array central_;  // the rows of all coordinators and hubs
};

template <Result<int> (FleetUpgrade::*Action)()>
Result<int> run_upgrade(const Invocation& args, CliContext& cli, NodeSession& session) {
  return (FleetUpgrade(args, cli, session).*Action)();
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
      .run = &connected<run_upgrade<&FleetUpgrade::roll_back>, false>,
      .arguments = {{.name = "FILE",
                     .purpose = "the new package to undo, if its job is no longer stored",
                     .takes_rest = true,
                     .value_kind = ValueKind::file}},
      .options = rollout_options,
      .option_sets = fleet_change_options,
      .examples = {"p2p_admin upgrade rollback"},
      .description =
          "Cancels that upgrade if it is still running. Machines that it has not changed stay as they are."};
  const Command finish{.name = "finish",
                       .purpose = "delete the earlier version that each machine keeps for a rollback",
                       .run = &connected<run_upgrade<&FleetUpgrade::finish>, false>,
                       .options = {plan_job_option, detach_job_option},
                       .option_sets = fleet_change_options,
                       .examples = {"p2p_admin upgrade finish"}};
  return {
      .name = "upgrade",
      .purpose = "upgrade p2p_admin on many machines (also: watch, rollback, finish)",
      .run = &connected<run_upgrade<&FleetUpgrade::install>, false>,
      .arguments = {{.name = "FILE",
                     .purpose = "Debian packages, rpms and archives; each machine takes those that fit it",
                     .required = true,
                     .takes_rest = true,
                     .value_kind = ValueKind::file}},
      .options = std::move(options),
      .option_sets = fleet_change_options,
      .examples = {"p2p_admin upgrade p2p-admin_1.3.0_amd64.deb --batch 10%",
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

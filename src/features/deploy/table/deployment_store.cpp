#include "deploy/table/deployment_store.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <utility>

#include <fmt/format.h>
#include <sys/stat.h>

#include "base/secrets/digest.hpp"
#include "deploy/cluster_files.hpp"
#include "deploy/data/data_record.hpp"
#include "deploy/reports/node_reports.hpp"
#include "deploy/table/recent_deployments.hpp"
#include "fleet/format_permit.hpp"
#include "state/cluster_keys.hpp"
#include "state/generation.hpp"

namespace p2p {
namespace {

constexpr TableSpec deployments_spec{
    .format = {.name = "deployments", .prefix = "deployments\n", .max_bytes = DeploymentTable::max_bytes},
    .path = report_route.pattern,
    .tag = deployments_tag,
    .logger = "Deploy",
    .sends_notices = false,  // each request for a report carries the version
    .retry_pause = std::chrono::seconds(10)};

/// A short hash that is the same for all nodes that share this services folder, and differs for all others.
std::string folder_mark(const std::string& services_dir) {
  std::string boot;
  std::getline(std::ifstream("/proc/sys/kernel/random/boot_id"), boot);
  struct stat facts{};
  const std::string place = ::stat(services_dir.c_str(), &facts) == 0
                                ? fmt::format("{}:{}", facts.st_dev, facts.st_ino)
                                : std::filesystem::absolute(services_dir).lexically_normal().native();
  return hex(as_text(sha256(boot + place))).substr(0, 8);
}

}  // namespace

DeploymentStore::DeploymentStore(DeployContext& node)
    : node_(node),
      folder_(folder_mark(node.config.services_dir)),
      store_(node.state, deployments_file.file_name(), deployments_spec.format, node.leadership.signer(),
             "the table of deployments is full; remove a deployment that you no longer need with p2p_admin "
             "deploy rm SERVICE"),
      table_(node.peers, node.leadership, node.log, deployments_spec, store_) {
  store_.writes().use(node.loop);
  table_.set_tag_suffix(folder_);
}

void DeploymentStore::start(Changed changed) {
  changed_ = std::move(changed);
  table_.on_change([this](bool) { table_changed(); });
  share_table();
}

void DeploymentStore::share_table() {
  const std::string name(deployments_file.name);
  constexpr std::uint64_t versions_to_skip = 1000;  // more than a writer that was cut off has made
  const auto read = [this] {
    refresh();
    return std::string(store_.document());
  };
  const auto apply = [this](std::string_view text) { return table_.adopt(text); };
  const auto reissue = [this] {
    // After `recover`, the lost majority may have made placements that this table does not have.
    if (highest_epoch_ > 0 && was_shared_ && !node_.leadership.store().is_shared()) ++highest_epoch_;
    return commit([](DeploymentTable& table) {
      table.version += versions_to_skip;
      return Result<void>();
    });
  };
  store_.share(node_.leadership, node_.clock, name);
  node_.leadership.store().add(name, {read, apply, reissue});
}

bool DeploymentStore::refresh() {
  const Result<bool> newer = store_.refresh();
  if (!newer && std::exchange(problem_, newer.error().message()) != newer.error().message())
    node_.log.error("Deploy", "{}; no service is deployed from this file until it is fixed or removed",
                    problem_);
  if (store_.lacks_signature()) save([](DeploymentTable&) { return Result<void>(); });
  if (!newer.value_or(false)) return false;
  problem_.clear();
  table_.changed(true);
  return true;
}

void DeploymentStore::table_changed() {
  const DeploymentTable& table = table_.snapshot();
  const DeploymentTable before = std::exchange(applied_, table);
  highest_epoch_ = std::max(highest_epoch_, table.last_epoch);
  stalled_.clear();
  watch_failovers();
  changed_(before);
}

void DeploymentStore::save(const Edit& edit, Job then) {
  table_.commit_later(with_epochs(edit), [this, then = std::move(then)](const Result<void>& saved) mutable {
    // After these errors, the next tick or the next writer tries again.
    if (!saved && (is_store_error(saved.error()) || saved.error().code() == Errc::conflict)) return;
    const std::string why = saved ? "" : saved.error().message() + "; rollouts wait until it can be written";
    if (std::exchange(stalled_, why) != why && !saved) node_.log.error("Deploy", "{}", why);
    if (saved) then();
  });
}

DeploymentStore::Edit DeploymentStore::with_epochs(Edit edit) {
  return [this, edit = std::move(edit)](DeploymentTable& table) {
    table.has_options = true;
    const DeploymentTable before = table;
    Result<void> edited = edit(table);
    if (edited) failovers_.carry_over(before, table, node_.clock.now());
    if (edited) table.assign_epochs(highest_epoch_, node_.clock.wall());
    for (Deployment& deployment : table.deployments)
      if (const Deployment* const earlier =
              deployment.data_nodes.empty() ? nullptr : before.find(deployment.service))
        note_data_left(*earlier, deployment);
    if (edited) record_outcomes(before, store_.document().size(), table, node_.clock.wall());
    return edited;
  };
}

Result<void> DeploymentStore::raise_format() {
  Result<void> raised = has_raised_format_ ? Result<void>() : raise_format_for_copies(node_.state);
  has_raised_format_ = raised.has_value();
  return raised;
}

void DeploymentStore::maintain() {
  was_shared_ = node_.leadership.store().is_shared();
  const DeploymentTable& table = table_.snapshot();
  if (table.last_epoch > 0 && node_.leadership.signer().may_sign() && !has_raised_format_)
    format_writes_.replace([&state = node_.state] { return raise_format_for_copies(state); },
                           [this](const Result<void>& raised) {
                             has_raised_format_ = raised.has_value();
                             if (!raised) stalled_ = raised.error().message();
                           });
  if (watch_failovers() && !store_.writes().is_busy())
    save([](DeploymentTable&) { return Result<void>(); });  // the next tick tries again
}

bool DeploymentStore::watch_failovers() {
  const DeploymentTable& table = table_.snapshot();
  if (!has_failover_format_ && node_.leadership.signer().may_sign() &&
      std::ranges::any_of(table.deployments, &Deployment::has_short_failover))
    format_writes_.replace([&state = node_.state] { return raise_format_for_databases(state); },
                           [this](const Result<void>& raised) {
                             has_failover_format_ = raised.has_value();
                             if (!raised) stalled_ = raised.error().message();
                           });
  const std::string_view term = node_.leadership.store().term();
  if (std::exchange(failover_term_, term) != term || !node_.leadership.is_leader()) failovers_ = {};
  return failovers_.observe(table, node_.clock.now());
}

void DeploymentStore::repair() { renew_epochs_after_recovery(); }

/// Epochs are at least the time at which they were given, so a recovery can outrank placements that it has lost.
///
///  1. A backup has the copy on web-1. Later the copy moves to web-2, with a higher epoch.
///  2. The coordinator is restored, and its table names web-1 again.
///  3. All placements get epochs above the time of the recovery, and so above that of web-2.
void DeploymentStore::renew_epochs_after_recovery() {
  if (node_.leadership.store().is_shared()) return;
  const std::uint64_t recovered_ms = read_generation(node_.state).value_or(0) / 1000;
  if (table_.snapshot().last_epoch >= recovered_ms) return;
  highest_epoch_ = std::max(highest_epoch_, recovered_ms);
  save([](DeploymentTable&) { return Result<void>(); });  // the next tick tries again
}

std::string DeploymentStore::unstored_problem() const {
  const std::string& why = table_.unstored().why;
  return why.empty() ? why : why + "; the services deployed on the node are unchanged";
}

void DeploymentStore::add_problems(std::vector<FeatureProblem>& all) const {
  for (const SkippedEntry& row : skipped_entries(table_.snapshot())) {
    all.push_back(row.problem("deployment"));
    all.back().id.scope.service = row.name;
    // Unlike other entries, a deployment cannot be set again.
    all.back().reason = table_.snapshot().check_readable(row.name).error().message();
  }
  for (const std::string& problem : {unstored_problem(), stalled_})
    if (!problem.empty()) all.push_back(make_problem(ProblemCode::deployments_not_saved, {problem}));
}

}  // namespace p2p

#include "deploy/machine/local_services.hpp"

#include <algorithm>
#include <ranges>

#include "deploy/changes/owner_checks.hpp"
#include "framework/service_registry.hpp"
#include "hosting/service_loader.hpp"

namespace p2p {
namespace {

constexpr const char* no_longer_placed = "its copy is no longer placed on this node";

/// A running rollout reports such a failure itself, and so does the leader if it leaves a copy missing.
bool lacks_deployed_version(const Deployment& deployment, const ServiceReport& report) {
  if (deployment.is_rolling() || (deployment.copies && report.package.empty())) return false;
  return report.state == ServiceState::failed && !report.wanted.empty() && report.package != report.wanted;
}

Renewal renewal_on(const Deployment& deployment, const std::string& node, const Wanted& wanted) {
  const Rollout& rollout = deployment.rollout;
  if (wanted.kind == Wanted::Kind::as_it_is) return Renewal::none;
  // A rollback of unchanged files has stopped before this node, so its copy stays under its own account.
  if (rollout.package == deployment.package && std::ranges::count(rollout.kept_nodes, node) > 0)
    return Renewal::succeeded;
  if (rollout.is_rolling_back || rollout.status == RolloutStatus::rolled_back) return Renewal::undone;
  if (rollout.status == RolloutStatus::done) return Renewal::succeeded;
  return rollout.renews_account && deployment.is_rolling() && rollout.has_reached(node) ? Renewal::begun
                                                                                        : Renewal::none;
}

}  // namespace

void LocalServices::keep() {
  keep_if([](const Deployment&) { return true; });
  // These stay as they are, but the keeper has to know them for its reports.
  std::vector<ServiceKeeper::Order> inherited;
  for (const std::string& service : keeper_.inherited(table_.snapshot()))
    inherited.push_back({.service = service, .wanted = {Wanted::Kind::as_it_is}});
  keeper_.keep(inherited);
}

void LocalServices::keep_changed(const DeploymentTable& before) {
  const auto is_at_rest = [](const Deployment& each) {
    return !each.is_rolling() && !each.rollout.is_on_trial && !each.copies && each.stateful_packages.empty();
  };
  keep_if([&](const Deployment& now) {
    const Deployment* const old = before.find(now.service);
    return old == nullptr || !is_at_rest(*old) || !is_at_rest(now) || old->at != now.at ||
           old->package != now.package;
  });
}

void LocalServices::keep_if(const std::function<bool(const Deployment&)>& is_due) {
  if (const auto& rows = table_.snapshot().deployments; rows.empty() && rows.skipped.empty()) return;
  const ClusterViewPtr view = node_.peers.members();
  const ClusterMember* const self = view->find(node_.facts.node_id);
  if (self == nullptr) return;
  const NodeRow row = node_.view.row_of(*self);
  const NodeRows neighbours = fleet_.neighbours_of(*self);
  std::vector<ServiceKeeper::Order> orders;
  for (const Deployment& deployment : table_.snapshot().deployments | std::views::filter(is_due)) {
    const Wanted wanted = confined(deployment, wanted_on(deployment, row, neighbours));
    orders.push_back({.service = deployment.service,
                      .wanted = wanted,
                      .may_replace = deployment.may_replace(node_.facts.node_id),
                      .is_watched = deployment.is_rolling() || deployment.rollout.is_on_trial,
                      .is_deploying = deployment.rollout.is_on_trial ||
                                      (deployment.is_rolling() && !deployment.rollout.is_rolling_back &&
                                       deployment.rollout.has_reached(node_.facts.node_id)),
                      .attempt = deployment.at,
                      .epoch = !deployment.is_exclusive() && deployment.epochs.contains(self->id)
                                   ? deployment.epochs.at(self->id)
                                   : 0,
                      .is_program = !deployment.live_programs().empty(),
                      .renewal = renewal_on(deployment, node_.facts.node_id, wanted),
                      .is_unconfirmed = boot_.is_asking()});
  }
  // These stay as they are, but the keeper has to know them for its reports.
  for (const SkippedEntry& skipped : skipped_entries(table_.snapshot())) {
    std::erase_if(orders, [&](const ServiceKeeper::Order& order) { return order.service == skipped.name; });
    orders.push_back({.service = skipped.name, .wanted = {Wanted::Kind::as_it_is}});
  }
  keeper_.keep(orders);
  for (const ServiceKeeper::Order& order : orders)
    if (const Deployment* const deployment = table_.snapshot().find(order.service)) {
      end_disabling(*deployment, order.wanted);
      stop_if_replaced(*deployment, order.wanted);
    }
}

Wanted LocalServices::confined(const Deployment& deployment, Wanted wanted) {
  const Result<void> done = confine_owners_version(node_, deployment, wanted.package);
  if (done) {
    unconfined_.erase(deployment.service);
    return wanted;
  }
  unconfined_[deployment.service] = done.error().message();
  return {Wanted::Kind::as_it_is};
}

/// `service disable` does not outlast a copy that moves with its data:
///
///  1. The copy on db-1 is disabled for its last backup, which is restored on db-2. That moves the copy.
///  2. db-1 shows it as placed elsewhere. It enables the service only once the folder is removed, so nothing starts.
///  3. Later the copy is moved back, which stops it on db-2. It must then start on db-1.
void LocalServices::end_disabling(const Deployment& deployment, const Wanted& wanted) {
  const std::string& name = deployment.service;
  const bool may_have_moved =
      deployment.is_stateful() || std::ranges::count(deployment.data_given_up_on, node_.facts.node_id) > 0;
  if (!may_have_moved || !node_.loader.is_disabled(name)) {
    left_disabled_.erase(name);
    return;
  }
  const bool is_elsewhere = wanted.kind == Wanted::Kind::nothing;
  if (is_elsewhere && keeper_.has_installed(name)) {
    if (left_disabled_.insert(name).second) node_.loader.stand_by(name, no_longer_placed);
    return;
  }
  // The node may have restarted since the removal. A folder that was put there by hand stays disabled.
  const bool is_gone =
      is_elsewhere && node_.loader.first_scan_done() && node_.services.find_folder(name) == nullptr;
  if (!is_gone && !left_disabled_.contains(name)) return;
  // A failure is retried at the next tick.
  if (node_.loader.enable(name)) left_disabled_.erase(name);
}

/// Removing the folder takes ten seconds, in which a replaced copy would accept calls without having a store.
void LocalServices::stop_if_replaced(const Deployment& deployment, const Wanted& wanted) {
  const std::string& name = deployment.service;
  const ServiceSlot* const slot = node_.services.find_folder(name);
  if (slot == nullptr) stopped_.erase(name);
  if (slot == nullptr || keeper_.report(name).package.empty()) return;
  const bool is_program = slot->running != nullptr && slot->running->settings().process.program &&
                          !slot->running->settings().exclusive;
  // The loss of its lease stops an exclusive version, but not the version before a deployment that turns `exclusive` on.
  const bool needs_no_lease =
      !deployment.is_exclusive() || (slot->running != nullptr ? !slot->running->settings().exclusive
                                                              : slot->lease == ServiceSlot::Lease::elsewhere);
  const bool is_moving_away = deployment.move_of(node_.facts.node_id) == CopyMove::stopping;
  const bool is_replaced =
      is_moving_away || (wanted.kind == Wanted::Kind::nothing && needs_no_lease &&
                         (deployment.copies || is_program || !deployment.data_nodes.empty() ||
                          deployment.is_stateful() || stopped_.contains(name)));
  if (!is_replaced && stopped_.erase(name) > 0) node_.loader.force_load(name);
  if (!is_replaced || slot->status != ServiceStatus::running || !slot->is_idle() ||
      node_.loader.is_busy(name))
    return;
  stopped_.insert(name);
  node_.loader.stand_by(name, no_longer_placed);
  // An exclusive service that merely stands by is started again while it is placed here.
  if (deployment.is_exclusive() && is_moving_away)
    node_.services.disable(name, no_longer_placed, ServiceSlot::Lease::awaited);
}

void LocalServices::add_problems(std::vector<FeatureProblem>& all) const {
  for (const std::string& folder : node_.loader.inherited_services())
    all.push_back(make_problem(ProblemCode::account_inherited, {folder}));
  if (node_.loader.misses_launcher()) all.push_back(make_problem(ProblemCode::launcher_off, {}));
  for (const Deployment& deployment : table_.snapshot().deployments) {
    const ServiceReport report = keeper_.report(deployment.service);
    if (report.readiness() == Readiness::lacks_store)
      all.push_back(make_problem(ProblemCode::store_unreachable,
                                 {deployment.service, node_.facts.node_id, report.unready_reason()}));
    if (!report.edits.empty())
      all.push_back(make_problem(ProblemCode::deployed_files_edited, {deployment.service, report.edits}));
    if (const auto error = unconfined_.find(deployment.service); error != unconfined_.end())
      all.push_back(make_problem(ProblemCode::deployed_version_missing, {deployment.service, error->second}));
    else if (lacks_deployed_version(deployment, report))
      all.push_back(make_problem(ProblemCode::deployed_version_missing, {deployment.service, report.error}));
  }
}

}  // namespace p2p

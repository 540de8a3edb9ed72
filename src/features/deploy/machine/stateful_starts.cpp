#include "deploy/machine/stateful_starts.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "hosting/service_actions.hpp"
#include "hosting/service_loader.hpp"
#include "model/problems/unconfirmed_copy.hpp"

namespace p2p {
namespace {

/// A node that has just started needs a moment to find the others. After it, the start fails and is retried.
constexpr std::chrono::seconds longest_confirmation_wait{20}, longest_coordinator_search{5};
constexpr std::chrono::milliseconds confirmation_poll{200};
/// Some commands, such as `deploy rm`, end before the stop that they cause.
constexpr std::chrono::minutes kill_is_listed_for{10};

}  // namespace

StatefulStarts::StatefulStarts(DeployContext& node, DeploymentStore& table, TableConfirmation& confirmation,
                               const FleetView& fleet, const ServiceKeeper& keeper)
    : node_(node), table_(table), confirmation_(confirmation), fleet_(fleet), keeper_(keeper) {
  node.services.admit_stateful = [this, alive = std::weak_ptr(alive_)](const std::string& folder,
                                                                       LiveService::Admitted done) {
    if (alive.expired()) return;
    node_.loop.post([this, alive, folder, respond = std::move(done)] {
      if (!alive.expired()) admit(folder, node_.clock.now(), respond);
    });
  };
  node.actions.on_admin_restart = [this, alive = std::weak_ptr(alive_)](const std::string& folder) {
    if (!alive.expired()) confirm_by_hand(folder);
  };
}

void StatefulStarts::tick() {
  bool has_stateful = false;
  for (const Deployment& deployment : table_.snapshot().deployments) {
    const ServiceSlot* const slot =
        deployment.is_stateful() ? node_.services.find_folder(deployment.service) : nullptr;
    has_stateful = has_stateful || slot != nullptr;
    if (slot != nullptr && slot->running != nullptr) have_run_.insert(deployment.service);
  }
  if (has_stateful || !refused_.empty()) confirmation_.ask();
  retry_refused();
}

// ---------------------------------------------------------------- one start

void StatefulStarts::admit(const std::string& folder, Instant since, const LiveService::Admitted& done) {
  table_.refresh();
  // The cluster has no record of a manual copy. The keeper alone cannot tell one: a deployed copy may start before it has learned
  // of the installation, and may be retried just after the removal.
  const Deployment* const deployment = table_.snapshot().find(folder);
  const bool is_in_table =
      deployment != nullptr && (deployment->is_stateful() || deployment->had_data_on(node_.facts.node_id));
  if (!is_in_table && !keeper_.has_installed(folder)) return done({});
  confirmation_.ask();
  const Obstacle obstacle = obstacle_by_table(folder);
  if (obstacle == Obstacle::empty) return look_for_data(folder, done);
  if (obstacle == Obstacle::unconfirmed && is_worth_waiting(folder, since)) {
    node_.loop.post_at(node_.clock.now() + confirmation_poll,
                       [this, alive = std::weak_ptr(alive_), folder, since, done] {
                         if (!alive.expired()) admit(folder, since, done);
                       });
    return;
  }
  if (obstacle == Obstacle::none) {
    refused_.erase(folder);
    return done({});
  }
  refused_[folder] = obstacle;
  done(obstacle == Obstacle::elsewhere
           ? "it is stateful, and its copy is no longer placed on this node"
           : fmt::format("it is stateful, and {}; it starts when one responds, see `p2p_admin coordinators`",
                         unconfirmed_copy_reason));
}

/// The node is not ready while a start waits, and `status` shows the reason only after it. A refused copy loses no time,
/// since `retry_refused` starts it as soon as it is confirmed.
bool StatefulStarts::is_worth_waiting(const std::string& folder, Instant since) const {
  if (refused_.contains(folder)) return false;
  const ClusterViewPtr view = node_.peers.members();
  const bool knows_coordinator = std::ranges::any_of(view->members(), [](const ClusterMember& member) {
    return member.role() == "coordinator" && member.is_living();
  });
  const Instant now = node_.clock.now();
  return knows_coordinator ? now - since < longest_confirmation_wait
                           : now - node_.facts.started < longest_coordinator_search;
}

/// An administrator may know what no coordinator can tell:
///
///  1. The only coordinator is lost for hours. db-1 boots, and refuses to start its copy.
///  2. An administrator knows that the copy was not moved, and runs `service restart` there. The copy starts.
///  3. If a coordinator later says that it was moved, it is stopped like any other former copy.
void StatefulStarts::confirm_by_hand(const std::string& folder) {
  const auto refused = refused_.find(folder);
  if (refused == refused_.end() || refused->second != Obstacle::unconfirmed) return;
  node_.log.warn("Deploy", "{}: an administrator starts it without the confirmation of a writer", folder);
  have_run_.insert(folder);
}

void StatefulStarts::look_for_data(const std::string& folder, const LiveService::Admitted& done) {
  node_.loader.look_for_data(folder, [this, alive = std::weak_ptr(alive_), folder,
                                      done](const Result<ServiceLoader::DataLook>& found) {
    if (alive.expired()) return;
    if (!found)
      return done("it is stateful, and its data folder cannot be checked: " + found.error().message());
    if (found->has_files) {
      refused_.erase(folder);
      return done({});
    }
    refused_[folder] = Obstacle::empty;
    done(
        "its data folder is empty, but had data; restore it with `service restore`, or start it empty with "
        "`service accept-loss`");
  });
}

/// A node's own table is not enough to start a copy:
///
///  1. db-1 loses power. An administrator restores a backup on db-2, which moves the copy there.
///  2. db-1 boots, and reaches no coordinator. Its table still places the copy on it, and its folder has data.
///  3. It must not serve that data. So it waits until its table is as new as a coordinator has said since its start.
///
/// A copy that is already running, such as a program that has survived its node, may be restarted meanwhile.
StatefulStarts::Obstacle StatefulStarts::obstacle_by_table(const std::string& folder) const {
  if (!confirmation_.is_confirmed() && !have_run_.contains(folder)) return Obstacle::unconfirmed;
  const Deployment* const deployment = table_.snapshot().find(folder);
  if (deployment == nullptr) return Obstacle::none;
  const ClusterViewPtr view = node_.peers.members();
  const ClusterMember* const self = view->find(node_.facts.node_id);
  if (self == nullptr) return Obstacle::unconfirmed;
  if (wanted_on(*deployment, node_.view.row_of(*self), fleet_.neighbours_of(*self)).kind ==
      Wanted::Kind::nothing)
    return Obstacle::elsewhere;
  return deployment->had_data_on(self->id) ? Obstacle::empty : Obstacle::none;
}

/// The registry retries a refused start only every 30 seconds. That is also how files that were put back are noticed.
void StatefulStarts::retry_refused() {
  std::vector<std::string> due;
  std::erase_if(refused_, [&](const auto& each) {
    const auto& [folder, obstacle] = each;
    const ServiceSlot* const slot = node_.services.find_folder(folder);
    if (slot == nullptr || slot->running != nullptr || slot->order != ServiceSlot::Order::run) return true;
    if (!slot->is_idle() || node_.loader.is_busy(folder) || obstacle_by_table(folder) == obstacle)
      return false;
    due.push_back(folder);
    return true;
  });
  for (const std::string& folder : due) node_.loader.force_load(folder);
}

void StatefulStarts::add_problems(std::vector<FeatureProblem>& all) const {
  for (const auto& [folder, obstacle] : refused_)
    if (obstacle == Obstacle::empty)
      all.push_back(make_problem(ProblemCode::stateful_data_missing, {folder, node_.facts.node_id}));
  for (const auto& [service, warning] :
       node_.services.versions().kills_since(node_.clock.now() - kill_is_listed_for))
    all.push_back(make_problem(ProblemCode::stateful_copy_killed, {service, warning}));
}

}  // namespace p2p

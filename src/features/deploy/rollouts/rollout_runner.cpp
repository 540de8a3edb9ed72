#include "deploy/rollouts/rollout_runner.hpp"

#include <algorithm>
#include <set>
#include <vector>

#include "deploy/rollouts/rollout_events.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds rollout_report_age{700};

bool needs_the_writer(const Deployment& deployment) {
  return deployment.is_rolling() || deployment.active_release() != nullptr;
}

/// A decision about a release command holds only for the state that it was made from:
///
///  1. The writer commits that the command starts on web-1, and does not learn whether the commit has taken effect.
///  2. web-1 seems to be off, so the writer chooses web-2.
///  3. The first commit has taken effect after all. The second one must not replace it, or both machines would run it.
bool has_same_release(const Deployment& one, const Deployment& other) {
  if (!one.release || !other.release) return !one.release && !other.release;
  return one.release->status == other.release->status && one.release->node == other.release->node;
}

}  // namespace

void RolloutRunner::tick() {
  advance_trials();
  run_rollouts(rollout_report_age);
}

bool RolloutRunner::is_followed_closely(std::string_view service) const {
  constexpr std::size_t max_nodes = 16;  // each check requests a report from every node
  const Deployment* const deployment = table_.snapshot().find(service);
  return deployment != nullptr && deployment->programs.contains(deployment->rollout.package) &&
         node_.peers.members()->members().size() <= max_nodes;
}

void RolloutRunner::follow_closely() {
  const auto is_due = [this](const Deployment& each) {
    return each.is_rolling() && is_followed_closely(each.service);
  };
  if (is_following_ || std::ranges::none_of(table_.snapshot().deployments, is_due)) return;
  is_following_ = true;
  node_.loop.post_at(node_.clock.now() + close_interval, [this, alive = std::weak_ptr(alive_)] {
    if (alive.expired() || node_.is_stopping) return;
    if (!table_.refresh()) local_.keep_changed(table_.snapshot());
    if (table_.stalled().empty()) run_rollouts({});
    is_following_ = false;
    follow_closely();
  });
}

void RolloutRunner::run_rollouts(std::chrono::milliseconds fresh) {
  if (is_asking_ || !std::ranges::any_of(table_.snapshot().deployments, &needs_the_writer)) return;
  if (!node_.leadership.is_leader()) {
    watches_.clear();  // should this node lead again, it watches the nodes' health anew
    releases_.clear();
    if (const ControlStore& store = node_.leadership.store(); store.is_shared())
      table_.set_stalled(
          store.is_down()
              ? "this node reaches no majority of the coordinators; rollouts continue when there is one"
              : "");
    return;
  }
  const ClusterViewPtr view = node_.peers.members();
  std::vector<std::string> nodes;
  for (const Deployment& deployment : table_.snapshot().deployments) {
    if (const ReleaseRun* const run = deployment.active_release();
        run != nullptr && run->node != node_.facts.node_id)
      nodes.push_back(run->node);
    if (!deployment.is_rolling()) continue;
    const Rollout& rollout = deployment.rollout;
    for (const RolloutNode& node : rollout.nodes) {
      if (node.id == node_.facts.node_id || node.step > rollout.step) continue;
      // A request to a machine that is off would slow down each further step.
      const ClusterMember* const member = view->find(node.id);
      if (rollout.is_rolling_back || node.step == rollout.step || (member != nullptr && member->is_living()))
        nodes.push_back(node.id);
    }
  }
  std::ranges::sort(nodes);
  nodes.erase(std::ranges::unique(nodes).begin(), nodes.end());
  is_asking_ = true;
  fleet_.refresh(std::move(nodes), fresh, [this] {
    table_.writes().after_writes([this](const Result<void>&) {
      is_asking_ = false;
      if (!table_.writes().is_busy()) advance_rollouts();
    });
  });
}

/// Lets each rollout take its next step.
void RolloutRunner::advance_rollouts() {
  if (node_.is_stopping) return;  // it would skip itself, although it can continue after its restart
  if (node_.leadership.store().is_shared() && !node_.leadership.is_leader()) return;
  const Instant now = node_.clock.now();
  std::vector<Deployment> changed;
  for (Deployment deployment : table_.snapshot().deployments) {
    const auto look = [&](const std::string& node) { return progress_of(node, deployment.service); };
    const bool is_revoked = deployment.is_rolling() && !deployment.rollout.is_rolling_back &&
                            node_.peers.revocations().is_revoked(deployment.credential);
    if (is_revoked) stop_rollout(deployment, "the access of " + deployment.by + " was revoked");
    if (is_revoked || advance_release(deployment, now) ||
        watches_[deployment.service].advance(deployment, look, now))
      changed.push_back(std::move(deployment));
  }
  save(changed);
}

bool RolloutRunner::advance_release(Deployment& deployment, Instant now) {
  const ReleaseRun* const run = deployment.active_release();
  if (run == nullptr) {
    releases_.erase(deployment.service);
    return false;
  }
  const bool is_forgotten = node_.peers.machines()->find(run->node) == nullptr;
  const auto look = [&](const std::string& node) { return progress_of(node, deployment.service); };
  return releases_[deployment.service].advance(deployment, look, is_forgotten, now);
}

/// A trial may last for months, so it waits for no report, and judges those that the previous tick has asked for.
void RolloutRunner::advance_trials() {
  const auto is_on_trial = [](const Deployment& each) { return each.rollout.is_on_trial; };
  if (!node_.leadership.is_leader() || std::ranges::none_of(table_.snapshot().deployments, is_on_trial))
    return trials_.clear();
  const FleetNodes nodes = fleet_.nodes();
  std::set<std::string> watched;
  std::vector<Deployment> changed;
  for (const Deployment& deployment : table_.snapshot().deployments) {
    if (!is_on_trial(deployment)) continue;
    for (const FleetNode& node : nodes)
      if (TrialWatch::is_watched(deployment, node)) watched.insert(node.id);
    if (Deployment next = deployment; trials_[deployment.service].advance(next, nodes, node_.clock.now()))
      changed.push_back(std::move(next));
  }
  if (!table_.writes().is_busy()) save(changed);
  fleet_.poll(watched, [] {});
}

void RolloutRunner::save(const std::vector<Deployment>& changed) {
  if (changed.empty()) return;
  const DeploymentTable before = table_.snapshot();
  // A release command may end after its rollout, whose own end is known by then.
  const auto was_open = [&before](const Deployment& deployment) {
    const Deployment& old = *before.find(deployment.service);
    return old.is_rolling() || old.rollout.is_on_trial;
  };
  // Before the save, so that neither a crash nor a full disk hides it. `notify` retries its own write.
  for (const Deployment& deployment : changed)
    if (was_open(deployment) && !deployment.rollout.error.empty() &&
        !before.find(deployment.service)->rollout.is_rolling_back)
      (void)node_.notifications->report(failed_rollout(deployment));
  const auto ends = std::make_shared<std::vector<AuditRecord>>();
  const auto edit = [&](DeploymentTable& table) -> Result<void> {
    for (const Deployment& deployment : changed) {
      Deployment* const known = table.find(deployment.service);
      // An administrator may have changed it meanwhile.
      if (known == nullptr || known->at != deployment.at) continue;
      if (!has_same_release(*known, *before.find(deployment.service))) continue;
      const bool has_passed_trial = known->rollout.is_on_trial && deployment.rollout.error.empty();
      const bool had_release = known->active_release() != nullptr;
      if (known->rollout.is_rolling_back == before.find(deployment.service)->rollout.is_rolling_back)
        *known = deployment;
      if (had_release && known->release && !known->release->is_active())
        ends->push_back(release_end_record(*known));
      if (was_open(deployment) && !known->is_rolling() && !has_passed_trial)
        ends->push_back(rollout_end_record(*known));
    }
    return {};
  };
  table_.save(edit, [this, ends] {
    for (AuditRecord& record : *ends) node_.audit.append(std::move(record));
  });
}

NodeProgress RolloutRunner::progress_of(const std::string& node, const std::string& service) const {
  NodeProgress progress = reported_progress(node, service);
  const ClusterViewPtr machines = node_.peers.machines();
  const ClusterMember* const machine = machines->find(node);
  progress.is_selected = placements_.selects(service, node);
  progress.is_roaming = machine != nullptr && machine->is_roaming();
  if (progress.is_roaming && machine->status != MemberStatus::alive)
    progress.presence = NodeProgress::Presence::gone;
  return progress;
}

NodeProgress RolloutRunner::reported_progress(const std::string& node, const std::string& service) const {
  using Presence = NodeProgress::Presence;
  const ClusterViewPtr view = node_.peers.members();
  const ClusterMember* const member = view->find(node);
  if (member == nullptr) return {};
  if (member->is_self) return {Presence::alive, true, keeper_.report(service)};
  if (!member->is_living())
    return {.presence = Presence::gone, .has_left = member->status == MemberStatus::left};
  const NodeReports::Report* const known = fleet_.last_report(node);
  if (known == nullptr || node_.clock.now() - known->at > 2 * report_route.timeout)
    return {.presence = Presence::alive};
  if (known->is_unsuitable) return {.presence = Presence::unsuitable};
  const auto report = known->services.find(service);
  // The last report may precede this rollout, and the node's disk may have room again.
  const bool is_about_this_table = known->asked_version == table_.snapshot().version;
  return {Presence::alive, true, report == known->services.end() ? ServiceReport() : report->second,
          is_about_this_table ? known->problem : std::string()};
}

}  // namespace p2p

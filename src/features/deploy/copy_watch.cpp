#include "deploy/copy_watch.hpp"

#include <utility>

#include "base/backoff.hpp"
#include "deploy/rollout.hpp"

namespace p2p {
namespace {

constexpr Backoff<std::chrono::seconds> placement_pauses{std::chrono::seconds(60), std::chrono::minutes(30)};

/// A rollback must not return to the nodes that were replaced meanwhile.
void follow_in_before(Deployment::Before& before, const std::string& id, const FleetNode* added) {
  before.canaries.erase(id);
  if (!before.copies) return;
  std::vector<std::string> ids = before.select.exact_ids();
  std::erase(ids, id);
  if (added != nullptr && before.copies->among.matches(added->row) &&
      (before.copies->count == 0 || ids.size() < before.copies->count))
    ids.push_back(id);
  before.select = selector_of_ids(std::move(ids));
}

void drop_holder(Deployment& deployment, const std::string& id, const FleetNode* known) {
  Rollout& rollout = deployment.rollout;
  deployment.canaries.erase(id);
  if (known != nullptr)
    for (const Value& row : known->neighbours) deployment.canaries.erase(row["node_id"].as_string());
  if (deployment.before) follow_in_before(*deployment.before, id, nullptr);
  const auto part = std::ranges::find(rollout.nodes, id, &RolloutNode::id);
  if (part == rollout.nodes.end() || part->outcome == RolloutNode::Outcome::failed) return;
  if (deployment.is_rolling() && rollout.is_canary)
    part->outcome = RolloutNode::Outcome::skipped;  // a canary that was never tried must not succeed
  else
    rollout.nodes.erase(part);
}

void add_holder(Deployment& deployment, const FleetNode& node) {
  Rollout& rollout = deployment.rollout;
  std::erase(rollout.removes, node.id);
  if (deployment.before) follow_in_before(*deployment.before, node.id, &node);
  if (deployment.is_rolling() && !rollout.is_rolling_back && !rollout.is_canary &&
      rollout.find(node.id) == nullptr)
    rollout.nodes.push_back({.id = node.id, .step = rollout.step});
}

}  // namespace

CopySite::State CopyWatch::judge(const Deployment& deployment, const FleetNode& node, Instant now) {
  using State = CopySite::State;
  const Copies& copies = *deployment.copies;
  Held& held = held_.try_emplace(node.id, now, now).first->second;
  // Gossip takes a while to notice a death, and a hub takes longer, so the time counts from the last report.
  held.heard_at = std::max(held.heard_at, node.heard_at);
  if (node.row["status"] != Value("alive") || node.is_silent) {
    held = {held.heard_at, now};
    return now - held.heard_at < copies.replace_after ? State::starting : State::lost;
  }
  if (!copies.among.matches(node.row) || !knows_copies(node)) return State::deselected;
  if (node.drain != DrainStage::none) return node.drain == DrainStage::idle ? State::idle : State::leaving;
  const ServiceReport* const report = node.report(deployment.service);
  const bool is_up = report != nullptr && report->is_up && node.heard_at >= held.heard_at;
  if (is_up != held.is_up) held = {held.heard_at, now, is_up};
  if (is_up) return now - held.since >= until_known ? State::running : State::starting;
  if (deployment.is_rolling()) {  // the rollout decides about a version that does not start
    held = {held.heard_at, now};
    return State::starting;
  }
  const bool is_current = report != nullptr && node.heard_at > held.since;
  if (!held.failed_at && (!node.problem.empty() || (is_current && report->state == ServiceState::failed)))
    held.failed_at = now;
  const bool is_blocked = !is_current || report->wanted.empty() || !report->error.empty();
  const Instant late = copies.is_exclusive ? now - longest_lease_wait : now;
  const bool cannot_start =
      (held.failed_at && late - *held.failed_at >= longest_failure) ||
      late - held.since >= (is_blocked ? longest_dependency_wait : RolloutWatch::longest_start);
  return cannot_start ? State::lost : State::starting;
}

/// A running copy stays placed until it has stopped, so that its last calls and its cleanup still have the store.
void CopyWatch::wait_for_stop(const Deployment& deployment, const FleetNode& node, PlacedCopies& placed,
                              Instant now) {
  std::optional<Instant>& since = held_.at(node.id).stopping_since;
  const ServiceReport* const report = node.report(deployment.service);
  if (std::ranges::count(placed.holders, node.id) > 0 || report == nullptr || !report->is_up ||
      node.is_silent || node.row["status"] != Value("alive"))
    return since.reset();
  if (!since) since = now;
  if (now - *since >= longest_stop) return;
  if (deployment.is_exclusive()) placed.holders.clear();
  placed.holders.push_back(node.id);
  placed.moves[node.id] = CopyMove::stopping;
}

bool CopyWatch::advance(Deployment& deployment, FleetNodes& fleet, const IsAllowed& is_allowed, Instant now) {
  using State = CopySite::State;
  const Copies& copies = *deployment.copies;
  std::vector<std::string> before = deployment.select.exact_ids();
  std::ranges::sort(before);
  const auto was_holder = [&](const std::string& id) { return std::ranges::binary_search(before, id); };
  std::erase_if(held_, [&](const auto& each) { return !was_holder(each.first); });
  std::vector<CopySite> sites;
  for (const std::string& id : before) {
    const FleetNode unknown{.id = id}, *const known = find_node(fleet, id);
    const FleetNode& node = known != nullptr ? *known : unknown;
    const State state = judge(deployment, node, now);
    if (state != State::lost || (known != nullptr && node.is_expected()))
      sites.push_back(CopySite::of(node, deployment.service, state));
  }
  for (const FleetNode& node : fleet) {
    if (was_holder(node.id)) continue;
    const auto pause = pauses_.find(node.id);
    const bool is_able = copies.count == 0
                             ? knows_copies(node) && !node.is_off
                             : can_take_copy(node) && (pause == pauses_.end() || now >= pause->second.until);
    if (is_able && copies.among.matches(node.row) && is_allowed(node.id))
      sites.push_back(CopySite::of(node, deployment.service, State::free));
    else if (node.drain != DrainStage::none && deployment.moves.contains(node.id))
      sites.push_back({.id = node.id, .state = State::vacated});
  }
  PlacedCopies placed = copies.count > 0 ? place_copies(copies, sites) : PlacedCopies();
  for (const CopySite& site : sites)
    if (copies.count == 0 && site.state != State::deselected) placed.holders.push_back(site.id);
  for (const FleetNode& node : fleet)
    if (copies.count > 0 && was_holder(node.id)) wait_for_stop(deployment, node, placed, now);
  std::ranges::sort(placed.holders);
  if (placed.holders == before && placed.moves == deployment.moves) return false;
  const auto holds = [&](const std::string& id) { return std::ranges::binary_search(placed.holders, id); };
  for (const CopySite& site : sites)
    if (site.state == State::lost && !holds(site.id) && can_take_copy(*find_node(fleet, site.id))) {
      Pause& pause = pauses_[site.id];
      pause.length = placement_pauses.after(pause.length);
      pause.until = now + pause.length;
    }
  for (const std::string& id : before)
    if (!holds(id)) drop_holder(deployment, id, find_node(fleet, id));
  for (FleetNode& node : fleet)
    if (holds(node.id) && !was_holder(node.id)) {
      add_holder(deployment, node);
      if (copies.count > 0) ++node.copies;
    }
  deployment.select = selector_of_ids(std::move(placed.holders));
  deployment.moves = std::move(placed.moves);
  return true;
}

}  // namespace p2p

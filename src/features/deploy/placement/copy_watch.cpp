#include "deploy/placement/copy_watch.hpp"

#include <utility>

#include "deploy/plans/program_plan.hpp"
#include "deploy/plans/stateful_plan.hpp"
#include "deploy/rollouts/rollout.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

/// Applies a replacement to the state that a rollback would restore. `added` is null if the node `id` has lost its copy.
///
///  1. Version 1 runs on web-1 and web-2, and a rollout of version 2 begins. `before` names both nodes.
///  2. web-2 dies, and web-3 replaces it.
///  3. The rollout fails. It must return to web-1 and web-3, so `before` has to follow step 2.
///
/// `before` may name more nodes than wanted for a while, because the replaced copy is dropped only later.
void follow_in_before(Deployment::Before& before, const std::string& id, const FleetNode* added) {
  before.canaries.erase(id);
  if (!before.copies) return;
  std::vector<std::string> ids = before.select.exact_ids();
  std::erase(ids, id);
  if (added != nullptr && before.copies->among.matches(added->row) &&
      (ids.empty() || !before.copies->is_exclusive))
    ids.push_back(id);
  before.select = selector_of_ids(std::move(ids));
}

void drop_holder(Deployment& deployment, const std::string& id, const FleetNode* known) {
  Rollout& rollout = deployment.rollout;
  deployment.canaries.erase(id);
  if (known != nullptr)
    for (const NodeRow& row : known->neighbours) deployment.canaries.erase(row.id);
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
    rollout.nodes.push_back({.id = node.id, .step = std::max<std::size_t>(rollout.step, 1)});
}

bool is_being_stopped(const Deployment& deployment, const std::string& id) {
  return deployment.move_of(id) == CopyMove::stopping;
}

bool is_starting_under_lease(const Deployment& deployment, const ServiceReport& report) {
  return deployment.is_exclusive() && !deployment.live_programs().empty() &&
         report.state == ServiceState::starting && report.readiness() == Readiness::starting;
}

/// Whether the other nodes get their leases and reach their stores, as far as they need to. If none of them does, the fault lies
/// with the writer, and moving a copy would not help.
bool serves_others(const FleetNodes& fleet, const FleetNode& except) {
  bool fails_one = false;
  for (const FleetNode& node : fleet) {
    if (node.id == except.id || !node.responds()) continue;
    const bool is_cut_off = std::ranges::any_of(node.reports, [](const auto& each) {
      return each.second.readiness() == Readiness::lacks_lease ||
             each.second.readiness() == Readiness::lacks_store;
    });
    if (!is_cut_off && node.copies > 0) return true;
    fails_one = fails_one || is_cut_off;
  }
  return !fails_one;
}

/// Copies that run are replaced one at a time, and only while no other one moves.
void limit_ailing(std::vector<CopySite>& sites) {
  using enum CopySite::State;
  bool is_busy = std::ranges::any_of(
      sites, [](const CopySite& site) { return site.state == leaving || site.state == deselected; });
  for (CopySite& site : sites)
    if (site.state == ailing && std::exchange(is_busy, true)) site.state = unready;
}

/// The copies of a stateful service stay where they are, whatever happens to them or to their machines. Only those that have
/// never been placed, or that an administrator has given up, are added.
std::optional<Deployment> add_stateful_copies(Deployment deployment, FleetNodes& fleet,
                                              const CopyWatch::IsAllowed& is_allowed) {
  std::vector<std::string> holders = deployment.select.exact_ids();
  const std::size_t held = holders.size();
  const bool had_moves = !std::exchange(deployment.moves, {}).empty();
  const bool must_be_direct = deployment.has_number() && needs_direct_nodes(deployment, fleet);
  std::vector<CopySite> sites;
  for (const std::string& id : holders) {
    const FleetNode* const node = find_node(fleet, id);
    sites.push_back(
        {.id = id, .folder = node != nullptr ? node->folder : "", .state = CopySite::State::running});
  }
  const bool may_add = !awaits_data_holders(deployment, fleet);
  for (const FleetNode& node : fleet)
    if (may_add && std::ranges::count(holders, node.id) == 0 && can_take_copy(node) &&
        !(must_be_direct && node.row.dials_out) && deployment.candidates().matches(node.row) &&
        !deployment.was_moved_from(node.id) && is_allowed(node.id))
      sites.push_back(CopySite::of(node, deployment.service, CopySite::State::free));
  std::vector<std::string> placed;
  if (deployment.has_number())
    placed = place_copies(*deployment.copies, std::move(sites)).holders;
  else
    std::ranges::transform(sites, std::back_inserter(placed), &CopySite::id);
  for (FleetNode& node : fleet) {
    if (std::ranges::count(placed, node.id) == 0 || std::ranges::count(holders, node.id) > 0) continue;
    holders.push_back(node.id);
    add_holder(deployment, node);
    if (deployment.has_number()) ++node.copies;
  }
  if (holders.size() == held && !had_moves) return std::nullopt;
  std::ranges::sort(holders);
  deployment.select = selector_of_ids(std::move(holders));
  return deployment;
}

}  // namespace

// ---------------------------------------------------------------- one copy

/// Decides the state of one copy. The steps are in order of precedence.
CopySite::State CopyWatch::judge(const Deployment& deployment, const FleetNode& node, const FleetNodes& fleet,
                                 Instant now) {
  const Copies& copies = *deployment.copies;
  Held& held = note_contact(copies, node, now);
  if (!node.responds()) {
    const State state = judge_silent(copies, node, held, now);
    // A copy that was told to stop must not take the place of its replacement, even if a job has claimed its machine.
    return state == State::settling && is_being_stopped(deployment, node.id) ? State::absent : state;
  }
  const bool is_up = note_report(deployment, node, held, now);
  if (const std::optional<State> state = judge_withdrawn(deployment, node, held)) return *state;
  if (held.readiness == Readiness::ready) return judge_ready(node, held, now);
  if (deployment.is_rolling())
    return State::starting;  // the rollout decides about a version that is not ready
  if (held.readiness == Readiness::lacks_store && !serves_others(fleet, node)) return State::unready;
  return is_up ? judge_running(copies, held, now) : judge_start(deployment, node, fleet, held, now);
}

CopyWatch::Held& CopyWatch::note_contact(const Copies& copies, const FleetNode& node, Instant now) {
  Held& held =
      held_.try_emplace(node.id, copies.failover ? polled_since_.value_or(now) : now, now).first->second;
  // Gossip takes a while to notice a death, and a hub takes longer, so the time counts from the last report.
  held.heard_at = std::max(held.heard_at, node.heard_at);
  return held;
}

/// A silent node keeps its copy for `replace_after`, so that a short interruption moves nothing. With 30 seconds:
///
///  1. web-1 sends its last report at second 0, and loses power.
///  2. When it counts as not responding, its copy is `absent`, and stays placed.
///  3. At second 30 the copy is `lost`, and a free node gets a replacement.
///
/// A copy that an operator has disabled is not replaced while its machine is expected to return.
CopySite::State CopyWatch::judge_silent(const Copies& copies, const FleetNode& node, Held& held,
                                        Instant now) {
  if (held.readiness == Readiness::disabled && !node.row.id.empty() && node.is_expected())
    return State::unready;
  held = {held.heard_at, now};
  if (now - held.heard_at >= copies.replace_after) return State::lost;
  return node.claim == FleetNode::Claim::none ? State::absent : State::settling;
}

/// Records the readiness that the node has reported, and returns whether some version of the service runs there.
bool CopyWatch::note_report(const Deployment& deployment, const FleetNode& node, Held& held, Instant now) {
  const ServiceReport* const report =
      node.heard_at >= held.heard_at ? node.report(deployment.service) : nullptr;
  const Readiness readiness = report == nullptr ? Readiness::starting : report->readiness();
  if (std::exchange(held.readiness, readiness) != readiness) held.since = now;
  // A start cannot begin until the previous process has ended, so that time does not count against it.
  if (report != nullptr && report->is_stopping && is_on_its_way(readiness)) held.since = now;
  const bool is_up = report != nullptr && (report->is_up || readiness == Readiness::ready);
  if (is_up) held.is_untried = false;
  // A download may take any time as long as it advances.
  if (report != nullptr && report->fetch_progress > held.fetch_progress) {
    held.fetch_progress = report->fetch_progress;
    held.down_since.reset();
  }
  // The rollout decides about a version that does not start.
  if (is_up || deployment.is_rolling() || readiness == Readiness::disabled || readiness == Readiness::on_hold)
    held.down_since = held.failed_at = std::nullopt;
  return is_up;
}

/// The state of a copy that is deselected, disabled, drained, on hold or being stopped, whatever its health. None for other copies.
std::optional<CopySite::State> CopyWatch::judge_withdrawn(const Deployment& deployment, const FleetNode& node,
                                                          const Held& held) const {
  const Copies& copies = *deployment.copies;
  if (!copies.among.matches(node.row)) return State::deselected;
  if (held.readiness == Readiness::disabled) return held.is_untried ? State::failed : State::unready;
  if (node.drain != DrainStage::none) return node.drain == DrainStage::idle ? State::idle : State::leaving;
  if (is_being_stopped(deployment, node.id))
    return failures_.contains(node.id) ? State::failed : State::stopping;
  if (held.readiness == Readiness::on_hold) return State::unready;
  return std::nullopt;
}

CopySite::State CopyWatch::judge_ready(const FleetNode& node, const Held& held, Instant now) {
  const bool is_new = now - held.since < until_known;
  return is_new || node.claim == FleetNode::Claim::down ? State::settling : State::running;
}

/// For a copy that runs but is not ready.
CopySite::State CopyWatch::judge_running(const Copies& copies, const Held& held, Instant now) {
  const auto age = now - held.since;
  if (held.readiness == Readiness::lacks_store)
    return age >= longest_store_loss ? State::ailing : State::unready;
  if (held.readiness != Readiness::unhealthy) return State::starting;
  return copies.replace_unhealthy.count() > 0 && age >= copies.replace_unhealthy ? State::ailing
                                                                                 : State::unready;
}

/// For a copy that does not run. It has failed if it has reported a failure for some time, lacks a lease that other nodes get, or
/// takes too long to start. An exclusive copy gets `longest_lease_wait` more, since it may wait for its predecessor's lease.
///
/// A program that is only slow stays with its data, as an unhealthy copy does:
///
///  1. A database crashes on db-1, and needs ten minutes to replay its log.
///  2. Its first starts run out of time. Its node reports that as a failure, but also that the limit is still growing.
///  3. The copy stays, unless `replace_unhealthy` has passed. It fails when a start of an hour has not been enough.
CopySite::State CopyWatch::judge_start(const Deployment& deployment, const FleetNode& node,
                                       const FleetNodes& fleet, Held& held, Instant now) {
  const Instant since = held.down_since.emplace(held.down_since.value_or(now));
  const ServiceReport* const report = node.report(deployment.service);
  const bool is_current = report != nullptr && node.heard_at > since;
  if (report != nullptr && report->is_recovering && !held.is_untried &&
      held.readiness != Readiness::lacks_lease) {
    held.down_since = now;
    const std::chrono::milliseconds limit = deployment.copies->replace_unhealthy;
    return limit.count() > 0 && now - held.since >= limit ? State::failed : State::starting;
  }
  if (!held.failed_at && (!node.problem.empty() || (is_current && report->state == ServiceState::failed)))
    held.failed_at = now;
  const bool is_blocked = !is_current || report->wanted.empty() || !report->error.empty();
  const Instant late = deployment.is_exclusive() ? now - longest_lease_wait : now;
  const bool lacks_lease = held.readiness == Readiness::lacks_lease;
  const bool cannot_start =
      (held.failed_at &&
       (held.is_untried && !lacks_lease ? now : late) - *held.failed_at >= longest_failure) ||
      (lacks_lease && late - held.since >= longest_failure && serves_others(fleet, node)) ||
      late - since >=
          (is_blocked ? longest_dependency_wait : RolloutWatch::longest_start) + deployment.extra_time();
  return cannot_start ? State::failed : State::starting;
}

/// A running copy stays placed until it has stopped, so that its last calls and its cleanup can still use the store.
///
///  1. `place_copies` drops web-1, where the copy is still running.
///  2. web-1 stays a holder and keeps its epoch, but is marked as `stopping`. Its node stops the copy.
///  3. web-1 reports that the copy has stopped, or `longest_stop` passes. Now it is dropped.
///
/// An exclusive service has no other holder until step 3. The same holds for an exclusive program that is still starting: it may be
/// at work by the time that it learns of step 1, and the end of its lease would cut its time to stop short.
void CopyWatch::wait_for_stop(const Deployment& deployment, const FleetNode& node, PlacedCopies& placed,
                              Instant now) {
  std::optional<Instant>& since = held_.at(node.id).stopping_since;
  const ServiceReport* const report = node.report(deployment.service);
  if (std::ranges::count(placed.holders, node.id) > 0 || report == nullptr || !node.responds())
    return since.reset();
  const bool is_about_to_work = is_starting_under_lease(deployment, *report) && !failures_.contains(node.id);
  if (!report->is_up && !is_about_to_work) return since.reset();
  if (!since) since = now;
  if (now - *since >= longest_stop + deployment.extra_time()) return;
  if (deployment.is_exclusive()) {
    placed.holders.clear();
    for (auto& [id, move] : placed.moves) move = CopyMove::moving;  // it has not returned to any of them yet
  }
  placed.holders.push_back(node.id);
  placed.moves[node.id] = CopyMove::stopping;
}

// ---------------------------------------------------------------- all copies

CopyWatch::Sites CopyWatch::held_sites(const Deployment& deployment, const std::vector<std::string>& holders,
                                       const FleetNodes& fleet, Instant now) {
  std::erase_if(held_, [&](const auto& each) { return !std::ranges::binary_search(holders, each.first); });
  Sites sites;
  for (const std::string& id : holders) {
    const FleetNode unknown{.id = id}, *const known = find_node(fleet, id);
    const FleetNode& node = known != nullptr ? *known : unknown;
    State state = judge(deployment, node, fleet, now);
    // What a replacement leaves behind when it fails to start, such as a lock file, is no data.
    const bool is_pinned = node.pins(deployment) && !held_.at(id).is_untried;
    if (is_pinned) state = std::min(state, State::unready);
    if (state == State::lost && (known == nullptr || !node.is_expected())) continue;
    sites.push_back(CopySite::of(node, deployment.service, state));
    sites.back().is_pinned = is_pinned;
    if (is_being_stopped(deployment, id)) sites.back().is_ready = false;
  }
  for (const auto& [id, move] : deployment.moves)
    if (const FleetNode* const node = find_node(fleet, id);
        deployment.is_exclusive() && !held_.contains(id) && node != nullptr &&
        node->drain != DrainStage::none && node->responds() && deployment.candidates().matches(node->row))
      sites.push_back({.id = id, .state = State::vacated});
  return sites;
}

void CopyWatch::follow_move(const Sites& sites, Instant now) {
  if (std::ranges::none_of(sites, &CopySite::is_drained)) return move_.reset();
  const bool may_work = std::ranges::any_of(sites, [&](const CopySite& site) {
    if (!site.is_drained()) return false;
    return site.state == State::vacated ? !move_
                                        : site.is_ready || is_on_its_way(held_.at(site.id).readiness);
  });
  if (!move_) move_ = Move{now, may_work};
  move_->was_ready = move_->was_ready || may_work;
}

/// The newest copies beyond the wanted number are replacements. A working copy must not give way to one that does not work.
///
///  1. web-1 has a ready copy and is drained. web-2 gets the replacement.
///  2. The copy on web-2 starts, but is unhealthy. It counts as `starting`, so web-1 keeps its copy.
///  3. After `longest_failure` it counts as `failed`, and the next node is tried.
///
/// If the copy on web-1 was unhealthy too, the replacement is no worse, and is accepted.
void CopyWatch::judge_replacements(const Deployment& deployment, Sites& sites, Instant now) const {
  std::multimap<std::uint64_t, CopySite*, std::greater<>> newest;
  std::size_t present = 0;
  bool must_be_ready = move_ && move_->was_ready;
  for (CopySite& site : sites) {
    if (is_being_stopped(deployment, site.id)) continue;
    ++present;
    if (site.state == State::ailing || (site.state == State::deselected && site.is_ready))
      must_be_ready = true;
    if (const auto epoch = deployment.epochs.find(site.id);
        epoch != deployment.epochs.end() && !site.is_drained() && site.state != State::deselected)
      newest.emplace(epoch->second, &site);
  }
  for (auto at = newest.begin(); at != newest.end() && present > deployment.copies->count; ++at, --present) {
    CopySite& site = *at->second;
    const Held& held = held_.at(site.id);
    site.is_replacement = true;
    if (!site.is_ready) site.is_pinned = false;
    if (must_be_ready && (site.state == State::unready || site.state == State::ailing) &&
        held.readiness != Readiness::disabled && held.readiness != Readiness::on_hold)
      site.state = now - held.since >= longest_failure ? State::failed : State::starting;
  }
}

/// Adds the nodes that could take a copy. A node on which the service has recently failed is only the last resort.
///
///  1. The service fails on web-2, and moves to web-1. web-2 is `avoided` from now on.
///  2. An operator repairs web-2, and drains web-1.
///  3. Failures from before a drain do not count, so web-2 is `free` again. The drain thus tries each node once.
void CopyWatch::add_vacant_sites(const Deployment& deployment, const FleetNodes& fleet,
                                 const IsAllowed& is_allowed, Sites& sites, Instant now) const {
  const Copies& copies = *deployment.copies;
  const bool is_parked = !copies.is_exclusive && std::ranges::any_of(sites, [](const CopySite& site) {
    return site.state == State::idle && site.is_ready;
  });
  const bool awaits_return = std::ranges::any_of(
      sites, [](const CopySite& site) { return site.state == State::lost && site.is_claimed; });
  Instant avoided_from = now - (is_parked ? short_avoidance : long_avoidance);
  if (move_) avoided_from = std::max(avoided_from, move_->since);
  const bool must_be_direct = deployment.has_number() && needs_direct_nodes(deployment, fleet);
  for (const FleetNode& node : fleet) {
    if (must_be_direct && node.row.dials_out) continue;
    const bool is_able = copies.count == 0 ? !node.is_off : can_take_copy(node);
    if (!is_able || held_.contains(node.id) || !copies.among.matches(node.row) || !is_allowed(node.id))
      continue;
    const auto failure = failures_.find(node.id);
    const bool is_avoided = failure != failures_.end() && failure->second >= avoided_from;
    if (is_avoided && awaits_return) continue;
    sites.push_back(CopySite::of(node, deployment.service, is_avoided ? State::avoided : State::free));
    if (failure != failures_.end()) sites.back().failed_at = failure->second;
  }
}

void CopyWatch::note_failures(const Sites& sites, const PlacedCopies& placed, Instant now) {
  for (const CopySite& site : sites) {
    if (std::ranges::binary_search(placed.holders, site.id))
      failures_.erase(site.id);
    else if (site.state == State::failed || site.state == State::ailing)
      failures_[site.id] = now;
  }
  const auto is_proven = [&](const CopySite& site) {
    return site.state == State::running && now - held_.at(site.id).since >= short_avoidance;
  };
  if (!sites.empty() && std::ranges::all_of(sites, is_proven)) failures_.clear();
}

void CopyWatch::note_outcomes(const Deployment& deployment, const FleetNodes& fleet, const Sites& sites,
                              const PlacedCopies& placed) {
  if (!move_) return;
  move_->outcomes = placed.moves;
  for (const CopySite& site : sites) {
    if (site.state != State::failed || is_being_stopped(deployment, site.id)) continue;
    const FleetNode& node = *find_node(fleet, site.id);
    const ServiceReport* const report = node.report(deployment.service);
    move_->failures[site.id] =
        report != nullptr && node.problem.empty() ? report->unready_reason() : node.problem;
  }
}

std::string CopyWatch::failed_replacements(const std::string& node) const {
  if (!move_ || !move_->outcomes.contains(node) || move_->outcomes.at(node) != CopyMove::stuck) return {};
  std::vector<std::string> texts;
  for (const auto& [id, why] : move_->failures) texts.push_back(why.empty() ? id : id + " (" + why + ')');
  return texts.empty() ? "" : names_text(texts);
}

Deployment CopyWatch::with_holders(Deployment deployment, PlacedCopies placed, FleetNodes& fleet,
                                   Instant now) {
  const auto holds = [&](const std::string& id) { return std::ranges::binary_search(placed.holders, id); };
  for (const auto& [id, held] : held_)
    if (!holds(id)) drop_holder(deployment, id, find_node(fleet, id));
  for (FleetNode& node : fleet) {
    if (!holds(node.id) || held_.contains(node.id)) continue;
    add_holder(deployment, node);
    // The report of this moment is about an earlier placement.
    held_.emplace(node.id, Held{.heard_at = now + Instant::duration(1), .since = now, .is_untried = true});
    if (deployment.has_number()) ++node.copies;
  }
  deployment.select = selector_of_ids(std::move(placed.holders));
  deployment.moves = std::move(placed.moves);
  return deployment;
}

std::optional<Deployment> CopyWatch::advance(const Deployment& deployment, FleetNodes& fleet,
                                             const IsAllowed& is_allowed, Instant now) {
  if (deployment.is_stateful()) {
    *this = CopyWatch();
    return add_stateful_copies(deployment, fleet, is_allowed);
  }
  const Copies& copies = *deployment.copies;
  if (deployed_at_ != deployment.at) failures_.clear();
  deployed_at_ = deployment.at;
  std::vector<std::string> before = deployment.select.exact_ids();
  std::ranges::sort(before);
  Sites sites = held_sites(deployment, before, fleet, now);
  polled_since_.reset();
  follow_move(sites, now);
  if (sites.size() > copies.count) judge_replacements(deployment, sites, now);
  limit_ailing(sites);
  const auto staying =
      std::ranges::count_if(sites, [](const CopySite& site) { return site.state < State::free; });
  if (copies.count == 0 ? !awaits_data_holders(deployment, fleet) : std::cmp_less(staying, copies.count))
    add_vacant_sites(deployment, fleet, is_allowed, sites, now);
  PlacedCopies placed;
  if (copies.count == 0) {
    for (const CopySite& site : sites)
      if (site.state != State::deselected) placed.holders.push_back(site.id);
  } else {
    placed = place_copies(copies, sites);
    note_failures(sites, placed, now);
    note_outcomes(deployment, fleet, sites, placed);
    for (const std::string& id : before)
      if (const FleetNode* const node = find_node(fleet, id)) wait_for_stop(deployment, *node, placed, now);
  }
  std::ranges::sort(placed.holders);
  if (placed.holders == before && placed.moves == deployment.moves) return std::nullopt;
  return with_holders(deployment, std::move(placed), fleet, now);
}

}  // namespace p2p

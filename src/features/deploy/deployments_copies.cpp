// Deployments with `copies`: the leader's replacements, and the drain of a node that holds some.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "deploy/deployments.hpp"
#include "hosting/services_folder.hpp"
#include "model/rights.hpp"
#include "state/cluster_keys.hpp"

namespace p2p {
namespace {

/// A new leader first hears from the nodes, which may have a newer table. So does one that was frozen for as long.
constexpr std::chrono::seconds leader_settles{5};
constexpr std::chrono::seconds longest_unnoticed_drain{20}, longest_last_calls{30};

}  // namespace

std::optional<std::uint64_t> Deployments::epoch(std::string_view folder, std::string_view node) const {
  const Deployment* const deployment = table_.snapshot().find(folder);
  if (deployment == nullptr) return std::nullopt;
  if (const auto held = deployment->epochs.find(node); held != deployment->epochs.end()) return held->second;
  const ClusterViewPtr view = node_.peers.members();
  const ClusterMember* const member = view->find(node);
  if (member == nullptr || deployment->is_exclusive()) return std::nullopt;
  // Another machine could claim any folder.
  std::vector<Value> rows = node_.leadership.is_networked() ? std::vector<Value>() : neighbours_of(*member);
  rows.push_back(node_.view.row_of(*member));
  for (const Value& row : rows)
    if (deployment->is_placed_on(row)) {
      const auto held = deployment->epochs.find(row["node_id"].as_string());
      return held == deployment->epochs.end() ? 0 : held->second;
    }
  return std::nullopt;
}

bool Deployments::has_number(std::string_view folder) const {
  const Deployment* const deployment = table_.snapshot().find(folder);
  return deployment != nullptr && deployment->has_number();
}

/// A removed deployment stays in the table until that is full.
std::function<bool(const std::string&)> Deployments::placed_so_far() const {
  std::set<std::string> known;
  for (const Deployment& deployment : table_.snapshot().deployments)
    if (table_.snapshot().last_epoch > 0) known.insert(deployment.service);
  if (known.size() >= DeploymentTable::max_deployments || !problem_.empty())
    return Placements::placed_so_far();
  return [known](const std::string& folder) { return known.contains(folder); };
}

Result<void> Deployments::commit(const Store::Edit& edit) {
  return table_.commit([&](DeploymentTable& table) {
    Result<void> edited = edit(table);
    if (edited) table.assign_epochs(highest_epoch_, node_.clock.wall());
    return edited;
  });
}

Result<void> Deployments::raise_format() {
  Result<void> raised = has_raised_format_ ? Result<void>() : raise_format_for_copies(node_.state);
  has_raised_format_ = raised.has_value();
  return raised;
}

/// Any other writer would drop the copies from the table.
Result<void> Deployments::check_copies_survive(const FleetNodes& nodes) const {
  for (const FleetNode& node : nodes)
    if (!knows_copies(node) &&
        (node_.leadership.is_networked() ? std::ranges::count(node_.leadership.coordinators(), node.id) > 0
                                         : !node.is_off))
      return fail(
          Error(Errc::conflict, "copies: " + node.id + " runs an older p2p_admin; nothing was changed")
              .with("hint", "upgrade all coordinators first; in local mode, all nodes"));
  return {};
}

bool Deployments::may_place(const Deployment& deployment, const std::string& node) const {
  const std::optional<TokenOrigin>& user = deployment.copies->credential;
  return !user ||
         node_.peers.rights().confirms(*user, {.action = Action::deploy, .object = deployment.service}, node);
}

void Deployments::keep_copies() {
  const Instant now = node_.clock.now();
  was_shared_ = node_.leadership.store().is_shared();
  if (now - std::exchange(ticked_at_, now) > leader_settles || !node_.leadership.is_leader()) {
    leading_since_ = now;
    copy_watches_.clear();
  }
  const DeploymentTable& table = table_.snapshot();
  if (table.last_epoch > 0 && node_.leadership.signer().may_sign())
    if (auto raised = raise_format(); !raised) stalled_ = raised.error().message();
  const auto has_copies = [](const Deployment& deployment) { return deployment.copies.has_value(); };
  if (!node_.leadership.is_leader() || std::ranges::none_of(table.deployments, has_copies)) return;
  FleetNodes nodes = fleet();
  if (now - leading_since_ >= leader_settles) replace_copies(nodes, now);
  for (const FleetNode& node : nodes)
    if ((node.copies > 0 || node.is_silent || node.drain != DrainStage::none) && !node.is_off &&
        node.id != node_.facts.node_id && polled_.insert(node.id).second)
      reports_.refresh({node.id}, {}, table.version, {}, [this, id = node.id] { polled_.erase(id); });
}

void Deployments::replace_copies(FleetNodes& nodes, Instant now) {
  std::vector<Deployment> changed;
  std::vector<std::string> lines;
  for (const Deployment& known : table_.snapshot().deployments) {
    if (!known.copies) {
      copy_watches_.erase(known.service);
      continue;
    }
    const auto is_allowed = [&](const std::string& id) { return may_place(known, id); };
    Deployment next = known;
    if (!copy_watches_[next.service].advance(next, nodes, is_allowed, now)) continue;
    if (next.select.nodes != known.select.nodes)
      lines.push_back(fmt::format("{} on [{}] instead of [{}]", next.service,
                                  fmt::join(next.select.exact_ids(), ", "),
                                  fmt::join(known.select.exact_ids(), ", ")));
    changed.push_back(std::move(next));
  }
  if (changed.empty() && table_.snapshot().last_epoch >= highest_epoch_) return;
  bool is_current = false;  // in local mode, another node may have changed the table
  const bool is_saved = save([&](DeploymentTable& table) -> Result<void> {
    is_current = table.version == table_.snapshot().version;
    if (is_current)
      for (const Deployment& deployment : changed) *table.find(deployment.service) = deployment;
    return {};
  });
  if (!is_saved || !is_current) return;
  for (const std::string& line : lines) {
    node_.log.info("Deploy", "placed {}", line);
    node_.audit.record_own("deploy.place", line);
  }
}

/// Removing the folder takes ten seconds, in which a replaced copy would accept calls without having a store.
void Deployments::stop_if_replaced(const Deployment& deployment, const Wanted& wanted) {
  constexpr const char* why = "its copy is no longer placed on this node";
  const std::string& name = deployment.service;
  const ServiceSlot* const slot = node_.services.find_folder(name);
  if (slot == nullptr) stopped_.erase(name);
  if (slot == nullptr || keeper_.report(name).package.empty()) return;
  const auto move = deployment.moves.find(node_.facts.node_id);
  const bool is_replaced = (move != deployment.moves.end() && move->second == CopyMove::stopping) ||
                           (wanted.kind == Wanted::Kind::nothing && !deployment.is_exclusive() &&
                            (deployment.copies || stopped_.contains(name)));
  if (!is_replaced && stopped_.erase(name) > 0) node_.services_folder.force_load(name);
  if (!is_replaced || slot->status != ServiceStatus::running || !slot->is_idle() ||
      node_.services_folder.is_busy(name))
    return;
  stopped_.insert(name);
  node_.services_folder.stand_by(name, why);
  // An exclusive service that merely stands by is started again while it is placed here.
  if (deployment.is_exclusive()) node_.services.disable(name, why, ServiceSlot::Lease::awaited);
}

// ---------------------------------------------------------------- this node's drain

void Deployments::set_drained(bool is_drained) {
  if (!is_drained) drain_.reset();
  if (is_drained && !drain_) drain_ = Drain();
  if (is_drained && !drain_->refuses_since) drain_->refuses_since = node_.clock.now();
  refuse_calls_(is_drained);
}

void Deployments::drain_after_moves() {
  if (!drain_) drain_ = Drain();
  continue_drain();
}

void Deployments::continue_drain() {
  if (!drain_ || node_.is_stopping) return;
  for (const Deployment& deployment : table_.snapshot().deployments)
    if (deployment.epochs.contains(node_.facts.node_id))
      drain_->services.try_emplace(deployment.service, node_.clock.now());
  if (std::ranges::none_of(moves(), &Move::is_needed)) set_drained(true);
}

DrainStage Deployments::drain_stage() const {
  if (!drain_) return DrainStage::none;
  const Instant now = node_.clock.now();
  const bool is_idle = drain_->refuses_since &&
                       (node_.view.running_calls() == 0 || now - *drain_->refuses_since > longest_last_calls);
  return is_idle ? DrainStage::idle : DrainStage::leaving;
}

std::vector<Placements::Move> Deployments::moves() const {
  std::vector<Move> all;
  if (!drain_) return all;
  for (const auto& [service, since] : drain_->services) {
    const Deployment* const deployment = table_.snapshot().find(service);
    if (deployment == nullptr || !deployment->has_number()) continue;
    const auto noted = deployment->moves.find(node_.facts.node_id);
    const bool is_noted = noted != deployment->moves.end(),
               is_held = deployment->epochs.contains(node_.facts.node_id);
    const auto age = node_.clock.now() - since;
    Move move{.service = service, .nodes = deployment->select.exact_ids()};
    if (is_noted && noted->second == CopyMove::stuck)
      move.obstacle = "no other matching machine can run it";
    else if (is_held && !is_noted && age > longest_unnoticed_drain &&
             std::ranges::count(move.nodes, node_.facts.node_id) > 0)
      move.obstacle = "the coordinator has not placed a replacement";
    else if ((is_held || is_noted) && age > RolloutWatch::longest_start)
      move.obstacle = "its replacement has not started";
    move.is_moving = move.obstacle.empty() && (is_held || is_noted || keeper_.is_removing(service));
    move.is_needed = move.is_moving && is_held && (!is_noted || noted->second == CopyMove::moving);
    move.is_moving = move.is_moving || !drain_->refuses_since;  // no outcome before the node is drained
    all.push_back(std::move(move));
  }
  return all;
}

}  // namespace p2p

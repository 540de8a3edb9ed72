// Deployments with `copies`: the leader's replacements.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "deploy/deployments.hpp"
#include "deploy/table/kept_options.hpp"
#include "hosting/service_loader.hpp"
#include "model/protocol_level.hpp"
#include "model/rights.hpp"
#include "state/cluster_keys.hpp"

namespace p2p {

std::optional<std::uint64_t> Deployments::epoch(std::string_view folder, std::string_view node) const {
  const Deployment* const deployment = table_.snapshot().find(folder);
  if (deployment == nullptr) return std::nullopt;
  if (const auto held = deployment->epochs.find(node); held != deployment->epochs.end()) return held->second;
  const ClusterViewPtr view = node_.peers.machines();
  const ClusterMember* const member = view->find(node);
  if (member == nullptr || deployment->is_exclusive()) return std::nullopt;
  // Another machine could claim any folder.
  NodeRows rows = node_.leadership.is_networked() ? NodeRows() : neighbours_of(*member);
  rows.push_back(node_.view.row_of(*member));
  for (const NodeRow& row : rows)
    if (deployment->is_placed_on(row)) {
      const auto held = deployment->epochs.find(row.id);
      return held == deployment->epochs.end() ? 0 : held->second;
    }
  return std::nullopt;
}

Placements::Choice Deployments::choice(std::string_view folder) {
  if (table_.snapshot().version == 0) refresh_table();  // a job that resumes asks before the first tick
  const Deployment* const deployment = table_.snapshot().find(folder);
  if (deployment == nullptr) return Choice::never_deployed;
  if (deployment->package.empty()) return Choice::removed;
  return deployment->can_be_claimed() ? Choice::claimed : Choice::assigned;
}

/// A skipped row may have one. Its service has no epoch then, so an exclusive one gets no lease, even in local mode.
bool Deployments::has_number(std::string_view folder) const {
  const Deployment* const deployment = table_.snapshot().find(folder);
  return deployment != nullptr ? deployment->has_number() : !table_.snapshot().check_readable(folder);
}

/// A removed deployment stays in the table until that is full.
std::function<bool(const std::string&)> Deployments::placed_so_far() const {
  std::set<std::string> known;
  for (const Deployment& deployment : table_.snapshot().deployments)
    if (table_.snapshot().last_epoch > 0) known.insert(deployment.service);
  for (const SkippedEntry& row : skipped_entries(table_.snapshot())) known.insert(row.name);
  if (known.size() >= DeploymentTable::max_deployments || !problem_.empty())
    return [](const std::string&) { return true; };
  return [known](const std::string& folder) { return known.contains(folder); };
}

Deployments::Store::Edit Deployments::with_epochs(Store::Edit edit) {
  return [this, edit = std::move(edit)](DeploymentTable& table) {
    if (const Result<bool> restored = restore_options(node_.state, table); !restored)
      node_.log.error("Deploy", "{}; deploy services again with --replace-unhealthy if they had it",
                      restored.error().message());
    const DeploymentTable before = table;
    Result<void> edited = edit(table);
    if (edited) failovers_.carry_over(before, table, node_.clock.now());
    if (edited) table.assign_epochs(highest_epoch_, node_.clock.wall());
    return edited;
  };
}

Result<void> Deployments::raise_format() {
  Result<void> raised = has_raised_format_ ? Result<void>() : raise_format_for_copies(node_.state);
  has_raised_format_ = raised.has_value();
  return raised;
}

/// Any other writer would drop the copies from the table.
Result<void> Deployments::check_copies_survive(const Copies& copies, const FleetNodes& nodes) const {
  const int level = copies.replace_unhealthy.count() > 0 ? readiness_level : placement_level;
  for (const FleetNode& node : nodes)
    if (node.row.level() < level &&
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
  placer_.tick(node_.leadership.is_leader(), now);
  const DeploymentTable& table = table_.snapshot();
  if (table.last_epoch > 0 && node_.leadership.signer().may_sign() && !has_raised_format_)
    format_writes_.replace([&state = node_.state] { return raise_format_for_copies(state); },
                           [this](const Result<void>& raised) {
                             has_raised_format_ = raised.has_value();
                             if (!raised) stalled_ = raised.error().message();
                           });
  if (watch_failovers() && !store_.writes().is_busy())
    save([](DeploymentTable&) { return Result<void>(); });  // the next tick tries again
  const auto has_copies = [](const Deployment& deployment) { return deployment.copies.has_value(); };
  if (!node_.leadership.is_leader() || std::ranges::none_of(table.deployments, has_copies)) return;
  renew_epochs_after_recovery();
  restore_dropped_options();
  FleetNodes nodes = fleet();
  if (placer_.has_settled(now) && !store_.writes().is_busy()) replace_copies(nodes, now);
  const bool has_relays = !node_.leadership.other_coordinators().empty();
  for (const FleetNode& node : nodes)
    if (node.is_off ? node.copies > 0 && has_relays
                    : node.copies > 0 || node.is_silent || node.drain != DrainStage::none)
      poll({node.id}, [] {});
}

void Deployments::poll(const std::set<std::string>& nodes, Job done) {
  std::vector<std::string> due;
  for (const std::string& id : nodes)
    if (id != node_.facts.node_id && polled_.insert(id).second) due.push_back(id);
  if (due.empty()) return done();
  const auto ask = [this](std::size_t, const std::string& id, NodeDone asked) {
    reports_.refresh({id}, {}, table_.snapshot().version, {}, [this, id, asked = std::move(asked)]() mutable {
      polled_.erase(id);
      asked(Value());
    });
  };
  fan_out(node_.loop, std::move(due), Peers::request_rules, ask,
          [done = std::move(done)](const std::vector<FanOutRow>&) mutable { done(); });
}

/// Placements that the recovery has lost had epochs below its time.
void Deployments::renew_epochs_after_recovery() {
  if (node_.leadership.store().is_shared()) return;
  const std::uint64_t recovered_ms = read_generation(node_.state).value_or(0) / 1000;
  if (table_.snapshot().last_epoch >= recovered_ms) return;
  highest_epoch_ = std::max(highest_epoch_, recovered_ms);
  save([](DeploymentTable&) { return Result<void>(); });  // the next tick tries again
}

void Deployments::restore_dropped_options() {
  if (table_.snapshot().has_options || options_checked_ == table_.snapshot().version) return;
  DeploymentTable table = table_.snapshot();
  if (restore_options(node_.state, table).value_or(true))
    save([](DeploymentTable&) { return Result<void>(); });  // the next tick tries again
  else
    options_checked_ = table.version;
}

void Deployments::replace_copies(FleetNodes& nodes, Instant now) {
  const std::vector<Deployment> changed = placer_.advance(table_.snapshot(), nodes, now);
  std::vector<std::string> lines, warnings;
  for (const Deployment& next : changed) {
    const Deployment* const known = table_.snapshot().find(next.service);
    if (next.select.nodes == known->select.nodes) continue;
    lines.push_back(fmt::format("{} on [{}] instead of [{}]", next.service,
                                fmt::join(next.select.exact_ids(), ", "),
                                fmt::join(known->select.exact_ids(), ", ")));
    if (node_.leadership.is_networked())
      std::ranges::move(placement_warnings(known, next, nodes), std::back_inserter(warnings));
  }
  if (changed.empty() && table_.snapshot().last_epoch >= highest_epoch_) return;
  const auto edit = [&](DeploymentTable& table) -> Result<void> {
    if (table.version != table_.snapshot().version)
      return fail(Errc::conflict, "another node of this machine has changed the deployments");
    for (const Deployment& deployment : changed) *table.find(deployment.service) = deployment;
    return {};
  };
  save(edit, [this, lines, warnings] {
    for (const std::string& line : lines) {
      node_.log.info("Deploy", "placed {}", line);
      node_.audit.record_own("deploy.place", line);
    }
    for (const std::string& warning : warnings) node_.log.warn("Deploy", "{}", warning);
  });
}

/// Removing the folder takes ten seconds, in which a replaced copy would accept calls without having a store.
void Deployments::stop_if_replaced(const Deployment& deployment, const Wanted& wanted) {
  constexpr const char* why = "its copy is no longer placed on this node";
  const std::string& name = deployment.service;
  const ServiceSlot* const slot = node_.services.find_folder(name);
  if (slot == nullptr) stopped_.erase(name);
  if (slot == nullptr || keeper_.report(name).package.empty()) return;
  const bool is_program = slot->running != nullptr && slot->running->settings().process.program &&
                          !slot->running->settings().exclusive;
  const bool is_replaced = deployment.move_of(node_.facts.node_id) == CopyMove::stopping ||
                           (wanted.kind == Wanted::Kind::nothing && !deployment.is_exclusive() &&
                            (deployment.copies || is_program || stopped_.contains(name)));
  if (!is_replaced && stopped_.erase(name) > 0) node_.loader.force_load(name);
  if (!is_replaced || slot->status != ServiceStatus::running || !slot->is_idle() ||
      node_.loader.is_busy(name))
    return;
  stopped_.insert(name);
  node_.loader.stand_by(name, why);
  // An exclusive service that merely stands by is started again while it is placed here.
  if (deployment.is_exclusive()) node_.services.disable(name, why, ServiceSlot::Lease::awaited);
}

}  // namespace p2p

// Deployments of programs: what other features learn about them, and the pace of their rollouts.
#include "base/time/calendar_time.hpp"
#include "deploy/deployments.hpp"
#include "deploy/plans/program_plan.hpp"
#include "framework/service_registry.hpp"
#include "model/protocol_level.hpp"

namespace p2p {

std::vector<Placements::Program> Deployments::programs() const {
  std::vector<Program> all;
  for (const Deployment& deployment : table_.snapshot().deployments) {
    const std::vector<const ProgramFacts*> live = deployment.live_programs();
    if (live.empty()) continue;
    all.push_back({.folder = deployment.service,
                   .relay = static_cast<std::uint16_t>(live.front()->relay),
                   .has_port = std::ranges::any_of(live, &ProgramFacts::has_port),
                   .is_http = live.front()->is_http,
                   .replace_after = deployment.copies.value_or(Copies()).replace_after});
  }
  return all;
}

bool Deployments::may_be_stopping(std::string_view folder, std::string_view node) const {
  const Deployment* const deployment = table_.snapshot().find(folder);
  if (deployment == nullptr || std::ranges::count(deployment->rollout.removes, node) == 0) return false;
  const auto age = node_.clock.wall() - read_rfc3339(deployment->at).value_or(WallTime());
  return std::ranges::any_of(deployment->programs,
                             [age](const auto& each) { return age < each.second.longest_change; });
}

/// Any coordinator may become the writer, and an older one would neither record nor respect the facts.
Result<void> Deployments::check_program(const Deployment& next, const FleetNodes& nodes) const {
  if (!next.programs.contains(next.rollout.package) || next.rollout.is_rolling_back) return {};
  for (const FleetNode& node : nodes) {
    const bool may_write = node_.leadership.is_networked()
                               ? std::ranges::count(node_.leadership.coordinators(), node.id) > 0
                               : !node.is_off;
    if (node.row.level() < programs_level && (may_write || next.rollout.find(node.id) != nullptr))
      return fail(
          Error(Errc::conflict,
                "service.toml: p2p_admin on " + node.id + " is too old for 'program'; nothing was changed")
              .with("hint", "upgrade all coordinators and the selected nodes; in local mode, all nodes"));
  }
  return check_relay_is_free(next, table_.snapshot());
}

std::vector<std::string> Deployments::warn_of_program(const Deployment& next, const FleetNodes& nodes) const {
  if (next.programs.empty()) return {};
  FleetNodes claimed = nodes;
  placer_.reservations().mark(claimed, node_.clock.now());
  std::vector<std::string> all = program_warnings(table_.snapshot().find(next.service), next, claimed);
  std::ranges::move(port_warnings(next, table_.snapshot()), std::back_inserter(all));
  std::ranges::move(proxy_problems(next, nodes), std::back_inserter(all));
  return all;
}

bool Deployments::is_followed_closely(std::string_view service) const {
  constexpr std::size_t max_nodes = 16;  // each look asks all of them
  const Deployment* const deployment = table_.snapshot().find(service);
  return deployment != nullptr && deployment->programs.contains(deployment->rollout.package) &&
         node_.peers.members()->members().size() <= max_nodes;
}

void Deployments::follow_closely() {
  const auto is_due = [this](const Deployment& each) {
    return each.is_rolling() && is_followed_closely(each.service);
  };
  if (is_following_ || std::ranges::none_of(table_.snapshot().deployments, is_due)) return;
  is_following_ = true;
  node_.loop.post_at(node_.clock.now() + close_interval, [this, alive = std::weak_ptr(alive_)] {
    if (alive.expired() || node_.is_stopping) return;
    if (!refresh_table()) keep_services();
    if (stalled_.empty()) run_rollouts({});
    is_following_ = false;
    follow_closely();
  });
}

/// Proxies drop the copies that stay on a drained node, if there are others.
void Deployments::refuse_calls_after_drain() {
  refuse_calls_(true);
  if (unlisting_drain_.lock() == drain_) return;
  unlisting_drain_ = drain_;
  const auto confirmed = [this, drain = unlisting_drain_] {
    if (!drain.expired()) drain_->note_unlisted(node_.clock.now());
  };
  if (node_.services.listings().empty() || !node_.services.confirm_listings) return confirmed();
  node_.services.confirm_listings(confirmed);
}

}  // namespace p2p

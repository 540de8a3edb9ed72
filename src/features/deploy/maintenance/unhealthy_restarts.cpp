#include "deploy/maintenance/unhealthy_restarts.hpp"

#include <utility>

#include <fmt/format.h>

#include "base/time/units.hpp"
#include "framework/health_checker.hpp"
#include "framework/service_registry.hpp"
#include "hosting/service_loader.hpp"

namespace p2p {
namespace {

/// All copies of a service may be waiting, and each request costs the writer a little.
constexpr std::chrono::seconds turn_request_pause{3};

bool wants_restarts(const ServiceSlot* slot) {
  return slot != nullptr && slot->restart_policy.if_unhealthy_for.count() > 0;
}

RestartTimer::Condition condition_of_copy(const DeployContext& node, const ServiceSlot& slot) {
  using Condition = RestartTimer::Condition;
  if (slot.order != ServiceSlot::Order::run) return Condition::stopped;
  if (slot.activity == ServiceSlot::Activity::waiting) return Condition::unknown;
  if (!slot.is_idle() || node.loader.is_busy(slot.folder) || node.health.is_warming_up(slot.service))
    return Condition::starting;
  const Health health = node.health.health_of(slot.service);
  if (health == Health::unchecked) return Condition::unknown;
  return health == Health::unhealthy ? Condition::unhealthy : Condition::healthy;
}

}  // namespace

void UnhealthyRestarts::tick() {
  for (const ServiceSlot* slot : node_.services.running()) {
    if (wants_restarts(slot))
      watches_.try_emplace(slot->folder);
    else if (watches_.contains(slot->folder))
      node_.health.set_remark(slot->service, {});
  }
  std::erase_if(watches_,
                [&](const auto& each) { return !wants_restarts(node_.services.find_folder(each.first)); });
  for (auto& [folder, watch] : watches_) follow(*node_.services.find_folder(folder), watch);
}

void UnhealthyRestarts::follow(const ServiceSlot& slot, Watch& watch) {
  const Instant now = node_.clock.now();
  observe(slot, watch);
  // A start that has failed for a cause outside the service must not remain as a failed update after that cause has gone.
  if (watch.restarted_offer && slot.is_idle() && !node_.loader.is_busy(slot.folder) &&
      std::exchange(watch.restarted_offer, std::nullopt) == slot.offered_content)
    node_.services.failures().forget_rejection(slot.folder);
  if (watch.timer.is_restarting())
    claim_turn(slot.folder, watch);
  else if (!watch.timer.is_due(now))
    watch.obstacle.clear();
  else if (const std::string obstacle = local_obstacle(slot); !obstacle.empty())
    note_obstacle(slot, watch, obstacle);
  else if (now >= watch.next_request)
    claim_turn(slot.folder, watch);
  node_.health.set_remark(slot.service, remark_of(watch));
}

void UnhealthyRestarts::observe(const ServiceSlot& slot, Watch& watch) const {
  RestartTimer::Copy copy{.condition = condition_of_copy(node_, slot),
                          .first_pause = slot.restart_policy.if_unhealthy_for};
  if (slot.running != nullptr) copy.version = slot.running->instance().content_hash();
  if (const Deployment* const deployment = table_.snapshot().find(slot.folder);
      deployment && deployment->copies)
    copy.replace_unhealthy = deployment->copies->replace_unhealthy;
  watch.timer.observe(copy, node_.clock.now());
}

/// Only for a copy that is due, and therefore runs.
std::string UnhealthyRestarts::local_obstacle(const ServiceSlot& slot) const {
  if (drainer_.stage() != DrainStage::none) return "its node is drained";
  return slot.running->instance().obstacle_to_restart();
}

void UnhealthyRestarts::claim_turn(const std::string& folder, Watch& watch) {
  if (std::exchange(watch.is_asking, true)) return;
  watch.next_request = node_.clock.now() + turn_request_pause;
  const MachineClaim claim{.node = node_.facts.node_id,
                           .kind = MachineClaim::Kind::repair,
                           .has_begun = watch.timer.is_restarting(),
                           .services = {folder}};
  maintenance_.reserve({.claims = {claim}}, [this, folder, claim](const Clearances& clearances) {
    const auto found = watches_.find(folder);
    if (node_.is_stopping || found == watches_.end()) return;
    found->second.is_asking = false;
    if (!claim.has_begun) take_clearance(folder, clearances.at(claim.node));
  });
}

/// The copy may have recovered, or been disabled, while the writer was asked.
void UnhealthyRestarts::take_clearance(const std::string& folder, const Clearance& clearance) {
  const ServiceSlot* const slot = node_.services.find_folder(folder);
  if (!wants_restarts(slot)) return;
  Watch& watch = watches_.at(folder);
  observe(*slot, watch);
  if (!watch.timer.is_due(node_.clock.now()) || !local_obstacle(*slot).empty()) return;
  if (clearance.verdict == Clearance::Verdict::granted)
    restart(*slot, watch);
  else
    note_obstacle(*slot, watch, clearance.obstacle);
}

/// It does not use ServiceActions, which would refuse a deployment or a user's command until the restart has ended.
void UnhealthyRestarts::restart(const ServiceSlot& slot, Watch& watch) {
  const std::string folder = slot.folder;
  const std::string remark =
      "restarting it, because it has been unhealthy for " + duration_text(watch.timer.pause());
  node_.log.warn("Service." + slot.service, "{}: {}", remark, node_.health.last_failure(slot.service));
  node_.health.announce(slot.service, remark);
  if (!slot.update_reason) watch.restarted_offer = slot.offered_content;
  watch.timer.note_restart(node_.clock.now());
  watch.obstacle.clear();
  const bool has_begun = node_.services.restart(folder);
  node_.audit.record_own("service.restart", folder, has_begun ? "ok" : "conflict");
}

void UnhealthyRestarts::note_obstacle(const ServiceSlot& slot, Watch& watch, const std::string& obstacle) {
  if (std::exchange(watch.obstacle, obstacle) != obstacle)
    node_.log.info("Service." + slot.service, "{}", remark_of(watch));
}

std::string UnhealthyRestarts::remark_of(const Watch& watch) {
  if (watch.timer.is_restarting()) return "it is being restarted";
  if (!watch.obstacle.empty()) return "its restart waits, because " + watch.obstacle;
  const std::string pause = duration_text(watch.timer.pause());
  const unsigned restarts = watch.timer.restarts();
  if (restarts == 0) return "it is restarted if that lasts " + pause;
  return fmt::format("restarted {} {}, and again if that lasts {}", restarts,
                     restarts == 1 ? "time" : "times", pause);
}

}  // namespace p2p

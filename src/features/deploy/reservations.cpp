#include "deploy/reservations.hpp"

#include <fmt/format.h>

namespace p2p {
namespace {

using ClaimKind = MachineClaim::Kind;
using Verdict = Clearance::Verdict;

bool takes_down(const MachineClaim& claim, const std::string& node) {
  return claim.node == node || std::ranges::count(claim.dependants, node) > 0;
}

/// A machine that is about to go down is on, and one that asks to be drained is not drained, whatever gossip still says.
void correct_claimed_copies(const ReservationRequest& request, Availability& copies) {
  std::set<std::string_view> asking;
  for (const MachineClaim& claim : request.claims)
    if (!claim.insists || request.job.empty()) asking.insert(claim.node);
  for (ServiceCopies& service : copies.services)
    for (KnownCopy& copy : service.copies) {
      if (!asking.contains(copy.node)) continue;
      if (copy.state == KnownCopy::State::off) copy.state = KnownCopy::State::silent;
      if (request.job.empty()) copy.is_drained = false;
    }
}

/// A job must know which services were ready before its restart.
Clearances list_services(const ReservationRequest& request, const Availability& copies) {
  Clearances all;
  std::set<std::string_view> starting;
  for (const MachineClaim& claim : request.claims) {
    all.try_emplace(claim.node);
    if (!claim.insists && !request.job.empty()) starting.insert(claim.node);
  }
  for (const ServiceCopies& service : copies.services)
    for (const KnownCopy& copy : service.copies) {
      const auto own = all.find(copy.node);
      if (own == all.end()) continue;
      own->second.services[service.service] = copy.reason;
      if (!starting.contains(copy.node)) continue;
      if (copy.state == KnownCopy::State::silent)
        own->second.warnings = {copy.node +
                                " did not report on its services, so they are not checked afterwards"};
      if (copy.state != KnownCopy::State::unheard) continue;
      own->second.verdict = Verdict::pending;
      own->second.obstacle = copy.node + " has not reported on its services";
    }
  return all;
}

void hold_back(Clearance& clearance, Verdict verdict, std::string obstacle) {
  if (verdict <= clearance.verdict) return;
  clearance.verdict = verdict;
  clearance.obstacle = std::move(obstacle);
}

void limit_by_authority(Reservations::Authority authority, bool keeps_available, Clearance& clearance) {
  constexpr const char* unreserved =
      "no writer of this release responds, so other jobs and drains may stop the remaining copies of "
      "services at the same time";
  if (authority == Reservations::Authority::new_writer)
    hold_back(clearance, Verdict::pending, "the writer has only just started");
  else if (authority == Reservations::Authority::none && keeps_available)
    hold_back(clearance, Verdict::blocked, unreserved);
  else if (authority == Reservations::Authority::none)
    clearance.warnings.emplace_back(unreserved);
}

}  // namespace

void Reservations::expire(Instant now) {
  std::erase_if(entries_, [now](const auto& each) { return each.second.until <= now; });
}

void Reservations::mark(FleetNodes& fleet, Instant now) {
  expire(now);
  for (FleetNode& node : fleet) {
    node.claim = FleetNode::Claim::none;
    for (auto [at, end] = entries_.equal_range(node.id); at != end; ++at)
      node.claim =
          std::max(node.claim, at->second.is_down ? FleetNode::Claim::down : FleetNode::Claim::announced);
  }
}

/// A machine that asks before its reboot serves until it has asked, and then counts as down until its job releases it.
void Reservations::record(const ReservationRequest& request, const MachineClaim& claim, bool was_down,
                          Instant now) {
  Entry entry{request.job, claim.node, true, request.is_one_batch,
              now + (request.job.empty() ? drain_claim_time : job_claim_time)};
  for (const std::string& node : claim.dependants) entries_.emplace(node, entry);
  for (auto [at, end] = entries_.equal_range(claim.node); at != end && request.job.empty(); ++at)
    at->second.is_down = true;
  entry.is_down = was_down || claim.kind != ClaimKind::reboot;
  entries_.emplace(claim.node, std::move(entry));
}

/// Otherwise each machine of a large batch would count all copies again.
void Reservations::drop_safe_services(const ReservationRequest& request, Availability& copies) const {
  std::set<std::string_view> claimed;
  for (const MachineClaim& claim : request.claims) {
    claimed.insert(claim.node);
    claimed.insert(claim.dependants.begin(), claim.dependants.end());
  }
  const auto is_safe = [&](const KnownCopy& copy) {
    return copy.serves() && !claimed.contains(copy.node) && !entries_.contains(copy.node);
  };
  std::erase_if(copies.services, [&](const ServiceCopies& service) {
    return !service.is_exclusive && std::ranges::any_of(service.copies, is_safe);
  });
}

Disruption Reservations::disruption_of(const ReservationRequest& request, const MachineClaim& claim,
                                       const Availability& copies) const {
  const bool reboots = claim.kind == ClaimKind::reboot || claim.kind == ClaimKind::unasking_reboot;
  Disruption change{.stopped = {claim.dependants.begin(), claim.dependants.end()},
                    .stops_writer = reboots && takes_down(claim, copies.only_writer)};
  for (const auto& [node, entry] : entries_)
    if (entry.is_down && node != claim.node) change.stopped.insert(node);
  // An earlier release reboots even if its copy cannot move.
  if (claim.kind == ClaimKind::unasking_reboot && !request.keeps_available)
    change.drained.insert(claim.node);
  else if (claim.kind != ClaimKind::reboot)
    change.stopped.insert(claim.node);
  return change;
}

/// The drain before a reboot belongs to that reboot's job.
Reservations::Entry Reservations::work_behind(const ReservationRequest& request,
                                              const MachineClaim& claim) const {
  for (auto [at, end] = entries_.equal_range(claim.node); at != end && request.job.empty(); ++at)
    if (!at->second.job.empty() && at->second.machine == claim.node) return at->second;
  return {.job = request.job, .machine = claim.node, .is_one_batch = request.is_one_batch};
}

/// The work on `node` whose end is worth waiting for; empty if there is none.
std::string Reservations::awaited_work(const std::string& node, const Entry& own) const {
  std::string work;
  for (auto [at, end] = entries_.equal_range(node); at != end; ++at) {
    const Entry& other = at->second;
    if (other.machine == own.machine || (own.is_one_batch && other.job == own.job)) return {};
    if (!other.job.empty())
      work = fmt::format("job {} is restarting {}", other.job, other.machine);
    else if (work.empty() && !own.job.empty())
      work = node + " is being drained";
  }
  return work;
}

/// Whether waiting may give the service a ready copy elsewhere.
Clearance Reservations::prospect(const ServiceCopies& service, const MachineClaim& claim,
                                 const Entry& own) const {
  Clearance none{.verdict = Verdict::blocked};
  for (const KnownCopy& copy : service.copies) {
    if (takes_down(claim, copy.node)) continue;
    const auto [first, last] = entries_.equal_range(copy.node);
    const bool is_down = std::any_of(first, last, [](const auto& each) { return each.second.is_down; });
    const bool is_away = copy.state == KnownCopy::State::off || copy.state == KnownCopy::State::silent;
    // A machine that has not gone down yet may itself be waiting for this one.
    if (std::string work = awaited_work(copy.node, own);
        !work.empty() && (is_down || copy.is_drained || is_away))
      return {Verdict::wait, std::move(work)};
    none.obstacle =
        fmt::format("on {}, {}", copy.node, copy.reason.empty() ? "it gets no calls" : copy.reason);
    if (is_down || copy.is_drained) continue;
    if (copy.state == KnownCopy::State::unheard) return {Verdict::pending, none.obstacle};
    if (copy.state == KnownCopy::State::starting) return {Verdict::wait, none.obstacle};
  }
  if (claim.kind == ClaimKind::drain || claim.kind == ClaimKind::unasking_reboot)
    for (const std::string& spare : service.absent_spares)
      if (std::string work = awaited_work(spare, own); !work.empty()) return {Verdict::wait, std::move(work)};
  return none;
}

void Reservations::judge(const ReservationRequest& request, const MachineClaim& claim,
                         const Availability& copies, Clearance& clearance) const {
  if (copies.services.empty()) return;
  const Entry own = work_behind(request, claim);
  for (const ServiceLoss& loss : losses_of(copies, disruption_of(request, claim, copies))) {
    const bool is_unleased = loss.effect == ServiceLoss::Effect::loses_lease;
    if (loss.remaining > 0 ||
        (!is_unleased && std::ranges::none_of(loss.nodes, std::bind_front(&takes_down, std::cref(claim)))))
      continue;
    if (loss.is_outage()) clearance.warnings.push_back(loss.text());
    const Clearance next =
        is_unleased ? Clearance{.verdict = Verdict::blocked}
                    : prospect(*std::ranges::find(copies.services, loss.service, &ServiceCopies::service),
                               claim, own);
    if (next.verdict != Verdict::blocked || request.keeps_available)
      hold_back(clearance, next.verdict,
                next.obstacle.empty() ? loss.text() : fmt::format("{} ({})", loss.text(), next.obstacle));
  }
}

Clearances Reservations::decide(const std::string& from, const ReservationRequest& request,
                                Availability copies, Authority authority, Instant now) {
  expire(now);
  std::set<std::string> were_down;
  std::erase_if(entries_, [&](const auto& each) {
    const bool is_replaced = each.second.job == request.job && (!request.job.empty() || each.first == from);
    if (is_replaced && each.second.is_down) were_down.insert(each.first);
    return is_replaced;
  });
  correct_claimed_copies(request, copies);
  Clearances all = list_services(request, copies);
  // The node may not have received the table in which the move begins.
  for (const ServiceCopies& service : copies.services)
    if (request.job.empty() && all.contains(from) && std::ranges::count(service.moving_from, from) > 0)
      hold_back(all.at(from), Verdict::wait, "the copy of " + service.service + " is moving");
  drop_safe_services(request, copies);
  for (const MachineClaim& claim : request.claims)
    if (claim.insists) record(request, claim, were_down.contains(claim.node), now);
  for (const MachineClaim& claim : request.claims) {
    Clearance& clearance = all.at(claim.node);
    judge(request, claim, copies, clearance);
    if (claim.insists) {
      clearance.verdict = Verdict::granted;
      continue;
    }
    if (!clearance.services.empty() || !claim.dependants.empty())
      limit_by_authority(authority, request.keeps_available, clearance);
    if (clearance.verdict == Verdict::granted) record(request, claim, false, now);
  }
  return all;
}

}  // namespace p2p

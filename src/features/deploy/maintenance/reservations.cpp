#include "deploy/maintenance/reservations.hpp"

#include <fmt/format.h>

#include "deploy/reports/service_report.hpp"

namespace p2p {
namespace {

using ClaimKind = MachineClaim::Kind;
using Verdict = Clearance::Verdict;

/// If a service with more copies goes down in one batch, only one machine gets the warning, which keeps the cost linear.
constexpr std::size_t max_warned_holders = 32;

bool takes_down(const MachineClaim& claim, const std::string& node) {
  return claim.node == node || std::ranges::count(claim.dependants, node) > 0;
}

/// Overrides stale gossip: a machine that asks to go down is alive, and one that asks to be drained is not drained yet.
void correct_claimed_copies(const ReservationRequest& request, Availability& copies) {
  std::set<std::string_view> asking;
  for (const MachineClaim& claim : request.claims)
    if (!claim.has_begun) asking.insert(claim.node);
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
    if (!claim.has_begun && !request.job.empty()) starting.insert(claim.node);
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

/// The same for an obstacle that protects `service`. Insisting does not overcome it unless that outage is accepted.
void protect_service(const ReservationRequest& request, const std::string& service, Verdict verdict,
                     const std::string& obstacle, Clearance& clearance) {
  hold_back(clearance, verdict, obstacle);
  if (!request.accept.covers(Risk::Kind::outage, service) &&
      std::ranges::count(clearance.risks, service, &Risk::subject) == 0)
    clearance.risks.push_back({Risk::Kind::outage, service, obstacle});
}

/// `services`: those of which the work stops a copy that may be serving.
void limit_by_authority(Reservations::Authority authority, const ReservationRequest& request,
                        const std::vector<std::string>& services, Clearance& clearance) {
  constexpr const char* unreserved =
      "no writer of this release responds, so other jobs and drains may stop the remaining copies of "
      "services at the same time";
  constexpr const char* unsettled = "the writer has only just started";
  if (authority == Reservations::Authority::writer) return;
  const bool is_new = authority == Reservations::Authority::new_writer;
  if (is_new) hold_back(clearance, Verdict::pending, unsettled);
  for (const std::string& service : services)
    if (!request.accept.covers(Risk::Kind::outage, service))
      protect_service(request, service, is_new ? Verdict::pending : Verdict::blocked,
                      is_new ? unsettled : unreserved, clearance);
  if (!is_new) clearance.warnings.emplace_back(unreserved);
}

std::vector<std::string> services_taken_down(const MachineClaim& claim, const Availability& copies) {
  std::vector<std::string> names;
  for (const ServiceCopies& service : copies.services) {
    const auto is_taken = [&](const KnownCopy& copy) {
      return copy.may_serve() && takes_down(claim, copy.node);
    };
    if (!(claim.kind == ClaimKind::restart && service.outlives_nodes) &&
        std::ranges::any_of(service.copies, is_taken))
      names.push_back(service.service);
  }
  return names;
}

/// Adds the cost of stopping the service's copies on `nodes` to `clearance`. Returns whether one of them may be serving.
bool judge_stopped_copies(const ReservationRequest& request, const ServiceCopies& service,
                          const std::set<std::string>& nodes, Clearance& clearance) {
  const std::vector<ServiceLoss> losses = losses_of({{service}}, {.stopped = nodes});
  if (losses.empty()) return false;
  if (losses.front().remaining > 0) return true;
  const bool awaits_report = std::ranges::any_of(service.copies, [&](const KnownCopy& copy) {
    return copy.state == KnownCopy::State::unheard && !nodes.contains(copy.node);
  });
  clearance.last_copies.insert(service.service);
  if (awaits_report || !request.accept.covers(Risk::Kind::outage, service.service))
    protect_service(request, service.service, awaits_report ? Verdict::pending : Verdict::blocked,
                    losses.front().text(), clearance);
  return true;
}

bool is_copy_on_hold(const KnownCopy& copy) {
  static const std::string reason =
      ServiceReport{.service = {}, .stated_readiness = Readiness::on_hold}.unready_reason();
  return copy.reason.starts_with(reason);
}

}  // namespace

void Reservations::expire(Instant now) {
  std::erase_if(entries_, [now](const auto& each) { return each.second.until <= now; });
  std::erase_if(changing_until_, [now](const auto& each) { return each.second <= now; });
}

/// The nodes behind a hub go down only when the hub does.
///
///  1. A job claims a hub for a reboot, and with it the nodes behind the hub.
///  2. The hub drains first. Meanwhile those nodes are only `announced`, and their copies can replace the hub's own.
///     Otherwise its drain would never end.
///  3. When the hub is down, so are they.
///
/// Unless the job accepts every outage, they count as down from step 1.
FleetNode::Claim Reservations::claim_of(const Entry& entry) const {
  const auto [first, last] = entries_.equal_range(entry.machine);
  const bool is_draining = entry.accepts_all_outages && std::any_of(first, last, [&](const auto& each) {
                             return each.second.job == entry.job && !each.second.is_down;
                           });
  return entry.is_down && !is_draining ? FleetNode::Claim::down : FleetNode::Claim::announced;
}

void Reservations::mark(FleetNodes& fleet, Instant now) const {
  for (FleetNode& node : fleet) {
    node.claim = FleetNode::Claim::none;
    for (auto [at, end] = entries_.equal_range(node.id); at != end; ++at)
      if (now < at->second.until) node.claim = std::max(node.claim, claim_of(at->second));
  }
}

/// Records a claim that was granted or has begun. A reboot is reserved in two stages:
///
///  1. The job claims the machine. The machine still serves, and its entry is not `is_down`.
///  2. The machine drains, and asks for itself whether it may stop serving.
///  3. Once that is granted, it counts as down until its job releases it.
void Reservations::record(const ReservationRequest& request, const MachineClaim& claim, bool was_down,
                          Instant now) {
  Entry entry{request.job,
              claim.node,
              true,
              request.is_one_batch,
              request.has_stopped,
              false,
              now + (request.job.empty() ? drain_claim_time : job_claim_time),
              request.accept.covers(Risk::Kind::outage)};
  for (const std::string& node : claim.dependants) entries_.emplace(node, entry);
  for (auto [at, end] = entries_.equal_range(claim.node); at != end && request.job.empty(); ++at)
    at->second.is_down = true;
  entry.asks_itself = claim.kind == ClaimKind::reboot;
  entry.is_down = was_down || !entry.asks_itself;
  entries_.emplace(claim.node, std::move(entry));
}

/// An operator's drain may last for ever, so it lets a job go first that has only announced its reboot.
bool Reservations::is_down(const std::string& node, const Entry& own) const {
  const auto [first, last] = entries_.equal_range(node);
  return std::any_of(first, last, [&](const auto& each) { return each.second.is_down || own.job.empty(); });
}

void Reservations::mark(Availability& copies, Instant now) const {
  for (ServiceCopies& service : copies.services)
    for (KnownCopy& copy : service.copies)
      for (auto [at, end] = entries_.equal_range(copy.node); at != end && copy.serves(); ++at)
        if (at->second.is_down && now < at->second.until)
          copy = {.node = copy.node,
                  .state = KnownCopy::State::starting,
                  .reason = "its machine is being restarted",
                  .has_data = copy.has_data,
                  .is_pinned = copy.is_pinned};
}

/// None unless the claim, together with those that were granted, leaves the service no ready copy.
std::optional<ServiceLoss> Reservations::last_loss(const ReservationRequest& request,
                                                   const MachineClaim& claim, const ServiceCopies& service,
                                                   bool stops_writer) const {
  const Entry own = work_behind(request, claim);
  const auto is_taken = [&](const std::string& node) {
    return node == claim.node ? claim.kind != ClaimKind::reboot
                              : takes_down(claim, node) || is_down(node, own);
  };
  // From the end, since jobs take machines from the beginning: most claims then cost one look-up.
  if (!stops_writer &&
      std::any_of(service.copies.rbegin(), service.copies.rend(),
                  [&](const KnownCopy& copy) { return copy.serves() && !is_taken(copy.node); }))
    return std::nullopt;
  Disruption change{.stops_writer = stops_writer};
  for (const KnownCopy& copy : service.copies)
    if (is_taken(copy.node)) change.stopped.insert(copy.node);
  std::ranges::copy_if(service.spares, std::inserter(change.stopped, change.stopped.end()), is_taken);
  for (ServiceLoss& loss : losses_of({{service}}, change))
    if (stops_writer || std::ranges::any_of(loss.nodes, std::bind_front(&takes_down, std::cref(claim))))
      return std::move(loss);
  return std::nullopt;
}

/// The job or drain for which a claim is made. The drain before a reboot belongs to the job of that reboot.
Reservations::Entry Reservations::work_behind(const ReservationRequest& request,
                                              const MachineClaim& claim) const {
  for (auto [at, end] = entries_.equal_range(claim.node); at != end && request.job.empty(); ++at)
    if (!at->second.job.empty() && at->second.machine == claim.node) return at->second;
  return {.job = request.job, .machine = claim.node, .is_one_batch = request.is_one_batch};
}

/// The work on `node` whose end is worth waiting for.
std::optional<Clearance> Reservations::awaited_work(const std::string& node, const Entry& own) const {
  std::optional<Clearance> work;
  for (auto [at, end] = entries_.equal_range(node); at != end; ++at) {
    const Entry& other = at->second;
    if (other.machine == own.machine || (own.is_one_batch && other.job == own.job)) return std::nullopt;
    // Keep waiting for a machine of the same job: if it fails, the job stops before this one goes down.
    const bool is_sibling = other.job == own.job && other.machine == node;
    if (!other.job.empty())
      work = Clearance{is_sibling ? Verdict::queued : Verdict::wait,
                       fmt::format("job {} is restarting {}", other.job, other.machine)};
    else if (!work && !own.job.empty())
      work = Clearance{Verdict::wait, node + " is being drained"};
  }
  return work;
}

/// Whether the last copies of the service must leave other machines of the job, and can only move to `node`.
///
///  1. Service A runs only on web-1, service B only on web-2, and a job is to reboot both machines.
///  2. web-1 is granted its reboot. Its copy of A can only move to web-2.
///  3. If web-2 were drained now, each machine would be left with a copy that only the other can take. So web-2 waits.
///
/// Without `job`, the machines of all jobs count, except `node` itself.
bool Reservations::is_needed_as_spare(const std::string& node, const ServiceCopies& service,
                                      const std::optional<std::string>& job) const {
  const auto is_leaving = [&](const std::string& id) {
    const auto [first, last] = entries_.equal_range(id);
    return std::any_of(first, last, [&](const auto& each) {
      return (!job || each.second.job == *job) && each.second.machine != node && !each.second.is_down;
    });
  };
  if (!service.can_move) return false;
  bool must_move = std::ranges::any_of(service.moving_from, is_leaving), is_replacement = false;
  for (const KnownCopy& copy : service.copies) {
    if (is_leaving(copy.node))
      must_move = must_move || (copy.may_serve() && !copy.is_pinned);
    else if (copy.serves())
      return false;
    else if (copy.node == node)
      is_replacement = copy.may_serve();
  }
  const auto is_other_spare = [&](const std::string& id) { return id != node && !entries_.contains(id); };
  return must_move && (is_replacement || (std::ranges::count(service.spares, node) > 0 &&
                                          std::ranges::none_of(service.spares, is_other_spare)));
}

/// Whether waiting may give the service a ready copy elsewhere.
Clearance Reservations::prospect(const ServiceCopies& service, const MachineClaim& claim,
                                 const Entry& own) const {
  if (own.has_stopped && !own.is_one_batch) return {Verdict::refused, "the job has stopped meanwhile"};
  Clearance none{.verdict = Verdict::blocked};
  for (const KnownCopy& copy : service.copies) {
    if (takes_down(claim, copy.node)) continue;
    const bool is_out = is_down(copy.node, own) || copy.is_drained;
    const bool is_away = copy.state == KnownCopy::State::off || copy.state == KnownCopy::State::silent;
    // A machine that has not gone down yet may itself be waiting for this one.
    if (const auto work = awaited_work(copy.node, own); work && (is_out || is_away)) return *work;
    none.obstacle =
        fmt::format("on {}, {}", copy.node, copy.reason.empty() ? "it gets no calls" : copy.reason);
    if (is_out) continue;
    if (copy.state == KnownCopy::State::unheard) return {Verdict::pending, none.obstacle};
    if (copy.state == KnownCopy::State::starting) return {Verdict::wait, none.obstacle};
  }
  if (claim.kind == ClaimKind::drain)
    for (const std::string& spare : service.absent_spares)
      if (const auto work = awaited_work(spare, own)) return *work;
  return none;
}

/// Holds back `clearance` if the claim would take the last ready copy of a service, or a node that such a copy must move to.
void Reservations::judge(const ReservationRequest& request, const MachineClaim& claim, Availability& copies,
                         Clearance& clearance) const {
  const bool reboots = claim.kind == ClaimKind::reboot;
  const bool ends_node = reboots || (claim.kind == ClaimKind::restart && !request.is_change);
  for (ServiceCopies& service : copies.services) {
    const auto protect = [&](Verdict verdict, const std::string& obstacle) {
      protect_service(request, service.service, verdict, obstacle, clearance);
    };
    // A backup or restore ends with its node, whatever other copies there are.
    for (const KnownCopy& copy : service.copies)
      if (ends_node && is_copy_on_hold(copy) && takes_down(claim, copy.node))
        protect(Verdict::wait, fmt::format("{} on {}: {}", service.service, copy.node, copy.reason));
    if (claim.kind == ClaimKind::restart && service.outlives_nodes) continue;
    // The node may not have received the table in which the move begins.
    if (claim.kind == ClaimKind::drain && std::ranges::count(service.moving_from, claim.node) > 0)
      protect(service.is_warming_up ? Verdict::queued : Verdict::wait,
              "the copy of " + service.service + " is moving");
    if (claim.kind == ClaimKind::reboot && !claim.has_begun &&
        is_needed_as_spare(claim.node, service, std::nullopt)) {
      const std::string obstacle = "the last copy of " + service.service + " must move here first";
      if (!is_needed_as_spare(claim.node, service, request.job))
        protect(Verdict::wait, obstacle);
      else if (!request.is_one_batch)
        protect(Verdict::queued, obstacle);
    }
    const bool stops_writer = reboots && service.is_exclusive && takes_down(claim, copies.only_writer);
    const bool stops_own = claim.kind != ClaimKind::reboot && clearance.services.contains(service.service);
    if (!stops_writer && !stops_own && claim.dependants.empty()) continue;
    const std::optional<ServiceLoss> loss = last_loss(request, claim, service, stops_writer);
    if (!loss) continue;
    if (loss->is_outage()) clearance.warnings.push_back(loss->text());
    const Clearance next = stops_writer ? Clearance{.verdict = Verdict::blocked}
                                        : prospect(service, claim, work_behind(request, claim));
    if (next.verdict != Verdict::blocked || !request.accept.covers(Risk::Kind::outage, service.service))
      protect(next.verdict,
              next.obstacle.empty() ? loss->text() : fmt::format("{} ({})", loss->text(), next.obstacle));
    if (request.is_one_batch && claim.has_begun && service.copies.size() > max_warned_holders)
      service.copies.clear();
  }
}

/// Removes the earlier claims of the same job or drain, which `request` replaces. Returns the nodes that they had taken down.
std::set<std::string> Reservations::withdraw(const std::string& from, const ReservationRequest& request) {
  std::set<std::string> were_down;
  std::erase_if(entries_, [&](const auto& each) {
    const bool is_replaced = each.second.job == request.job && (!request.job.empty() || each.first == from);
    if (is_replaced && each.second.is_down) were_down.insert(each.first);
    return is_replaced;
  });
  // A reboot that had to wait for a lock serves again, and asks again.
  for (auto [at, end] = entries_.equal_range(from);
       at != end && request.job.empty() && !request.claims.empty(); ++at)
    if (at->second.asks_itself) at->second.is_down = false;
  return were_down;
}

/// The change may fail or be undone, so other work waits for the reports that follow it.
void Reservations::mark_changing(Availability& copies) const {
  if (changing_until_.empty()) return;
  for (ServiceCopies& service : copies.services)
    for (KnownCopy& copy : service.copies)
      if (copy.serves() && changing_until_.contains({service.service, copy.node}))
        copy = {copy.node, KnownCopy::State::unheard, "another command is stopping it"};
}

/// Decides about a command that stops copies at once, such as disabling a service. All its claims get the same clearance.
///
///  1. A user disables the copy on web-1. That is granted, and remembered for `change_claim_time`.
///  2. Before web-1 has reported the change, another user asks to disable the last other copy.
///  3. The copy on web-1 counts as unknown, so the second command waits for the next report.
Clearances Reservations::decide_change(const ReservationRequest& request, Availability copies,
                                       Authority authority, Instant now) {
  mark(copies, now);
  mark_changing(copies);
  std::map<std::string, std::set<std::string>> stopped;  // by service
  for (const MachineClaim& claim : request.claims)
    for (const std::string& service : claim.services) stopped[service].insert(claim.node);
  Clearance clearance;
  std::vector<std::string> losing;
  for (const ServiceCopies& service : copies.services)
    if (judge_stopped_copies(request, service, stopped[service.service], clearance))
      losing.push_back(service.service);
  const auto is_accepted = [&](const std::string& name) {
    return request.accept.covers(Risk::Kind::outage, name);
  };
  if (!losing.empty() && (authority == Authority::none || !std::ranges::all_of(losing, is_accepted)))
    limit_by_authority(authority, request, losing, clearance);
  const auto cannot_wait = [&](const MachineClaim& claim) {
    return claim.has_begun || (claim.insists && clearance.risks.empty());
  };
  if (std::ranges::any_of(request.claims, cannot_wait)) clearance.verdict = Verdict::granted;
  for (const ServiceCopies& service : copies.services)
    for (const KnownCopy& copy : service.copies)
      if (clearance.verdict == Verdict::granted && stopped[service.service].contains(copy.node))
        changing_until_[{service.service, copy.node}] = now + change_claim_time;
  Clearances all;
  for (const MachineClaim& claim : request.claims) all[claim.node] = clearance;
  return all;
}

/// Each claim is judged and recorded before the next one, so that two cannot rely on each other's copy.
///
///  1. A service has copies on web-1 and web-2. Job A asks to restart web-1, and job B asks to restart web-2.
///  2. A's claim is granted and recorded, since the copy on web-2 is ready.
///  3. B's claim finds web-1 reserved, although its last report still says "ready". B has to wait, and reserves nothing.
///  4. A releases web-1, whose copy is ready again. B repeats its claim, which is now granted.
Clearances Reservations::decide(const std::string& from, const ReservationRequest& request,
                                Availability copies, Authority authority, Instant now) {
  expire(now);
  if (request.is_change) return decide_change(request, std::move(copies), authority, now);
  const std::set<std::string> were_down = withdraw(from, request);
  correct_claimed_copies(request, copies);
  Clearances all = list_services(request, copies);
  mark_changing(copies);
  for (const MachineClaim& claim : request.claims)
    if (claim.has_begun) record(request, claim, were_down.contains(claim.node), now);
  for (const MachineClaim& claim : request.claims) {
    Clearance& clearance = all.at(claim.node);
    judge(request, claim, copies, clearance);
    if (authority != Authority::writer && !claim.has_begun &&
        (!clearance.services.empty() || !claim.dependants.empty()))
      limit_by_authority(authority, request, services_taken_down(claim, copies), clearance);
    if (claim.has_begun || (claim.insists && clearance.verdict < Verdict::queued && clearance.risks.empty()))
      clearance.verdict = Verdict::granted;
    if (!claim.has_begun && clearance.verdict == Verdict::granted) record(request, claim, false, now);
  }
  return all;
}

}  // namespace p2p

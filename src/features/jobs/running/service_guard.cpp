#include "jobs/running/service_guard.hpp"

#include <fmt/format.h>

#include "jobs/planning/service_plan.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

/// "shop (it is starting)"; empty if all are ready.
std::string unready_services(const JobNode& node, const Clearance& clearance) {
  constexpr std::size_t max_named = 10;
  std::vector<std::string> unready;
  for (const auto& [service, reason] : clearance.services)
    if (!reason.empty() && node.services.contains(service))
      unready.push_back(fmt::format("{} ({})", service, reason));
  return unready.empty() ? std::string() : names_text(unready, max_named);
}

/// Returns whether the row has changed. A copy may become ready, or another one fail, long after a machine has begun.
bool note_clearance(const Clearance& clearance, JobNode& node) {
  const std::size_t known = node.services.size();
  for (const auto& [service, reason] : clearance.services)
    if (reason.empty()) node.services.insert(service);
  return node.add_warnings(clearance.warnings) || node.services.size() > known;
}

}  // namespace

ServiceGuard::ServiceGuard(JobRecord& job, const JobProgress& progress)
    : job_(job), progress_(progress), traits_(traits_of(job.spec)) {}

std::vector<std::size_t> ServiceGuard::admit(const std::vector<std::size_t>& due, Instant now) {
  std::vector<std::size_t> admitted;
  auto waited = std::exchange(waiting_, {});
  const auto cleared = std::exchange(cleared_, {});
  for (const std::size_t index : due) {
    const auto clearance = cleared.find(index);
    if (clearance == cleared.end()) {
      waiting_.insert(waited.extract(index));
      waiting_.try_emplace(index, traits_.time_for_services, now, job_.spec.ignores_services);
      continue;
    }
    JobNode& node = job_.nodes[index];
    node.warnings.clear();
    note_clearance(clearance->second, node);
    admitted.push_back(index);
  }
  return admitted;
}

bool ServiceGuard::await(std::size_t index, const CommandEnd& end, Instant now) {
  JobNode& node = job_.nodes[index];
  if (end.status != JobNodeStatus::done || node.services.empty() || job_.spec.ignores_services) return false;
  if (node.has_ended()) {
    node.add_warnings({"it returned after the job had ended, so its services were not checked"});
    return false;
  }
  // Only the duration of a plain reboot counts against the same limit.
  const std::chrono::milliseconds used(traits_.runs_in_task ? 0 : end.duration_ms);
  const auto left = std::max<std::chrono::milliseconds>(traits_.time_for_services - used, shortest_return);
  returning_.insert_or_assign(index, Return{end, now, now + left});
  return true;
}

MachineClaim ServiceGuard::claim(std::size_t index, const JobMachines& machines, bool insists) const {
  using enum MachineClaim::Kind;
  const JobNode& node = job_.nodes[index];
  return {node.id, traits_.reboots ? reboot : restart, machines.dependants_of(node.id),
          node.status == JobNodeStatus::running, insists};
}

std::optional<ReservationRequest> ServiceGuard::request(const JobMachines& machines, Instant now) {
  std::erase_if(waiting_,
                [&](const auto& each) { return job_.nodes[each.first].status != JobNodeStatus::waiting; });
  std::vector<MachineClaim> claims;
  for (const std::size_t index : progress_.running()) claims.push_back(claim(index, machines, true));
  for (const auto& [index, wait] : waiting_) claims.push_back(claim(index, machines, wait.insists(now)));
  if (!std::exchange(has_claims_, !claims.empty()) && claims.empty()) return std::nullopt;
  const Acceptance accepted = accepted_by(job_.spec);
  const bool is_together =
      is_one_batch(job_) || (job_.spec.ignores_services && accepted.covers(Risk::Kind::outage));
  return ReservationRequest{job_.id, std::move(claims), accepted, is_together, !job_.stopped_by.empty()};
}

void ServiceGuard::take_for_waiting(std::size_t index, const Clearance& clearance, Instant now,
                                    std::vector<Change>& changes) {
  JobNode& node = job_.nodes[index];
  if (clearance.verdict == Clearance::Verdict::granted) {
    cleared_[index] = clearance;
  } else if (const std::optional<Error> refusal = waiting_.at(index).refusal(clearance, now)) {
    node.leave_out(JobNodeStatus::failed, "not run: " + refusal->message());
    changes.push_back({index});
  } else if (clearance.verdict != Clearance::Verdict::pending && node.waits_for != clearance.obstacle) {
    node.waits_for = clearance.obstacle;
    changes.push_back({index, "waiting: " + clearance.obstacle});
  }
}

void ServiceGuard::take_for_returning(std::size_t index, const Clearance& clearance, Instant now,
                                      std::vector<Change>& changes) {
  Return& back = returning_.at(index);
  const std::string unready = unready_services(job_.nodes[index], clearance);
  if (unready.empty()) {
    if (!back.ready_since) back.ready_since = now;
    if (now - *back.ready_since < ready_for && !clearance.services.empty()) return;
  } else if (job_.is_cancelled) {
    back.end.status = JobNodeStatus::cancelled;
    back.end.error = "the job was cancelled before these services were ready again: " + unready;
  } else if (now >= back.deadline) {
    back.end.status = JobNodeStatus::failed;
    back.end.error = "these services were ready before, and are not ready now: " + unready +
                     "; fix them and use `jobs retry`, or add --ignore-services to it";
  } else {
    back.ready_since.reset();
    if (now - back.began >= ready_for && std::exchange(back.awaited, unready) != unready)
      changes.push_back({index, "waiting for " + unready});
    return;
  }
  if (!unready.empty()) {  // both would speak of success
    back.end.return_code.reset();
    job_.nodes[index].last_line.clear();
  }
  back.end.duration_ms += (now - back.began) / std::chrono::milliseconds(1);
  changes.push_back({.index = index, .end = std::move(back.end)});
  returning_.erase(index);
}

std::vector<ServiceGuard::Change> ServiceGuard::take(const Clearances& clearances, Instant now) {
  std::vector<Change> changes;
  bool is_pending = false;
  cleared_.clear();
  for (const auto& [id, clearance] : clearances) {
    const std::optional<std::size_t> index = progress_.find(id);
    if (!index) continue;
    JobNode& node = job_.nodes[*index];
    is_pending = is_pending || clearance.verdict == Clearance::Verdict::pending;
    if (node.status == JobNodeStatus::waiting && waiting_.contains(*index))
      take_for_waiting(*index, clearance, now, changes);
    else if (returning_.contains(*index))
      take_for_returning(*index, clearance, now, changes);
    else if (node.status == JobNodeStatus::running && note_clearance(clearance, node))
      changes.push_back({*index});
  }
  if (is_pending) cleared_.clear();  // so that the batch starts together
  return changes;
}

}  // namespace p2p

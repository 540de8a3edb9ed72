// JobRun: carries the claims of its ServiceGuard to the writer, and applies the responses.
#include "feature/maintenance.hpp"
#include "jobs/output/job_output_rows.hpp"
#include "jobs/running/job_run.hpp"

namespace p2p {

bool JobRun::guards_services() const {
  return traits_.restarts_nodes && hooks_.maintenance &&
         (guard_.has_claims() || hooks_.maintenance().has_services());
}

/// Returns the others.
std::vector<std::size_t> JobRun::hold_for_services(std::vector<std::size_t> nodes) {
  if (!guards_services()) return nodes;
  const bool has_asked = guard_.holds_back();
  nodes = guard_.admit(nodes, now());
  if (guard_.holds_back() && !has_asked) send_claims();
  return nodes;
}

void JobRun::send_claims() {
  if (is_claiming_ || is_suspended_ || !guards_services()) return;
  const std::optional<ReservationRequest> request = guard_.request(hooks_.machines(), now());
  if (!request) return;
  is_claiming_ = true;
  hooks_.maintenance().reserve(*request, [this, alive = std::weak_ptr(alive_)](const Clearances& clearances) {
    if (alive.expired() || is_suspended_) return;
    is_claiming_ = false;
    if (job_.ended_at.empty()) take_clearances(clearances);
  });
}

void JobRun::take_clearances(const Clearances& clearances) {
  for (ServiceGuard::Change& change : guard_.take(clearances, now())) {
    if (!change.notice.empty()) add_notice_row(job_.nodes[change.index].id, change.notice, pending_);
    if (change.end)
      record_end(change.index, *std::move(change.end));
    else
      changed(change.index);
  }
  for (const std::size_t skipped : progress_.apply_stop_rules()) changed(skipped);
  if (guard_.holds_back()) mark_due();  // the pause between batches is over
  step();
}

void JobRun::end_after_services(std::size_t index, CommandEnd end) {
  if (!guards_services() || !guard_.await(index, end, now())) record_end(index, std::move(end));
}

}  // namespace p2p

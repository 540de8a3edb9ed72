#include "leases/lease.hpp"

#include <algorithm>
#include <utility>

namespace p2p {

/// A new writer does not know which leases its predecessor has granted. With the default failover time of 40 s:
///
///  1. web-1 holds the lease, and the writer dies. The new writer begins with an empty table.
///  2. If web-1 is alive, it renews. That is granted at once, so the service keeps running.
///  3. If web-1 is cut off instead, its copy is replaced, and web-2 asks to acquire the lease.
///  4. web-1 may still be running under the old grant, so web-2 is refused until 40 s after the new term began.
bool LeaseTable::decide(const std::string& service, const std::string& holder, const LeaseRequest& request,
                        bool is_placed, LeaseTime now, Failover failover) {
  using enum LeaseRequest::Kind;
  if (!is_placed && !leases_.contains(service)) return false;
  Lease& lease = leases_[service];
  const bool is_same = lease.holder == holder;
  if (is_same ? request.tenure < lease.tenure : now < lease.until) return false;
  const LeaseTime inherited_until = std::max(began_ + failover.longest, elections_since_ + default_failover);
  // A renewal alone proves nothing, since it may be from a tenure that has ended. One that quotes this term does.
  lease.is_certain = lease.is_certain || (is_same && request.term == term_) || now >= inherited_until ||
                     !is_inherited_(service);
  if (request.kind == release && is_same) lease = {holder, request.tenure + 1, now, lease.is_certain};
  if (request.kind == release || !is_placed || (request.kind == acquire && !lease.is_certain)) return false;
  // The holder may still have a longer grant, of this writer or an earlier one.
  const LeaseTime until =
      std::max({now + failover.setting, lease.until, lease.is_certain ? now : inherited_until});
  lease = {holder, request.tenure, until, lease.is_certain};
  return true;
}

void LeaseHolder::end_tenure() {
  ++tenure_;
  deadline_ = {};
}

std::optional<LeaseRequest> LeaseHolder::next(bool is_needed, LeaseTime now) {
  using enum LeaseRequest::Kind;
  const bool was_needed = std::exchange(is_needed_, is_needed);
  if ((was_needed && !is_needed) || (deadline_ != LeaseTime() && now >= deadline_)) end_tenure();
  constexpr std::chrono::milliseconds half_tick{500};
  const bool is_fresh = now < deadline_ && now + half_tick < renewed_at_ + renewal_interval();
  if (is_needed ? is_fresh : is_idle(now)) return std::nullopt;
  if (!is_needed) return LeaseRequest{release, tenure_ - 1, term_};
  reserved_until_ = now + default_failover;
  return LeaseRequest{now < deadline_ ? renew : acquire, tenure_, term_};
}

/// A grant counts from when its request was sent, so the holder's lease always ends before the writer considers it free.
///
///  1. The holder sends a renewal at second 0. The writer grants 30 s at second 1, and reserves the lease until second 41.
///  2. The response is delayed until second 20. The holder's deadline is still second 30.
///  3. A response that arrives after second 30, or that belongs to an earlier tenure, is ignored.
void LeaseHolder::on_response(const LeaseRequest& request, LeaseTime sent, const LeaseGrant& grant,
                              LeaseTime now) {
  if (deadline_ != LeaseTime() && now >= deadline_) end_tenure();
  if (request.kind == LeaseRequest::Kind::release && !is_needed_ && request.tenure + 1 == tenure_)
    reserved_until_ = {};
  if (grant.term.empty() || request.tenure != tenure_ || sent + grant.length <= now || sent < renewed_at_)
    return;
  deadline_ = std::max(deadline_, sent + grant.length);
  renewed_at_ = sent;
  length_ = grant.length;
  term_ = grant.term;
}

}  // namespace p2p

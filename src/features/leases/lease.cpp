#include "leases/lease.hpp"

#include <algorithm>
#include <utility>

namespace p2p {

bool LeaseTable::decide(const std::string& service, const std::string& holder, const LeaseRequest& request,
                        bool is_placed, LeaseTime now) {
  using enum LeaseRequest::Kind;
  if (!is_placed && !leases_.contains(service)) return false;
  Lease& lease = leases_[service];
  const bool is_same = lease.holder == holder;
  if (is_same ? request.tenure < lease.tenure : now < lease.until) return false;
  // A renewal alone proves nothing, since it may be from a tenure that has ended. One that quotes this term does.
  lease.is_certain = lease.is_certain || (is_same && request.term == term_) || now >= began_ + lease_wait ||
                     !is_inherited_(service);
  if (request.kind == release && is_same) lease = {holder, request.tenure + 1, now, lease.is_certain};
  if (request.kind == release || !is_placed || (request.kind == acquire && !lease.is_certain)) return false;
  lease = {holder, request.tenure, now + lease_wait, lease.is_certain};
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
  if (is_needed ? now < deadline_ - lease_length + lease_renewal : is_idle(now)) return std::nullopt;
  if (!is_needed) return LeaseRequest{release, tenure_ - 1, term_};
  reserved_until_ = now + lease_wait;
  return LeaseRequest{now < deadline_ ? renew : acquire, tenure_, term_};
}

void LeaseHolder::on_response(const LeaseRequest& request, LeaseTime sent, const std::string& term,
                              LeaseTime now) {
  if (deadline_ != LeaseTime() && now >= deadline_) end_tenure();
  if (request.kind == LeaseRequest::Kind::release && !is_needed_ && request.tenure + 1 == tenure_)
    reserved_until_ = {};
  if (term.empty() || request.tenure != tenure_ || sent + lease_length <= std::max(now, deadline_)) return;
  deadline_ = sent + lease_length;
  term_ = term;
}

}  // namespace p2p

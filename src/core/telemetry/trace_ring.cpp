#include "telemetry/trace_ring.hpp"

#include <algorithm>
#include <utility>

namespace p2p {

void TraceRing::add(TracedCall call) {
  const std::lock_guard lock(mutex_);
  ++added_;
  if (calls_.size() < capacity) return calls_.push_back(std::move(call));
  std::swap(calls_[next_], call);  // the old record is destroyed after the lock is released
  next_ = (next_ + 1) % capacity;
}

std::vector<TracedCall> TraceRing::all() const {
  const std::lock_guard lock(mutex_);
  std::vector<TracedCall> calls;
  calls.reserve(calls_.size());
  for (std::size_t i = calls_.size(); i-- > 0;) calls.push_back(calls_[(next_ + i) % calls_.size()]);
  return calls;
}

TraceRing::Position TraceRing::end() const {
  const std::lock_guard lock(mutex_);
  return {added_, left_out_};
}

std::uint64_t TraceRing::read_on(Position& position, std::size_t limit,
                                 std::vector<TracedCall>& calls) const {
  const std::lock_guard lock(mutex_);
  const Position before = std::exchange(position, {added_, left_out_});
  const std::uint64_t added = added_ - before.added;
  const auto taken = static_cast<std::size_t>(std::min<std::uint64_t>(added, std::min(limit, calls_.size())));
  for (std::size_t i = taken; i > 0; --i)
    calls.push_back(calls_[(next_ + calls_.size() - i) % calls_.size()]);
  return added - taken + position.left_out - before.left_out;
}

}  // namespace p2p

#include "cluster/degraded_state.hpp"

namespace p2p {

std::string_view degraded_reason_name(DegradedReason reason) noexcept {
  switch (reason) {
    case DegradedReason::loop: return "loop";
    case DegradedReason::mem: return "mem";
    case DegradedReason::fd: return "fd";
    case DegradedReason::sampler: return "sampler";
  }
  return "";
}

DegradedReasons DegradedReasons::all_reasons() {
  DegradedReasons every;
  for (const DegradedReason reason : all) every.add(reason);
  return every;
}

std::string DegradedReasons::text() const {
  std::string text;
  for (const DegradedReason reason : all)
    if (has(reason)) text.append(text.empty() ? "" : ",").append(degraded_reason_name(reason));
  return text;
}

DegradedReasons DegradedState::update(Instant now, DegradedReasons current) {
  DegradedReasons announced;
  for (const DegradedReason reason : DegradedReasons::all) {
    Instant& last = last_[static_cast<std::size_t>(reason)];
    if (current.has(reason)) last = now;
    if (current.has(reason) || (announced_.has(reason) && now - last < recovery_time)) announced.add(reason);
  }
  return announced_ = announced;
}

}  // namespace p2p

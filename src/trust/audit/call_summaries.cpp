#include "audit/call_summaries.hpp"

#include <utility>

namespace p2p {

void CallSummaries::add(AuditRecord call, Instant now) {
  if (counts_.empty()) since_ = now;
  if (counts_.size() >= max_keys && !counts_.contains({call.actor, call.object, call.outcome})) {
    call.actor = "service:others";
    call.role.clear();
  }
  AuditRecord& summary = counts_[{call.actor, call.object, call.outcome}];
  summary.ms += call.ms;
  if (++summary.count > 1) return;
  summary.actor = std::move(call.actor);
  summary.role = std::move(call.role);
  summary.action = std::move(call.action);
  summary.object = std::move(call.object);
  summary.outcome = std::move(call.outcome);
}

std::vector<AuditRecord> CallSummaries::take() {
  std::vector<AuditRecord> records;
  for (auto& entry : std::exchange(counts_, {})) records.push_back(std::move(entry.second));
  return records;
}

}  // namespace p2p

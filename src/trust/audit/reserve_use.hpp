// Who may act while the disk is full (docs/reference/disk-space.md). Threads: any.
#pragma once

#include <string_view>

#include "audit/node_audit.hpp"

namespace p2p {

/// Services, schedules and notifications repeat their work, so they would use up any reserve, whatever their role.
[[nodiscard]] inline bool is_unattended(std::string_view subject) {
  return subject.starts_with("service:") || subject.starts_with("schedule:") ||
         subject.starts_with("notify:") || subject.starts_with("for:");
}

[[nodiscard]] inline bool may_use_whole_reserve(const AuditRecord& record) {
  return (record.role == "admin" || !record.rule.empty()) && !is_unattended(record.actor);
}

/// Whether an action may begin without waiting for its record. `by` may be null.
[[nodiscard]] inline bool can_record(const NodeAudit& audit, const CallerPtr& by) {
  if (audit.has_room()) return true;
  AuditRecord record;
  if (by != nullptr) set_actor(record, *by);
  return audit.writable() && may_use_whole_reserve(record);
}

/// Whether the counts of services' calls stay in memory. The log has a problem as soon as its disk is nearly full.
[[nodiscard]] inline bool withholds_summaries(const NodeAudit& audit) {
  return !audit.has_room() || !audit.problem().empty();
}

}  // namespace p2p

// The record that is written as soon as a log begins to lose records, before their number is known.
#pragma once

#include "audit/audit_record.hpp"

namespace p2p {

[[nodiscard]] inline AuditRecord opening_of_gap() {
  AuditRecord record;
  record.actor = "node";
  record.action = "audit.gap";
  record.set_params({{"lost", 1}, {"open", true}}, true);
  return record;
}

}  // namespace p2p

// CallSummaries: counts the calls of services by caller, method and outcome, and makes one record of each count.
//
// Limits: beyond `max_keys` counts, further callers are combined as "service:others".
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "audit/audit_record.hpp"

namespace p2p {

class CallSummaries {
 public:
  static constexpr std::chrono::seconds interval{60};
  static constexpr std::size_t max_keys = 256;  ///< each can add 0.7 MB a day to the log

  void add(AuditRecord call, Instant now);
  [[nodiscard]] bool is_due(Instant now) const { return !counts_.empty() && now - since_ >= interval; }
  [[nodiscard]] std::vector<AuditRecord> take();

 private:
  std::map<std::tuple<std::string, std::string, std::string>, AuditRecord> counts_;
  Instant since_{};
};

}  // namespace p2p

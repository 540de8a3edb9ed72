// AuditEvent: a request that belongs in the audit log. NodeAudit turns it into a record.
#pragma once

#include <cstdint>
#include <string>

#include "model/call.hpp"

namespace p2p {

struct AuditEvent {
  CallerPtr caller;  ///< null when the caller is not authenticated
  std::string peer;
  std::string action;   ///< "token.issue", "request"
  std::string object;   ///< the subject of a token, or the path
  std::string outcome;  ///< "ok", or why it was refused
  std::string kind;     ///< of a refusal, for the metrics: "no_token", "role", ...
  TraceId trace{};
  Value params{};          ///< what else the record shows, as an object; null: nothing
  std::uint64_t call = 0;  ///< from NodeAudit::record_start; 0: the start has no record
};

}  // namespace p2p

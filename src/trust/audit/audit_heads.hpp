// What a witness remembers of the audit logs of other nodes: heads, that is, the number and hash of a record that was the
// last one when its node reported it.
//
// A witness drops a head only when its node reports it as settled: found in the log, or acknowledged as lost. A new chain
// therefore adds a head and replaces none. Decision 0032 has the reasons.
//
// Threads: any; remember_audit_head blocks until the file is on disk.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "audit/audit_record.hpp"
#include "base/result.hpp"
#include "state/state_dir.hpp"

namespace p2p {

struct AuditHead {
  std::string installation;  ///< differs for a reinstalled machine that has taken over the name
  AuditLink link;

  [[nodiscard]] bool operator==(const AuditHead&) const = default;
};
using AuditHeads = std::vector<AuditHead>;

inline constexpr std::size_t max_audit_heads = 64;        ///< of one node; a full list takes no new ones
inline constexpr std::size_t max_witnessed_nodes = 1024;  ///< beyond it, nodes that are gone are forgotten

[[nodiscard]] Value audit_heads_document(const AuditHeads& heads);
/// invalid_request when the list is damaged or too long.
[[nodiscard]] Result<AuditHeads> read_audit_heads(const Value& list);

/// The body of POST /peer/audit.
struct AuditReport {
  AuditHead head;  ///< with the number 0 the report only asks, and changes nothing
  AuditHeads settled{};
  AuditHeads
      missing{};  ///< heads of other witnesses that the log lacks; they outlast a change of witnesses so

  [[nodiscard]] Value document() const;
  [[nodiscard]] static Result<AuditReport> read(const Value& document);
};

/// What a witness remembers after the report.
[[nodiscard]] AuditHeads with_report(AuditHeads remembered, const AuditReport& report);

/// Applies the report of `node` to its file in `folder`, and returns the new content. `is_member` says whether a node
/// still belongs to the cluster.
[[nodiscard]] Result<AuditHeads> remember_audit_head(const StateDir& state, const std::string& folder,
                                                     const std::string& node, const AuditReport& report,
                                                     const std::function<bool(std::string_view)>& is_member);

}  // namespace p2p

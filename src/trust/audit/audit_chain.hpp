// Verifies an audit log: finds records that were changed, removed, inserted or moved. Records that were removed at the end
// are found only by the heads that other nodes remember (audit_heads.hpp).
//
// Four kinds of gaps are no fault, and the verdict names them: files that a limit removed (audit_limits.hpp), the oldest
// files of logrotate, records that the node could not write, and faults that an administrator has acknowledged.
//
// Threads: any; it blocks while it reads the whole log.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "audit/audit_limits.hpp"
#include "audit/audit_record.hpp"
#include "base/result.hpp"

namespace p2p {

struct AuditBreak {
  std::string file;        ///< empty: a record that another node remembers is missing
  std::uint64_t line = 0;  ///< from 1
  std::string reason;
  std::string id{};  ///< by which it is acknowledged; any other change of the log gets another one

  [[nodiscard]] std::string text() const;
};

/// A record that the log must contain.
struct WitnessedHead {
  AuditLink link;
  std::string witness;
};

struct AuditVerdict {
  static constexpr std::size_t max_faults = 1000;  ///< their ids fit into one record

  std::uint64_t records = 0;            ///< intact ones
  AuditLink last;                       ///< position of the last intact one
  std::optional<AuditBreak> broken;     ///< the first of `faults`
  std::vector<AuditBreak> faults{};     ///< the first `max_faults` that nobody has acknowledged
  std::optional<AuditRemoval> removed;  ///< the last file that a limit removed
  std::vector<std::string> gaps{};      ///< the other gaps that are no fault, as texts for people
  std::vector<AuditLink> settled{};     ///< the heads that are in the log, or in a gap that is no fault

  /// "the first 4 were removed by audit.max_age = 720h, last on 2026-11-22"; empty: none.
  [[nodiscard]] std::string removed_text() const;
  /// {"success", "records", "reason"}, and "removed" and "gaps" if there are any.
  [[nodiscard]] Value document() const;
  /// The parameters of the record that acknowledges `faults`.
  [[nodiscard]] Value acknowledgement(const std::string& reason) const;
};

/// Verifies one file, whose records follow `after`. unavailable when it cannot be read.
[[nodiscard]] Result<AuditVerdict> verify_audit(const std::filesystem::path& file, AuditLink after = {});

/// The whole log: its earlier files, oldest first, then `path` itself.
[[nodiscard]] Result<AuditVerdict> verify_audit_log(const std::filesystem::path& path,
                                                    std::span<const WitnessedHead> heads = {});

}  // namespace p2p

// Resumes the audit log after a start: finds the end of the chain in the current file or in the newest
// rotated one.
//
// An incomplete last line (the process was killed while writing) is moved into a file of its own. If the last
// line is complete but was changed, the whole file is moved aside and the chain resumes from the file before it. Nothing is deleted,
// and a record says what happened. A record that was acknowledged is never incomplete.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "audit/audit_files.hpp"
#include "audit/audit_record.hpp"
#include "base/result.hpp"

namespace p2p {

struct AuditStart {
  AuditLink link;
  std::string date;                ///< of the last record in the file, "20261122"; empty for an empty file
  std::vector<AuditRecord> notes;  ///< records to be written first
  std::string time{};              ///< of the last record in the file, as in the record
};

[[nodiscard]] Result<AuditStart> resume_audit(const std::filesystem::path& path);

/// The last complete line of a file, without its line feed; empty when it has none.
[[nodiscard]] Result<std::string> last_audit_line(const std::filesystem::path& path);

}  // namespace p2p

// Limits for the audit log: which of its files are too old or too many, and how much it takes. Whole files go, the oldest
// first, and never the one in use. A record `audit.removed` says up to which record they went, so that the rest can
// still be verified.
//
// Threads: any; the functions block.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "audit/audit_record.hpp"
#include "base/time/clock.hpp"

namespace p2p {

struct AuditLimits {
  static constexpr std::uint64_t usual_file_bytes = 64 * 1024 * 1024;

  std::chrono::seconds age{0};  ///< of a file's newest record; 0: no limit
  std::uint64_t bytes = 0;      ///< of all files; 0: no limit

  [[nodiscard]] bool operator==(const AuditLimits&) const = default;
  /// When a file is full. With a small limit files are smaller, so that an eighth of the log goes at a time.
  [[nodiscard]] std::uint64_t file_bytes(std::uint64_t usual) const;
};

struct AuditUsage {
  std::uint64_t bytes = 0;
  std::string oldest{};  ///< time of the oldest record, "2026-11-22T05:52:35.637Z"; empty: there is none
};
[[nodiscard]] AuditUsage audit_usage(const std::filesystem::path& file);

/// A file that was or is to be removed.
struct AuditRemoval {
  std::filesystem::path file;
  AuditLink last;     ///< its last record
  std::string limit;  ///< "audit.max_size = 1GiB"
  std::string at{};   ///< when it was removed, once it is recorded

  [[nodiscard]] AuditRecord record() const;
  /// Reads the line of such a record; none for other lines.
  [[nodiscard]] static std::optional<AuditRemoval> read(std::string_view line);
};

/// The files of the log `file` that are over the limits, oldest first.
[[nodiscard]] std::vector<AuditRemoval> audit_files_over(const std::filesystem::path& file,
                                                         const AuditLimits& limits, WallTime now);

}  // namespace p2p

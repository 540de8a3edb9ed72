// The files of an audit log besides the one in use: those that the node has rotated, and those that logrotate has
// renamed, copied or compressed in the same folder. They are ordered by the numbers of their records, because names and
// times are wrong after the clock was set back.
//
// Threads: any; the functions block.
#pragma once

#include <cstddef>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "audit/audit_record.hpp"
#include "base/result.hpp"

struct gzFile_s;

namespace p2p {

struct EarlierAuditFile {
  std::filesystem::path path;
  bool is_own = false;  ///< rotated by the node; only these count for audit.max_age and audit.max_size
  bool is_gzip = false;
  std::optional<AuditSeal> first{};  ///< none: its first line is damaged
};

struct EarlierAuditFiles {
  std::vector<EarlierAuditFile> files;  ///< oldest first
  bool has_unreadable = false;          ///< further ones are compressed with another program than gzip
};

/// `path` is the file in use. Leaves out empty files, and copies of another file of the log.
[[nodiscard]] EarlierAuditFiles earlier_audit_files(const std::filesystem::path& path);

/// Only the files that the node has rotated, oldest first.
[[nodiscard]] std::vector<std::filesystem::path> rotated_audit_files(const std::filesystem::path& path);

/// The first record of a file; none when it is empty or its first line is damaged.
[[nodiscard]] std::optional<AuditSeal> first_audit_record(const std::filesystem::path& file);

/// Whether the log has exactly this record. Reads one file.
[[nodiscard]] bool audit_log_contains(const std::filesystem::path& path, const AuditLink& link);

/// Reads the lines of a plain file or a gzip file.
class AuditLineReader {
 public:
  static constexpr std::size_t max_line_bytes = std::size_t{1} << 20;  ///< more than any record has

  /// unavailable when the file cannot be opened.
  [[nodiscard]] static Result<AuditLineReader> open(const std::filesystem::path& file);

  /// The next line without its line feed; false at the end. A line over the limit is returned in pieces.
  [[nodiscard]] bool next(std::string& line);
  /// Whether the last line had no line feed, or the file could not be read to its end.
  [[nodiscard]] bool is_incomplete() const noexcept { return is_incomplete_; }

 private:
  struct Close {
    void operator()(gzFile_s* file) const noexcept;
  };
  explicit AuditLineReader(gzFile_s* file) : file_(file) {}
  [[nodiscard]] bool fill();

  std::unique_ptr<gzFile_s, Close> file_;
  std::string buffer_;
  std::size_t position_ = 0;
  bool has_failed_ = false, is_incomplete_ = false;
};

}  // namespace p2p

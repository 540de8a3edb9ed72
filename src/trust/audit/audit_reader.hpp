// AuditReader: pages of the audit log, newest record first, across the current and the earlier files. It does
// not verify the chain. After a broken chain was restarted, the records before the break are in the file that
// the record `audit.broken` names, and are not returned here.
//
// Threads: any; it blocks.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace p2p {

struct AuditPageQuery {
  std::uint64_t before = ~std::uint64_t{0};  ///< records with a lower number
  std::size_t limit = 100;
  std::string text{};  ///< only records that contain it, ignoring case; must be lower case; empty: all
  std::function<bool(std::string_view line)> filter{};  ///< only records for which it is true; empty: all
  std::string since{};  ///< only records of this time and later: "2026-11-22T05:52:35.637Z"; empty: all
};

struct AuditPage {
  std::vector<std::string> lines;  ///< JSON objects, the newest first
  std::uint64_t next = 0;          ///< `before` of the next page, 0 when there is none
  std::uint64_t newest = 0;        ///< number of the newest record of all
};

/// Reads at most `budget` bytes of records. So a page that searches for rare text may be short although there
/// is a next one. not_found when a file cannot be read.
[[nodiscard]] Result<AuditPage> read_audit_page(const std::filesystem::path& file,
                                                const AuditPageQuery& query,
                                                std::size_t budget = 64 * 1024 * 1024);

/// The `query.limit` records with the latest times, the latest first. After the clock was set back they are not the last
/// ones. `query.filter` sees the records from the last one backwards, also some that are too old.
[[nodiscard]] Result<std::vector<std::string>> read_latest_audit(const std::filesystem::path& file,
                                                                 const AuditPageQuery& query);

}  // namespace p2p

// PatchReport: one page of GET /jobs/{id}/packages, made from the lines that a patch job has printed:
//
//   upgraded openssl 3.0.11-1 -> 3.0.15-1
//   held p2p-admin 1.2.0 -> 1.3.0 (use p2p_admin upgrade)
//
// The last page ends with a row without a package for each machine, so that none is missing. No I/O. Threads: one.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <p2p/value.hpp>

#include "jobs/routes/job_summary.hpp"

namespace p2p {

/// Views into the line. An absent version or note is empty.
struct PackageLine {
  std::string_view state{}, name{}, old_version{}, new_version{}, note{};
};
[[nodiscard]] std::optional<PackageLine> parse_package_line(std::string_view line);

class PatchReport {
 public:
  /// `job` must be read before its output. `node`: only this machine, unless it is empty.
  PatchReport(JobSummary job, std::string node, std::size_t limit)
      : job_(std::move(job)), node_(std::move(node)), limit_(limit) {}

  /// Takes the next row of the job's output. Returns false when the page is full; add no more then.
  bool add(const Value& output);
  [[nodiscard]] Value finish();

 private:
  void add_row(const Value& node_id, const PackageLine& line);

  JobSummary job_;
  Value next_cursor_;
  std::string node_;
  std::size_t limit_;
  Array rows_;
  bool has_gap_ = false;
};

}  // namespace p2p

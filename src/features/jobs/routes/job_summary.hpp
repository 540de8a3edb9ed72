// What the API shows of a job: JobSummary for one that has started, and JobPlan for a dry run. The field tables in
// job_summary.cpp describe the members.
//
// Another node's job is read with `readable_part`, and clients get the original, which may have members of a later release.
// States are strings for the same reason. A saved job begins with its summary, so keep the order of the fields.
//
// Pure. Threads: any.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "feature/job_spec.hpp"
#include "model/fact_remarks.hpp"

namespace p2p {

/// The progress on one machine.
struct JobNodeRow {
  std::string id{}, status{};
  std::optional<std::string> outcome{};
  std::optional<std::int64_t> return_code{};
  std::int64_t duration_ms = 0;
  std::optional<std::string> last_line{}, error{};
  std::uint64_t output_bytes = 0;
  std::int64_t protocol_level = 1;
  bool was_off = false, may_still_run = false, was_awaited = false, is_awaited = false;
  bool is_beside_job = false, goes_alone = false;
  std::string waits_for{};
  std::vector<std::string> services{}, warnings{};
  Value call{};  ///< contains whatever the machine has returned
  bool lacks_output = false, accepts_input = false;

  static const DocumentType document;
};

/// The options that the audit record of the start has too.
struct JobOptions {
  std::string runbook{};
  std::optional<Value> params{};  ///< RunbookUse::params
  std::vector<std::string> first{};
  std::optional<std::chrono::milliseconds> wait_offline{};
  Acceptance accept{};
  bool is_forced = false, waits_for_jobs = false;
  bool keeps_available = false, ignores_services = false;

  [[nodiscard]] bool allows_outage() const { return accept.covers(Risk::Kind::cluster); }

  static const DocumentType document;
};

/// What a job does. JobKind::describe sets the members from `config` to `changed_count`.
struct JobDescription {
  std::string kind{}, title{}, name{};
  bool is_attached = false;
  std::optional<Value> config{};  ///< ConfigJob::changes
  std::optional<PatchJob> patch{};
  std::optional<RebootJob> reboot{};
  std::optional<UnitJob> unit{};
  std::optional<std::string> account{}, service{};
  bool has_input = false;
  std::vector<std::string> vars{};
  std::optional<UpgradeJob> upgrade{};
  std::optional<std::chrono::milliseconds> timeout{};
  std::string trace_id{};
  std::optional<std::int64_t> changed_count{};
  JobOptions options{};

  static const DocumentType document;
};

/// Why some machines of a plan would refuse the job, or why that is not known.
struct JobObstacle {
  std::vector<std::string> nodes{};
  std::string cause{}, reason{}, hint{}, warning{};

  static const DocumentType document;
};

/// What only the response to a start, a retry or a dry run has.
struct JobRemarks {
  FactRemarks facts{};
  bool is_repeated = false;
  std::optional<std::vector<std::string>> cancelled_jobs{}, secrets{}, warnings{}, notes{}, left_unknown{};
  std::optional<std::vector<JobObstacle>> denied{}, unchecked{};
  std::optional<Value> changes{};

  /// `response` may be another node's.
  void add_to(Value& response) const;

  static const DocumentType document;
};

struct JobSummary {
  std::string id{}, command{}, status{}, node_id{}, by{}, started_at{};
  std::optional<std::string> ended_at{};
  std::uint64_t total_count = 0, success_count = 0, failed_count = 0, unknown_count = 0;
  std::optional<std::string> stopped_by{}, retry_of{};
  std::int64_t protocol_level = 1;
  JobDescription work{};
  std::optional<WallTime> awaits_until{};
  std::optional<std::uint64_t> offline_count{};
  std::uint64_t warning_count = 0;
  bool is_automatic = false;
  std::uint64_t takeovers = 0;
  std::vector<std::string> rules{};
  std::uint64_t attempt = 0;
  std::string successor{};
  bool is_restored = false;
  std::map<std::string, std::string> earlier_outcomes{};
  std::vector<JobNodeRow> nodes{};  ///< empty in lists; a job has at least one
  std::optional<bool> is_output_complete{};
  std::vector<std::string> env{};
  bool is_cancel_pending = false;
  std::optional<bool> is_shared{};
  std::string write_error{};
  std::optional<Value> request{};
  JobRemarks remarks{};

  [[nodiscard]] bool is_running() const { return status == "running"; }
  /// The machines that have neither succeeded nor failed, except those that are off.
  [[nodiscard]] std::uint64_t unfinished_count() const;

  static const DocumentType document;
};

using JobSummaries = std::vector<JobSummary>;
using JobDone = std::move_only_function<void(Result<JobSummary>)>;

/// Of a node of any release.
[[nodiscard]] JobSummaries read_job_summaries(const Array& jobs);

struct JobPlan {
  bool is_dry_run = true;
  std::string command{};
  std::uint64_t total_count = 0, batch_size = 0;
  std::optional<std::uint64_t> max_failures{};
  std::vector<JobNodeRow> nodes{};
  std::vector<std::vector<std::string>> batches{};
  Value request{};
  JobDescription work{};
  std::string last{};
  JobRemarks remarks{};

  static const DocumentType document;
};

}  // namespace p2p

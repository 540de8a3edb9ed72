#include "jobs/job_failure.hpp"

#include <algorithm>

#include "jobs/job_kind.hpp"
#include "jobs/job_output_rows.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_failure_reasons = 5, max_reason_bytes = 200, max_named_machines = 5,
                      max_listed_machines = 100;

/// JobNode::error may quote output, unless it is about a command that has not started.
std::string failure_reason(const JobRecord& job, const JobNode& node) {
  if (node.status == JobNodeStatus::cancelled) return "cancelled";
  if (node.certainty == Certainty::lost) return "unreachable, outcome unknown";
  if (node.certainty == Certainty::unknown) return "outcome unknown";
  if (node.status == JobNodeStatus::unreachable) return "unreachable, not run";
  if (node.certainty != Certainty::ran)
    return node.error.empty() || !std::holds_alternative<CommandJob>(job.spec.work)
               ? "not run"
               : shortened(node.error, max_reason_bytes);
  if (job.timeout().count() > 0 && node.duration_ms >= job.timeout().count()) return "timed out";
  const std::int64_t code = node.return_code.value_or(0);
  return code == 0 ? "failed" : fmt::format("{} {}", code > 0 ? "exit status" : "signal", std::abs(code));
}

}  // namespace

bool has_unreported_failure(const JobRecord& job) {
  if (!job.owes_report || job.status == JobStatus::running || job.status == JobStatus::done) return false;
  return job.is_automatic() ? job.by.subject.starts_with("schedule:") : job.status != JobStatus::cancelled;
}

FailedWork failure_of(const JobRecord& job) {
  std::map<std::string, std::vector<std::string>> by_reason;
  std::vector<std::string> failed;
  for (const JobNode& node : job.nodes)
    if (node.status != JobNodeStatus::done && node.status != JobNodeStatus::skipped)
      by_reason[failure_reason(job, node)].push_back(failed.emplace_back(node.id));
  const std::string kind(kind_of(job.spec).name()), &runbook = job.spec.runbook.name;
  const auto skipped =
      static_cast<std::size_t>(std::ranges::count(job.nodes, JobNodeStatus::skipped, &JobNode::status));
  std::string text = fmt::format("job {} ({}, by {}) on {} of {} machine{}", job.id,
                                 runbook.empty() ? kind : "runbook " + runbook, job.by.subject,
                                 failed.empty() ? skipped : failed.size(), job.nodes.size(),
                                 job.nodes.size() == 1 ? "" : "s");
  for (std::size_t count = 0; const auto& [reason, nodes] : by_reason)
    if (++count <= max_failure_reasons) text += "; " + names_text(nodes, max_named_machines) + ": " + reason;
  if (by_reason.size() > max_failure_reasons) text += "; and other reasons";
  if (skipped > 0) text += fmt::format("; {} skipped (stopped by {})", skipped, job.stopped_by);
  Value details{{"job_id", job.id},
                {"kind", kind},
                {"by", job.by.subject},
                {"status", job_statuses.at(static_cast<std::size_t>(job.status))},
                {"failed_count", failed.size()},
                {"skipped_count", skipped}};
  if (!runbook.empty()) details.set("runbook", runbook);
  failed.resize(std::min(failed.size(), max_listed_machines));
  return {"job:" + job.id, std::move(text), details.set("nodes", string_array(failed))};
}

}  // namespace p2p

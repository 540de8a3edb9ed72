#include "jobs/running/job_failure.hpp"

#include <algorithm>

#include "jobs/kinds/job_kind.hpp"
#include "jobs/output/job_output_rows.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_failure_reasons = 5, max_reason_bytes = 200, max_named_machines = 5;

/// JobNode::error may quote output, unless it is about a command that has not started.
std::string failure_reason(const JobRecord& job, const JobNode& node) {
  if (node.status == JobNodeStatus::cancelled) return "cancelled";
  if (node.certainty == Certainty::lost) return "unreachable, outcome unknown";
  if (node.certainty == Certainty::unknown) return "outcome unknown";
  if (node.status == JobNodeStatus::unreachable) return "unreachable, not run";
  constexpr std::int64_t not_installed = 5;  // as an exit status of systemctl
  const bool is_unit = std::holds_alternative<UnitJob>(job.spec.work);
  if (is_unit && node.return_code == not_installed) return "no such unit";
  if (node.certainty != Certainty::ran)
    return node.error.empty() || !(is_unit || std::holds_alternative<CommandJob>(job.spec.work))
               ? "not run"
               : shortened(node.error, max_reason_bytes);
  if (job.timeout().count() > 0 && node.duration_ms >= job.timeout().count()) return "timed out";
  const std::int64_t code = node.return_code.value_or(0);
  return code == 0 ? "failed" : fmt::format("{} {}", code > 0 ? "exit status" : "signal", std::abs(code));
}

}  // namespace

bool has_unreported_failure(const JobRecord& job) {
  if (!job.owes_report || job.status == JobStatus::done) return false;
  if (job.is_automatic() && job.by.subject.starts_with("notify:")) return false;
  // `patch --dry-run` runs as a job.
  const auto* const patch = std::get_if<PatchJob>(&job.spec.work);
  if (patch != nullptr && patch->preview && !job.is_automatic()) return false;
  const std::uint64_t count = job.unsuccessful_count();
  return count > 0 && count != job.reported_count;
}

FailedWork failure_of(const JobRecord& job, bool was_watched) {
  std::map<std::string, std::vector<std::string>> by_reason;
  std::vector<std::string> failed;
  for (const JobNode& node : job.nodes)
    if (node.has_ended() && node.status != JobNodeStatus::done && node.status != JobNodeStatus::skipped)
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
  if (job.status == JobStatus::cancelled && job.owes_report)
    text += granted_service(job.by).empty()
                ? "; its user's access has ended, or a service has cancelled it"
                : "; its grant or deployment has ended, or a service has cancelled it";
  std::string id = "job:" + job.id;
  if (std::ranges::any_of(job.nodes, &JobNode::is_awaited)) {
    id += fmt::format(":{}", failed.size());
    text += "; it still waits for machines that are off";
  }
  Value details{{"job_id", job.id},
                {"kind", kind},
                {"by", job.by.subject},
                {"status", job_statuses.at(static_cast<std::size_t>(job.status))},
                {"failed_count", failed.size()},
                {"skipped_count", skipped}};
  if (!runbook.empty()) details.set("runbook", runbook);
  return {std::move(id), std::move(text), details.set("nodes", string_array(failed)),
          was_watched && !job.is_automatic()};
}

}  // namespace p2p

// The planner: which machines a job takes, and in which order. Dry runs, real runs and retries share it.
//
// No I/O. Threads: any.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "jobs/planning/job_machines.hpp"
#include "jobs/saved/job.hpp"

namespace p2p {

/// The ids that the spec selects among the rows of GET /cluster/nodes; node_not_found if there are none. `where` must have been
/// resolved.
[[nodiscard]] Result<std::vector<std::string>> select_job_nodes(const JobSpec& spec, const NodeRows& rows);
/// Those of `nodes` that the job's runbook selects. node_not_found if there is none; invalid_params if another one was named.
[[nodiscard]] Result<std::vector<std::string>> within_runbook(const JobSpec& spec,
                                                              std::vector<std::string> nodes,
                                                              const NodeRows& rows);
/// The JobSpec::select for exactly these nodes.
[[nodiscard]] Value selection_of(const std::vector<std::string>& nodes);

/// The job before its start, without id, time and caller.
[[nodiscard]] JobRecord plan_job(JobSpec spec, const std::vector<std::string>& nodes,
                                 const JobMachines& machines);
/// The response to a dry run. Its `batches` are how the machines would start if each took equally long.
[[nodiscard]] JobPlan plan_document(const JobRecord& job);

struct RetryNodes {
  std::vector<std::string> again;      ///< the job has failed there, or has not run
  std::vector<std::string> unknown;    ///< it may have run there
  std::vector<std::string> succeeded;  ///< in any attempt
};
/// `attempts`: a job and its retries, with their nodes, the oldest first. conflict while one is running.
[[nodiscard]] Result<RetryNodes> nodes_to_retry(std::span<const JobSummary> attempts);

}  // namespace p2p

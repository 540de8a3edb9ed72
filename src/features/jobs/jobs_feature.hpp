// The feature `jobs` runs commands, reboots, unit changes and upgrades on many nodes. The node that receives the request keeps the job and its output
// on disk, and drives the commands through the methods of the service `system` on the selected nodes.
#pragma once

#include "jobs/jobs_context.hpp"
#include "jobs/planning/job_intake.hpp"

namespace p2p {

class NodeMethods;

[[nodiscard]] Providing<JobSubmitter> install_jobs(JobsContext& node, NodeMethods& methods);

[[nodiscard]] std::vector<Route> job_routes(Jobs& jobs, JobIntake& intake);
/// The audit record job.end, which says how the command ended; the record of its start cannot.
[[nodiscard]] AuditRecord job_end_record(const JobRecord& job);

}  // namespace p2p

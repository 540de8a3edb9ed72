// The machines of a job that runs in a service's environment (`--in`). No I/O. Threads: any.
#pragma once

#include "fleet/availability.hpp"
#include "jobs/planning/job_machines.hpp"
#include "jobs/saved/job.hpp"

namespace p2p {

/// Whether it is such a job, and its author has selected no machines. The author of a runbook counts, so that those who
/// start it can influence which machine is chosen, but cannot run it on several.
[[nodiscard]] bool needs_one_service_node(const JobSpec& spec);

/// The best one of `selected`.
[[nodiscard]] Result<std::vector<std::string>> one_service_node(const JobSpec& spec,
                                                                const std::vector<std::string>& selected,
                                                                const NodeRows& rows,
                                                                const Availability& copies);

/// Fails the machines that lack a deployed service, and for a runbook also those that lack its data. If the service is
/// deployed nowhere, each machine answers for itself.
void leave_out_nodes_without_service(JobRecord& job, const NodeRows& rows, const Availability& copies);

/// Whether a person has chosen this node by its id for a command in a service's environment. See TaskService.
[[nodiscard]] bool may_fill_lost_data(const JobSpec& spec, const std::string& node);
/// One for each node of the job on which that would let a stateful copy start without its data.
[[nodiscard]] std::vector<std::string> lost_data_warnings(const JobRecord& job, const Availability& copies);

}  // namespace p2p

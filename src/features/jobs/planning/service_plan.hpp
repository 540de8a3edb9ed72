// The part of a restart job's plan that concerns deployed services: the order of its machines, and the outages that it cannot
// avoid.
//
// No I/O. Threads: any.
#pragma once

#include "fleet/availability.hpp"
#include "jobs/planning/job_machines.hpp"
#include "jobs/saved/job.hpp"

namespace p2p {

/// Reorders the machines so that each service's copies are spread over the batches, which keep their sizes.
void spread_copies(JobRecord& job, const Availability& now);

/// In a downgrade, the coordinators must still protect the services while the other machines restart.
void keep_coordinators_for_last(JobSpec& spec, const JobMachines& machines, const Availability& now);

/// Whether the user has asked for all machines at once, so that they do not wait for each other's services.
[[nodiscard]] bool is_one_batch(const JobRecord& job);

[[nodiscard]] std::vector<std::string> service_warnings(const JobRecord& job, const JobMachines& machines,
                                                        Availability now);

/// A machine that failed because a service stayed down must not succeed in a retry because that service is already down.
void expect_same_services(const JobRecord& earlier, JobRecord& retry);

}  // namespace p2p

// The part of a restart job's plan that concerns deployed services: the order of its machines, and the outages that it cannot
// avoid.
//
// No I/O. Threads: any.
#pragma once

#include "fleet/availability.hpp"
#include "jobs/planning/job_machines.hpp"
#include "jobs/restarts/restart_rule.hpp"
#include "jobs/saved/job.hpp"

namespace p2p {

/// Reorders the machines so that each service's copies are spread over the batches, which keep their sizes.
void spread_copies(JobRecord& job, const Availability& now);

/// In a downgrade, the coordinators must still protect the services while the other machines restart.
void keep_coordinators_for_last(JobSpec& spec, const JobMachines& machines, const Availability& now);

/// Whether the user has asked for all machines at once, and accepts every outage, so that they do not wait for each other.
[[nodiscard]] bool is_one_batch(const JobRecord& job);

struct ServiceEffects {
  Risks risks{};
  std::vector<std::string> notes{};     ///< about last copies that move
  std::vector<std::string> warnings{};  ///< about unknown copies, and data that stays behind
};
/// If each machine's turn were now, and the copies that are starting, or that other jobs are restarting, were ready.
[[nodiscard]] ServiceEffects service_effects(const JobRecord& job, const JobMachines& machines,
                                             Availability now, const RestartingNodes& restarting = {});

/// A machine that failed because a service stayed down must not succeed in a retry because that service is already down.
void expect_same_services(const JobRecord& earlier, JobRecord& retry);

}  // namespace p2p

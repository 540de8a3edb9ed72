// The restart rule, for all jobs that restart nodes:
//
// * One job at a time restarts a machine.
// * The machines of coordinators and hubs go one at a time, also across jobs.
// * Of three or more coordinators, one restarts only if a majority remains.
// * A hub and a machine that dials out do not restart together, and a hub has finished when its tunnels are back.
//
// No I/O. Threads: any.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "jobs/planning/job_machines.hpp"
#include "jobs/saved/job.hpp"

namespace p2p {

/// For a coordinator to rejoin the others, and for machines to dial a hub again.
inline constexpr std::chrono::minutes time_to_reconnect{2};

/// Why a machine cannot start now, and how long that is worth waiting for.
struct StartObstacle {
  std::string why;
  std::chrono::milliseconds longest_wait = std::chrono::hours(1);
  std::string remedy{};
};

/// The nodes that other jobs are restarting, each with its job.
using RestartingNodes = std::map<std::string, std::string>;

/// The same, indexed by what they hold up.
class OtherRestarts {
 public:
  OtherRestarts() = default;
  OtherRestarts(const RestartingNodes& nodes, const JobMachines& machines);
  [[nodiscard]] std::optional<StartObstacle> obstacle_for(const std::string& node,
                                                          const JobMachines& machines) const;

 private:
  std::map<std::string, StartObstacle> by_machine_;
  std::optional<StartObstacle> of_central_, of_hub_, of_dial_out_;
};

/// The selected coordinators, with the job's own one last, and then the hubs. A worker stands in for one on its machine that
/// is not selected.
[[nodiscard]] std::vector<std::string> central_nodes(const std::vector<std::string>& selected,
                                                     const JobMachines& machines);

/// Marks the nodes that go alone, and puts them after the others. The job stands still while its own machine is down, so
/// that goes last.
void order_for_restart(std::vector<JobNode>& nodes, const JobMachines& machines);

/// A hub that failed because its tunnels stayed away must not succeed in a retry for having none.
void expect_same_tunnels(const JobRecord& earlier, JobRecord& retry);

/// The restarts that would cost the coordinators' majority now. None while another job restarts a coordinator or hub, since this
/// job waits for that one to return.
[[nodiscard]] Risks cluster_risks(const JobRecord& job, const JobMachines& machines,
                                  const RestartingNodes& restarting);

[[nodiscard]] std::optional<StartObstacle> obstacle_to_restart(const std::string& node,
                                                               const JobMachines& machines,
                                                               const OtherRestarts& others);

}  // namespace p2p

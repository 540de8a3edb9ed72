// PlannedWork: the drains, reboots and upgrades of a simulated administrator. The real planner, restart rule and ServiceGuard
// decide when each machine goes. It checks rule 1 whenever a machine's work ends.
#pragma once

#include <list>

#include "jobs/restarts/restart_rule.hpp"
#include "jobs/running/service_guard.hpp"
#include "tests/simulation/services/cluster.hpp"

namespace p2p::sim {

class PlannedWork {
 public:
  explicit PlannedWork(Cluster& cluster) : cluster_(cluster) {}

  void start_job();
  void start_drain(Machine& machine);
  /// Cancels the jobs and resumes the machines.
  void end_all();
  void tick();
  [[nodiscard]] bool is_busy() const;

 private:
  struct Turn {
    Instant began;
    std::array<bool, service_count> was_ready{};
    bool has_returned = false;
  };
  struct Run {
    explicit Run(JobRecord planned) : job(std::move(planned)) {}
    JobRecord job;
    JobProgress progress{job};
    std::unique_ptr<ServiceGuard> guard;
    Instant owned_since{};
    std::map<std::size_t, Turn> turns;
  };
  struct OperatorDrain {
    Instant began;
    bool keeps_available = false, had_exclusive = false;
    std::optional<Instant> resume_at{};  // once it has ended
  };

  const JobMachines& machines();
  [[nodiscard]] bool is_restarting(const std::string& id) const;
  void advance(Run& run);
  void start_due(Run& run);
  void start_turn(Run& run, std::size_t index);
  [[nodiscard]] std::optional<CommandEnd> end_of(const Run& run, std::size_t index);
  void finish_turn(Run& run, std::size_t index, const CommandEnd& end);
  /// Returns whether it is over.
  [[nodiscard]] bool follow(Machine& machine, OperatorDrain& drain);
  void check_outcome(Machine& machine, bool is_plain_success, bool keeps_available);

  Cluster& cluster_;
  std::list<Run> runs_;
  std::map<std::string, OperatorDrain> drains_;
  JobMachines machines_;
  int gossip_version_ = -1;
};

}  // namespace p2p::sim

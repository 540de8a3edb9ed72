// RestartJobs: the reboots and upgrades of the administrator. The real planner, restart rule and ServiceGuard of `jobs` decide when
// each machine goes, and ask the writer for real reservations. This class stands in for the rest of `jobs`.
#pragma once

#include <list>
#include <set>

#include "jobs/planning/job_machines.hpp"
#include "jobs/running/service_guard.hpp"
#include "tests/simulation/services/host.hpp"
#include "tests/simulation/services/reply.hpp"

namespace p2p::sim {

class RestartJobs {
 public:
  explicit RestartJobs(World& world) : world_(world) {}

  void start();
  void tick();
  /// Forgets all jobs, and cancels the reboots on the machines that respond.
  void cancel_all();

 private:
  struct Turn {
    std::set<std::string> ready_services{};  // before it
    bool has_returned = false;
  };
  struct Run {
    explicit Run(JobRecord planned) : job(std::move(planned)) {}
    JobRecord job;
    JobProgress progress{job};
    std::string owner;  // the instance of the writer that has the guard
    std::unique_ptr<ServiceGuard> guard;
    Reply<Clearances> clearances;
    std::map<std::size_t, Turn> turns;
  };

  [[nodiscard]] JobMachines machines_of(const Host& writer) const;
  void advance(Run& run, const Host& writer);
  void take(Run& run, const Clearances& clearances);
  void start_due(Run& run, const JobMachines& machines);
  void start_turn(Run& run, std::size_t index);
  [[nodiscard]] std::optional<CommandEnd> end_of(const Run& run, std::size_t index);
  void finish_turn(Run& run, std::size_t index, const CommandEnd& end);
  void check_return(const Machine& machine, const Turn& turn);

  World& world_;
  std::list<Run> runs_;
  int last_job_ = 0;
};

}  // namespace p2p::sim

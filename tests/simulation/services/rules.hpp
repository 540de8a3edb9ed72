// The rules about processes and copies; main.cpp lists all rules. A broken one fails the History.
#pragma once

#include "tests/simulation/services/host.hpp"

namespace p2p::sim {

/// Before the process begins to start.
void check_start(World& world, const Process& process);
/// When the process has started.
void check_single_start(World& world, const Process& process);
/// Before the working process begins to stop at its node's request.
void check_stop(World& world, const Process& process);
/// Before its fence kills the process.
void check_lost_lease(World& world, const Process& process);
/// Before systemd takes the machine down.
void check_reboot(World& world, const Machine& machine);

/// Before planned work makes the host stop serving.
void note_last_copies(World& world, const Host& host);
/// When that work has ended. `is_plain_success`: without an error or a warning.
void check_planned_work(World& world, const Machine& machine, bool is_plain_success, bool keeps_available);

/// Checks that missing copies are listed as a problem.
class ShortfallWatch {
 public:
  explicit ShortfallWatch(World& world) : world_(world) {}
  void check(const Workload& workload, bool is_deployed);

 private:
  [[nodiscard]] bool is_listed(const Host& writer, const std::string& service) const;

  World& world_;
  std::map<std::string, Instant> unlisted_since_;  // by service
};

}  // namespace p2p::sim

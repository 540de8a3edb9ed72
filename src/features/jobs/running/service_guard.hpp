// ServiceGuard: what a job that restarts machines does for the deployed services. A machine starts when the writer has
// reserved it, and is done when the services that were ready on it, and still belong there, are ready again.
//
//   for (const std::size_t index : guard.admit(progress.due(), now)) start(index);
//   if (const auto request = guard.request(machines, now))
//     for (const auto& change : guard.take(ask_writer(*request), now)) ...
//
// No I/O. Threads: one. Lifetime: the record and its progress outlive it.
#pragma once

#include "fleet/reservation.hpp"
#include "jobs/kinds/job_kind.hpp"
#include "jobs/running/job_progress.hpp"

namespace p2p {

class ServiceGuard {
 public:
  /// For callers to learn of the copies. It also exceeds the age of the writer's reports.
  static constexpr std::chrono::seconds ready_for{4};
  /// The services of a machine that returns late still get this time.
  static constexpr std::chrono::seconds shortest_return{30};

  /// Of a machine whose row has to be saved.
  struct Change {
    std::size_t index = 0;
    std::string notice{};
    std::optional<CommandEnd> end{};
  };

  ServiceGuard(JobRecord& job, const JobProgress& progress);

  /// Returns those of the machines that the last `take` has cleared. The others are claimed with the next request.
  [[nodiscard]] std::vector<std::size_t> admit(const std::vector<std::size_t>& due, Instant now);
  /// Returns whether the end of a machine has to wait. `take` then hands it back.
  [[nodiscard]] bool await(std::size_t index, const CommandEnd& end, Instant now);
  /// Send it once a second. None if there is nothing to claim or to release.
  [[nodiscard]] std::optional<ReservationRequest> request(const JobMachines& machines, Instant now);
  [[nodiscard]] std::vector<Change> take(const Clearances& clearances, Instant now);
  [[nodiscard]] bool holds_back() const noexcept { return !waiting_.empty(); }
  [[nodiscard]] bool has_claims() const noexcept { return has_claims_ || !returning_.empty(); }

 private:
  struct Return {
    CommandEnd end;
    Instant began, deadline;
    std::optional<Instant> ready_since{};
    std::string awaited{};  // as last reported
  };

  [[nodiscard]] MachineClaim claim(std::size_t index, const JobMachines& machines, bool insists) const;
  void take_for_waiting(std::size_t index, const Clearance& clearance, Instant now,
                        std::vector<Change>& changes);
  void take_for_returning(std::size_t index, const Clearance& clearance, Instant now,
                          std::vector<Change>& changes);

  JobRecord& job_;
  const JobProgress& progress_;
  const JobTraits traits_;
  std::map<std::size_t, ClearanceWait> waiting_;
  std::map<std::size_t, Clearance> cleared_;
  std::map<std::size_t, Return> returning_;
  bool has_claims_ = false;
};

}  // namespace p2p

// Machine: a simulated node. Its processes and its power are simulated. Readiness, leases, its drain and its reboot are
// decided by the node's real code.
#pragma once

#include <array>
#include <memory>

#include "deploy/maintenance/drain.hpp"
#include "jobs/restarts/reboot.hpp"
#include "leases/lease_router.hpp"

namespace p2p::sim {

using namespace std::chrono_literals;
using Seconds = std::chrono::seconds;
using TablePtr = std::shared_ptr<const DeploymentTable>;

/// In the order of the table: two or three copies, one copy, an exclusive copy, and two named machines.
inline const std::array<std::string, 4> service_names{"web", "single", "solo", "fixed"};
inline constexpr std::size_t service_count = 4, exclusive_service = 2, fixed_port_service = 0;
/// Packages that begin with this digit do not start.
inline constexpr char bad_version = 'f';

enum class Defect { none, fails_to_start, unhealthy };

struct Copy {
  Wanted wanted{};
  bool is_stopping = false;
  std::string installed{};
  bool runs = false, has_failed = false, was_unhealthy = false;
  std::optional<Instant> starts_until{};
  std::optional<Instant> stops_until{};  ///< of a program that gets no requests any more
  bool is_being_updated = false;         ///< a program that has stopped for another version
  Instant retry_at{}, ready_since{};
  Defect defect = Defect::none;  ///< of this machine
  ServiceReport report{};
};

class Cluster;

class Machine {
 public:
  Machine(Cluster& cluster, std::string name, bool coordinates);

  void tick();
  void receive(const TablePtr& table);
  /// Ends the node, and the services that do not outlive it. `is_planned`: by a job.
  void stop(Seconds length, bool is_reboot, bool is_planned);
  void drain(const NodeDrain::DrainOptions& options);
  void resume();

  [[nodiscard]] bool responds() const { return is_on && !is_frozen && !is_isolated; }
  [[nodiscard]] bool is_drained() const { return drain_ && drain_->phase() == Drain::Phase::drained; }
  [[nodiscard]] bool is_moving() const;
  [[nodiscard]] DrainStage stage() const;
  [[nodiscard]] NodeDrain::DrainStatus drain_status() const {
    return drain_ ? drain_->status() : NodeDrain::DrainStatus();
  }
  [[nodiscard]] std::vector<NodeDrain::Move> moves() const;
  /// The truth, whatever the node reports.
  [[nodiscard]] bool works(std::size_t service) const {
    return copies.at(service).runs && defect(service) == Defect::none;
  }
  [[nodiscard]] bool serves(std::size_t service) const {
    return works(service) && !is_frozen && !is_isolated && !is_drained();
  }
  [[nodiscard]] Defect defect(std::size_t service) const;

  const std::string id;
  const bool is_coordinator;
  std::array<Copy, service_count> copies;
  std::unique_ptr<Reboot> reboot;
  Value saved_reboot;
  bool is_on = false, is_frozen = false, is_isolated = false;
  const Machine* cut_from = nullptr;  ///< the coordinator to which its path is broken
  Instant back_at{};
  Seconds start_time = 2s;
  int report_version = 0;
  std::string last_copy_taken;  ///< the service whose last ready copy planned work has taken here

 private:
  void start_node();
  [[nodiscard]] Reboot::Machine reboot_hooks();
  void keep(std::size_t service);
  void stop_copy(Copy& copy);
  void halt_for_update(std::size_t service);
  [[nodiscard]] bool has_processes() const;
  void finish_start(std::size_t service);
  void update_report(std::size_t service);
  void keep_lease();
  [[nodiscard]] bool has_lease() const;
  void continue_drain();
  void note_last_copies(bool keeps_programs);

  Cluster& cluster_;
  TablePtr table_;
  std::unique_ptr<Drain> drain_;
  LeaseHolder lease_{{}};
  LeaseRouter router_;
  Instant lease_times_out_{};
  std::vector<std::function<void()>> posted_;
  int boots_ = 0;
  std::function<void()> programs_stopped_;
  bool is_going_down_ = false, holds_programs_ = false;
};

}  // namespace p2p::sim

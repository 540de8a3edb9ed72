// World: the cluster of one seed, and what is true in it whatever its nodes believe: which processes exist, what is broken, and
// when something last happened that may explain a restart or an outage.
#pragma once

#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "testing/cluster/cluster.hpp"
#include "tests/simulation/services/boot_clock.hpp"
#include "tests/simulation/services/data_folders.hpp"
#include "tests/simulation/services/versions.hpp"

namespace p2p::sim {

using namespace std::chrono_literals;

class Host;
class Process;

enum class Defect { none, fails_to_start, unhealthy };

/// What outlasts the nodes of a machine.
struct Site {
  Host* host = nullptr;                   ///< null while no node runs
  std::map<std::string, Defect> defects;  ///< by service
  bool is_slow = false;                   ///< in starting services
  bool has_slow_disk = false;             ///< a look at a data folder takes longer than a plan waits
  Instant back_at{};                      ///< when its node starts again
  bool has_planned_work = false;          ///< a drain, or its turn in a job
  int boots = 0;
  Value saved_reboot;
  Instant troubled_at{};  ///< when a fault or planned work last affected it
  Instant cut_off_at{};   ///< when it last had no path to any coordinator
  /// By service: when the version that a rollout is bringing has last started here.
  std::map<std::string, Instant> started_in_update;
  std::string last_copy_taken;  ///< the service that planned work on it has left without a ready copy
  /// By service and number of the version: when it last passed a health check here.
  std::map<std::pair<std::string, int>, Instant> passed_at;
};

struct ReleaseScript {
  std::chrono::nanoseconds length{};
  bool fails = false;
};

/// One start of a release command.
struct ReleaseCommand {
  enum class State { running, succeeded, failed };
  std::string id{}, service{};
  int version = 0;
  Machine* machine = nullptr;
  int boot = 0;
  std::uint64_t node_start = 0;
  Instant started_at{}, ends_at{};
  bool fails = false;
  State state = State::running;
  bool is_gone = false;  ///< its outcome can no longer be read
};

class World {
 public:
  World(std::uint64_t seed, History& its_history, std::vector<Workload> its_workloads);

  /// Lets half a second pass, and starts the nodes that are due.
  void step();
  /// Stops the node in good order.
  void restart(Machine& machine, std::chrono::nanoseconds downtime);

  [[nodiscard]] Instant now() const { return history.clock.now(); }
  [[nodiscard]] Site& site(const Machine& machine) { return sites_[machine.id]; }
  [[nodiscard]] const Workload& workload(const std::string& name) const;
  /// Null unless its node responds and is not stopping.
  [[nodiscard]] Host* host(const Machine& machine);
  [[nodiscard]] Host* writer();
  [[nodiscard]] std::vector<Machine*> workers() const;
  /// The ready copies of the service that accept calls, one for each machine.
  [[nodiscard]] std::vector<const Process*> serving(const std::string& service);

  /// Something has happened on the machine that the cluster needs a moment to notice.
  void disturb(const Machine& machine) { disturbed_at = site(machine).troubled_at = now(); }
  /// Whether the nodes can know which copies of the service are ready, and no administrator is changing it.
  [[nodiscard]] bool is_calm(const std::string& service);
  /// Whether a fault, a bad value or planned work has affected any machine since then.
  [[nodiscard]] bool had_trouble_since(Instant time) const;

  History& history;
  const Runtime runtime;
  const std::vector<Workload> workloads;
  std::vector<Process*> processes;
  std::list<ReleaseCommand> releases;
  std::optional<ReleaseScript> next_release;  ///< none: it succeeds after a random time
  Instant disturbed_at{};
  Instant leases_at_risk_at{};  ///< when a coordinator was last missing
  Instant restored_at{};
  bool is_restore_the_only_event = false;
  Instant bad_value_at{};  ///< when a variable may last have had a value that breaks its readers
  Instant moved_at{};      ///< when a process last began to start or to stop
  std::map<std::string, Instant> changed_at;  ///< by service: when a deployment or a variable last changed it
  std::map<std::string, int> updating_to;     ///< by service: the version that a rollout is bringing
  std::set<std::string> changing;  ///< the services whose working version is being updated or rolled back
  /// By service: when a start last gave it all of its copies, perhaps only between two steps.
  std::map<std::string, Instant> complete_at;
  std::string last_lease_holder;
  DataFolders data{cluster};

 private:
  const BootClock boot_clock_{history.clock};
  std::map<std::string, Site> sites_;

 public:
  Cluster cluster;  ///< last, because its nodes use the other members
};

}  // namespace p2p::sim

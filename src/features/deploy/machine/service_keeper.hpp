// ServiceKeeper: installs, reloads and removes the services of this node as the deployments require, and retries with
// growing pauses. A version that does not run is not tried again: it stays as it
// is until it or another one is deployed again.
//
//   keeper.keep({{"web_check", wanted, ...}});     // once a second, and after each change
//
// Threads:  the loop's.
// Lifetime: the loop, the versions and what the hooks use outlive it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/log/log.hpp"
#include "base/threads/executor.hpp"
#include "deploy/machine/service_versions.hpp"
#include "deploy/reports/service_report.hpp"
#include "deploy/table/deployment.hpp"
#include "feature/store_problems.hpp"
#include "hosting/accounts/inherited_versions.hpp"

namespace p2p {

class ServiceKeeper final : public StoreProblems {
 public:
  /// A removal waits so long, so that the nodes that share a services folder have learnt of each other.
  static constexpr std::chrono::seconds before_removal{5};
  static constexpr std::chrono::seconds first_pause{2}, longest_pause{300};
  static constexpr int tries_until_failed =
      4;  ///< after about 15 s the failure no longer counts as transient
  static constexpr std::chrono::seconds unhealthy_grace{15}, until_noticed{20};

  struct Order {
    std::string service;
    Wanted wanted;
    bool may_replace = false;   ///< a folder that was put there by hand
    bool is_watched = false;    ///< a rollout waits until it is healthy
    bool is_deploying = false;  ///< a rollout brings `wanted` to this node right now
    std::string attempt{};      ///< changes when the service is deployed again, even in the same version
    std::uint64_t epoch = 0;    ///< see `follow_epoch`; 0: none, or its lease has the same effect
    bool is_program = false;
    Renewal renewal = Renewal::none;
    bool is_unconfirmed = false;  ///< it may be outdated, so it is not carried out yet
  };
  /// How the loader of services sees a folder.
  struct Loaded {
    enum class State { absent, busy, running, failed };
    State state = State::absent;
    std::string error{};           ///< also of a new version that was rejected while the one before runs on
    std::string waits{};           ///< why it cannot start yet, if that may take long
    bool is_leaving = false;       ///< it finishes its calls, because another node is to run it
    bool waits_for_calls = false;  ///< as in ServiceReport
    bool is_held = false;          ///< as in ServiceLoader; its files stay as they are meanwhile
    CopyFacts facts{};
    std::string detail{};  ///< about what keeps it from being ready
    std::string name{};    ///< as in ServiceReport
    std::string why_shared{};
    Instant crashed_at{};  ///< the process of the version in the folder, even if it is being started again
    std::string crash{};   ///< its cause; for a program, followed by the last lines
    std::string impairment{};  ///< as in ServiceReport
    bool is_node_stopping = false, has_node_crashed = false;
    bool is_in_process = false;                          ///< as in ServiceReport
    std::optional<bool> has_data{};                      ///< as in ServiceReport
    bool inherits_account = false, is_renewing = false;  ///< as in ServiceLoader
    std::set<std::string> inherited_versions{};          ///< likewise
    bool inherits_types = false;                         ///< as in ServiceReport
    // Only of programs.
    bool is_program = false, is_stopping = false, ends_with_node = false;  ///< as in ServiceReport
    std::string proxy_failure{};                                           ///< likewise
    bool is_recovering = false;                                            ///< as in ServiceReport
    std::string output{};          ///< the last lines that belong to `error`
    Instant healthy_since{};       ///< by its periodic checks
    std::string program_digest{};  ///< of the files that it was started with
    std::string late_traffic{};    ///< as in ServiceReport, but of any time
    Instant late_traffic_at{};
  };
  using Done = std::move_only_function<void(Result<void>)>;
  enum class Load {
    installed,  ///< the files have changed, and the loader may have noticed that already
    again       ///< the same files need another start
  };
  struct Hooks {
    std::function<Loaded(const std::string& service)> loaded;
    /// `done` runs when the folder has been loaded, has failed, waits for long calls or is recovering.
    std::function<void(const std::string& service, Load what, Done done)> load;
    /// As in ServiceLoader.
    std::function<void(const std::string& service)> expect_change;
    std::function<void(const std::string& service, Done done)> check_health;
    /// As in LiveVersions.
    std::function<std::string(const std::string& service, Instant since)> kill_since{};
    /// As in ServiceLoader.
    std::function<bool(const std::string& service, Renewal step, const std::string& package)>
        follow_renewal{};
  };

  ServiceKeeper(Executor& loop, Log& log, ServiceVersions& versions, Hooks hooks)
      : loop_(loop), log_(log), versions_(versions), hooks_(std::move(hooks)) {}
  ServiceKeeper(const ServiceKeeper&) = delete;
  ServiceKeeper& operator=(const ServiceKeeper&) = delete;
  ~ServiceKeeper() { *alive_ = false; }

  void keep(const std::vector<Order>& orders);
  [[nodiscard]] ServiceReport report(const std::string& service) const;
  /// The services that a deployment has installed here, and that `table` has no row for. A former cluster has left them.
  [[nodiscard]] std::vector<std::string> inherited(const DeploymentTable& table) const;
  /// False for a folder that was put there by hand.
  [[nodiscard]] bool has_installed(const std::string& name) const;
  /// Empty if no deployment has installed the folder; none while it is being exchanged or removed.
  [[nodiscard]] std::optional<std::string> installed_package(const std::string& name) const;
  [[nodiscard]] bool is_removing(const std::string& service) const;
  /// Whether it has had the service loaded since the node's start.
  [[nodiscard]] bool has_requested_load(const std::string& name) const;
  /// Whether the folder still has the files that the node found at its start, and those are to be replaced or removed.
  [[nodiscard]] bool has_outdated_files(const std::string& name) const;
  /// For the reports about a service that `keep` has been given.
  void set_release(const std::string& service, std::optional<ReleaseRun> run);
  void set_store_problem(const std::string& service, const std::string& why) override;
  void note_epoch_use(const std::string& service) override { epoch_users_.insert(service); }

 private:
  enum class Work { none, installing, removing, loading };
  struct Service {
    std::string installed;  // the package in its folder
    std::vector<std::string> previous;
    std::string loaded;                 // the package that was loaded last
    std::string edits, program_digest;  // as in ServiceVersions::Installed
    Wanted wanted;
    std::string attempt;
    std::optional<std::string> attempt_at_start;  // whose version was installed when the node started
    std::uint64_t epoch = 0;
    bool is_stale = false;         // it was placed anew, so it must start again
    bool changes_account = false;  // until it has been loaded under the other one
    bool is_repeated = false;      // the installed version was deployed again, and has not been checked yet
    bool is_deploying = false, is_program = false;
    Instant wanted_since{};
    Work work = Work::none;
    int tries = 0;          // failed attempts to install the wanted package
    bool is_final = false;  // only an administrator can fix it
    Instant next_try{}, loaded_at{};
    Instant unloading_until{};  // after a removal
    std::string error;          // of the last attempt
    // its health_check
    bool is_checking = false, has_passed = false;
    Instant next_check{};
    Instant healthy_since{}, unhealthy_since{};
    std::string complaint;
    std::string store_problem;
    std::optional<ReleaseRun> release;
  };

  void follow_epoch(const Order& order, Service& service) const;
  void follow_renewal(const Order& order, Service& service) const;
  void keep_one(const Order& order, Service& service);
  void install(const Order& order, Service& service, const std::string& package);
  void restore(const Order& order, Service& service);
  void remove(const std::string& name, Service& service, Removal what);
  void load(const std::string& name, Service& service, Load what);
  void check_health(const std::string& name, Service& service);
  [[nodiscard]] static bool runs_other_files(const Service& service, const Loaded& loaded);
  static void add_readiness(const Service& service, const Loaded& loaded, ServiceReport& report);
  void end_work(const std::string& name, const std::string& what, const Result<void>& done);

  Executor& loop_;
  Log& log_;
  ServiceVersions& versions_;
  const Hooks hooks_;
  std::map<std::string, Service, std::less<>> services_;
  std::set<std::string> epoch_users_;  // since the node's start
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace p2p

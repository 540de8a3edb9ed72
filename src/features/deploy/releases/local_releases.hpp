// LocalReleases: runs the release commands that the table of deployments assigns to this node.
//
//  1. The table says `preparing`. The node unpacks the version, and reports a random ticket.
//  2. The writer records `running` with that ticket. Only now does the node start the command.
//  3. The node reports the output and the outcome until the table has them.
//
// The ticket is only in memory. After a restart, the node therefore finds the command's task again or reports an unknown
// outcome, whatever its disk has lost. It stops the command when the rollout no longer waits for it, and kills it if that has no effect.
//
// Threads:  the main loop; the disk is used on the pool.
// Lifetime: the constructor's arguments outlive it. The commands continue after its destruction.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "deploy/machine/service_folders.hpp"
#include "deploy/machine/service_keeper.hpp"
#include "deploy/packages/package_fetches.hpp"
#include "deploy/releases/release_output.hpp"
#include "deploy/releases/restored_releases.hpp"
#include "deploy/table/deployment_store.hpp"

namespace p2p {

class LocalReleases {
 public:
  LocalReleases(DeployContext& node, const DeploymentStore& table, ServiceKeeper& keeper, PackageStore store,
                PackageFetches& fetches, RestoredReleases& restored)
      : node_(node),
        table_(table),
        keeper_(keeper),
        folders_(node.config.services_dir),
        store_(std::move(store)),
        fetches_(fetches),
        restored_(restored) {}

  /// Call it once a second, and after each change of the table.
  void keep();

 private:
  enum class Phase { unpacking, unpacked, ready, starting, running, reading, ending, ended };
  /// It is erased only in the phase `ended`, in which no callback refers to it.
  struct Run {
    std::string service;
    ReleaseRun report;
    Phase phase = Phase::unpacking;
    Instant ready_at{};
    Instant overdue_at = Instant::max();
    std::optional<Instant> stopped_at{};  // when it was first told to stop
    bool was_killed = false;
    std::vector<std::string> command{};
    ReleaseOutput output{};
    std::uint64_t next = 0;  // in the task's output

    [[nodiscard]] std::string id() const { return "release " + service + ' ' + report.at; }
  };

  void begin(const std::string& service, const ReleaseRun& assigned);
  void unpack(Run& run);
  void offer_ticket(Run& run);
  /// `deployment` is null if the table no longer has the run as active.
  void advance(Run& run, const Deployment* deployment);
  [[nodiscard]] bool is_overdue(const Run& run) const;
  void start(Run& run);
  void follow(Run& run);
  void stop(Run& run);
  void read(Run& run);
  void end(Run& run, ReleaseRun::Status status, const std::string& error);
  void end_unstarted(Run& run, const std::string& why);
  void delete_logs_of_removed();

  DeployContext& node_;
  const DeploymentStore& table_;
  ServiceKeeper& keeper_;
  const ServiceFolders folders_;
  const PackageStore store_;
  PackageFetches& fetches_;
  RestoredReleases& restored_;
  std::map<std::string, Run> runs_;    // by service
  std::set<std::string> without_log_;  // the removed services whose log has been deleted
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p

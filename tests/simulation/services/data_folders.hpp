// DataFolders: the truth about the files of the one service that writes any, whatever the table of deployments says. It judges each
// start of a copy against the simulated disks: no copy starts without the service's data while that exists on another machine.
// A story names the exceptions that its administrator has accepted.
#pragma once

#include <filesystem>
#include <set>
#include <string>
#include <vector>

#include "testing/cluster/cluster.hpp"
#include "tests/simulation/services/versions.hpp"

namespace p2p::sim {

class DataFolders {
 public:
  explicit DataFolders(Cluster& cluster) : cluster_(cluster) {}

  [[nodiscard]] static bool has_files(const Machine& machine, const std::string& service);
  /// By a copy, or by an administrator who restores a backup.
  void write(const Machine& machine, const std::string& service);
  static void erase(const Machine& machine, const std::string& service);

  /// An administrator has moved the copy there, so it has to wait for its data.
  void expect_on(const Machine& machine) { homes_.insert(machine.id); }
  /// Files that are still there no longer count as data.
  void give_up(const Machine& machine) { homes_.erase(machine.id); }
  /// A copy may start there without the data, until it has written its own or `end_permits` is called.
  void permit_empty_start(const Machine& machine) { permitted_.insert(machine.id); }
  void end_permits() { permitted_.clear(); }

  /// The machines that have live data, or should have it. Sorted.
  [[nodiscard]] const std::set<std::string>& homes() const { return homes_; }

  /// Before a copy begins to start. `title` names it.
  void check_start(const Machine& machine, const Workload& workload, const std::string& title) const;

  bool do_copies_write = true;  ///< when they have started

 private:
  [[nodiscard]] std::vector<std::string> holders(const std::string& service) const;

  Cluster& cluster_;
  std::set<std::string> homes_, permitted_;
};

}  // namespace p2p::sim

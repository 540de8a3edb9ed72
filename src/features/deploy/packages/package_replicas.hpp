// PackageReplicas: keeps a replica of each deployed package on all coordinators, so that a deployment outlives the disk to
// which its package was uploaded.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "deploy/packages/package_fetches.hpp"
#include "deploy/plans/program_facts.hpp"
#include "deploy/table/deployment.hpp"
#include "feature/feature.hpp"

namespace p2p {

class PackageReplicas {
 public:
  using Done = PackageFetches::Done;
  struct Settings {
    std::vector<std::string> keys;  ///< see new_settings_in
    std::optional<ProgramFacts> program;
    std::vector<std::string> variables;
    std::string owner_obstacle;  ///< see obstacle_to_owner_in
    Result<std::string> text;    ///< of service.toml; see check_service_toml_size
  };

  /// Registers its route.
  PackageReplicas(ClusterContext& node, PackageStore store, PackageFetches& fetches);

  /// Among three or more coordinators, `done` runs when a majority of them has the package. Otherwise it runs inside the call.
  void secure(const std::string& hash, Done done);
  /// As `secure`, and this node has it too. That may take longer than a request can wait: after a minute it fails with the
  /// reason "copying", and the transfer continues.
  void secure_large(const std::string& hash, Done done);
  /// Fetches those of the packages that this node lacks. Call it once a second on a coordinator.
  void keep(const std::vector<std::string>& hashes);
  /// Whether `keep` cannot get this package.
  [[nodiscard]] bool is_lost(const std::string& hash) const {
    return checks_.contains(hash) && checks_.at(hash).is_lost();
  }
  /// Adds the versions of `table` that `keep` cannot get.
  void add_problems(const DeploymentTable& table, std::vector<FeatureProblem>& all) const;
  /// `may_fetch`: also from other nodes.
  void read_settings(const std::string& hash, bool may_fetch,
                     std::move_only_function<void(const Result<Settings>&)> done);

 private:
  struct Securing;
  struct Check {
    Instant next{};
    std::size_t failures = 0;  ///< in a row
    std::string error{};       ///< of the last one

    /// One failure may be a node that is restarting.
    [[nodiscard]] bool is_lost() const { return failures > 1; }
  };

  /// Sends a request to each coordinator, this one included.
  void ask_all(const Value& request,
               const std::function<void(const std::string& node, const Result<Value>& response)>& each);
  void replicate(const std::shared_ptr<Securing>& securing, const std::string& holder);
  void handle(const Value& request, NodeDone reply);
  void note_check(const std::string& hash, const Result<void>& fetched);

  ClusterContext& node_;
  const PackageStore store_;
  PackageFetches& fetches_;
  std::map<std::string, Check> checks_;  // by hash
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p

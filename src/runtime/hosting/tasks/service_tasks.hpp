// ServiceTasks: starts the process of a task with a service's account, files, variables and limits
// (docs/adr/0082-a-task-in-a-service.md). It never touches the service's running copy.
//
//   check      Hooks           finds the place of the data, or checks that it is not missing
//   plan       task_plan       reads service.toml, chooses the account, packs the folder
//   variables  Hooks           fills in their values
//   pip        compiler        builds the virtual environment, if that is missing
//   start      task_runner     hands all this to a runner, which outlives the node
//
// Threads: the loop's own; files are read on the pool. Lifetime: loop and pool must outlive it.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "hosting/services_folder.hpp"
#include "hosting/tasks/data_place.hpp"

namespace p2p {

class ServiceTasks {
 public:
  /// Puts the values of `vars` into `config`, and returns those that are secret.
  using FillVars =
      std::function<Result<std::vector<std::string>>(const std::string& folder, ServiceSettings& settings)>;
  struct Hooks {
    FillVars fill_vars;
    /// forbidden if the version reads a secret that a service outside `owned` receives too.
    std::function<Result<void>(const std::string& folder, const ServiceSettings& settings,
                               const std::vector<std::string>& owned)>
        check_secrets;
    /// These two are as in DeployedData.
    std::function<bool(const std::string& folder)> expects_files;
    std::function<void(const std::string& folder, std::function<void(Result<DataPlace>)> done)> find_place;
  };
  struct Request {
    std::string service{}, other_version{};  ///< as in TaskService
    bool needs_only_data = false, may_fill_lost_data = false;
    std::vector<std::string> command{};                        ///< of the task's process
    UniqueFd channel{};                                        ///< its stdin
    std::uint32_t number = 0;                                  ///< as in TaskService
    std::optional<std::vector<std::string>> owned_services{};  ///< likewise
  };
  using Done = std::move_only_function<void(Result<void>)>;

  ServiceTasks(Loop& loop, const ServiceRegistry& registry, ServiceLoader& loader, HostingSettings settings,
               Hooks hooks);

  /// `done` runs when the process exists. An error's message begins with the service's name.
  void start(Request request, Done done);
  /// Kills the task that was started with this `number`, also by an earlier process of this node.
  void kill(const std::string& service, std::uint32_t number);

 private:
  struct Start;
  using StartPtr = std::shared_ptr<Start>;
  /// Packing a folder occupies a thread of the node's pool, which has five.
  static constexpr int max_planning = 2;
  static constexpr long max_starting = 64;

  void find_place(const StartPtr& start);
  void check_data(const StartPtr& start);
  void enqueue(const StartPtr& start);
  void plan_next();
  [[nodiscard]] Result<void> check_data_folder(const Start& start) const;
  [[nodiscard]] Result<void> check_for_owner(const Start& start) const;
  void on_planned(const StartPtr& start);
  void install_packages(const StartPtr& start);
  void run(const StartPtr& start);

  Loop& loop_;
  const ServiceRegistry& registry_;
  ServiceLoader& loader_;
  const HostingSettings settings_;
  const Hooks hooks_;
  const BuildStore store_;
  Compiler pip_;
  std::deque<StartPtr> waiting_;
  int planning_ = 0;
  const std::shared_ptr<const void> places_ = std::make_shared<int>();  // each start has a copy
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p

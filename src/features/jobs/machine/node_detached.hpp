// NodeDetached: the commands of jobs that outlive this node. It passes each request to the command's task or to the reboot,
// and connects the reboot to the node and its machine.
//
// Threads: the main loop. Lifetime: no callback runs after its destruction.
#pragma once

#include <utility>

#include <system/detached_commands.hpp>

#include "jobs/jobs_context.hpp"
#include "jobs/machine/command_owners.hpp"
#include "jobs/machine/command_tasks.hpp"
#include "jobs/restarts/reboot.hpp"
#include "jobs/restarts/restart_checks.hpp"

namespace p2p {

class NodeDetached final : public system_service::DetachedCommands {
 public:
  /// `jobs_in_node`: those whose commands end with this node.
  NodeDetached(JobsContext& node, std::function<std::vector<std::string>()> jobs_in_node);

  [[nodiscard]] RestartChecks& checks() { return checks_; }

  /// Call it once a second.
  void tick();
  /// Serves the channel kind `input`.
  void open_input(const ChannelRequest& request, SocketDone done) {
    tasks_.open_input(request, std::move(done));
  }

  [[nodiscard]] bool knows(const std::string& job) const override;
  void check_restart(const Value& options, Reply done) override;
  void start(system_service::DetachedOrder order, Reply done) override;
  void read(const std::string& job, std::uint64_t after, std::size_t max_bytes, Reply done) override;
  void stop(const std::string& job, Reply done) override;
  void release(const std::string& job) override;

 private:
  [[nodiscard]] Reboot::Machine machine();
  [[nodiscard]] Value saved_reboot() const;
  void save_reboot(const Value& record, std::function<void(Result<void>)> done);
  void read_patch(const std::string& job, std::uint64_t after, Reply done);
  void answer_readers();

  JobsContext& node_;
  const std::string reboot_file_;
  CommandTasks tasks_;
  CommandOwners owners_{node_, tasks_};
  RestartChecks checks_;
  Reboot reboot_;
  std::vector<std::function<void()>> readers_;  // of the reboot; they wait for a second at most
  std::string reboot_step_;                     // names the task of the reboot's latest command
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p

// CommandPool: the running commands, each in a thread of its own, since the SDK's thread pool is for short
// work. At most eight, then `overloaded`: each may use 512 KiB for output, and a process group.
//
// Threads: the home loop; `on_end` runs on the command's thread.
#pragma once

#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "command.hpp"

namespace system_service {

class CommandPool {
  struct Job;

 public:
  static constexpr std::size_t max_commands = 8;

  /// The guard must outlive the pool.
  CommandPool(std::vector<std::string> environment, CommandGuard& guard, CommandLimits limits = {});
  CommandPool(const CommandPool&) = delete;
  CommandPool& operator=(const CommandPool&) = delete;
  /// Kills running commands and waits for their threads.
  ~CommandPool();

  /// The caller keeps it until `on_end` is called. Destroying it earlier stops the command, and `on_end` is
  /// never called.
  class Ticket {
   public:
    explicit Ticket(std::shared_ptr<Job> job) : job_(std::move(job)) {}
    Ticket(Ticket&&) noexcept = default;
    Ticket& operator=(Ticket&&) = delete;
    ~Ticket();
    /// Ends the command as the destructor does, but `on_end` is called.
    void stop();
    /// Call after `on_end`.
    [[nodiscard]] const CommandOutcome& outcome() const;

   private:
    std::shared_ptr<Job> job_;
  };

  /// Throws overloaded.
  [[nodiscard]] Ticket start(CommandRequest request, std::function<void()> on_end);

  /// Stops all commands: SIGTERM, and SIGKILL after the grace period.
  void stop_all();
  /// The number of running commands; also joins the threads of those that have ended.
  [[nodiscard]] std::size_t running();
  [[nodiscard]] const std::vector<std::string>& environment() const noexcept { return environment_; }

 private:
  const std::vector<std::string> environment_;
  CommandGuard& guard_;
  const CommandLimits limits_;
  std::list<std::shared_ptr<Job>> jobs_;
};

}  // namespace system_service

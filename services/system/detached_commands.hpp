// DetachedCommands: the commands of jobs that do not end with this node: those that run under another account, run in a
// service's environment or read input, and reboots. The node implements it (src/features/jobs); the methods of `system` for
// commands pass requests on to it.
//
// Threads: the main loop. A callback may run before the function returns.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <string>
#include <vector>

#include <p2p/error.hpp>
#include <p2p/value.hpp>

namespace system_service {

struct DetachedOrder {
  std::string job;
  std::string user{};  ///< empty: the node's own account
  std::string command{}, script{};
  std::vector<std::string> arguments{};  ///< of the script
  std::vector<std::string> variables{};  ///< NAME=VALUE, in addition to the login environment of `user`
  std::string working_dir = "/";
  std::int64_t timeout_ms = 0;
  bool has_input = false;
  p2p::Value reboot{};      ///< instead of a command: the member `reboot` of POST /jobs
  bool is_by_rule = false;  ///< then `user` must not be the node's own account
  p2p::Value credential{};  ///< of the job's user; the command is stopped when that is revoked. Null: none
  p2p::Value patch{};       ///< instead of a command: the member `patch` of POST /jobs
  p2p::Value restart{};     ///< how to treat what is in the way of a reboot
  std::vector<std::string> secrets{};  ///< as in CommandRequest
  std::string by{};                    ///< the caller's name; empty: the node itself
  std::string service{};               ///< in whose environment it runs, instead of `user`; empty: none
  bool may_fill_lost_data = false;     ///< as in TaskService
};

class DetachedCommands {
 public:
  using Reply = std::function<void(std::expected<p2p::Value, p2p::Error>)>;

  /// Whether the job's command was started here, also before the node was restarted.
  [[nodiscard]] virtual bool knows(const std::string& job) const = 0;
  /// For a command that restarts the node. `done` gets a warning or "", overloaded if it has to wait, or conflict.
  virtual void check_restart(const p2p::Value& options, Reply done) = 0;
  /// The job must be unknown here. After an error nothing has run.
  virtual void start(DetachedOrder order, Reply done) = 0;
  /// `done` gets the result of system.read_command, with the bytes as an attachment.
  virtual void read(const std::string& job, std::uint64_t after, std::size_t max_bytes, Reply done) = 0;
  /// `done` gets whether the command was still running.
  virtual void stop(const std::string& job, Reply done) = 0;
  /// The result of the command has been saved, and will not be read again.
  virtual void release(const std::string& job) = 0;

 protected:
  ~DetachedCommands() = default;
};

}  // namespace system_service

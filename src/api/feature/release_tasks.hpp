// ReleaseTasks: the processes that run the release commands of services on this machine. They continue when the node
// restarts, and end by themselves at their time limit.
//
// Threads: the main loop. A callback may run before the function returns.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"

namespace p2p {

class ReleaseTasks {
 public:
  struct Order {
    std::string id, service;
    std::string folder;                ///< with the files of the new version; empty: the installed one
    std::vector<std::string> command;  ///< as in service.toml, before its variables are expanded
    std::chrono::milliseconds timeout;
  };
  struct Output {
    std::string text{};        ///< whole lines, with secrets masked
    std::uint64_t next = 0;    ///< where the next read continues
    bool follows_gap = false;  ///< output before `text` was dropped, because nobody had read it
    std::optional<std::string>
        ended{};  ///< none while it runs; then why it has failed, or "" after a success
  };

  /// Whether this command was started here, also before the node was restarted.
  [[nodiscard]] virtual bool knows(const std::string& id) const = 0;
  /// The id must be unknown here. After an error nothing has run.
  virtual void start(const Order& order, std::function<void(Result<void>)> done) = 0;
  /// Waits a few seconds if there is nothing new. not_found if the process is gone; other errors are transient.
  virtual void read(const std::string& id, std::uint64_t after, std::function<void(Result<Output>)> done) = 0;
  /// While `start` is still preparing, this makes it fail without running the command.
  virtual void stop(const std::string& id) = 0;
  /// Ends all of its processes without their help. `read` then finds it gone.
  virtual void kill(const std::string& id, const std::string& service) = 0;
  /// The outcome has been saved, and will not be read again.
  virtual void dismiss(const std::string& id) = 0;

 protected:
  ~ReleaseTasks() = default;
};

}  // namespace p2p

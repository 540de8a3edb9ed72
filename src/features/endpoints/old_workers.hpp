// OldWorkers: finds the workers of any nginx on this machine that finish their requests after a reload. They keep the old
// list, and connect to a program only when they have received a request's whole body.
//
// Threads: the main loop; /proc is read on the pool.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/threads/executor.hpp"

namespace p2p {

class OldWorkers {
 public:
  /// Gets the time for which the most recently replaced one has been seen; nothing if there is none.
  using Done = std::move_only_function<void(std::optional<std::chrono::milliseconds> age)>;

  explicit OldWorkers(Executor& loop, std::string proc = "/proc") : loop_(loop), proc_(std::move(proc)) {}

  /// Calls that arrive during a search share the next one.
  void find(Done done);

 private:
  void search();
  [[nodiscard]] std::optional<std::chrono::milliseconds> remember(const std::vector<std::string>& pids);

  Executor& loop_;
  const std::string proc_;
  std::map<std::string, Instant> first_seen_;  // by pid
  std::vector<Done> waiting_;
  bool is_searching_ = false;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p

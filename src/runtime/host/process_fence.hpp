// ProcessFence: kills the process groups or units of an exclusive service at a deadline, and when the node dies.
//
// Threads:  the main loop's. It kills from a thread of its own, so a blocked loop does not delay that.
// Lifetime: shared by the lease and by everything that may start a process under it.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <thread>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"

namespace p2p {

class ProcessFence {
 public:
  /// Since the boot, including the time for which the machine was suspended.
  using Time = std::chrono::nanoseconds;
  [[nodiscard]] static Time now() noexcept;

  /// Its deadline has passed.
  [[nodiscard]] static Result<std::shared_ptr<ProcessFence>> create();
  explicit ProcessFence(UniqueFd timer) : timer_(std::move(timer)), thread_([this] { watch(); }) {}
  ~ProcessFence();

  void set_deadline(Time deadline);
  /// Whether it has killed or refused a process since the last call.
  [[nodiscard]] bool take_interruption();
  [[nodiscard]] bool is_empty() const noexcept { return groups_.empty(); }

  /// Before `owner` starts a process. Fails after the deadline. Processes of another account cannot be signalled:
  /// `end_unit` ends them, on any thread and without blocking. Otherwise call `set_group`.
  [[nodiscard]] Result<void> add(const void* owner, std::function<void()> end_unit = {});
  void set_group(const void* owner, pid_t group);
  /// After the process has ended.
  void remove(const void* owner);

 private:
  struct Group {
    UniqueFd read_end, write_end;
    pid_t id = 0;
    std::function<void()> end_unit{};
  };
  void watch();
  void kill_if_late();

  const UniqueFd timer_;
  std::mutex mutex_;
  std::map<const void*, Group> groups_;
  Time deadline_{};
  bool has_interrupted_ = false, is_ending_ = false;
  std::thread thread_;
};

}  // namespace p2p

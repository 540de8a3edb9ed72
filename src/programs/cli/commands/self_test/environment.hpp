// SelfTestEnvironment: what the nodes of `p2p_admin test` share: a temporary folder with their state,
// services and logs, the event loop, the timeout for each wait, and the handling of Ctrl-C, which ends all
// waits.
//
// Threads: the caller's. Lifetime: it must outlive the nodes. Its destructor removes the folder unless
// keep_folder() was called.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/result.hpp"
#include "net/loop/signals.hpp"

namespace p2p {

class SelfTestEnvironment {
 public:
  /// Returns what is not yet as expected; empty when the condition holds.
  using Condition = std::function<std::string()>;

  /// `timeout`: the timeout of each wait.
  [[nodiscard]] static Result<std::unique_ptr<SelfTestEnvironment>> make(const Clock& clock,
                                                                         std::chrono::milliseconds timeout);
  SelfTestEnvironment(const SelfTestEnvironment&) = delete;
  SelfTestEnvironment& operator=(const SelfTestEnvironment&) = delete;
  ~SelfTestEnvironment();

  [[nodiscard]] Loop& loop() noexcept { return loop_; }
  [[nodiscard]] const std::string& folder() const noexcept { return folder_; }
  [[nodiscard]] std::chrono::milliseconds timeout() const noexcept { return timeout_; }
  void keep_folder() noexcept { kept_ = true; }

  /// Polls until the condition holds. timeout with the last reason when it does not, cancelled after Ctrl-C.
  [[nodiscard]] Result<void> wait_until(const Condition& look);

  [[nodiscard]] bool interrupted() const noexcept { return interrupted_; }
  /// Registers a job to run on Ctrl-C, for callers that wait on the loop themselves. `owner`: the key to
  /// remove it with remove_interrupt_job().
  void on_interrupt(const void* owner, std::function<void()> job);
  void remove_interrupt_job(const void* owner);

 private:
  SelfTestEnvironment(const Clock& clock, std::chrono::milliseconds timeout)
      : loop_(clock, nullptr), timeout_(timeout) {}
  void interrupt();

  Loop loop_;
  std::chrono::milliseconds timeout_;
  std::string folder_;
  std::vector<std::pair<const void*, std::function<void()>>> interrupt_jobs_;
  std::optional<Signals> signals_;
  bool interrupted_ = false, kept_ = false;
};

}  // namespace p2p

// RunningWork: what code a loop is running now, readable from other threads: a loop that is blocked by a
// method cannot report itself. CallRunner updates it whenever it resumes a service's code; nested calls
// within the same step count as part of it.
//
// A step costs a handful of plain stores. Readers never see freed memory: methods are identified by their row
// of statistics, tasks by an interned name, and both live as long as the node; the first bytes of the
// caller's name are copied.
//
// Threads:  `sample` any, the rest the loop's own.
// Lifetime: that of the node's CallStatsTable, which outlives every reader.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <cstring>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>

#include "telemetry/call_stats.hpp"

namespace p2p {

class Context;
using TaskName = std::string;

/// Names of the services' background tasks ("tick of service shop"). They are interned and never freed, so
/// other threads may read them at any time. Since services choose the names, at most `max_names` are kept;
/// later ones share one generic name.
///
/// Threads: the home loop; a returned name may be read by any.
class TaskNames {
 public:
  static constexpr std::size_t max_names = 1'000;
  static constexpr std::size_t max_name_bytes = 120;  ///< bytes; the rest is cut

  /// Names the task that runs under `context`, until `remove`.
  void set(const Context& context, std::string text) { tasks_[&context] = intern(std::move(text)); }
  void remove(const Context& context) { tasks_.erase(&context); }
  /// Null when `context` is not a task.
  [[nodiscard]] const TaskName* find(const Context& context) const {
    const auto found = tasks_.find(&context);
    return found == tasks_.end() ? nullptr : found->second;
  }

 private:
  [[nodiscard]] const TaskName* intern(std::string text) {
    if (text.size() > max_name_bytes) text.resize(max_name_bytes);
    if (const auto known = names_.find(text); known != names_.end()) return &*known;
    return names_.size() >= max_names ? &other_ : &*names_.insert(std::move(text)).first;
  }

  std::set<TaskName> names_;
  const TaskName other_ = "a task of a service";
  std::unordered_map<const Context*, const TaskName*> tasks_;  // of running tasks
};

class RunningWork {
 public:
  static constexpr std::size_t max_user_bytes = 32;  ///< bytes of the caller's name

  /// One step of a method, or of a service's background task; both null: no service code.
  struct Step {
    const CallStats::Method* method = nullptr;
    const TaskName* task = nullptr;
  };
  struct Activity {
    std::string text;  ///< "spin/forever" or "initialize of service spin"
    std::string user;  ///< the caller, cut; empty: none, or not known
  };

  /// Begins a step; returns the one that it interrupts, for `end`.
  Step begin(Step step, std::string_view user) noexcept {
    const Step before{method_.load(std::memory_order_relaxed), task_.load(std::memory_order_relaxed)};
    write(step, user);
    return before;
  }
  void end(Step before) noexcept {
    if (before.method != nullptr || before.task != nullptr) [[unlikely]]
      return write(before, {});
    method_.store(nullptr, std::memory_order_release);
    task_.store(nullptr, std::memory_order_release);
  }

  /// The method of the current step, or null. Only on the loop itself.
  [[nodiscard]] const CallStats::Method* current_method() const noexcept {
    return method_.load(std::memory_order_relaxed);
  }
  /// Nothing when the loop runs no service code, or changes too quickly to be read.
  [[nodiscard]] std::optional<Activity> sample() const;

 private:
  static constexpr std::size_t words = max_user_bytes / sizeof(std::uint64_t);

  /// A seqlock: `sequence_` is odd while values are written. Each store releases, so a reader that sees a new
  /// value also sees that `sequence_` has changed.
  void write(Step step, std::string_view user) noexcept {
    const std::uint64_t turn = sequence_.load(std::memory_order_relaxed);
    sequence_.store(turn + 1, std::memory_order_relaxed);
    std::array<std::uint64_t, words> text{};
    if (!user.empty()) std::memcpy(text.data(), user.data(), std::min(user.size(), max_user_bytes));
    for (std::size_t i = 0; i < words; ++i) user_[i].store(text[i], std::memory_order_release);
    method_.store(step.method, std::memory_order_release);
    task_.store(step.task, std::memory_order_release);
    sequence_.store(turn + 2, std::memory_order_release);
  }

  std::atomic<std::uint64_t> sequence_{0};
  std::atomic<const CallStats::Method*> method_{nullptr};
  std::atomic<const TaskName*> task_{nullptr};
  std::array<std::atomic<std::uint64_t>, words> user_{};
};

}  // namespace p2p

// Notices a stalled disk, and limits what it can hold up (docs/adr/0060-timers-do-not-wait-for-the-disk.md).
//
// Threads: any. The state belongs to the process, as its disks do.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace p2p {

/// A sync that takes longer has stalled. Shorter: a busy disk refuses changes. Longer: so is the pause of the main loop.
inline constexpr std::chrono::seconds disk_stall_limit{5};

/// Exists while its thread waits for a sync of `path` or, without a path, for a lock whose holder may do so.
class DiskWait {
 public:
  explicit DiskWait(std::string_view path = {});
  DiskWait(const DiskWait&) = delete;
  DiskWait& operator=(const DiskWait&) = delete;
  ~DiskWait();

  /// `observer` learns when the calling thread begins and ends such a wait.
  static void observe(std::function<void(bool is_waiting)> observer);

 private:
  std::uint64_t number_ = 0;
};

/// unavailable, with the reason "disk_stalled", while a sync of this process has stalled.
[[nodiscard]] Result<void> check_disk_responds();

/// While it exists, its thread gives up syncs and locks when the disk has stalled. For the main loop.
class LimitedDiskWaits {
 public:
  LimitedDiskWaits();
  LimitedDiskWaits(const LimitedDiskWaits&) = delete;
  LimitedDiskWaits& operator=(const LimitedDiskWaits&) = delete;
  ~LimitedDiskWaits();

  /// Whether the calling thread has one.
  [[nodiscard]] static bool apply();
  /// As check_disk_responds on such a thread; no error on any other.
  [[nodiscard]] static Result<void> check();
  /// Runs `sync` on a new thread. If that stalls, it is left behind, and the error has the reason "outcome_unknown".
  [[nodiscard]] static Result<void> wait_for(std::move_only_function<Result<void>()> sync);
  /// Counts a wait for the syncs of another thread.
  static void note_wait();
  /// How often the calling thread has waited in either way.
  [[nodiscard]] static std::uint64_t count();
};

}  // namespace p2p

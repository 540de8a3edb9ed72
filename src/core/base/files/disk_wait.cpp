#include "base/files/disk_wait.hpp"

#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

namespace p2p {
namespace {

struct RunningSyncs {
  struct Sync {
    std::chrono::steady_clock::time_point began;
    std::string path;
  };
  std::mutex mutex;
  std::uint64_t last_number = 0;
  std::map<std::uint64_t, Sync> by_number;
};

/// Never destroyed, because a stalled sync can outlive main().
RunningSyncs& running_syncs() {
  static auto* const all = new RunningSyncs;
  return *all;
}

thread_local std::function<void(bool)> disk_wait_observer;
thread_local bool are_disk_waits_limited = false;
thread_local std::uint64_t limited_disk_waits = 0;

}  // namespace

DiskWait::DiskWait(std::string_view path) {
  if (!path.empty()) {
    RunningSyncs& all = running_syncs();
    const std::lock_guard lock(all.mutex);
    number_ = ++all.last_number;
    all.by_number.emplace(number_, RunningSyncs::Sync{std::chrono::steady_clock::now(), std::string(path)});
  }
  if (disk_wait_observer) disk_wait_observer(true);
}

DiskWait::~DiskWait() {
  if (disk_wait_observer) disk_wait_observer(false);
  RunningSyncs& all = running_syncs();
  const std::lock_guard lock(all.mutex);
  all.by_number.erase(number_);
}

void DiskWait::observe(std::function<void(bool)> observer) { disk_wait_observer = std::move(observer); }

Result<void> check_disk_responds() {
  RunningSyncs& all = running_syncs();
  const std::lock_guard lock(all.mutex);
  if (all.by_number.empty()) return {};
  const RunningSyncs::Sync& oldest = all.by_number.begin()->second;
  if (std::chrono::steady_clock::now() - oldest.began < disk_stall_limit) return {};
  return fail(Errc::unavailable,
              "the disk is stalled: writing " + oldest.path + " has not finished within " +
                  std::to_string(disk_stall_limit.count()) + " s",
              Value{{"reason", "disk_stalled"}, {"hint", "check the disk and the kernel's log"}});
}

LimitedDiskWaits::LimitedDiskWaits() { are_disk_waits_limited = true; }
LimitedDiskWaits::~LimitedDiskWaits() { are_disk_waits_limited = false; }

bool LimitedDiskWaits::apply() { return are_disk_waits_limited; }
void LimitedDiskWaits::note_wait() { ++limited_disk_waits; }
std::uint64_t LimitedDiskWaits::count() { return limited_disk_waits; }
Result<void> LimitedDiskWaits::check() { return apply() ? check_disk_responds() : Result<void>(); }

Result<void> LimitedDiskWaits::wait_for(std::move_only_function<Result<void>()> sync) {
  constexpr std::chrono::milliseconds check_interval{50};
  note_wait();
  const auto task = std::make_shared<std::packaged_task<Result<void>()>>(std::move(sync));
  std::future<Result<void>> result = task->get_future();
  std::thread thread;
  try {
    thread = std::thread([task] { (*task)(); });
  } catch (const std::system_error&) {  // a lack of threads must not prevent the write
    (*task)();
    return result.get();
  }
  while (result.wait_for(check_interval) != std::future_status::ready) {
    const Result<void> responds = check_disk_responds();
    if (responds) continue;
    thread.detach();
    return fail(Errc::unavailable, "outcome unknown: " + responds.error().message(),
                Value{{"reason", "outcome_unknown"},
                      {"hint", "when the disk works again, check whether the change has taken effect"}});
  }
  thread.join();
  return result.get();
}

}  // namespace p2p

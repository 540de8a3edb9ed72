// The facts disks.*, of the file systems that the service `system` lists. Each is queried on a thread of its own, so that
// one that hangs leaves only its own facts stale.
#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <future>
#include <memory>
#include <optional>

#include <system/mounts.hpp>

#include "facts/collector.hpp"
#include "net/loop/detached_thread.hpp"

namespace p2p {
namespace {

using system_service::FileSystemUsage;

/// As df(1) computes it: the blocks that are reserved for root do not count.
int used_percent_of(const system_service::DiskSpace& space) {
  const double used = static_cast<double>(space.used), usable = used + static_cast<double>(space.free);
  return usable > 0 ? static_cast<int>(std::ceil(100 * used / usable)) : 0;
}

/// Rounded down by less than 1%, so that not every write to a disk is a change to report.
std::uint64_t coarse_bytes(std::uint64_t bytes) {
  const int dropped = std::max(0, 56 - std::countl_zero(bytes));
  return bytes >> dropped << dropped;
}

class DisksCollector {
 public:
  explicit DisksCollector(int full_percent) : full_percent_(full_percent) {}

  Result<Collected> collect() {
    Collected found;
    std::vector<std::string> names = system_service::read_real_mounts(max_disks + 1);
    if (names.size() > max_disks) {
      names.pop_back();
      found.stale["disks.full"] = found.stale["disks.inodes_full"] =
          "only the first " + std::to_string(max_disks) + " file systems are checked";
    }
    std::erase_if(mounts_,
                  [&](const auto& entry) { return std::ranges::find(names, entry.first) == names.end(); });
    Array full, inodes_full;
    std::chrono::milliseconds wait = first_wait;
    for (const std::string& name : names) {
      Mount& mount = mounts_[name];
      const std::string group = "disks." + fact_key_part(name);
      if (!update(name, mount, wait)) found.stale[group] = "the file system does not respond";
      if (!mount.space) continue;
      const auto& [bytes, inodes, free_inodes] = *mount.space;
      const int percent = used_percent_of(bytes);
      found.facts[group + ".size"] = bytes.total;
      found.facts[group + ".available"] =
          coarse_bytes(static_cast<std::uint64_t>(std::max<std::int64_t>(0, bytes.free)));
      found.facts[group + ".used_percent"] = percent;
      if (full_percent_ > 0 && percent >= full_percent_) full.emplace_back(fact_key_part(name));
      if (inodes <= 0 || free_inodes < 0 || free_inodes > inodes) continue;
      const int of_inodes = used_percent_of({inodes, inodes - free_inodes, free_inodes});
      found.facts[group + ".inodes_percent"] = of_inodes;
      if (full_percent_ > 0 && of_inodes >= full_percent_) inodes_full.emplace_back(fact_key_part(name));
    }
    found.facts["disks.inodes_full"] = std::move(inodes_full);
    found.facts["disks.full"] = std::move(full);
    return found;
  }

 private:
  static constexpr std::size_t max_disks = 256;  // each is queried in every round
  /// Halved after each file system that hangs, so that dozens of them stay within the collector's limit.
  static constexpr std::chrono::milliseconds first_wait{2000}, least_wait{50};

  struct Mount {
    std::optional<FileSystemUsage> space;
    std::future<std::optional<FileSystemUsage>> query;  // valid while the file system has not responded
  };

  static bool update(const std::string& name, Mount& mount, std::chrono::milliseconds& wait) {
    if (mount.query.valid() && mount.query.wait_for(std::chrono::seconds(0)) != std::future_status::ready)
      return false;
    std::packaged_task<std::optional<FileSystemUsage>()> task(
        [name] { return system_service::read_file_system_usage(name); });
    mount.query = task.get_future();
    run_detached(std::move(task));
    if (mount.query.wait_for(wait) != std::future_status::ready) {
      wait = std::max(wait / 2, least_wait);
      return false;
    }
    const std::optional<FileSystemUsage> space = mount.query.get();
    if (space) mount.space = space;
    return space ||
           !mount.space;  // one that never had a size, such as another user's FUSE mount, is left out
  }

  const int full_percent_;
  std::map<std::string, Mount> mounts_;
};

}  // namespace

Collector disks_collector(const CollectorSettings& settings) {
  return {{"disks"},
          [disks = std::make_shared<DisksCollector>(settings.disk_full_percent)](const CollectOrder&) {
            return disks->collect();
          }};
}

}  // namespace p2p

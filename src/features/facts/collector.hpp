// Collector: finds out some facts of this machine. `Collection` runs it on a thread of its own, never twice at once, so it
// may block and may keep state between its runs.
#pragma once

#include <atomic>
#include <chrono>
#include <filesystem>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "facts/fact_set.hpp"

namespace p2p {

struct CollectOrder {
  bool is_forced = false;                ///< read everything again, even if it seems unchanged
  const std::atomic<bool>& is_stopping;  ///< set when the node stops
  bool is_requested = false;             ///< a user or a job waits for the result
};

struct Collected {
  FactMap facts{};
  /// The groups of keys that could not be collected, each with the reason. They keep their last values.
  std::map<std::string, std::string> stale{};
  bool is_unchanged = false;  ///< the last result still holds
};

struct Collector {
  static constexpr std::chrono::seconds time_limit{10};

  std::vector<std::string> groups;  ///< of its keys, which all become stale when it fails or hangs
  std::function<Result<Collected>(const CollectOrder&)> collect;
  bool is_for_packages = false;
  bool is_background = false;  ///< only a refresh waits for it
};

struct CollectorSettings {
  std::filesystem::path root = "/";  ///< of the files that describe the machine; tests have their own
  std::filesystem::path local_folder{};
  std::string search_path = "/usr/bin:/bin";  ///< for systemctl and the package managers
  std::string apt_config{};                   ///< the variable APT_CONFIG
  int disk_full_percent = 0;
  std::chrono::seconds updates_delay{0};  ///< until apt or dnf first runs without a request or a change
};

[[nodiscard]] Collector machine_collector(const CollectorSettings& settings);
[[nodiscard]] Collector reboot_collector(const CollectorSettings& settings);
[[nodiscard]] Collector ports_collector(const CollectorSettings& settings);
[[nodiscard]] Collector disks_collector(const CollectorSettings& settings);
[[nodiscard]] Collector units_collector(const CollectorSettings& settings);
[[nodiscard]] Collector packages_collector(const CollectorSettings& settings);
[[nodiscard]] Collector local_collector(const CollectorSettings& settings);
[[nodiscard]] Collector updates_collector(const CollectorSettings& settings);

/// Why the machine needs a reboot; empty if it needs none.
[[nodiscard]] std::string reboot_reason(const std::filesystem::path& root);
/// Why it may run an outdated kernel even so; usually empty.
[[nodiscard]] std::string kernel_warning(const std::filesystem::path& root);
/// Differs after a package manager has worked. It opens no file, so it can be checked every second.
[[nodiscard]] std::string package_activity_stamp(const std::filesystem::path& root);

/// The facts `local.NAME...` in the text of facts.d/NAME.json. `group` is `local.NAME`.
[[nodiscard]] Result<FactMap> local_facts_in(std::string_view text, const std::string& group);

}  // namespace p2p

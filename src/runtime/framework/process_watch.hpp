// ProcessWatch: collects what the processes of services use, and how they crash. `host` reports, `hosting` says which deployed
// package a version belongs to, and the feature `control` keeps the history.
//
// Threads: the main loop.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/time/clock.hpp"

namespace p2p {

/// One measurement of a process together with its descendants.
struct ProcessSample {
  Instant at{};                     ///< unset before the first measurement
  std::chrono::nanoseconds cpu{0};  ///< since their start
  std::int64_t memory_bytes = 0;
};

/// At most one member is set; none if the process was still running when its start failed.
struct ProcessExit {
  std::optional<int> status{}, signal{};
};

struct ProcessCrash {
  std::string folder{};
  std::string package{};  ///< empty: the folder was not deployed
  std::string reason{};
  bool was_starting = false;
  bool is_out_of_memory = false;
  ProcessExit exit{};
  std::vector<std::string> last_lines{};  ///< masked, shortened and without control characters
};

class ProcessWatch {
 public:
  struct Usage {
    std::optional<double> cpu_percent{};  ///< of one core; known from the second measurement on
    std::int64_t memory_bytes = 0;
  };

  /// `process` only identifies it, until `forget`.
  void note_sample(const void* process, const std::string& folder, const ProcessSample& sample);
  void forget(const void* process) { processes_.erase(process); }
  /// The latest measurements by folder. While one version replaces another, both count.
  [[nodiscard]] std::map<std::string, Usage> usage() const;

  /// The version with the hash `content` has the files of this package.
  void note_package(const std::string& folder, const std::string& content, const std::string& package);
  /// Empty if it is not known.
  [[nodiscard]] std::string package_of(const std::string& folder, const std::string& content) const;

  std::function<void(ProcessCrash)> on_crash;

 private:
  /// Of each folder. The running version is forgotten only after so many others have failed to replace it.
  static constexpr std::size_t max_packages = 64;

  struct Process {
    std::string folder;
    ProcessSample sample;
    std::optional<double> cpu_percent;
  };
  using PackageOfContent = std::pair<std::string, std::string>;

  std::map<const void*, Process> processes_;
  std::map<std::string, std::deque<PackageOfContent>> packages_;  // by folder, newest first
};

}  // namespace p2p

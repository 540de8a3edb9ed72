// Processes: lists processes and reads their details from /proc. It blocks (a few small files per process,
// and user names that may come from the network), so call it on the thread pool.
//
// Threads: any.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <system/api.hpp>

#include "process_texts.hpp"
#include "process_usage.hpp"

namespace system_service {

enum class ProcessSort { cpu, memory, pid };
/// What happens to the secrets in names and arguments of processes (hidden_secrets.hpp).
enum class Secrets { hidden, shown };

struct ProcessQuery {
  std::string part_of_name;  ///< ignores case; empty: all
  std::size_t limit = 1000;
  ProcessSort sort = ProcessSort::pid;
  Secrets secrets = Secrets::hidden;  ///< also from `part_of_name`
};

/// Data of the machine that percentages and times are computed with.
struct Machine {
  std::int64_t memory_total = 0;
  std::int64_t boot_time = 0;  ///< seconds since the epoch
};

/// Seconds since the epoch.
[[nodiscard]] double create_time(const ProcessStat& stat, const Machine& machine);

class Processes {
 public:
  /// `most_read` processes per list; each costs some 30 µs on a pool thread.
  explicit Processes(std::string proc = "/proc", std::size_t max_read = 10'000)
      : proc_(std::move(proc)), max_read_(max_read) {}

  /// `total` counts those whose name matches. Sorted by CPU or memory, largest first, or by pid, smallest
  /// first.
  [[nodiscard]] ProcessList list(const ProcessQuery& query, const Machine& machine);
  /// Nothing when there is no such process.
  [[nodiscard]] std::optional<ProcessInfo> info(std::int64_t pid, const Machine& machine,
                                                Secrets secrets = Secrets::hidden);

  [[nodiscard]] std::optional<ProcessStat> stat(std::int64_t pid) const;
  [[nodiscard]] std::optional<std::int64_t> real_uid(std::int64_t pid) const;

 private:
  [[nodiscard]] std::string file(std::int64_t pid, std::string_view name) const;
  [[nodiscard]] std::vector<std::string> arguments(std::int64_t pid, Secrets secrets) const;
  [[nodiscard]] std::string full_name(const ProcessStat& stat, Secrets secrets) const;
  [[nodiscard]] double cpu_percent(const ProcessStat& stat);

  const std::string proc_;
  const std::size_t max_read_;
  ProcessUsage usage_;
};

}  // namespace system_service

// What a machine finds in the way of a reboot or an upgrade, and what follows from it. Dry runs and real runs share both.
//
// No I/O. Threads: any.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "model/risk.hpp"

namespace p2p {

struct JobSpec;

/// The parameter `restart` of system.start_command.
struct RestartOptions {
  bool is_forced = false, waits_for_jobs = false, ignores_services = false;
  Acceptance accept{};

  [[nodiscard]] Value to_value() const;
  [[nodiscard]] static RestartOptions of(const Value& options);
  [[nodiscard]] static RestartOptions of(const JobSpec& spec);
};

struct RestartVerdict {
  enum class Kind { proceed, wait, refuse };
  Kind kind = Kind::proceed;
  std::string text{};  ///< the reason; with `proceed`, a warning or nothing
  bool awaits_packages = false;

  /// For a dry run; empty if there is nothing to say.
  [[nodiscard]] std::string forecast() const;
};

struct RestartFindings {
  std::vector<std::string> locks{};     ///< of package managers, and against a shutdown
  std::vector<std::string> refusals{};  ///< why the node would not start again
  std::vector<std::string> jobs{};      ///< the ids of those that the restart would end
  std::string error{};                  ///< why the check could not be completed
  bool is_changing_packages = false;

  /// From the output of restart_check.sh.
  void add_lines(std::string_view output);
  [[nodiscard]] RestartVerdict verdict(const RestartOptions& options) const;
};

}  // namespace p2p

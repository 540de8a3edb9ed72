// What a node and a runner add to the host protocol for a program (docs/protocol/runner.md).
//
// Threads: any.
#pragma once

#include "base/result.hpp"
#include "framework/program_settings.hpp"

namespace p2p {

/// The member `program` of the response to `hello`.
struct ProgramOrder {
  ProgramSettings settings{};  ///< its ports, `linger` and `relay` are not sent
  std::string host{};          ///< an IP address, without brackets
  std::uint16_t port = 0;      ///< 0: none
  ProgramVariables variables{};
  std::chrono::milliseconds start_timeout{30'000}, stop_timeout{30'000}, check_timeout{5'000};
  std::chrono::milliseconds trial{0};          ///< if set, a second check must pass this long after the first
  std::string start_limit = "timeouts.start";  ///< where `start_timeout` comes from, for messages
  std::string crash_dir{};                     ///< where crash reports are kept; empty: nowhere

  [[nodiscard]] bool operator==(const ProgramOrder&) const = default;
};

[[nodiscard]] Value to_value(const ProgramOrder& order);
[[nodiscard]] Result<ProgramOrder> parse_program_order(const Value& document);

/// From the `params` of `failed`: the cause, then an excerpt of the program's output. Secrets are masked.
[[nodiscard]] std::string program_failure_text(const Value& params);

}  // namespace p2p

// The limits of this process (ulimit, or Limit...= of a systemd unit): which are too low for a node, and which may be the
// cause of an error. "Too many open files" does not say whose limit it is, nor how to raise it.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace p2p {

/// The soft limit of a resource (RLIMIT_NOFILE and so on); RLIM_INFINITY: none.
using ReadProcessLimit = std::function<std::uint64_t(int resource)>;
[[nodiscard]] std::uint64_t process_limit(int resource);

struct LowLimit {
  std::string text;       ///< which limit, its value, what is needed and how to raise it
  bool is_fatal = false;  ///< a node cannot run with it
};
/// The limits below what a node needs.
[[nodiscard]] std::vector<LowLimit> low_process_limits(const ReadProcessLimit& read = process_limit);

/// The text of an `errno` as the system has it, and for open files the limit behind it: "Too many open files (ulimit -n is
/// 64; raise it, or LimitNOFILE= in the systemd unit)".
[[nodiscard]] std::string system_error_text(int number, const ReadProcessLimit& read = process_limit);

/// For exceptions from libraries: their text, with the limits that may be behind a lack of descriptors, memory or
/// threads.
[[nodiscard]] std::string exception_text(std::string_view what, const ReadProcessLimit& read = process_limit);

}  // namespace p2p

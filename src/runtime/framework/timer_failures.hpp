// TimerFailures: how often each timer of one generation of a service has failed in a row. SDKs report that
// through gauges whose names start with detail::timer_failures_gauge.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>

#include <p2p/detail/runtime.hpp>

namespace p2p {

class TimerFailures {
 public:
  static constexpr std::size_t max_timers = 100;  ///< that fail at once; further ones share the name "other"
  static constexpr std::size_t max_name = 128;    ///< bytes; longer names end with "..."

  /// The cell lives as long as this object. Set it at once: while it is 0, another timer may get it.
  [[nodiscard]] detail::Cell& cell(std::string_view timer);
  /// The timers whose last run has failed, by name.
  [[nodiscard]] std::map<std::string, std::int64_t> counts() const;

 private:
  mutable std::mutex mutex_;
  std::map<std::string, detail::Cell> cells_;
  detail::Cell others_{};
};

}  // namespace p2p

// LogDeduplicator: writes the first of identical lines of a logger, counts those that follow within a minute,
// and reports the count in one line. The time is passed in.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time/clock.hpp"

namespace p2p {

class LogDeduplicator {
 public:
  static constexpr std::chrono::seconds window{60};
  /// different texts that are remembered; further ones are always written
  static constexpr std::size_t max_messages = 256;

  struct Summary {
    std::string logger, message;
    std::size_t suppressed = 0;  ///< lines that were not written
  };

  /// Whether the line should be written now.
  [[nodiscard]] bool admit(std::string_view logger, std::string_view message, WallTime now);
  /// The counts of all minutes that have ended, each once. Forgets old texts.
  [[nodiscard]] std::vector<Summary> take_summaries(WallTime now);
  /// When take_summaries has something to do next.
  [[nodiscard]] std::optional<WallTime> next_summary() const;

 private:
  struct Repeats {
    WallTime since;
    std::size_t suppressed = 0;
  };
  std::map<std::pair<std::string, std::string>, Repeats> repeats_;  // by logger and text
};

}  // namespace p2p

// Requests the access tables of many machines by their addresses, without gossip: a coordinator that was restored from a
// backup may have outdated gossip keys.
//
// Threads: the loop's own.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <string_view>
#include <vector>

#include "net/connect.hpp"
#include "net/loop.hpp"

namespace p2p {

struct AccessSurvey {
  static constexpr std::size_t max_requests = 64;  ///< at a time; each needs a file descriptor
  /// The coordinator's start waits for a survey. No further request begins after `total_timeout`.
  static constexpr std::chrono::seconds request_timeout{2}, total_timeout{10};

  std::vector<ServerAddress> machines;
  std::function<void(std::string_view document)> on_table;
  std::function<void()> on_end;  ///< runs once, in a later turn of the loop

  void start(Loop& loop) &&;
};

}  // namespace p2p

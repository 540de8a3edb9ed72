// EventQuery: the query parameters of GET /events, and whether an event matches them. Pure.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "model/caller.hpp"
#include "service_layer/lists/node_filter.hpp"
#include "service_layer/live_events.hpp"

namespace p2p {

struct EventQuery {
  static constexpr std::array<std::string_view, 8> parameters{"topics", "since",   "node",   "role",
                                                              "tag",    "service", "status", "log_level"};

  /// invalid_request for a parameter that is not valid, and for a topic that this version does not have.
  [[nodiscard]] static Result<EventQuery> read(const Query& query, WallTime now);

  /// forbidden when the caller may not read the list with the data of a topic.
  [[nodiscard]] Result<void> check_access(const Caller& caller) const;
  [[nodiscard]] bool matches(const LiveEvent& event) const;

  /// The requested topics.
  bool nodes = true, services = true, samples = false, calls = false, logs = false;
  std::string log_level = "info";  ///< the lowest one of log lines
  std::optional<WallTime> since;   ///< also send past events from this time on
  NodeFilter filter;
};

}  // namespace p2p

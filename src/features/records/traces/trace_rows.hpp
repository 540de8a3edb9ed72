// Rows of GET /traces: one for each call that reached a node from outside.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include <p2p/value.hpp>

#include "base/result.hpp"
#include "telemetry/trace_ring.hpp"

namespace p2p {

/// The order of the rows of GET /cluster/traces without sort=.
inline constexpr std::string_view newest_calls_first = "-started_at";

/// The filters of GET /traces.
struct TraceFilter {
  std::string path;  ///< "service/method"; empty: all
  bool errors = false;
  std::chrono::nanoseconds slow{0};

  /// `method` may have a dot instead of the slash; invalid_request when `slow` is no duration.
  [[nodiscard]] static Result<TraceFilter> read(std::string_view method, bool errors, std::string_view slow);
  [[nodiscard]] bool matches(const TracedCall& call) const;
};

/// `node`: the id of the node that recorded the call.
[[nodiscard]] Value trace_row(const TracedCall& call, std::string_view node);

}  // namespace p2p

// TracedCall: a call that has ended, as GET /traces shows it and as a span is exported.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/time/clock.hpp"

namespace p2p {

inline constexpr std::string_view unknown_node = "?";  ///< TracedCall::to_node when the node is not known

struct TracedCall {
  std::uint64_t trace[2] = {0, 0};
  std::uint64_t span = 0, parent = 0;         ///< 0: none
  std::string path;                           ///< "service/method"
  std::shared_ptr<const std::string> caller;  ///< the caller's subject
  std::string from_node, to_node;  ///< the node that forwarded the call, the node that ran it; empty: none
  std::int64_t duration_ns = 0;
  int error = -1;  ///< an Errc; negative: none
  WallTime started{};
  std::string_view http_route{};                     ///< as RpcCall::http_route
  std::uint8_t trace_flags = 1;                      ///< of W3C Trace Context; 1: sampled
  std::shared_ptr<const std::string> trace_state{};  ///< the client's `tracestate`; null: none
};

}  // namespace p2p

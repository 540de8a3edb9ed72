// W3C Trace Context: the headers `traceparent` and `tracestate`, by which programs of different makers record one trace.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "model/call.hpp"

namespace p2p {

inline constexpr std::uint8_t sampled_trace_flag = 1;
inline constexpr std::uint8_t random_trace_flag = 2;  ///< the trace id is random, on which samplers rely
inline constexpr std::uint8_t known_trace_flags = sampled_trace_flag | random_trace_flag;

struct TraceParent {
  TraceId trace;
  std::uint64_t span;  ///< the client's span
  std::uint8_t flags;  ///< unknown ones are dropped
  [[nodiscard]] bool is_sampled() const noexcept { return (flags & sampled_trace_flag) != 0; }
};
/// Parses "00-<32 hex>-<16 hex>-<2 hex>"; none when it is malformed or an id is zero.
[[nodiscard]] std::optional<TraceParent> read_traceparent(std::string_view header) noexcept;

inline constexpr std::size_t max_tracestate_size = 512;  ///< bytes that every program passes on
/// Whether `text` is a list of at most 32 members "key=value" in printable ASCII. Another one is not passed on.
[[nodiscard]] bool is_tracestate(std::string_view text) noexcept;

}  // namespace p2p

// TraceSampler: decides which traces are exported, as OTEL_TRACES_SAMPLER describes it. Programs that take part in a
// trace are told by the flag "sampled" of `traceparent`. Threads: any.
#pragma once

#include <cstdint>
#include <optional>

namespace p2p {

struct TraceSampler {
  double ratio = 1;            ///< of the traces that begin here
  bool follows_parent = true;  ///< a client's own decision counts

  /// `trace`: the second half of the trace id. `parent`: whether the client's span is sampled; none: there is none.
  [[nodiscard]] bool samples(std::uint64_t trace, std::optional<bool> parent) const noexcept {
    if (follows_parent && parent) return *parent;
    if (ratio >= 1) return true;
    // By the id, as other programs do it, so that all choose the same traces.
    return static_cast<double>(trace >> 1) < ratio * 9223372036854775808.0;
  }
};

}  // namespace p2p

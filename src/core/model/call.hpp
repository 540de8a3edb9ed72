// CallRequest: one method call as it is passed between folders: method, parameters, caller and CallOptions.
//
// CallOptions travel whole: from the request to the calls that it causes, to the home loop and to other
// nodes. A new option needs a member here, its wire encoding if it concerns other nodes (CallFrame in
// src/calls/peer), and the place that uses it. (The SDK's detail::CallOptions are what a service's code sets for
// one call.)
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>

#include <p2p/value.hpp>

#include "model/caller.hpp"
#include "model/method_path.hpp"

namespace p2p {

/// W3C Trace Context: 16 bytes of trace id, most significant word first.
using TraceId = std::array<std::uint64_t, 2>;
[[nodiscard]] std::string trace_text(const TraceId& trace);     ///< 32 hexadecimal digits
void write_trace(const TraceId& trace, char* digits) noexcept;  ///< the same, without a string

/// Generates trace and span ids with a fast random generator seeded with `seed`. They are not secret.
class TraceIds {
 public:
  explicit TraceIds(const std::array<std::uint64_t, 2>& seed) : state_{seed[0] | 1, seed[1]} {}
  [[nodiscard]] TraceId next() noexcept { return {step() | 1, step()}; }
  [[nodiscard]] std::uint64_t next_span() noexcept { return step() | 1; }

 private:
  std::uint64_t step() noexcept {  // xoroshiro128+
    const std::uint64_t a = state_[0];
    std::uint64_t b = state_[1];
    const std::uint64_t sum = a + b;
    b ^= a;
    state_[0] = ((a << 24) | (a >> 40)) ^ b ^ (b << 16);
    state_[1] = (b << 37) | (b >> 27);
    return sum;
  }
  std::array<std::uint64_t, 2> state_;
};

struct CallOptions {
  TraceId trace{};
  std::uint64_t span = 0;                            ///< this node's span; 0: none
  std::uint64_t parent_span = 0;                     ///< the span of the calling node or client; 0: none
  std::uint8_t trace_flags = 1;                      ///< of W3C Trace Context; 1: sampled
  std::shared_ptr<const std::string> trace_state{};  ///< the client's `tracestate`; null: none
  std::int64_t timeout_ns = 0;                       ///< the caller's limit; 0: the method's own timeout
  std::uint8_t depth = 0;     ///< number of nested calls above this one, counted across nodes
  bool is_retry = false;      ///< this call or one above it is a retry, so it must not be retried again
  bool idempotent = false;    ///< the caller says that the method may run twice; its policy may say so too
  bool bypass_cache = false;  ///< run the method even if a result is cached
  // How another node sends the result. On this node the CallReceiver says it.
  bool wants_items = false;     ///< a stream item by item, not as one array
  bool wants_progress = false;  ///< with progress reports
};

struct CallRequest {
  MethodPath path;  ///< views: copy the text if the request must outlive it
  Value params;     ///< an object by name, or an array in the declared order; null = none
  CallerPtr caller;
  CallOptions options;
  /// the node that should run it; empty: this one if possible. A view, like the path
  std::string_view target{};
};

}  // namespace p2p

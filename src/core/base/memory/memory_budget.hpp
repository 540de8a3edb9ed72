// MemoryBudget: the bytes of requests and results that wait in the buffers of this process, and how many may. Large
// messages ask for room first: without it the call gets an error before the memory runs out. Small ones always have
// room, so they go on while large ones wait or are refused.
//
// Threads: any.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <limits>

#include "base/result.hpp"

namespace p2p {

class MemoryBudget {
 public:
  static constexpr std::size_t small_message =
      std::size_t{64} * 1024;  ///< bytes; up to here there is always room

  /// That of this process; without a limit until one is set.
  [[nodiscard]] static MemoryBudget& process() noexcept;

  /// `free`: bytes that the process may still allocate. While a message passes through, it is in memory several times:
  /// as received, as a document, as text and as output. So a quarter may be filled with what waits.
  void set_free_memory(std::uint64_t free) noexcept;
  void set_limit(std::size_t limit) noexcept;

  /// A buffer held `before` bytes and now holds `now`.
  void update(std::size_t before, std::size_t now) noexcept {
    waiting_.fetch_add(now - before, std::memory_order_relaxed);
  }
  [[nodiscard]] std::size_t waiting() const noexcept { return waiting_.load(std::memory_order_relaxed); }
  [[nodiscard]] std::size_t limit() const noexcept { return limit_.load(std::memory_order_relaxed); }
  [[nodiscard]] bool has_room(std::size_t message) const noexcept {
    return message <= small_message || (message <= limit() && waiting() <= limit() - message);
  }
  /// Whether there was ever a moment with enough memory for it.
  [[nodiscard]] bool can_fit(std::size_t message) const noexcept {
    return message <= small_message || message <= highest_limit_.load(std::memory_order_relaxed);
  }

  /// The error of a call whose `message` finds no room: overloaded, or too_large if it can never fit. Counts it.
  [[nodiscard]] Error refuse(std::size_t message);
  void count_refusal() noexcept { refused_.fetch_add(1, std::memory_order_relaxed); }
  /// Messages refused for lack of memory, and allocations that failed.
  [[nodiscard]] std::uint64_t refused() const noexcept { return refused_.load(std::memory_order_relaxed); }

 private:
  static constexpr std::size_t unlimited = std::numeric_limits<std::size_t>::max();
  std::atomic<std::size_t> waiting_{0}, limit_{unlimited}, highest_limit_{unlimited};
  std::atomic<std::uint64_t> refused_{0};
};

/// The error of a call during which an allocation failed (std::bad_alloc). Counts it.
[[nodiscard]] Error out_of_memory();

/// `why`, from one of the above, for a result: its caller must know that the method has run (`sent`).
[[nodiscard]] Error result_without_memory(const Error& why);

/// Keeps some memory back, which the next failed allocation frees: then the error can still be reported. Call it from
/// one thread, regularly: what was freed is kept back again as soon as there is memory.
void keep_memory_reserve() noexcept;

}  // namespace p2p

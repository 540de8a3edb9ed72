// Tally: a counter that one thread updates and any thread reads. It costs as much as a plain integer: with a
// single writer no atomic read-modify-write is needed. Readers may see a slightly older value.
//
// Threads: one writes, any reads.
#pragma once

#include <atomic>
#include <cstdint>

namespace p2p {

class Tally {
 public:
  Tally() = default;
  Tally(std::uint64_t count) noexcept : count_(count) {}  // NOLINT(google-explicit-constructor)
  Tally(const Tally& other) noexcept : count_(other.get()) {}
  Tally& operator=(const Tally& other) noexcept {
    set(other.get());
    return *this;
  }
  ~Tally() = default;

  [[nodiscard]] std::uint64_t get() const noexcept { return count_.load(std::memory_order_relaxed); }
  operator std::uint64_t() const noexcept { return get(); }  // NOLINT(google-explicit-constructor)

  void set(std::uint64_t count) noexcept { count_.store(count, std::memory_order_relaxed); }
  Tally& operator++() noexcept { return *this += 1; }
  Tally& operator--() noexcept { return *this += static_cast<std::uint64_t>(-1); }
  Tally& operator+=(std::uint64_t more) noexcept {
    set(get() + more);
    return *this;
  }

 private:
  std::atomic<std::uint64_t> count_{0};
};

}  // namespace p2p

// Dice: the one source of chance in a simulation. A seed gives the same numbers with every compiler and library.
#pragma once

#include <chrono>
#include <random>
#include <vector>

#include "base/secrets/random.hpp"

namespace p2p::sim {

class Dice final : public Random {
 public:
  explicit Dice(std::uint64_t seed) : engine_(seed) {}

  void fill(std::span<std::byte> bytes) override {
    for (std::byte& byte : bytes) byte = static_cast<std::byte>(engine_());
  }
  [[nodiscard]] std::size_t below(std::size_t limit) { return engine_() % limit; }
  [[nodiscard]] bool one_in(std::size_t cases) { return below(cases) == 0; }
  [[nodiscard]] std::chrono::microseconds between(std::chrono::microseconds least,
                                                  std::chrono::microseconds most) {
    return least + std::chrono::microseconds(below(static_cast<std::size_t>((most - least).count()) + 1));
  }
  template <class T>
  [[nodiscard]] T pick(const std::vector<T>& choices) {
    return choices.at(below(choices.size()));
  }

 private:
  std::mt19937_64 engine_;
};

}  // namespace p2p::sim

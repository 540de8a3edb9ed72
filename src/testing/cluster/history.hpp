// History: what has happened in one seed of a simulation. It has the nodes' logs and the simulation's own notes, counts
// the situations that the simulation exists for, and keeps the first broken promise.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "testing/manual_clock.hpp"

namespace p2p::sim {

using Situations = std::map<std::string, std::uint64_t>;

class History {
 public:
  /// Only the simulation's Cluster advances it.
  ManualClock clock;

  void note(std::string_view text);
  /// Counts a situation, such as "the writer changed".
  void count(const std::string& situation) { ++situations_[situation]; }
  /// Records that the product has broken a promise. No more time passes after that.
  void fail(const std::string& why);

  [[nodiscard]] bool has_failed() const { return !failure_.empty(); }
  [[nodiscard]] const std::string& failure() const { return failure_; }
  [[nodiscard]] const std::vector<std::string>& lines() const { return lines_; }
  [[nodiscard]] const Situations& situations() const { return situations_; }
  [[nodiscard]] std::chrono::duration<double> elapsed() const { return clock.now() - began_; }

 private:
  const Instant began_ = clock.now();
  std::vector<std::string> lines_;
  Situations situations_;
  std::string failure_;
};

}  // namespace p2p::sim

// WriterRun: names the changes that this process makes to one table, for its Lineage.
//
// Threads: one at a time.
#pragma once

#include "fleet/lineage.hpp"
#include "state/generation.hpp"

namespace p2p {

class WriterRun {
 public:
  WriterRun(const StateDir& state, const Clock& clock) : state_(state), clock_(clock) {}

  [[nodiscard]] Result<Lineage::Change> change(std::uint64_t version) {
    const Result<std::uint64_t> generation = read_generation(state_);
    if (!generation) return fail(generation.error());
    if (run_ == 0 || generation_ != *generation) run_ = std::max(run_ + 1, microseconds_of(clock_.wall()));
    generation_ = *generation;
    return Lineage::Change{run_, generation_, version};
  }

 private:
  const StateDir& state_;
  const Clock& clock_;
  std::uint64_t run_ = 0, generation_ = 0;
};

}  // namespace p2p

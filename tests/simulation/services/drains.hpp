// Drains: the administrator who drains machines, waits for the outcome as `drain` does, and resumes them later.
#pragma once

#include "tests/simulation/services/host.hpp"

namespace p2p::sim {

class Drains {
 public:
  enum class Outage { at_random, accepted };

  explicit Drains(World& world) : world_(world) {}

  void start(Machine& machine, Outage outage = Outage::at_random);
  void tick();
  /// Forgets all drains, and resumes the machines that respond.
  void resume_all();

 private:
  struct OperatorDrain {
    Instant began;
    std::uint64_t node_start = 0;
    bool keeps_available = false, had_exclusive = false;
    std::optional<Instant> resume_at{};  // once it has ended
  };

  /// Returns whether it is over.
  [[nodiscard]] bool follow(Machine& machine, OperatorDrain& drain);
  void check_handover(const Machine& machine, const OperatorDrain& drain);

  World& world_;
  std::map<std::string, OperatorDrain> drains_;  // by machine
};

}  // namespace p2p::sim

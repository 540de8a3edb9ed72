// FactSource: facts about this machine, and the selection of machines by their facts.
//
// Threads: the main loop.
#pragma once

#include <string>
#include <vector>

#include "fleet/peers.hpp"

namespace p2p {

class FactSource {
 public:
  /// Why this machine needs a reboot, checked at the time of the call; empty if it needs none.
  [[nodiscard]] virtual std::string reboot_reason() const = 0;
  /// Why the machine may run an outdated kernel even so; usually empty.
  [[nodiscard]] virtual std::string kernel_warning() const = 0;
  /// Collects and reports this machine's facts. `done` always runs, in bounded time.
  virtual void refresh_facts(Job done) = 0;
  /// See ApiSettings::match_facts.
  virtual void match_facts(const std::vector<std::string>& conditions, NodeDone done) = 0;

 protected:
  ~FactSource() = default;
};

}  // namespace p2p

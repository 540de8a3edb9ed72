// StoreRecovery: says whether the stores of services may lose confirmed writes if this coordinator continues alone.
//
// Threads: the main loop.
#pragma once

#include "model/risk.hpp"

namespace p2p {

class StoreRecovery {
 public:
  /// On a coordinator that is not the writer. Empty only if a loss is ruled out.
  [[nodiscard]] virtual Risks recovery_risks() const = 0;

 protected:
  ~StoreRecovery() = default;
};

}  // namespace p2p

// StoreProblems: is told which copies on this node cannot reach their store. Such a copy is not ready, and may be replaced.
//
// Threads: the main loop.
#pragma once

#include <string>

namespace p2p {

class StoreProblems {
 public:
  /// Why the copy on this node is cut off from its store; empty when it reaches it again.
  virtual void set_store_problem(const std::string& folder, const std::string& why) = 0;

 protected:
  ~StoreProblems() = default;
};

}  // namespace p2p

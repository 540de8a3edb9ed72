// StoreProblems: is told which copies on this node cannot reach their store. Such a copy is not ready, and may be replaced.
// It is also told which copies depend on their epoch.
//
// Threads: the main loop.
#pragma once

#include <string>

namespace p2p {

class StoreProblems {
 public:
  /// Why the copy on this node is cut off from its store; empty when it reaches it again.
  virtual void set_store_problem(const std::string& folder, const std::string& why) = 0;
  /// The copy on this node has used its store or asked for its epoch, so a new epoch has to reload it.
  virtual void note_epoch_use(const std::string& folder) = 0;

 protected:
  ~StoreProblems() = default;
};

}  // namespace p2p

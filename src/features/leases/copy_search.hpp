// CopySearch: asks the other nodes for copies of an exclusive service before it starts here, and answers their questions.
// OtherCopies decides what the answers mean.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "leases/leases_context.hpp"
#include "leases/other_copies.hpp"

namespace p2p {

class CopySearch {
 public:
  /// Registers its route. `uses_lease`: whether the version in that folder is known to be exclusive.
  CopySearch(LeasesContext& node, std::function<bool(const std::string& folder)> uses_lease);
  CopySearch(const CopySearch&) = delete;
  CopySearch& operator=(const CopySearch&) = delete;

  /// Call it repeatedly while the start waits.
  [[nodiscard]] OtherCopies::Verdict look(const std::string& folder);
  /// The start no longer waits, so the next one asks again.
  void end(const std::string& folder) { searches_.erase(folder); }

 private:
  [[nodiscard]] std::vector<OtherCopies::Node> live_nodes(const std::string& folder,
                                                          const std::string& service) const;
  void serve(const PeerCall& call, NodeDone reply) const;
  [[nodiscard]] CopyStage own_stage(const std::string& folder, const std::string& service) const;

  LeasesContext& node_;
  const std::function<bool(const std::string&)> uses_lease_;
  std::map<std::string, std::shared_ptr<OtherCopies>> searches_;  // by folder
};

}  // namespace p2p

// SetAsideWatch: tells the user of the files that were set aside when working folders of this node's services were discarded
// (launcher/set_aside.hpp). It logs each set, and warns in `status` until the sets are deleted or a week old.
//
// The launcher may set files aside while no node runs, so the disk is the only source. A node that starts logs recent sets again.
//
// Threads:  the main loop; it reads the disk on the pool.
// Lifetime: the constructor's argument outlives it.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "data_archive/data_archive_context.hpp"

namespace p2p {

class SetAsideWatch {
 public:
  explicit SetAsideWatch(NodeContext& node) : node_(node) {}

  void tick();
  [[nodiscard]] const std::vector<FeatureProblem>& problems() const noexcept { return problems_; }

  struct Place;

 private:
  void report(const std::vector<Place>& places);

  NodeContext& node_;
  Instant next_look_{};
  std::set<std::pair<std::string, std::int64_t>> logged_;  // the path and time of each set
  std::vector<FeatureProblem> problems_;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p

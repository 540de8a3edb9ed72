// SupersededReport: a problem for each file in the folder `superseded`, for as long as it exists.
//
// Threads: the main loop; the folder is read on the pool.
#pragma once

#include <map>

#include "feature/feature.hpp"

namespace p2p {

class SupersededReport {
 public:
  explicit SupersededReport(const NodeContext& node) : node_(node) {}

  void tick();
  [[nodiscard]] std::vector<FeatureProblem> problems() const;

 private:
  using Texts = std::map<std::string, std::string>;  // by file

  const NodeContext& node_;
  Texts texts_;
  bool is_reading_ = false;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p

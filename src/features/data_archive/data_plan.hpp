// The plan of a backup or a restore: on which machine it takes place, and what happens to the copy.
//
// Pure. Threads: any.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "fleet/availability.hpp"
#include "model/documents/document.hpp"

namespace p2p {

enum class DataOperation { backup, live_backup, restore };

struct DataPlan {
  std::string service{}, node{};
  bool needs_move = false;  ///< the copy is on another machine, and is to be moved after the restore
  std::string state{}, reason{};
  std::string remedy{};  ///< if the copy cannot become ready by itself
  std::vector<std::string> steps{}, warnings{};
  Risks risks{};
  static const DocumentType document;
};

struct DataPlanRequest {
  std::string service;
  DataOperation operation = DataOperation::backup;
  std::string node{};      ///< empty: not chosen
  std::string own_node{};  ///< if the node that plans has a service of this name
  /// Whether the version that is deployed for that node has a release command.
  std::function<bool(const std::string& node)> has_release = [](const std::string&) { return false; };
};

[[nodiscard]] Result<DataPlan> plan_data_transfer(const Availability& now, const DataPlanRequest& request);

}  // namespace p2p

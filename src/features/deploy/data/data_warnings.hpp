// What the plans of deployments, their pages and `status` say about data.
//
// Pure. Threads: any.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "deploy/table/fleet.hpp"
#include "model/problems/problem.hpp"

namespace p2p {

/// For the copies with data that `next` removes.
[[nodiscard]] std::optional<std::string> removed_data_warning(const Deployment* current,
                                                              const Deployment& next,
                                                              const FleetNodes& fleet);

/// Sorted ids, also of machines that are off, were forgotten or hold no copy any more.
[[nodiscard]] std::vector<std::string> nodes_with_data(const Deployment& deployment, const FleetNodes& fleet);

/// The machines that the problems of `status` are about. `rows`: all known nodes.
struct MissedData {
  std::vector<std::string> lost_on{};  ///< their copy has started with an empty folder
  std::vector<std::string> left_on{};  ///< a copy on another machine has taken the place of theirs
};
[[nodiscard]] MissedData missed_data(const Deployment& deployment, const NodeRows& rows);
[[nodiscard]] bool may_miss_data(const Deployment& deployment);

/// False if `data_problems` would find none, whatever the rows.
[[nodiscard]] bool may_have_data_problem(const Deployment& deployment);
[[nodiscard]] std::vector<FeatureProblem> data_problems(const Deployment& deployment, const NodeRows& rows);

}  // namespace p2p

#include "jobs/planning/job_obstacles.hpp"

#include <algorithm>
#include <array>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/documents/fields.hpp"

namespace p2p {

constexpr std::array machine_permission_fields{
    field<&MachinePermission::verdict>("verdict"), field<&MachinePermission::cause>("cause"),
    field<&MachinePermission::reason>("reason"), field<&MachinePermission::hint>("hint")};
constinit const DocumentType MachinePermission::document =
    document_type<MachinePermission>(machine_permission_fields, {});

namespace {

MachinePermission permission_in(const FanOutRow& row) {
  if (!row.error) return readable_part<MachinePermission>(row.result);
  return {"unknown", "no_response", "the node could not be asked: " + row.error->message()};
}

void complete_obstacle(JobObstacle& obstacle, std::string_view verdict) {
  if (std::string& hint = obstacle.hint; hint.ends_with("--node NODE"))
    hint.replace(hint.rfind(' ') + 1, std::string::npos, fmt::to_string(fmt::join(obstacle.nodes, ",")));
  obstacle.warning = fmt::format("{}: {}: {}", fmt::join(obstacle.nodes, ", "), verdict, obstacle.reason);
}

}  // namespace

JobObstacles job_obstacles(const std::vector<FanOutRow>& answers) {
  JobObstacles found;
  for (const FanOutRow& row : answers) {
    const MachinePermission answer = permission_in(row);
    if (answer.verdict == "allowed") continue;
    std::vector<JobObstacle>& list = answer.verdict == "denied" ? found.denied : found.unchecked;
    const auto same = std::ranges::find_if(list, [&](const JobObstacle& each) {
      return each.reason == answer.reason && each.hint == answer.hint;
    });
    if (same == list.end())
      list.push_back(
          {.nodes = {row.node}, .cause = answer.cause, .reason = answer.reason, .hint = answer.hint});
    else
      same->nodes.push_back(row.node);
  }
  for (JobObstacle& each : found.denied) complete_obstacle(each, "would be refused");
  for (JobObstacle& each : found.unchecked) complete_obstacle(each, "may be refused");
  return found;
}

std::vector<std::string> JobObstacles::denied_nodes() const {
  std::vector<std::string> nodes;
  for (const JobObstacle& each : denied) std::ranges::copy(each.nodes, std::back_inserter(nodes));
  return nodes;
}

std::vector<std::string> JobObstacles::warnings(const JobPlan& plan) const {
  std::vector<std::string> texts;
  for (const auto* list : {&denied, &unchecked})
    std::ranges::transform(*list, std::back_inserter(texts), &JobObstacle::warning);
  const std::vector<std::string> nodes = denied_nodes();
  const std::set<std::string> failing(nodes.begin(), nodes.end());
  std::uint64_t failures = 0;
  for (std::size_t batch = 1; plan.max_failures && batch < plan.batches.size(); ++batch) {
    for (const std::string& id : plan.batches[batch - 1]) failures += failing.count(id);
    if (failures <= *plan.max_failures) continue;
    texts.push_back(fmt::format("a refusal counts as a failure, so the job would stop in batch {} of {}",
                                batch, plan.batches.size()));
    break;
  }
  return texts;
}

}  // namespace p2p

#include "service_layer/status/planned_work.hpp"

#include <algorithm>

namespace p2p {
namespace {

/// Unlike a copy that has failed or is disabled, it is on its way out, or waits for the lease of the one that is. The
/// node reports that wait both as its step and as its problem.
bool is_being_replaced(const ReportedState& state) {
  if (!state.update.reason.empty()) return false;
  if (!state.problem.empty()) return state.problem == state.step && state.reason.empty();
  if (state.status == "stopping") return true;
  return state.status == "stopped" && state.reason.failure && state.reason.failure->step == "standby";
}

bool is_step_of_rollout(const ProblemRow& row) {
  if (row.id.is(ProblemCode::service_not_running) || row.id.is(ProblemCode::service_impaired))
    return is_being_replaced(row.state);
  return row.id.is(ProblemCode::service_versions_differ) || row.id.is(ProblemCode::service_runs_nowhere);
}

}  // namespace

void drop_planned_work(ProblemList& list, const Value& deployments) {
  std::erase_if(list.problems, [&](const ProblemRow& row) {
    return is_step_of_rollout(row) && deployments[row.id.scope.service]["is_rolling"] == Value(true);
  });
}

void drop_planned_start(ProblemList& list, const Value& deployments) {
  const auto is_rolling = [&](const std::string& folder) {
    return deployments[folder]["is_rolling"] == Value(true);
  };
  if (list.starting.empty() || !std::ranges::all_of(list.starting, is_rolling)) return;
  std::erase_if(list.summary, [](const Problem& row) { return row.id.is(ProblemCode::node_starting); });
}

}  // namespace p2p

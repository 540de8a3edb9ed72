#include "service_layer/status/problem_advice.hpp"

#include "model/hold_reasons.hpp"
#include "model/problems/problem_table.hpp"
#include "model/problems/var_advice.hpp"
#include "service_layer/status/problem_fixes.hpp"

namespace p2p {
namespace {

/// A stopped copy has the same code as a failed one, but refuses a reload. No action starts one that waits for its lease, or
/// for a backup or restore.
void advise_on_stopped_copies(Problem& problem, const ProblemList& list) {
  const ProblemRow* const row = row_of_problem(problem, list);
  if (row == nullptr || row->state.status != "stopped") return;
  problem.actions.clear();
  const auto& failure = row->state.reason.failure;
  if (!failure || (failure->step != "standby" && !names_hold(failure->message)))
    problem.actions.emplace_back("enable");
}

/// A reload helps only if the machine has all of the service's variables. A service that lacks one starts when it gets it.
void advise_on_variables(Problem& problem, const ProblemList& list) {
  const ProblemRow* const row = row_of_problem(problem, list);
  if (row == nullptr) return;
  if (problem.id.is(ProblemCode::service_not_running) && is_lack_of_variable(row->state.reason))
    problem.actions.clear();
  if (is_lack_of_variable(row->state.update.reason)) std::erase(problem.actions, "reload");
  if (problem.id.is(ProblemCode::variable_not_applied) &&
      row->state.reason.sentence.contains(var_reload_advice))
    problem.actions.emplace_back("reload");
}

void add_mute_advice(Problem& problem, const Value& mutes) {
  // Warnings are never sent, and the nodes of a problem of the cluster only report it.
  if (problem.is_warning() || !problem.id.scope.machine) return;
  for (const std::string& node : problem.nodes)
    if (const Value& until = mutes[node]; until.is_string()) problem.muted[node] = until.as_string();
  if (problem.muted.size() < problem.nodes.size()) problem.actions.emplace_back("mute");
}

}  // namespace

void add_problem_advice(ProblemList& list, const Value& mutes) {
  for (Problem& problem : list.summary) {
    if (const ProblemType* type = find_problem_type(problem.id.code)) {
      problem.remedy = type->remedy;
      problem.actions.assign(type->actions.begin(), type->actions.end());
    }
    advise_on_stopped_copies(problem, list);
    advise_on_variables(problem, list);
    add_mute_advice(problem, mutes);
  }
}

}  // namespace p2p

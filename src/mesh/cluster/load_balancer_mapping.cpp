// How the items of `map` avoid broken copies, by the same success rates and trials as other calls.
#include <algorithm>

#include "cluster/load_balancer.hpp"

namespace p2p {
namespace {

bool is_broken_copy(const Explanation::Excluded& node) {
  return node.reason == "failing" || node.reason == "unhealthy";
}

}  // namespace

void LoadBalancer::record_mapping(const MethodPath& path, const MappingReport& report, bool had_choice) {
  const Error failure(Errc::method_failed, "");
  for (const MappingReport::Ended& call : report.ended) {
    if (catalogue_->node(call.node) == nullptr) continue;
    if (call.is_fault_of_copy)
      record_rate(load(call.node), path, {.error = &failure, .had_choice = had_choice}, clock_.now());
    else if (call.succeeded && call.node == sources_.self.node_id)  // call_ended has counted the others
      record_rate(load(call.node), path, {.duration = std::chrono::nanoseconds::max()}, clock_.now());
  }
}

MappingAdvice LoadBalancer::advise_mapping(const Target& target, const MethodPath& path, bool is_local,
                                           const MappingReport& report) {
  refresh();
  const bool has_own = is_local && runs_here(target, sources_.self);
  record_mapping(path, report, candidates_for(target, path).ready.size() + (has_own ? 1U : 0U) > 1);
  MappingAdvice advice{.nodes = explain(target, path, is_local ? OwnCopy::preferred : OwnCopy::none)};
  if (advice.nodes.candidates.empty()) {  // health never refuses a call
    for (const Explanation::Excluded& each : advice.nodes.excluded)
      if (is_broken_copy(each)) advice.nodes.candidates.push_back({.node = each.node});
    std::erase_if(advice.nodes.excluded, is_broken_copy);
  }
  for (const Explanation::Excluded& each : advice.nodes.excluded) {
    if (each.reason != "failing") continue;
    SuccessRate& rate = rates_.at(path.text()).at(each.node).rate;
    rate.count_calls(report.ended.size());
    if (!report.has_more || !rate.take_trial(1, clock_.now())) continue;
    rate.ended_undecided(clock_.now());  // no item may follow, so other calls must not wait for this trial
    advice.trials.push_back(each.node);
  }
  return advice;
}

}  // namespace p2p

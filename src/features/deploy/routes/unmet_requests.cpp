#include "deploy/routes/unmet_requests.hpp"

#include <algorithm>
#include <map>
#include <ranges>
#include <set>

#include <fmt/format.h>

#include "archive/package.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

/// Errors may differ on each node, and the page has them all in its rows.
constexpr std::size_t max_unmet_causes = 10;

/// Gives the cause for one row of the page at a time.
class NodeVerdicts {
 public:
  explicit NodeVerdicts(const Deployment& deployment)
      : deployment_(deployment),
        rollout_(deployment.rollout),
        removes_(rollout_.removes.begin(), rollout_.removes.end()) {
    for (const RolloutNode& part : rollout_.nodes)
      if (part.outcome == RolloutNode::Outcome::good) passed_.insert(part.id);
  }

  /// Empty if nothing is missing on that node.
  [[nodiscard]] std::string cause(const DeployedNode& row, const FleetNode& node) const {
    const bool is_removed = removes_.contains(row.node_id);
    if (rollout_.is_canary && !row.step && !is_removed) return {};
    if (rollout_.status == RolloutStatus::done && row.rollout_error)
      return "the version has failed: " + first_line_of(*row.rollout_error);
    if (row.is_pending || row.is_silent)
      return node.row.is_roaming ? "" : cause_of_absence(row, node, is_removed);
    if (deployment_.is_rolling()) return {};
    if (!row.wanted) return cause_of_remaining_copy(row, node);
    return node.row.is_roaming && row.state != "failed" ? "" : cause_of_unready_copy(row, node);
  }

 private:
  static std::string first_line_of(const std::string& text) { return text.substr(0, text.find('\n')); }

  [[nodiscard]] std::string cause_of_absence(const DeployedNode& row, const FleetNode& node,
                                             bool is_removed) const {
    const std::string state = row.is_pending ? "the machine is off" : "the node does not respond";
    if (row.wanted || (row.step && deployment_.is_rolling() && !rollout_.is_rolling_back))
      return state + "; the change is pending until it returns";
    const bool may_have_copy = is_removed || (row.step && row.running);
    return may_have_copy && !was_given_up_earlier(node) ? state + "; the removal is pending until it returns"
                                                        : "";
  }

  /// A dead machine keeps its files, so every plan lists it as a removal. That must not fail all later deployments:
  ///
  ///  1. web-1 dies. Its copy is replaced, or a deployment leaves it out.
  ///  2. The next deployment asks nothing of web-1, and succeeds.
  [[nodiscard]] bool was_given_up_earlier(const FleetNode& node) const {
    if (deployment_.package.empty()) return false;
    if (deployment_.has_number()) return true;
    return !rollout_.is_rollback && rollout_.status != RolloutStatus::rolled_back &&
           !deployment_.history.empty() && !deployment_.history.front().select.matches(node.row);
  }

  /// A live node removes a service by itself, and a program may take its time to stop.
  [[nodiscard]] std::string cause_of_remaining_copy(const DeployedNode& row, const FleetNode& node) const {
    if (!row.running) return {};
    if (rollout_.status == RolloutStatus::rolled_back && row.running == rollout_.package)
      return "it was not rolled back";
    return node.problem.empty() ? "" : "it cannot be removed: " + first_line_of(node.problem);
  }

  [[nodiscard]] std::string cause_of_unready_copy(const DeployedNode& row, const FleetNode& node) const {
    const ServiceReport* const report = node.report(deployment_.service);
    const std::string error = first_line_of(row.error.value_or(""));
    if (row.running != row.wanted || report == nullptr)
      return fmt::format("{} is not installed{}{}", short_hash(*row.wanted), error.empty() ? " yet" : ": ",
                         error);
    const Readiness readiness = report->readiness();
    // `running` names the installed files. If they have failed to start, an earlier version may still be ready.
    if (row.state == "failed" && readiness != Readiness::disabled) return "it has failed: " + error;
    if (readiness == Readiness::ready) return {};
    // With --healthy-for 0s, a copy passes before its first check. A backup may also hold it for a moment.
    if (is_on_its_way(readiness) && (passed_.contains(node.id) || report->state == ServiceState::running))
      return {};
    return "not ready: " + first_line_of(report->unready_reason());
  }

  const Deployment& deployment_;
  const Rollout& rollout_;
  std::set<std::string_view> removes_, passed_;
};

/// Empty unless the rollout has stopped. One that a user has undone counts as that user's rollback.
std::string failure_of_rollout(const Deployment& deployment) {
  const Rollout& rollout = deployment.rollout;
  if (!rollout.kept_nodes.empty())
    return fmt::format("{} was not rolled back on {}, because the previous version has failed",
                       deployment.service, names_text(rollout.kept_nodes));
  if (rollout.is_undone_by_user) return {};
  const bool is_undone = rollout.is_rolling_back || rollout.status == RolloutStatus::rolled_back;
  if (!is_undone && rollout.status != RolloutStatus::failed) return {};
  return fmt::format("the rollout of {} {} has {}: {}", deployment.service, short_hash(rollout.package),
                     is_undone ? "failed, and is undone" : "stopped", rollout.error);
}

bool runs_on_no_node(const Deployment& deployment, const DeploymentPage& page) {
  const std::string& package = deployment.rollout.package;
  return deployment.rollout.status == RolloutStatus::done && !package.empty() &&
         std::ranges::none_of(page.nodes, [&](const DeployedNode& row) {
           return row.running == package && !row.is_pending && !row.is_silent && row.state != "failed";
         });
}

/// Empty if a copy on another machine takes the calls.
std::vector<std::string> only_drained_copies(const Deployment& deployment, const DeploymentPage& page,
                                             const FleetNodes& fleet) {
  std::vector<std::string> drained;
  if (deployment.is_rolling() || deployment.package.empty()) return drained;
  for (const DeployedNode& row : page.nodes) {
    const FleetNode* const node = find_node(fleet, row.node_id);
    if (node == nullptr || !row.wanted || !row.running || row.is_pending) continue;
    if (node->row.state != "draining") return {};
    drained.push_back(row.node_id);
  }
  return drained;
}

}  // namespace

std::vector<std::string> unmet_requests(const Deployment& deployment, const DeploymentPage& page,
                                        const FleetNodes& fleet) {
  const std::string& service = deployment.service;
  std::vector<std::string> unmet;
  if (std::string failure = failure_of_rollout(deployment); !failure.empty())
    unmet.push_back(std::move(failure));
  if (runs_on_no_node(deployment, page))
    unmet.push_back(fmt::format("{} {} runs on no node", service, short_hash(deployment.rollout.package)));
  if (const std::vector<std::string> ids = only_drained_copies(deployment, page, fleet); !ids.empty())
    unmet.push_back(
        fmt::format("{} runs only on drained machines ({}), and gets no calls until they are resumed",
                    service, names_text(ids)));
  if (page.copies && page.copies->shortfall && !deployment.rollout.is_canary)
    unmet.push_back(service + ": " + *page.copies->shortfall);
  const NodeVerdicts verdicts(deployment);
  const FleetNode forgotten{.id = {}, .is_off = true};
  std::map<std::string, std::vector<std::string>> nodes_by_cause;
  for (const DeployedNode& row : page.nodes) {
    const FleetNode* const node = find_node(fleet, row.node_id);
    if (const std::string cause = verdicts.cause(row, node != nullptr ? *node : forgotten); !cause.empty())
      nodes_by_cause[cause].push_back(row.node_id);
  }
  std::vector<std::string> others;
  for (const auto& [cause, ids] : nodes_by_cause) {
    if (unmet.size() < max_unmet_causes)
      unmet.push_back(fmt::format("{} on {}: {}", service, names_text(ids), cause));
    else
      others.insert(others.end(), ids.begin(), ids.end());
  }
  if (!others.empty())
    unmet.push_back(
        fmt::format("{} on {}: further causes; see p2p_admin deploy ls", service, names_text(others)));
  if (!deployment.is_rolling())
    unmet.insert(unmet.end(), page.proxy_problems.begin(), page.proxy_problems.end());
  return unmet;
}

std::vector<std::string> harm_of_rollout(const DeploymentPage& page) {
  if (page.rollout.rollout.status == RolloutStatus::running) return {};
  std::map<std::string, std::vector<std::string>> nodes_by_loss;
  for (const DeployedNode& row : page.nodes)
    if (row.killed && row.step && row.wanted && !row.is_pending)
      nodes_by_loss[*row.killed].push_back(row.node_id);
  std::vector<std::string> harm;
  for (const auto& [loss, ids] : nodes_by_loss | std::views::take(max_unmet_causes))
    harm.push_back(fmt::format("{} on {}: {}", page.service, names_text(ids), loss));
  return harm;
}

}  // namespace p2p

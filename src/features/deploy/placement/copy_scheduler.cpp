#include "deploy/placement/copy_scheduler.hpp"

#include <algorithm>
#include <iterator>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "deploy/data/data_record.hpp"
#include "deploy/plans/deployment_plan.hpp"
#include "deploy/plans/stateful_plan.hpp"
#include "model/rights.hpp"
#include "model/value_text.hpp"

namespace p2p {

void CopyScheduler::tick() {
  const Instant now = node_.clock.now();
  placer_.tick(node_.leadership.is_leader(), now);
  table_.maintain();
  const auto has_copies = [](const Deployment& deployment) { return deployment.copies.has_value(); };
  if (!node_.leadership.is_leader() || std::ranges::none_of(table_.snapshot().deployments, has_copies))
    return;
  table_.repair();
  FleetNodes nodes = fleet_.nodes();
  if (placer_.has_settled(now) && !table_.writes().is_busy()) replace_copies(nodes, now);
  const bool has_relays = !node_.leadership.other_coordinators().empty();
  for (const FleetNode& node : nodes)
    if (node.is_off ? node.copies > 0 && has_relays
                    : node.copies > 0 || node.is_silent || node.drain != DrainStage::none)
      fleet_.poll({node.id}, [] {});
}

bool CopyScheduler::may_place(const Deployment& deployment, const std::string& node) const {
  if (deployment.is_from_owner(deployment.package) && fleet_.lacks_accounts(node)) return false;
  const std::optional<TokenOrigin>& user = deployment.copies->credential;
  return !user ||
         node_.peers.rights().confirms(*user, {.action = Action::deploy, .object = deployment.service}, node);
}

void CopyScheduler::replace_copies(FleetNodes& nodes, Instant now) {
  std::vector<Deployment> changed = placer_.advance(table_.snapshot(), nodes, now);
  std::vector<std::string> lines;
  for (Deployment& next : changed) {
    const Deployment* const known = table_.snapshot().find(next.service);
    record_reported_data(*known, nodes, next);
    if (next.select.nodes == known->select.nodes) continue;
    lines.push_back(fmt::format("{} on [{}] instead of [{}]", next.service,
                                fmt::join(next.select.exact_ids(), ", "),
                                fmt::join(known->select.exact_ids(), ", ")));
  }
  if (changed.empty() && !table_.has_outdated_epochs()) return;
  const auto edit = [&](DeploymentTable& table) -> Result<void> {
    if (table.version != table_.snapshot().version)
      return fail(Errc::conflict, "another node of this machine has changed the deployments");
    for (const Deployment& deployment : changed) *table.find(deployment.service) = deployment;
    return {};
  };
  table_.save(edit, [this, lines] {
    for (const std::string& line : lines) {
      node_.log.info("Deploy", "placed {}", line);
      node_.audit.record_own("deploy.place", line);
    }
  });
}

void CopyScheduler::add_problems(std::vector<FeatureProblem>& all) const {
  const bool has_stateful = std::ranges::any_of(table_.snapshot().deployments, &Deployment::is_stateful);
  if ((table_.snapshot().last_epoch == 0 && !has_stateful) || !node_.leadership.is_leader())
    return;  // only the leader has recent reports
  const FleetNodes nodes = fleet_.nodes();
  for (const Deployment& deployment : table_.snapshot().deployments) {
    if (const std::vector<std::string> absent = absent_holders(deployment, nodes);
        !absent.empty() && (deployment.is_renewed || deployment.is_stateful() || deployment.has_number()))
      all.push_back(make_problem(ProblemCode::stateful_copy_away, {deployment.service, names_text(absent)}));
    if (const std::string text = placer_.shortfall(deployment, nodes, node_.clock.now()); !text.empty())
      all.push_back(make_problem(ProblemCode::copies_missing, {deployment.service, text}));
    if (deployment.copies && deployment.copies->credential &&
        std::ranges::none_of(nodes, [&](const FleetNode& node) { return may_place(deployment, node.id); }))
      all.push_back(make_problem(ProblemCode::placement_forbidden,
                                 {deployment.service, deployment.copies->credential->subject}));
  }
}

}  // namespace p2p

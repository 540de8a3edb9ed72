#include "deploy/routes/deployment_reader.hpp"

#include <algorithm>

#include "deploy/data/data_warnings.hpp"
#include "deploy/plans/deployment_plan.hpp"
#include "deploy/plans/rollback_plan.hpp"
#include "deploy/plans/stateful_plan.hpp"
#include "deploy/routes/deployment_page.hpp"
#include "deploy/table/deployment_definition.hpp"

namespace p2p {
namespace {

/// A younger report is not asked for again. The list uses `idle_age` while no rollout is running.
constexpr std::chrono::milliseconds page_age{700}, idle_age{2'000};
constexpr std::chrono::milliseconds deployment_interval{1'000};

/// A removed service stays in the list while a node fails to remove it, or its program still runs.
bool is_listed(const Deployment& deployment, const FleetNodes& fleet) {
  return !deployment.package.empty() || deployment.is_rolling() ||
         deployment.rollout.status == RolloutStatus::rolled_back ||
         std::ranges::any_of(fleet, [&](const FleetNode& node) {
           if (node.is_off || node.installed(deployment.service).empty()) return false;
           const ServiceReport& report = *node.report(deployment.service);
           return !node.problem.empty() || !report.error.empty() ||
                  (report.is_up && !deployment.programs.empty());
         });
}

}  // namespace

Value DeploymentReader::outlines(const NodeRows& nodes) const {
  Object all;
  for (Deployment deployment : table_.snapshot().deployments) {
    if (deployment.package.empty() && !deployment.is_rolling()) continue;
    std::vector<std::string> absent;
    const bool has_data = !deployment.data_nodes.empty() && !deployment.is_stateless();
    if (deployment.is_stateful() || has_data)
      absent = absent_holders(deployment, fleet_.nodes_for(deployment.service));
    deployment.select = indexed_selector(std::move(deployment.select));
    Array placed, canaries;
    for (const NodeRow& node : nodes)
      if (deployment.is_placed_on(node)) placed.emplace_back(node.id);
    for (const auto& [id, package] : deployment.canaries) canaries.emplace_back(id);
    std::string former;  // the live machine from which a copy was moved last
    for (const std::string& id : deployment.moved_from)
      if (const auto row = std::ranges::find(nodes, id, &NodeRow::id); row != nodes.end() && !is_away(*row))
        former = id;
    const MissedData missed = missed_data(deployment, nodes);
    all.emplace_back(deployment.service,
                     Value{{"is_rolling", deployment.is_rolling()},
                           {"has_stopped", deployment.rollout.status == RolloutStatus::failed},
                           {"is_rollback", deployment.rollout.is_rollback},
                           {"can_roll_back", can_roll_back(deployment)},
                           {"has_copies", deployment.copies.has_value()},
                           {"file", deployment.file()},
                           {"is_stateful", deployment.is_stateful()},
                           {"has_data", has_data},
                           {"absent", Array(absent.begin(), absent.end())},
                           {"moved_from", former},
                           {"data_lost_on", Array(missed.lost_on.begin(), missed.lost_on.end())},
                           {"data_left_on", Array(missed.left_on.begin(), missed.left_on.end())},
                           {"nodes", std::move(placed)},
                           {"canaries", std::move(canaries)}});
  }
  return all;
}

void DeploymentReader::read(const std::string& service, Done done) {
  const auto max_age = rollouts_.is_followed_closely(service) ? std::chrono::milliseconds() : page_age;
  ControlStore& store = node_.leadership.store();
  if (table_.snapshot().find(service) != nullptr || !store.has_majority())
    return read_known(service, max_age, std::move(done));
  // Another coordinator may have created it a moment ago.
  store.catch_up([this, service, max_age, done = std::move(done)](bool) mutable {
    read_known(service, max_age, std::move(done));
  });
}

void DeploymentReader::read_afresh(const std::string& service, Done done) {
  read_known(service, {}, std::move(done));
}

void DeploymentReader::read_known(const std::string& service, std::chrono::milliseconds max_age, Done done) {
  table_.refresh();
  auto respond = [this, service, done = std::move(done)]() mutable {
    if (auto readable = table_.snapshot().check_readable(service); !readable)
      return done(fail(readable.error()));
    const Deployment* const deployment = table_.snapshot().find(service);
    if (deployment == nullptr) return done(fail(no_deployment(service)));
    DeploymentPage page = deployment_page(*deployment, fleet_.nodes_for(service), table_.stalled());
    add_recent_deployments(deployment, page);
    done(std::move(page));
  };
  if (table_.snapshot().find(service) == nullptr) return respond();
  fleet_.refresh(fleet_.nodes_to_ask(), max_age, std::move(respond));
}

void DeploymentReader::list(bool is_brief, std::move_only_function<void(DeploymentList)> done) {
  table_.refresh();
  auto respond = [this, is_brief, done = std::move(done)]() mutable {
    const FleetNodes nodes = fleet_.nodes();
    DeploymentList all;
    for (const Deployment& deployment : table_.snapshot().deployments) {
      const bool is_shown = is_listed(deployment, nodes);
      if (!is_shown && !is_brief) continue;
      DeploymentPage page = deployment_page(deployment, nodes, table_.stalled());
      if (is_brief) keep_unsettled_nodes(page);
      if (is_shown || !page.nodes.empty()) all.deployments.push_back(std::move(page));
    }
    for (const SkippedEntry& row : skipped_entries(table_.snapshot())) all.skipped[row.name] = row.reason;
    done(std::move(all));
  };
  const DeploymentTable& table = table_.snapshot();
  if (table.deployments.empty()) return respond();
  const bool is_rolling = std::ranges::any_of(table.deployments, &Deployment::is_rolling);
  fleet_.refresh(fleet_.nodes_to_ask(), is_rolling ? page_age : idle_age, std::move(respond));
}

std::chrono::milliseconds DeploymentReader::follow_interval(std::string_view service) const {
  return rollouts_.is_followed_closely(service) ? RolloutRunner::close_interval : deployment_interval;
}

}  // namespace p2p

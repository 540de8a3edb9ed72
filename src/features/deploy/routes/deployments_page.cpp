// What the nodes have reported about their deployed services, for plans and for GET /deployments.
#include <algorithm>

#include <fmt/format.h>

#include "deploy/deployments.hpp"
#include "deploy/plans/deployment_plan.hpp"
#include "deploy/routes/deployment_page.hpp"
#include "fleet/broadcast.hpp"
#include "framework/service_registry.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds page_age{700},
    idle_age{2'000};  // a younger report is not asked for again

void find_neighbours(FleetNodes& fleet) {
  std::multimap<std::string_view, const NodeRow*> rows;
  for (const FleetNode& node : fleet)
    if (!node.folder.empty() && node.row.status != "left") rows.emplace(node.folder, &node.row);
  for (FleetNode& node : fleet)
    for (auto [at, end] = rows.equal_range(node.folder); at != end; ++at)
      if (at->second != &node.row) node.neighbours.push_back(*at->second);
}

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

FleetNodes Deployments::fleet(const ServiceReport* own) const {
  const ClusterViewPtr view = node_.peers.members();
  const NodeRows rows = node_.view.known_nodes();
  const bool has_relays = !node_.leadership.other_coordinators().empty();
  FleetNodes fleet;
  for (const NodeRow& row : rows) {
    FleetNode node{.id = row.id, .row = row, .is_off = is_away(row)};
    const ClusterMember* const member = view->find(node.id);  // null: only the inventory knows it
    if (node.id == node_.facts.node_id) {
      node.folder = folder_;
      node.heard_at = node_.clock.now();
      node.drain = drain_stage();
      node.problem = unstored_problem();
      node.stale_proxies = node_.services.stale_proxies();
      for (const std::string& service : table_.snapshot().services())
        node.reports[service] = keeper_.report(service);
      if (own != nullptr) node.reports[own->service] = *own;
    } else if (member != nullptr && member->tag("inst").empty() && !row.in_inventory) {
      continue;  // not a node of this program
    } else if (const NodeReports::Report* const known = reports_.find(node.id); known != nullptr) {
      node.folder = known->folder;
      node.is_unsuitable = known->is_unsuitable;
      node.problem = known->problem;
      node.stale_proxies = known->stale_proxies;
      node.reports = known->services;
      node.heard_at = known->at;
      node.drain = known->drain;
      // Another coordinator may reach a node that this one takes for dead.
      if (!node.responds() && has_relays && node.row.status != "left" &&
          node_.clock.now() - known->at < 2 * report_route.timeout && reports_.has_responded(node.id)) {
        node.row.status = "alive";
        node.is_off = false;
      }
    } else if (member != nullptr) {
      node.folder = folder_in(*member);
    }
    for (const Deployment& deployment : table_.snapshot().deployments)
      node.copies += deployment.epochs.count(node.id);
    node.is_silent = reports_.is_silent(node.id);
    node.count_missing_vars = std::bind_front(&Variables::count_missing, &*node_.vars, node.id);
    fleet.push_back(std::move(node));
  }
  std::ranges::sort(fleet, {}, &FleetNode::id);
  find_neighbours(fleet);
  return fleet;
}

std::vector<FeatureProblem> Deployments::problems() const {
  std::vector<FeatureProblem> all;
  for (const SkippedEntry& row : skipped_entries(table_.snapshot())) {
    all.push_back(row.problem("deployment"));
    all.back().id.scope.service = row.name;
    // Unlike other entries, a deployment cannot be set again.
    all.back().reason = table_.snapshot().check_readable(row.name).error().message();
  }
  for (const std::string& problem : {unstored_problem(), stalled_})
    if (!problem.empty()) all.push_back(make_problem(ProblemCode::deployments_not_saved, {problem}));
  for (const Deployment& deployment : table_.snapshot().deployments) {
    const ServiceReport report = keeper_.report(deployment.service);
    if (report.readiness() == Readiness::lacks_store)
      all.push_back(make_problem(ProblemCode::store_unreachable,
                                 {deployment.service, node_.facts.node_id, report.unready_reason()}));
    if (!report.edits.empty())
      all.push_back(make_problem(ProblemCode::deployed_files_edited, {deployment.service, report.edits}));
  }
  if (table_.snapshot().last_epoch == 0 || !node_.leadership.is_leader())
    return all;  // only the leader has recent reports
  const FleetNodes nodes = fleet();
  for (const Deployment& deployment : table_.snapshot().deployments) {
    if (const std::string text = placer_.shortfall(deployment, nodes, node_.clock.now()); !text.empty())
      all.push_back(make_problem(ProblemCode::copies_missing, {deployment.service, text}));
    if (deployment.copies && deployment.copies->credential &&
        std::ranges::none_of(nodes, [&](const FleetNode& node) { return may_place(deployment, node.id); }))
      all.push_back(make_problem(ProblemCode::placement_forbidden,
                                 {deployment.service, deployment.copies->credential->subject}));
  }
  return all;
}

void Deployments::read(const std::string& service, Done done) {
  ControlStore& store = node_.leadership.store();
  if (table_.snapshot().find(service) != nullptr || !store.has_majority())
    return read_known(service, std::move(done));
  // Another coordinator may have created it a moment ago.
  store.catch_up(
      [this, service, done = std::move(done)](bool) mutable { read_known(service, std::move(done)); });
}

void Deployments::read_known(const std::string& service, Done done) {
  refresh_table();
  auto respond = [this, service, done = std::move(done)]() mutable {
    if (auto readable = table_.snapshot().check_readable(service); !readable)
      return done(fail(readable.error()));
    const Deployment* const deployment = table_.snapshot().find(service);
    if (deployment == nullptr) return done(fail(no_deployment(service)));
    done(deployment_page(*deployment, fleet(), stalled_));
  };
  if (table_.snapshot().find(service) == nullptr) return respond();
  const auto max_age = is_followed_closely(service) ? std::chrono::milliseconds() : page_age;
  reports_.refresh(nodes_to_ask(), max_age, table_.snapshot().version, {}, std::move(respond));
}

void Deployments::list(bool is_brief, std::move_only_function<void(DeploymentList)> done) {
  refresh_table();
  auto respond = [this, is_brief, done = std::move(done)]() mutable {
    const FleetNodes nodes = fleet();
    DeploymentList all;
    for (const Deployment& deployment : table_.snapshot().deployments) {
      const bool is_shown = is_listed(deployment, nodes);
      if (!is_shown && !is_brief) continue;
      DeploymentPage page = deployment_page(deployment, nodes, stalled_);
      if (is_brief) keep_unsettled_nodes(page);
      if (is_shown || !page.nodes.empty()) all.deployments.push_back(std::move(page));
    }
    for (const SkippedEntry& row : skipped_entries(table_.snapshot())) all.skipped[row.name] = row.reason;
    done(std::move(all));
  };
  const DeploymentTable& table = table_.snapshot();
  if (table.deployments.empty()) return respond();
  const bool is_rolling = std::ranges::any_of(table.deployments, &Deployment::is_rolling);
  reports_.refresh(nodes_to_ask(), is_rolling ? page_age : idle_age, table.version, {}, std::move(respond));
}

}  // namespace p2p

#include "deploy/reports/fleet_view.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "fleet/broadcast.hpp"
#include "fleet/fan_out.hpp"
#include "framework/service_registry.hpp"
#include "hosting/service_loader.hpp"

namespace p2p {
namespace {

std::string_view folder_in(const ClusterMember& member) {
  const std::string_view tag = member.tag(deployments_tag);
  const auto dot = tag.find('.');
  return dot == tag.npos ? std::string_view() : tag.substr(dot + 1);
}

void find_neighbours(FleetNodes& fleet) {
  std::multimap<std::string_view, const NodeRow*> rows;
  for (const FleetNode& node : fleet)
    if (!node.folder.empty() && node.row.status != "left") rows.emplace(node.folder, &node.row);
  for (FleetNode& node : fleet)
    for (auto [at, end] = rows.equal_range(node.folder); at != end; ++at)
      if (at->second != &node.row) node.neighbours.push_back(*at->second);
}

std::function<void()> after_two_calls(Job done) {
  return [state = std::make_shared<std::pair<int, Job>>(2, std::move(done))] {
    if (--state->first == 0) std::exchange(state->second, nullptr)();
  };
}

}  // namespace

void FleetView::cluster_changed(const ClusterView& view) {
  reports_.forget_except([&](std::string_view id) { return view.find(id) != nullptr; });
}

FleetNodes FleetView::nodes(const ServiceReport* own) const { return nodes_reporting(std::nullopt, own); }

FleetNodes FleetView::nodes_reporting(const std::optional<std::string>& only,
                                      const ServiceReport* own) const {
  const ClusterViewPtr view = node_.peers.members();
  const NodeRows rows = node_.view.known_nodes();
  const bool has_relays = !node_.leadership.other_coordinators().empty();
  FleetNodes fleet;
  for (const NodeRow& row : rows) {
    FleetNode node{.id = row.id, .row = row, .is_off = is_away(row)};
    const ClusterMember* const member = view->find(node.id);  // null: only the inventory knows it
    if (node.id == node_.facts.node_id) {
      node.folder = table_.folder();
      node.heard_at = node_.clock.now();
      node.drain = own_drain_();
      node.problem = table_.unstored_problem();
      node.stale_proxies = node_.services.program_listings().stale_proxies();
      for (const std::string& service : only ? std::vector{*only} : table_.snapshot().services())
        node.reports[service] = keeper_.report(service);
      if (!only)
        for (const std::string& service : keeper_.inherited(table_.snapshot()))
          node.reports[service] = keeper_.report(service);
      node.found_files = data_.found_files();
      if (own != nullptr) node.reports[own->service] = *own;
    } else if (member != nullptr && member->tag("inst").empty() && !row.in_inventory) {
      continue;  // not a node of this program
    } else if (const NodeReports::Report* const known = reports_.find(node.id); known != nullptr) {
      node.folder = known->folder;
      node.is_unsuitable = known->is_unsuitable;
      node.problem = known->problem;
      node.stale_proxies = known->stale_proxies;
      node.found_files = known->found_files;
      if (!only)
        node.reports = known->services;
      else if (const auto report = known->services.find(*only); report != known->services.end())
        node.reports.insert(*report);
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
    node.lacks_accounts = lacks_accounts(node.id);
    node.is_silent = reports_.is_silent(node.id);
    node.count_missing_vars = std::bind_front(&Variables::count_missing, &*node_.vars, node.id);
    fleet.push_back(std::move(node));
  }
  std::ranges::sort(fleet, {}, &FleetNode::id);
  find_neighbours(fleet);
  return fleet;
}

bool FleetView::lacks_accounts(const std::string& id) const {
  if (id == node_.facts.node_id) return !node_.loader.gives_accounts();
  const NodeReports::Report* const known = reports_.find(id);
  return known != nullptr && known->lacks_accounts;
}

NodeRows FleetView::neighbours_of(const ClusterMember& member) const {
  NodeRows rows;
  const std::string_view folder = member.is_self ? std::string_view(table_.folder()) : folder_in(member);
  if (folder.empty()) return rows;
  for (const ClusterMember& other : node_.peers.members()->members())
    if (other.id != member.id && (other.is_self ? table_.folder() : folder_in(other)) == folder &&
        other.status != MemberStatus::left)
      rows.push_back(node_.view.row_of(other));
  return rows;
}

/// A coordinator that has just been lost is left out. Otherwise every deployment after an election would wait for it.
std::vector<std::string> FleetView::nodes_to_ask() const {
  std::vector<std::string> ids = node_.peers.live_others();
  const ClusterViewPtr view = node_.peers.members();
  if (node_.leadership.store().is_shared())
    for (const std::string& id : node_.leadership.other_coordinators())
      if (const ClusterMember* const member = view->find(id);
          member != nullptr && member->status == MemberStatus::suspected)
        std::erase(ids, id);
  return ids;
}

void FleetView::refresh(std::vector<std::string> ids, std::chrono::milliseconds max_age, Job done) {
  reports_.refresh(std::move(ids), max_age, table_.snapshot().version, {}, std::move(done));
}

void FleetView::survey(std::vector<std::string> ids, Job done) {
  const auto half_done = after_two_calls(std::move(done));
  data_.refresh(DataWatch::all_services, half_done);
  reports_.refresh(std::move(ids), {}, table_.snapshot().version, {}, half_done, DataWatch::all_services);
}

void FleetView::ask_all(const std::string& also, Job done, const std::string& data) {
  table_.refresh();
  const auto half_done = after_two_calls(std::move(done));
  data_.refresh(data, half_done);
  reports_.refresh(nodes_to_ask(), {}, table_.snapshot().version, also, half_done, data);
}

void FleetView::poll(const std::set<std::string>& ids, Job done) {
  std::vector<std::string> due;
  for (const std::string& id : ids)
    if (id != node_.facts.node_id && polled_.insert(id).second) due.push_back(id);
  if (due.empty()) return done();
  const auto ask = [this](std::size_t, const std::string& id, NodeDone asked) {
    reports_.refresh({id}, {}, table_.snapshot().version, {}, [this, id, asked = std::move(asked)]() mutable {
      polled_.erase(id);
      asked(Value());
    });
  };
  fan_out(node_.loop, std::move(due), Peers::request_rules, ask,
          [done = std::move(done)](const std::vector<FanOutRow>&) mutable { done(); });
}

}  // namespace p2p

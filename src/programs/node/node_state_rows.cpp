// The rows of the nodes in GET /cluster/nodes. What this node knows of another one comes from gossip, from its catalogue
// and, for its load, from requests to it.
#include <algorithm>
#include <charconv>
#include <cmath>

#include "access/tokens/token_keys.hpp"
#include "node/machine_usage.hpp"
#include "node/node_state.hpp"
#include "node/own_problems.hpp"

namespace p2p {
namespace {

constexpr std::int64_t last_time = 253'402'300'799'000;  // the year 9999, in milliseconds

/// In the format of GET /local/services, as far as the catalogue has the data.
Value offered_services(const CatalogueView::Node& node) {
  Value services = Value::object();
  for (const OfferedService* service : node.document->all_services()) {
    Value methods = Value::array();
    for (const OfferedMethod& method : service->methods) methods.push_back(method.name);
    services.set(service->name, Value{{"status", "running"},
                                      {"info", Value{{"name", service->name},
                                                     {"version", service->version},
                                                     {"exposed_methods", methods},
                                                     {"node_id", node.id}}},
                                      {"methods", methods}});
  }
  return services;
}

/// The start time from the tag `inst`: milliseconds in base 36.
std::optional<std::string> started_at(std::string_view inst) {
  const std::string_view digits = inst.substr(0, inst.find('-'));
  std::int64_t ms = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), ms, 36);
  if (digits.empty() || error != std::errc() || end != digits.data() + digits.size() || ms < 0 ||
      ms > last_time)
    return std::nullopt;
  return rfc3339(WallTime(std::chrono::milliseconds(ms)));
}

int announced_level(std::string_view tag) {
  int level = 1;
  std::from_chars(tag.data(), tag.data() + tag.size(), level);
  return level;
}

template <class Document>
Array response_rows(const std::vector<Document>& documents) {
  Array rows;
  rows.reserve(documents.size());
  for (const Document& each : documents) rows.push_back(to_response(each));
  return rows;
}

}  // namespace

/// The round-trip time of this node's last probe, in milliseconds.
std::optional<double> NodeState::round_trip(std::string_view node_id) const {
  const auto time =
      connected_.cluster == nullptr ? std::nullopt : connected_.cluster->counters().round_trips.last(node_id);
  if (!time) return std::nullopt;
  return std::round(std::chrono::duration<double, std::micro>(*time).count()) / 1e3;
}

/// The reasons that the node reports itself, and that calls between it and this one are refused.
std::string NodeState::degraded_text(const ClusterMember& member) const {
  std::string reasons(member.degraded_reasons());
  const ClusterViewPtr view = cluster();
  const ClusterMember* const self = view->find(facts_.node_id);
  if (self != nullptr && refuse_tokens(*self, member))
    reasons += (reasons.empty() ? "" : ",") + ("not the JWT_SECRET_KEY of " + self->id);
  return reasons;
}

/// `member`: null for this node.
void NodeState::add_inventory_facts(NodeRow& row, const ClusterMember* member) const {
  const ClusterViewPtr view = fleet();
  const ClusterMember* known = view->find(member == nullptr ? facts_.node_id : member->id);
  if (known == nullptr) known = member;
  // In local mode all nodes are on this machine.
  const bool is_here = member == nullptr || (!parts_.leadership.is_networked() && member->is_node());
  const std::string& hostname = is_here ? facts_.hostname : known->hostname;
  if (!hostname.empty()) row.hostname = hostname;
  if (known == nullptr) return;
  row.in_inventory = known->in_inventory();
  row.is_ephemeral = known->is_ephemeral;
  row.labels = known->labels;
  if (!known->dials_out()) return;
  row.dials_out = true;
  row.via = known->via;
  row.is_roaming = known->is_roaming();
  row.site = known->site();
}

/// The row of another node, from gossip or the inventory. Its load and the details of its services are known only to the node
/// itself.
NodeRow NodeState::remote_row(const ClusterMember& member) const {
  std::vector<std::string> services;
  const CatalogueViewPtr offers = catalogue();
  const CatalogueView::Node* known = offers->node(member.id);
  if (known != nullptr && (known->document == nullptr || !known->document->is_complete)) known = nullptr;
  std::string_view names = known == nullptr ? member.tag("svc") : std::string_view();
  if (known != nullptr)
    for (const OfferedService* service : known->document->all_services()) services.push_back(service->name);
  while (!names.empty()) {
    const std::string_view name = names.substr(0, names.find(','));
    names.remove_prefix(std::min(names.size(), name.size() + 1));
    if (!name.starts_with('+')) services.emplace_back(name);
  }
  const auto ago = std::chrono::duration_cast<std::chrono::milliseconds>(clock_.now() - member.status_since);
  const auto unseen = std::chrono::duration_cast<std::chrono::milliseconds>(clock_.now() - member.last_seen);
  const bool alive = member.status == MemberStatus::alive;
  const std::string degraded = degraded_text(member);
  const std::string_view state = !alive              ? status_name(member.status)
                                 : member.draining() ? "draining"
                                 : !degraded.empty() ? "degraded"
                                                     : "ready";
  NodeRow row{.id = member.id,
              .address = member.endpoint.address_text(),
              .port = member.endpoint.port,
              .role = std::string(member.role()),
              .status = std::string(status_name(member.status)),
              .state = std::string(state),
              .last_seen = alive ? timestamp() : rfc3339(clock_.wall() - unseen),
              .metadata = {.started_at = started_at(member.tag("inst")),
                           .version = std::string(member.tag("ver")),
                           .protocol_level = announced_level(member.tag("proto_level")),
                           .instance = std::string(member.tag("inst"))},
              .services = std::move(services),
              .catalogue = std::string(member.tag("cat")),
              .degraded = degraded,
              .rtt_ms = alive ? round_trip(member.id) : std::nullopt,
              .status_age = ago,
              .incarnation = member.incarnation,
              .is_catalogue_known = known != nullptr};
  row.tags = member.operator_tags();
  add_inventory_facts(row, &member);
  return row;
}

/// Adds CPU and memory usage of living nodes. Members without a catalogue, such as Serf agents, have none.
void NodeState::add_usage(NodeRow& row) const {
  if (row.is_self || row.status != "alive" || row.catalogue.empty()) return;
  const auto known = connected_.peer_usage->get(row.id);
  if (!known) return;
  row.cpu_percent = known->cpu_percent;
  row.memory_percent = known->memory_percent;
  row.usage_age = known->age;
}

Value NodeState::own_load() const {
  const auto decimals = [](double number, double scale) { return std::round(number * scale) / scale; };
  const CallActivity::Figures calls = activity_.read(clock_.now());
  Value load = Value::object();
  if (const auto usage = MachineUsage::read(parts_.cells, clock_.now()))
    load.set("cpu_percent", usage->cpu_percent).set("memory_percent", usage->memory_percent);
  load.set("calls_per_second", decimals(calls.per_second, 1e2));
  load.set("errors_per_second", decimals(calls.errors_per_second, 1e2));
  if (calls.has_durations)
    load.set("p50_ms", decimals(calls.median_ms, 1e4)).set("p95_ms", decimals(calls.p95_ms, 1e4));
  if (Value failed = failed_services(*parts_.methods.snapshot()); failed.size() > 0)
    load.set("failed_services", std::move(failed));
  return std::move(load.set("running", calls.running));
}

std::vector<LeftBehind> NodeState::left_by(const std::string& user) const {
  std::vector<LeftBehind> all;
  for (const auto& feature : parts_.features)
    std::ranges::move(feature->left_by(user), std::back_inserter(all));
  return all;
}

Value NodeState::own_problems() const {
  Value services = with_health(parts_.services.describe());
  std::vector<FeatureProblem> of_features = parts_.leftover_problems();
  for (const auto& feature : parts_.features)
    std::ranges::move(feature->problems(), std::back_inserter(of_features));
  return OwnProblems{services,
                     parts_.services.folder_reports().folder_problems(),
                     parts_.audit.writable() ? std::string() : parts_.audit.problem(),
                     parts_.live.refusal(),
                     std::move(of_features),
                     connected_.balancer->failing_copies(),
                     parts_.health.inherited()}
      .document();
}

Value NodeState::problem_context() const {
  Array services, expected;
  const CatalogueViewPtr offers = catalogue();
  for (const auto& [name, offer] : offers->services()) services.push_back(Value{{"name", name}});
  for (const CatalogueView::Node& node : offers->nodes())
    if (node.document != nullptr)
      for (const auto& [name, reason] : node.document->failed_services)
        services.push_back(Value{{"name", name}});
  for (const std::string& name : parts_.services.names()) services.push_back(Value{{"name", name}});
  for (const auto& feature : parts_.features)
    std::ranges::move(feature->expected_services(), std::back_inserter(expected));
  Value mutes = Value::object();
  for (const auto& feature : parts_.features)
    for (const auto& [id, until] : feature->muted_machines()) mutes.set(id, rfc3339(until));
  const std::vector<std::string>& seeds = parts_.live.current().coordinators;
  const NodeRows nodes = known_nodes();
  return Value{{"nodes", response_rows(nodes)},
               {"deployments", deployment_outlines_ ? deployment_outlines_(nodes) : Value()},
               {"cluster", cluster_status()},
               {"services", std::move(services)},
               {"ready_checks", response_rows(ready_checks())},
               {"seeds", Array(seeds.begin(), seeds.end())},
               {"mutes", std::move(mutes)},
               {"expected", std::move(expected)}};
}

std::vector<NodeLoad> NodeState::node_loads() {
  constexpr std::chrono::seconds recent{6};  // three samples
  std::vector<NodeLoad> loads{{self(), own_load()}};
  const ClusterViewPtr view = cluster();
  std::vector<std::string> others;
  for (const ClusterMember& member : view->members())
    if (!member.is_self && member.status == MemberStatus::alive && !member.tag("cat").empty())
      others.push_back(member.id);
  const auto rounds = static_cast<std::int64_t>(1 + others.size() / PeerUsage::max_refreshed);
  for (const std::string& id : others)
    if (Value figures = connected_.peer_usage->figures(id, recent * rounds); !figures.is_null())
      loads.push_back({remote_row(*view->find(id)), std::move(figures)});
  connected_.peer_usage->refresh(std::move(others));
  return loads;
}

/// Sorted: this node first, then by role and id.
NodeRows NodeState::rows(bool with_figures) const {
  const ClusterViewPtr view = fleet();
  NodeRows rows;
  rows.reserve(view->members().size() + 1);
  rows.push_back(self());
  for (const std::string_view role : {"coordinator", "worker", ""})
    for (const ClusterMember& member : view->members()) {
      const bool known = member.role() == "coordinator" || member.role() == "worker";
      if (!member.is_self && (role.empty() ? !known : member.role() == role))
        rows.push_back(remote_row(member));
    }
  if (with_figures)
    for (NodeRow& row : rows) add_usage(row);
  return rows;
}

std::optional<NodeRow> NodeState::listed_node(std::string_view node_id) const {
  if (node_id == facts_.node_id) return self();
  const ClusterViewPtr view = fleet();
  const ClusterMember* const member = view->find(node_id);
  if (member == nullptr) return std::nullopt;
  NodeRow row = remote_row(*member);
  add_usage(row);
  return row;
}

std::optional<NodeDetail> NodeState::node_detail(std::string_view node_id) const {
  std::optional<NodeRow> row = listed_node(node_id);
  if (!row) return std::nullopt;
  NodeDetail node{.row = *std::move(row)};
  if (node.row.is_self) {
    node.running_calls = running_calls();
    node.ready_checks = ready_checks();
    node.service_details = with_health(parts_.services.describe());
    return node;
  }
  const CatalogueViewPtr offers = catalogue();
  if (const CatalogueView::Node* known = offers->node(node_id);
      known != nullptr && known->document != nullptr)
    node.service_details = offered_services(*known);
  return node;
}

}  // namespace p2p

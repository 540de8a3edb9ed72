#include "node/node_state.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <functional>
#include <iterator>

#include "base/time/units.hpp"
#include "config/config_text.hpp"
#include "model/protocol_level.hpp"
#include "node/cache_metrics.hpp"
#include "node/machine_usage.hpp"

namespace p2p {
namespace {

std::string_view phase_name(NodePhase phase) {
  switch (phase) {
    case NodePhase::starting: return "starting";
    case NodePhase::ready: return "ready";
    case NodePhase::draining: return "draining";
  }
  return "";
}

/// Rounds to as many decimals as `scale` has zeros.
double rounded(double number, double scale) { return std::round(number * scale) / scale; }

struct Roles {
  std::int64_t coordinators = 0, workers = 0;
};

/// Counts living nodes, including this one even before gossip has started.
Roles roles_of(const ClusterView& view, const NodeFacts& self) {
  Roles roles;
  (self.role == "coordinator" ? roles.coordinators : roles.workers) = 1;
  for (const ClusterMember& member : view.members()) {
    if (member.is_self || member.status != MemberStatus::alive) continue;
    roles.coordinators += member.role() == "coordinator" ? 1 : 0;
    roles.workers += member.role() == "worker" ? 1 : 0;
  }
  return roles;
}

/// Adds a check for each reason. Old samples do not make the node unready.
void add_degraded_checks(std::vector<ReadyCheck>& checks, DegradedReasons reasons,
                         std::chrono::nanoseconds stalled_for) {
  if (reasons.has(DegradedReason::loop))
    checks.push_back({"loops", false,
                      stalled_for <= LoopStall::degraded_after
                          ? "an event loop was blocked and is running again; this check will pass again "
                            "shortly, without any action"
                          : "an event loop has been blocked for " +
                                std::to_string(static_cast<int>(seconds(stalled_for))) + " s"});
  if (reasons.has(DegradedReason::mem)) checks.push_back({"memory", false, "almost no memory is free"});
  if (reasons.has(DegradedReason::fd))
    checks.push_back({"descriptors", false,
                      "almost all file descriptors are in use; raise LimitNOFILE (systemd) or ulimit -n"});
  if (reasons.has(DegradedReason::sampler))
    checks.push_back(
        {"figures", true,
         "the measurements of CPU and memory usage are out of date; the machine may be overloaded"});
}

}  // namespace

std::string epoch_of(WallTime start) {
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(start.time_since_epoch()).count();
  std::array<char, 20> digits{};
  const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), ms, 16).ptr;
  return {digits.data(), end};
}

bool NodeState::services_have_started() const { return parts_.is_scanned() && parts_.services.is_settled(); }

NodePhase NodeState::phase() const {
  NodePhase now = services_have_started() ? NodePhase::ready : NodePhase::starting;
  if (facts_.role == "worker" && !cluster()->joined) now = NodePhase::starting;
  if (stopping_ || drained_) now = NodePhase::draining;
  const auto usage = MachineUsage::read(parts_.cells, clock_.now());
  // A node that stops has stopped measuring.
  samples_are_old_.store(!stopping_ && usage && usage->age > 3 * parts_.live.current().system.sample_interval,
                         std::memory_order_relaxed);
  phase_seen_.store(now, std::memory_order_relaxed);
  return now;
}

CatalogueViewPtr NodeState::catalogue_for(std::string_view service) const {
  return connected_.router == nullptr ? catalogue() : connected_.router->catalogue_for(service);
}

CatalogueViewPtr NodeState::catalogue() const {
  return connected_.cluster == nullptr ? std::make_shared<const CatalogueView>()
                                       : connected_.cluster->catalogue();
}

std::chrono::nanoseconds NodeState::longest_stall() const {
  std::chrono::nanoseconds longest{0};
  if (loops_.size() > 1)  // a single blocked loop could not respond anyway
    for (const LoopParts& loop : loops_) longest = std::max(longest, loop.pulse->time_since_beat());
  return longest;
}

std::string_view NodeState::state() const {
  const NodePhase now = parts_.loop.on_loop() ? phase() : phase_seen_.load(std::memory_order_relaxed);
  return now != NodePhase::draining && !degraded_reasons().empty() ? "degraded" : phase_name(now);
}

std::vector<ReadyCheck> NodeState::live_checks() const {
  const auto stalled_for = longest_stall();
  if (stalled_for <= LoopStall::degraded_after) return {{"loop", true, "answers"}};
  return {{"loop", stalled_for <= LoopPulse::unhealthy_after,
           "an event loop has been blocked for " + std::to_string(static_cast<int>(seconds(stalled_for))) +
               " s"}};
}

Value NodeState::health() const {
  return Value{{"status", "healthy"},
               {"node_id", facts_.node_id},
               {"role", facts_.role},
               {"timestamp", timestamp()},
               {"active_nodes", std::max<std::size_t>(1, cluster()->count(MemberStatus::alive))},
               {"uptime_seconds", rounded(uptime(), 1e3)},
               {"version", facts_.version},
               {"state", state()}};
}

Value NodeState::cluster_status() const {
  Value active = Value::object();
  for (const CallStats::Method& method : parts_.calls.methods())
    if (method.running() > 0) active.set(method.service + '/' + method.method, method.running());
  const auto ended = static_cast<double>(parts_.calls.ended());
  Value requests{{"total_requests", parts_.calls.ended()},
                 {"successful_requests", parts_.calls.succeeded()},
                 {"success_rate",
                  ended == 0 ? 1.0 : rounded(static_cast<double>(parts_.calls.succeeded()) / ended, 1e4)},
                 {"average_duration_ms", rounded(parts_.calls.mean_ns() / 1e6, 1e4)},
                 {"active_request_counts", std::move(active)}};
  const ClusterViewPtr view = fleet();
  const std::size_t total =
      std::max<std::size_t>(1, view->members().size() - view->count(MemberStatus::left));
  const std::size_t live = std::max<std::size_t>(1, view->count(MemberStatus::alive));
  const Roles roles = roles_of(*view, facts_);
  Value network{{"live_node_ratio", rounded(static_cast<double>(live) / static_cast<double>(total), 1e4)},
                {"coordinator_available", roles.coordinators > 0},
                {"min_workers", roles.workers},
                {"detached", view->detached}};
  return Value{{"total_nodes", total},
               {"live_nodes", live},
               {"suspected_nodes", view->count(MemberStatus::suspected)},
               {"dead_nodes", view->count(MemberStatus::dead)},
               {"missing_nodes", std::ranges::count_if(view->members(), &ClusterMember::is_missing)},
               {"coordinators", roles.coordinators},
               {"workers", roles.workers},
               {"self_role", facts_.role},
               {"uptime", rounded(uptime(), 1e3)},
               {"request_stats", std::move(requests)},
               {"network_health", std::move(network)},
               {"cache", cache_status(parts_.cache.stats())},
               {"cluster_size", total},
               {"cluster_id", facts_.cluster_id},
               {"self_node_id", facts_.node_id},
               {"timestamp", timestamp()}};
}

NodeRow NodeState::self() const {
  const Endpoint at = connected_.cluster == nullptr ? facts_.listen : connected_.cluster->advertised();
  const auto& tags = parts_.live.current().tags;
  NodeRow row{.id = facts_.node_id,
              .address = at.address_text(),
              .port = at.port,
              .role = facts_.role,
              .status = "alive",
              .state = std::string(state()),
              .last_seen = timestamp(),
              .metadata = {rfc3339(facts_.started_wall), facts_.version, protocol_level, facts_.instance},
              .tags = Labels(tags.begin(), tags.end()),
              .is_self = true};
  const auto snapshot = parts_.methods.snapshot();
  for (const auto& [name, entry] : snapshot->services)
    if (entry->status == ServiceStatus::running) row.services.emplace_back(name);
  if (const ClusterViewPtr view = cluster(); const ClusterMember* member = view->find(facts_.node_id))
    row.incarnation = member->incarnation;
  add_inventory_facts(row, nullptr);
  if (connected_.own_catalogue != nullptr && !connected_.own_catalogue->hash().empty()) {
    row.catalogue = connected_.own_catalogue->hash();
    row.is_catalogue_known = true;
  }
  if (const auto usage = MachineUsage::read(parts_.cells, clock_.now())) {
    row.cpu_percent = usage->cpu_percent;
    row.memory_percent = usage->memory_percent;
    row.usage_age = usage->age;
  }
  if (const DegradedReasons reasons = degraded_reasons(); !reasons.empty()) row.degraded = reasons.text();
  return row;
}

Value NodeState::config() const {
  Value all = config_document(parts_.live.current());
  for (Value& key : all.make_object().front().second.make_array()) {  // values that the node chose itself
    if (key["key"] == "node.id") key.set("value", facts_.node_id);
    if (key["key"] == "node.port") key.set("value", facts_.listen.port);
    if (key["key"] == "auth.token_ttl") key.set("value", duration_text(parts_.token_lifetime));
  }
  return all;
}

NodeList NodeState::cluster_nodes() const {
  NodeRows nodes = rows(true);
  const Roles roles = roles_of(*cluster(), facts_);
  const std::size_t total = nodes.size();
  return {.nodes = std::move(nodes),
          .total = total,
          .coordinators = roles.coordinators,
          .workers = roles.workers};
}

std::shared_ptr<const std::string> NodeState::catalogue_text(std::string_view hash) const {
  return connected_.cluster == nullptr ? nullptr : connected_.cluster->catalogue_text(hash);
}

Value NodeState::with_health(Value services) const {
  add_catalogue_problems(services, connected_.own_catalogue);
  for (auto& [name, service] : services.make_object()) {
    if (Value checked = parts_.health.describe(name); !checked.is_null())
      service.set("health", std::move(checked));
    const ServiceSlot* const slot = parts_.services.find(name);
    if (std::string package = slot == nullptr ? "" : running_package(slot->folder); !package.empty())
      service.set("package", std::move(package));
  }
  return services;
}

Value NodeState::local_services() const {
  Value paths = Value::array();
  for (const std::string& path : parts_.methods.public_paths()) paths.push_back(path);
  Value services = with_health(parts_.services.describe());
  Value all{{"services", std::move(services)}, {"registry_methods", std::move(paths)}};
  if (Value problems = folder_problems(); problems.size() > 0) all.set("problems", std::move(problems));
  if (Value progress = compiling(); !progress.is_null()) all.set("compiling", std::move(progress));
  return all;
}

Value NodeState::compiling() const {
  const auto [done, total] = parts_.services.folder_reports().compiling();
  return total == 0 ? Value() : Value{{"done", done}, {"total", total}};
}

Value NodeState::folder_problems() const {
  Value problems = Value::array();
  for (const std::string& problem : parts_.services.folder_reports().folder_problems())
    problems.push_back(problem);
  return problems;
}

Value NodeState::local_service(std::string_view name) const {
  Value service = parts_.services.describe(name);
  if (service.is_null()) return service;
  Value described = with_health(Value{{std::string(name), std::move(service)}});
  service = std::move(described.make_object().front().second);
  Value row{{"name", name}};
  for (Member& member : service.make_object()) row.set(member.first, std::move(member.second));
  return row;
}

std::vector<ReadyCheck> NodeState::ready_checks() const {
  std::vector<ReadyCheck> checks;
  checks.push_back({"listen", true, facts_.listen.text()});
  checks.push_back(
      {"state_dir", parts_.audit.writable(),
       parts_.audit.writable() ? "" : "the audit log cannot be written: " + parts_.audit.problem()});
  const bool scanned = parts_.is_scanned();
  const std::size_t failed =
      parts_.services.count(ServiceStatus::failed) + parts_.services.count(ServiceStatus::error);
  const std::size_t running = parts_.services.count(ServiceStatus::running);
  const std::size_t wanted = running + failed + parts_.services.count(ServiceStatus::starting);
  std::string services = std::to_string(running) +
                         (running < wanted ? " of " + std::to_string(wanted) : std::string()) + " running, " +
                         std::to_string(failed) + " failed";
  if (!scanned)
    services = "the services folder has not been scanned yet";
  else if (!parts_.services.is_settled())
    services += ", some are starting";
  if (const auto [done, total] = parts_.services.folder_reports().compiling(); total > 0)
    services += ", " + std::to_string(done) + " of " + std::to_string(total) + " compiled";
  checks.push_back({"services", scanned && parts_.services.is_settled(), services});
  if (connected_.own_catalogue != nullptr &&
      !connected_.own_catalogue->problems().empty()) {  // this node serves them all the same
    const auto& [name, problem] = *connected_.own_catalogue->problems().begin();
    const std::size_t others = connected_.own_catalogue->problems().size() - 1;
    checks.push_back({"catalogue", true,
                      "other nodes cannot call " + name + ": " + problem +
                          (others == 0 ? "" : "; and " + std::to_string(others) + " more services")});
  }
  checks.push_back(redis_check(parts_.cache.stats()));
  add_degraded_checks(checks, degraded_reasons(), longest_stall());
  if (facts_.role == "worker") {
    const ClusterViewPtr view = cluster();
    checks.push_back({"gossip", view->joined, view->joined ? "" : "not joined: " + view->join_status});
  }
  if (cluster()->detached)  // for information only: the node continues to serve
    checks.push_back({"cluster", true,
                      "detached: many nodes of the cluster cannot be reached; check this machine's network"});
  if (stopping_)
    checks.push_back({"draining", false, "the node is stopping"});
  else if (drained_)
    checks.push_back(
        {"draining", false,
         "the node was drained and refuses new calls; undo it with p2p_admin resume " + facts_.node_id});
  return checks;
}

}  // namespace p2p

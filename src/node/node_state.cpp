#include "node/node_state.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <functional>
#include <iterator>

#include "model/protocol_level.hpp"
#include "node/cache_metrics.hpp"
#include "node/config_text.hpp"
#include "node/machine_usage.hpp"
#include "service_layer/trace_rows.hpp"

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
    checks.push_back(
        {"loops", false,
         stalled_for <= LoopStall::degraded_after
             ? "one was blocked, and runs again"
             : "one has been blocked for " + std::to_string(static_cast<int>(seconds(stalled_for))) + " s"});
  if (reasons.has(DegradedReason::mem)) checks.push_back({"memory", false, "almost no memory is free"});
  if (reasons.has(DegradedReason::fd))
    checks.push_back({"descriptors", false, "almost all file descriptors are in use"});
  if (reasons.has(DegradedReason::sampler))
    checks.push_back({"figures", true, "CPU and memory usage are out of date"});
}

}  // namespace

std::string epoch_of(WallTime start) {
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(start.time_since_epoch()).count();
  std::array<char, 20> digits{};
  const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), ms, 16).ptr;
  return {digits.data(), end};
}

bool NodeState::services_have_started() const { return scanned_ && scanned_() && services_.is_settled(); }

NodePhase NodeState::phase() const {
  NodePhase now = services_have_started() ? NodePhase::ready : NodePhase::starting;
  if (facts_.role == "worker" && !cluster()->joined) now = NodePhase::starting;
  if (stopping_ || drained_) now = NodePhase::draining;
  const auto usage = MachineUsage::read(cells_, clock_.now());
  samples_are_old_.store(usage && usage->age > 3 * config_.system.sample_interval, std::memory_order_relaxed);
  phase_seen_.store(now, std::memory_order_relaxed);
  return now;
}

ClusterViewPtr NodeState::cluster() const {
  return cluster_ == nullptr ? std::make_shared<const ClusterView>() : cluster_->view();
}

ClusterViewPtr NodeState::fleet() const {
  return cluster_ == nullptr || inventory_ == nullptr ? cluster() : inventory_->view();
}

CatalogueViewPtr NodeState::catalogue() const {
  return cluster_ == nullptr ? std::make_shared<const CatalogueView>() : cluster_->catalogue();
}

std::chrono::nanoseconds NodeState::longest_stall() const {
  std::chrono::nanoseconds longest{0};
  if (loops_.size() > 1)  // a single blocked loop could not respond anyway
    for (const LoopParts& loop : loops_) longest = std::max(longest, loop.pulse->time_since_beat());
  return longest;
}

std::string_view NodeState::state() const {
  const NodePhase now = loop_.on_loop() ? phase() : phase_seen_.load(std::memory_order_relaxed);
  return now != NodePhase::draining && !degraded_reasons().empty() ? "degraded" : phase_name(now);
}

std::vector<ReadyCheck> NodeState::live_checks() const {
  const auto stalled_for = longest_stall();
  if (stalled_for <= LoopStall::degraded_after) return {{"loop", true, "answers"}};
  return {{"loop", stalled_for <= LoopPulse::unhealthy_after,
           "one has been blocked for " + std::to_string(static_cast<int>(seconds(stalled_for))) + " s"}};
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

std::string NodeState::peer_audience() const {
  return p2p::peer_audience(facts_.node_id, cluster_ == nullptr ? std::string_view() : cluster_->instance());
}

Result<CallerPtr> NodeState::identify_peer(const TlsPeer& peer, bool accepts_returning) {
  if (tls_ == nullptr) return fail(Errc::unauthenticated, "this node uses no certificates");
  const Result<CertificateIdentity> identity = tls_->identify(peer);
  if (!identity) return fail(identity.error());
  if (is_removed_(identity->node_id, peer))
    return fail(Errc::forbidden, identity->node_id + " was removed from the cluster",
                Value{{"hint", "it returns with a new join token: p2p_admin token join"}});
  if (peer.is_early && !accepts_returning)
    return fail(
        Errc::unauthenticated,
        "the certificate of " + identity->node_id + " is not valid yet by the clock of " + facts_.node_id,
        Value{{"hint", "compare the clocks of the nodes: p2p_admin doctor"}});
  if (peer.is_expired && !accepts_returning)
    return fail(Errc::unauthenticated, "the certificate of " + identity->node_id + " has expired",
                Value{{"hint", "it is renewed as soon as the node reaches a coordinator; check its clock"}});
  auto caller = std::make_shared<Caller>();
  caller->subject = identity->node_id;
  caller->role = Role::node;
  caller->amr = "certificate";
  caller->expires = WallTime::max();
  if (identity->role != "coordinator") {
    caller->scopes = {{"read:cluster"}};
    caller->role_hint = identity->node_id +
                        " is a worker, and only a coordinator gives orders to other nodes: send "
                        "the command to the coordinator, or to the node itself (--coord)";
  }
  if (accepts_returning) return caller;
  if (auto admitted = check_member(*caller); !admitted) return fail(std::move(admitted.error()));
  return caller;
}

Result<void> NodeState::admit_peer(const Caller& peer) {
  if (auto member = check_member(peer); !member) return member;
  return used_tokens_.use(peer.jti, clock_.now());
}

Result<void> NodeState::check_member(const Caller& peer) const {
  if (peer.subject == facts_.node_id)
    return fail(Errc::forbidden, "the token was signed by this node itself");
  const ClusterViewPtr view = cluster();
  const ClusterMember* member = view->find(peer.subject);
  if (member == nullptr || member->status == MemberStatus::dead || member->status == MemberStatus::left)
    return fail(Errc::forbidden, "the token's node is not an alive member of the cluster");
  return {};
}

Value NodeState::cluster_status() const {
  Value active = Value::object();
  for (const CallStats::Method& method : calls_.methods())
    if (method.running() > 0) active.set(method.service + '/' + method.method, method.running());
  const auto ended = static_cast<double>(calls_.ended());
  Value requests{
      {"total_requests", calls_.ended()},
      {"successful_requests", calls_.succeeded()},
      {"success_rate", ended == 0 ? 1.0 : rounded(static_cast<double>(calls_.succeeded()) / ended, 1e4)},
      {"average_duration_ms", rounded(calls_.mean_ns() / 1e6, 1e4)},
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
               {"cache", cache_ == nullptr ? Value() : cache_status(cache_->stats())},
               {"cluster_size", total},
               {"cluster_id", facts_.cluster_id},
               {"self_node_id", facts_.node_id},
               {"timestamp", timestamp()}};
}

Value NodeState::self() const {
  Value running = Value::array();
  const auto snapshot = methods_.snapshot();
  for (const auto& [name, entry] : snapshot->services)
    if (entry->status == ServiceStatus::running) running.push_back(name);
  Value capabilities = Value::array({"rpc"});
  if (facts_.role == "coordinator") capabilities.push_back("admin");
  Value tags = Value::object();
  for (const auto& [key, value] : config_.tags) tags.set(key, value);
  const Endpoint at = cluster_ == nullptr ? facts_.listen : cluster_->advertised();
  Value row{
      {"node_id", facts_.node_id},
      {"address", at.address_text()},
      {"port", at.port},
      {"role", facts_.role},
      {"capabilities", std::move(capabilities)},
      {"last_seen", timestamp()},
      {"metadata", Value{{"started_at", rfc3339(facts_.started_wall)},
                         {"version", facts_.version},
                         {"protocol_level", protocol_level},
                         {"instance", cluster_ == nullptr ? std::string_view() : cluster_->instance()}}},
      {"status", "alive"},
      {"state", state()},
      {"self", true},
      {"tags", std::move(tags)},
      {"services", std::move(running)},
      {"rtt_ms", nullptr},
      {"cpu_percent", nullptr},  // not sampled yet
      {"memory_percent", nullptr},
      {"facts_age_ms", nullptr}};
  if (const ClusterViewPtr view = cluster(); const ClusterMember* member = view->find(facts_.node_id)) {
    row.set("incarnation", member->incarnation);
  }
  add_inventory_facts(row, nullptr);
  if (own_catalogue_ != nullptr && !own_catalogue_->hash().empty()) {
    row.set("catalog", own_catalogue_->hash());
    row.set("catalog_known", true);
  }
  if (const auto usage = MachineUsage::read(cells_, clock_.now())) {
    row.set("cpu_percent", usage->cpu_percent);
    row.set("memory_percent", usage->memory_percent);
    row.set("facts_age_ms", usage->age.count());
  }
  if (const DegradedReasons reasons = degraded_reasons(); !reasons.empty())
    row.set("degraded", reasons.text());
  return row;
}

Value NodeState::config() const {
  Value all = config_document(config_);
  for (Value& key : all.make_object().front().second.make_array()) {  // values that the node chose itself
    if (key["key"] == "node.id") key.set("value", facts_.node_id);
    if (key["key"] == "node.port") key.set("value", facts_.listen.port);
  }
  return all;
}

std::vector<TracedCall> NodeState::traces() const {
  std::vector<TracedCall> all;
  for (const TraceRing* ring : traces_) std::ranges::move(ring->all(), std::back_inserter(all));
  if (traces_.size() > 1) std::ranges::sort(all, std::greater(), &TracedCall::started);
  return all;
}

void NodeState::find_trace(const std::string& trace, std::move_only_function<void(Value spans)> done) {
  Value own_spans = Value::array();
  for (const TracedCall& call : traces())
    if (trace_text({call.trace[0], call.trace[1]}) == trace)
      own_spans.push_back(trace_row(call, facts_.node_id));
  TraceCollector::find(facts_.node_id, trace, std::move(own_spans), links_->send_request, std::move(done));
}

/// Signed by this node: a user's token is never sent to another node.
void NodeState::forward_service_command(const std::string& node_id, const std::string& service,
                                        ServiceCommand command, const Caller& by,
                                        std::move_only_function<void(Result<Value>)> done) {
  constexpr std::chrono::minutes longest{4};  // the service may be compiled there
  const Value order{{"service", service},
                    {"act", service_command_name(command)},
                    {"actor", Value{{"subject", by.subject}, {"role", role_name(by.role)}}}};
  links_->send_request({.node = node_id,
                        .purpose = "service " + service,
                        .target = "/peer/service",
                        .json = json::dump(order),
                        .timeout = longest},
                       [node_id, done = std::move(done)](const Result<std::string>& response) mutable {
                         if (!response) return done(fail(response.error()));
                         Result<Value> service_row = json::parse(*response);
                         if (!service_row)
                           return done(fail(Errc::unavailable, node_id + " sent an invalid response"));
                         done(std::move(service_row));
                       });
}

Value NodeState::cluster_nodes() const {
  Value nodes = rows(true);
  const Roles roles = roles_of(*cluster(), facts_);
  const std::size_t total = nodes.size();
  return Value{{"nodes", std::move(nodes)},
               {"total", total},
               {"coordinators", roles.coordinators},
               {"workers", roles.workers},
               {"next_cursor", nullptr}};
}

std::shared_ptr<const std::string> NodeState::catalogue_text(std::string_view hash) const {
  return cluster_ == nullptr ? nullptr : cluster_->catalogue_text(hash);
}

Value NodeState::local_services() const {
  Value paths = Value::array();
  for (const std::string& path : methods_.public_paths()) paths.push_back(path);
  Value services = services_.describe();
  add_catalogue_problems(services, own_catalogue_);
  Value all{{"services", std::move(services)}, {"registry_methods", std::move(paths)}};
  if (Value problems = folder_problems(); problems.size() > 0) all.set("problems", std::move(problems));
  if (Value progress = compiling(); !progress.is_null()) all.set("compiling", std::move(progress));
  return all;
}

Value NodeState::compiling() const {
  const auto [done, total] = services_.compiling();
  return total == 0 ? Value() : Value{{"done", done}, {"total", total}};
}

Value NodeState::folder_problems() const {
  Value problems = Value::array();
  for (const std::string& problem : services_.folder_problems()) problems.push_back(problem);
  return problems;
}

Value NodeState::local_service(std::string_view name) const {
  Value service = services_.describe(name);
  if (service.is_null()) return service;
  Value described{{std::string(name), std::move(service)}};
  add_catalogue_problems(described, own_catalogue_);
  service = std::move(described.make_object().front().second);
  Value row{{"name", name}};
  for (Member& member : service.make_object()) row.set(member.first, std::move(member.second));
  return row;
}

std::vector<ReadyCheck> NodeState::ready_checks() const {
  std::vector<ReadyCheck> checks;
  checks.push_back({"listen", true, facts_.listen.text()});
  checks.push_back({"state_dir", audit_.writable(),
                    audit_.writable() ? "" : "the audit log cannot be written: " + audit_.problem()});
  const bool scanned = scanned_ && scanned_();
  const std::size_t failed = services_.count(ServiceStatus::failed) + services_.count(ServiceStatus::error);
  const std::size_t running = services_.count(ServiceStatus::running);
  const std::size_t wanted = running + failed + services_.count(ServiceStatus::starting);
  std::string services = std::to_string(running) +
                         (running < wanted ? " of " + std::to_string(wanted) : std::string()) + " running, " +
                         std::to_string(failed) + " failed";
  if (!scanned)
    services = "the services folder has not been scanned yet";
  else if (!services_.is_settled())
    services += ", some are starting";
  if (const auto [done, total] = services_.compiling(); total > 0)
    services += ", " + std::to_string(done) + " of " + std::to_string(total) + " compiled";
  checks.push_back({"services", scanned && services_.is_settled(), services});
  if (own_catalogue_ != nullptr &&
      !own_catalogue_->problems().empty()) {  // this node serves them all the same
    const auto& [name, problem] = *own_catalogue_->problems().begin();
    const std::size_t others = own_catalogue_->problems().size() - 1;
    checks.push_back({"catalogue", true,
                      "other nodes cannot call " + name + ": " + problem +
                          (others == 0 ? "" : "; and " + std::to_string(others) + " more services")});
  }
  if (cache_ != nullptr) checks.push_back(redis_check(cache_->stats()));
  add_degraded_checks(checks, degraded_reasons(), longest_stall());
  if (facts_.role == "worker") {
    const ClusterViewPtr view = cluster();
    checks.push_back({"gossip", view->joined, view->joined ? "" : "not joined: " + view->join_status});
  }
  if (cluster()->detached)  // for information only: the node continues to serve
    checks.push_back({"cluster", true, "detached: many nodes of the cluster cannot be reached"});
  if (stopping_)
    checks.push_back({"draining", false, "the node is stopping"});
  else if (drained_)
    checks.push_back(
        {"draining", false,
         "the node was drained and refuses new calls; undo it with p2p_admin resume " + facts_.node_id});
  return checks;
}

}  // namespace p2p

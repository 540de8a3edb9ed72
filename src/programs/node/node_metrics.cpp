// GET /metrics: the values are collected for each request.
#include <algorithm>
#include <cmath>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/memory/memory_budget.hpp"
#include "node/cache_metrics.hpp"
#include "node/node_cluster.hpp"
#include "node/node_counters.hpp"
#include "node/node_state.hpp"
#include "node/version.hpp"
#include "service_layer/rpc/broadcasts.hpp"
#include "telemetry/metrics_text.hpp"

namespace p2p {
namespace {

std::string outcome_name(std::size_t index) {
  return index == 0 ? "ok" : std::string(errc_name(static_cast<Errc>(index - 1)));
}

/// `path`: "local" or "remote", where the calls ran.
void add_calls(MetricsText& text, const CallStatsTable& calls, const char* path) {
  for (const CallStats::Method& method : calls.methods()) {
    const auto ended = [&](const char* how, std::size_t outcome, std::uint64_t count) {
      if (count > 0)
        text.counter("p2p_rpc_requests_total", "Completed calls, by outcome", static_cast<double>(count),
                     {{"service", method.service},
                      {"method", method.method},
                      {"path", how},
                      {"outcome", outcome_name(outcome)}});
    };
    ended("cache", 0, method.cached);
    ended(path, 0, method.by_outcome[0] - std::min(method.cached, method.by_outcome[0]));
    for (std::size_t i = 1; i < method.by_outcome.size(); ++i) ended(path, i, method.by_outcome[i]);
    if (method.timed > 0)
      text.call_durations("p2p_rpc_request_duration_seconds",
                          "Duration of method calls; after the first 1000 local calls in a second, only "
                          "one local call in 64 is measured",
                          method, {{"service", method.service}, {"method", method.method}, {"path", path}});
  }
}

void add_running(MetricsText& text, const CallStatsTable& calls) {
  text.gauge("p2p_rpc_inflight", "Method calls that are running on this node",
             static_cast<double>(calls.running()));
  const char* help = "Calls that were cancelled or timed out while their method was still running";
  text.counter("p2p_rpc_cancelled_total", help, static_cast<double>(calls.abandoned_by_caller()),
               {{"reason", "client"}});
  text.counter("p2p_rpc_cancelled_total", help, static_cast<double>(calls.abandoned_by_deadline()),
               {{"reason", "deadline"}});
}

void add_http(MetricsText& text, const HttpCounters& http) {
  text.gauge("p2p_http_connections", "Open HTTP connections", static_cast<double>(http.connections));
  text.counter("p2p_http_accepted_total", "Accepted HTTP connections", static_cast<double>(http.accepted));
  text.counter("p2p_http_bytes_total", "Bytes of HTTP traffic", static_cast<double>(http.bytes_in),
               {{"direction", "in"}});
  text.counter("p2p_http_bytes_total", "Bytes of HTTP traffic", static_cast<double>(http.bytes_out),
               {{"direction", "out"}});
  const auto rejected = [&](const char* reason, std::uint64_t count) {
    text.counter("p2p_http_rejected_total", "Connections and requests rejected before they reached the API",
                 static_cast<double>(count), {{"reason", reason}});
  };
  rejected("framing", http.rejected_framing);
  rejected("limit", http.rejected_limit);
  rejected("timeout", http.rejected_timeout);
  rejected("not_http", http.rejected_not_http);
  rejected("tls", http.rejected_tls);
  rejected("full", http.rejected_full);
  rejected("user", http.rejected_user);
}

void add_memory(MetricsText& text, const MemoryBudget& budget) {
  text.gauge("p2p_waiting_bytes",
             "Bytes of memory that hold requests and results that are large or that their recipient has not "
             "read yet",
             static_cast<double>(budget.waiting()));
  text.gauge(
      "p2p_waiting_limit_bytes",
      "Value of p2p_waiting_bytes above which large messages are refused; it is a quarter of the free memory",
      static_cast<double>(budget.limit()));
  text.counter("p2p_memory_refusals_total", "Messages and calls refused for lack of memory",
               static_cast<double>(budget.refused()));
}

/// The routes of all loops: each loop has the same table with its own counters.
void add_routes(MetricsText& text, const std::vector<const P2PServiceLayer*>& layers) {
  const std::size_t routes = layers.empty() ? 0 : layers.front()->routes().all().size();
  for (std::size_t i = 0; i < routes; ++i) {
    const Route& route = layers.front()->routes().all()[i];
    std::map<int, std::uint64_t> counts;
    for (const P2PServiceLayer* layer : layers)
      layer->routes().all()[i].status_counts.each(
          [&](int status, std::uint64_t count) { counts[status] += count; });
    for (const auto& [status, count] : counts)
      text.counter("p2p_http_requests_total", "HTTP requests by route and status", static_cast<double>(count),
                   {{"route", std::string(route.pattern)},
                    {"method", std::string(route.verb)},
                    {"status", std::to_string(status)}});
  }
}

/// Tags come from other nodes: an unknown role must not become a label.
std::string known_role(std::string_view role) {
  return role == "coordinator" || role == "worker" ? std::string(role) : "other";
}

double number_of(const Tally& tally) { return static_cast<double>(tally.get()); }

/// Includes this node, also before gossip has started.
void add_nodes(MetricsText& text, const ClusterView& view, const std::string& own_role) {
  std::map<std::pair<std::string, std::string>, int> nodes;
  for (const char* role : {"coordinator", "worker"})
    for (const auto status :
         {MemberStatus::alive, MemberStatus::suspected, MemberStatus::dead, MemberStatus::left})
      nodes[{role, std::string(status_name(status))}] = 0;
  if (view.members().empty()) nodes[{own_role, "alive"}] = 1;
  for (const ClusterMember& member : view.members())
    ++nodes[{known_role(member.role()), std::string(status_name(member.status))}];
  for (const auto& [key, count] : nodes)
    text.gauge("p2p_nodes", "Nodes in the cluster", count, {{"role", key.first}, {"status", key.second}});
}

void add_missing_nodes(MetricsText& text, const ClusterView& view, const Clock& clock) {
  text.gauge("p2p_nodes_missing", "Machines in the inventory that are dead or have left",
             static_cast<double>(std::ranges::count_if(view.members(), &ClusterMember::is_missing)));
  for (const ClusterMember& member : view.members())
    if (member.is_missing())
      text.gauge(
          "p2p_node_last_seen_timestamp_seconds",
          "Time when a machine that is dead or has left was last seen, in seconds since the Unix epoch",
          std::round(seconds(clock.wall().time_since_epoch() - (clock.now() - member.last_seen))),
          {{"node_id", member.id}});
}

void add_gossip(MetricsText& text, const GossipCounters& counters) {
  for (std::size_t i = 0; i < gossip::message_names.size(); ++i) {
    const char* help = "Gossip messages; a datagram may hold several";
    const std::string type(gossip::message_names[i]);
    text.counter("p2p_gossip_messages_total", help, number_of(counters.messages_in[i]),
                 {{"type", type}, {"direction", "in"}});
    text.counter("p2p_gossip_messages_total", help, number_of(counters.messages_out[i]),
                 {{"type", type}, {"direction", "out"}});
  }
  const auto both = [&](const char* name, const char* help, const Tally& in, const Tally& out) {
    text.counter(name, help, number_of(in), {{"direction", "in"}});
    text.counter(name, help, number_of(out), {{"direction", "out"}});
  };
  both("p2p_gossip_packets_total", "UDP datagrams of the gossip (cluster membership) protocol",
       counters.packets_in, counters.packets_out);
  both("p2p_gossip_bytes_total", "Bytes of gossip datagrams, without headers", counters.bytes_in,
       counters.bytes_out);
  both("p2p_gossip_streams_total", "TCP connections of the gossip (cluster membership) protocol",
       counters.streams_in, counters.streams_out);
  const auto rejected = [&](const char* reason, const Tally& count) {
    text.counter("p2p_gossip_rejected_total",
                 "Gossip packets, connections and node addresses that were rejected", number_of(count),
                 {{"reason", reason}});
  };
  rejected("key", counters.decrypt_failed);
  rejected("replay", counters.replayed);
  rejected("malformed", counters.malformed);
  rejected("full", counters.rejected_streams);
  rejected("address", counters.rejected_addresses);
  text.counter("p2p_node_suspicions_total",
               "Times that a node was suspected of having failed, as seen by this node",
               number_of(counters.suspicions));
  text.histogram("p2p_gossip_rtt_seconds", "Round-trip times of gossip probes", counters.round_trips.all());
}

void add_links(MetricsText& text, const PeerLinks::Stats& links) {
  const char* help = "Connections to other nodes";
  text.gauge("p2p_peer_links", help, static_cast<double>(links.links), {{"state", "open"}});
  text.gauge("p2p_peer_links", help, static_cast<double>(links.connecting), {{"state", "connecting"}});
  text.counter("p2p_peer_links_broken_total", "Connections to other nodes that were lost",
               static_cast<double>(links.broken));
  help = "Bytes on connections to other nodes";
  text.counter("p2p_peer_bytes_total", help, static_cast<double>(links.bytes_in), {{"direction", "in"}});
  text.counter("p2p_peer_bytes_total", help, static_cast<double>(links.bytes_out), {{"direction", "out"}});
}

void add_counters(MetricsText& text, const NodeCounters& counters) {
  text.histogram("p2p_loop_stall_seconds", "Periods longer than 0.1 s in which an event loop was blocked",
                 counters.stalls());
  for (const auto& [key, count] : counters.reloads())
    text.counter("p2p_service_reloads_total", "Attempts to load a new version of a service, by outcome",
                 static_cast<double>(count), {{"service", key.first}, {"outcome", key.second}});
}

void add_http_limits(MetricsText& text, const HttpCounters& http,
                     const std::vector<const P2PServiceLayer*>& layers, const Log& log) {
  const auto hits = [&](const char* limit, std::uint64_t count) {
    text.counter("p2p_limit_hits_total", "Number of times a limit was reached", static_cast<double>(count),
                 {{"limit", limit}});
  };
  hits("connections", http.rejected_full);
  hits("descriptors", http.accept_pauses);
  hits("request_line", http.over_request_line);
  hits("headers", http.over_headers);
  hits("body", http.over_body);
  hits("slow", http.rejected_timeout);
  LimitHits limits;
  std::uint64_t refused_for_room = 0;
  for (const P2PServiceLayer* layer : layers) {
    limits += layer->limit_hits();
    refused_for_room += layer->calls_refused_at_limit();
  }
  hits("calls_in_flight", refused_for_room);
  hits("batch", limits.batch);
  hits("result", limits.result);
  hits("idempotency_keys", limits.idempotency_keys);
  hits("rate_per_user", limits.rate_per_user);
  text.counter("p2p_log_dropped_total", "Log lines that could not be written to stderr or the log file",
               static_cast<double>(log.dropped()));
  if (layers.empty()) return;
  const Broadcasts& broadcasts = layers.front()->broadcasts();
  for (const auto& [end, count] : broadcasts.counts_by_stop_reason())
    text.counter("p2p_broadcasts_total",
                 "Completed broadcasts; if one stopped early, the label stopped_by gives the reason",
                 static_cast<double>(count), {{"stopped_by", end}});
  for (const auto& [outcome, count] : broadcasts.counts_by_outcome())
    text.counter("p2p_broadcast_rows_total", "Nodes called by broadcasts, by outcome",
                 static_cast<double>(count), {{"outcome", outcome}});
}

void add_cells(MetricsText& text, const ServiceMetrics& cells) {
  for (const auto& [name_of_service, of_service] : cells.all())
    of_service.each([&](const ServiceMetrics::Metric& entry) {
      const auto value = static_cast<double>(__atomic_load_n(&entry.cell.value, __ATOMIC_RELAXED));
      MetricsText::Labels labels{{"service", name_of_service}, {"name", entry.name}};
      if (entry.gauge)
        text.gauge("p2p_service_value", "Gauges reported by services", value, std::move(labels));
      else
        text.counter("p2p_service_events_total", "Counters reported by services", value, std::move(labels));
    });
}

}  // namespace

std::string NodeState::metrics(MetricsFormat format) const {
  MetricsText text;
  text.gauge("p2p_build_info", "Version of this node", 1,
             {{"version", facts_.version},
              {"commit", std::string(product_commit().empty() ? "unknown" : product_commit())}});
  text.gauge("p2p_uptime_seconds", "Seconds since the node started", uptime());
  add_nodes(text, *fleet(), facts_.role);
  add_missing_nodes(text, *fleet(), clock_);
  if (connected_.cluster != nullptr) add_gossip(text, connected_.cluster->counters());
  for (const auto status : {ServiceStatus::starting, ServiceStatus::running, ServiceStatus::stopping,
                            ServiceStatus::stopped, ServiceStatus::error, ServiceStatus::failed})
    text.gauge("p2p_services", "Services of this node", static_cast<double>(parts_.services.count(status)),
               {{"status", std::string(status_name(status))}});
  text.gauge("p2p_methods", "Public methods of this node",
             static_cast<double>(parts_.methods.public_paths().size()));
  for (const std::string& name : parts_.services.names())
    if (const ServiceSlot* slot = parts_.services.find(name); slot != nullptr && slot->restarts > 0)
      text.counter("p2p_service_restarts_total",
                   "Restarts of services, by an operator or after a failed start",
                   static_cast<double>(slot->restarts), {{"service", name}});
  for (const ServiceSlot* slot : parts_.services.running())
    if (const Health checked = parts_.health.health_of(slot->service); checked != Health::unchecked)
      text.gauge("p2p_service_healthy", "Whether this node's copy of a service passes its health check",
                 checked == Health::unhealthy ? 0 : 1, {{"service", slot->service}});
  text.gauge("p2p_services_leaked_generations",
             "Old versions of services whose shared library could not be unloaded",
             static_cast<double>(parts_.services.versions().leaked()));
  HttpCounters http;
  std::vector<const P2PServiceLayer*> layers;
  for (const LoopParts& loop : loops_) {
    http += loop.server->counters();
    layers.push_back(loop.layer);
  }
  text.gauge("p2p_loops", "Number of event loops that the node runs", static_cast<double>(loops_.size()));
  text.gauge(
      "p2p_loop_silence_seconds",
      "Seconds for which an event loop has been blocked so far; the longest time if several are blocked",
      seconds(longest_stall()));
  for (const DegradedReason reason : DegradedReasons::all)
    text.gauge("p2p_node_degraded", "Whether this node announces that it is degraded, by reason",
               degraded_reasons().has(reason) ? 1 : 0,
               {{"reason", std::string(degraded_reason_name(reason))}});
  add_calls(text, parts_.calls, "local");
  add_calls(text, *connected_.remote_calls, "remote");
  add_links(text, connected_.links->stats());
  add_cache_metrics(text, parts_.cache.stats(), parts_.live.current().origins.contains("cache.redis_url"));
  add_running(text, parts_.calls);
  add_http(text, http);
  add_memory(text, MemoryBudget::process());
  add_routes(text, layers);
  add_cells(text, parts_.cells);
  add_counters(text, parts_.counters);
  add_http_limits(text, http, layers, parts_.log);
  for (const auto& feature : parts_.features) feature->add_metrics(text);
  text.process_metrics();
  return format == MetricsFormat::open_metrics ? text.open_metrics() : text.text();
}

}  // namespace p2p

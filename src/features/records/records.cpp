#include "records/records.hpp"

#include "pki/certificate.hpp"
#include "records/audit/audit_copies.hpp"
#include "records/disk_watch.hpp"
#include "records/events/event_follow.hpp"
#include "records/journal/journal_readers.hpp"
#include "records/logs/log_follow.hpp"
#include "records/own_records.hpp"
#include "records/paging/cluster_follow.hpp"
#include "records/traces/trace_exporter.hpp"
#include "state/network_files.hpp"

namespace p2p {
namespace {

/// What tells this installation from an earlier one with the same name. Deleting files must not change it: a machine gets
/// another key only by joining again, and the first coordinator is the same as long as the cluster is. In local mode a log
/// belongs to a port.
Result<std::string> installation_of(const NodeContext& node) {
  const NodeFacts& self = node.facts;
  if (!node.leadership.is_networked()) return "port " + std::to_string(self.listen.port);
  const std::string& node_id = self.node_id;
  if (self.role == "coordinator" && !node.state.read(joined_coordinator_file))
    return "coordinator " + self.cluster_id.substr(0, 16);
  const auto saved = read_node_certificate(node.state, node_id);
  if (!saved) return fail(saved.error());
  if (!*saved)
    return fail(Errc::unavailable, "the certificate of " + node_id +
                                       " is missing; join the cluster again with a new join token");
  const Result<std::string> key = public_key_hash((*saved)->certificate);
  if (!key) return fail(key.error());
  return "key " + hex(as_text(sha256(*key))).substr(0, 32);
}

void add_trace_export(MetricsText& text, const TraceExporter::Stats& stats) {
  const auto spans = [&](const char* outcome, std::uint64_t count) {
    text.counter("p2p_trace_spans_total", "Trace spans for the OpenTelemetry collector, by outcome",
                 static_cast<double>(count), {{"outcome", outcome}});
  };
  spans("exported", stats.exported);
  spans("rejected", stats.rejected);
  spans("dropped", stats.dropped);
  text.gauge("p2p_trace_spans_waiting", "Trace spans waiting to be exported",
             static_cast<double>(stats.waiting));
  text.counter("p2p_trace_export_failures_total", "Requests to the OpenTelemetry collector that failed",
               static_cast<double>(stats.failures));
}

void add_refusals(MetricsText& text, const NodeAudit::Refusals& refusals) {
  for (const auto& [reason, count] : refusals)
    text.counter("p2p_auth_failures_total", "Requests and calls that failed authentication or authorisation",
                 static_cast<double>(count), {{"reason", reason}});
}

void add_audit(MetricsText& text, const NodeAudit& audit) {
  const AuditCounters counters = audit.counters();
  text.counter("p2p_audit_records_total", "Audit records on disk", static_cast<double>(counters.written));
  text.counter("p2p_audit_failures_total", "Audit records that could not be written",
               static_cast<double>(counters.failed));
  const AuditUsage usage = audit.usage();
  text.gauge("p2p_audit_bytes", "Size of the audit log", static_cast<double>(usage.bytes));
  if (const Result<WallTime> oldest = read_since(usage.oldest, {}); oldest)
    text.gauge("p2p_audit_oldest_timestamp_seconds", "Time of the oldest audit record",
               seconds(oldest->time_since_epoch()));
}

void add_streams(MetricsText& text, const FollowedStreams& streams) {
  const auto refused = [&](const char* limit, const StreamKind& one, const StreamKind& other) {
    text.counter("p2p_limit_hits_total", "Number of times a limit was reached",
                 static_cast<double>(streams.counts(one).refused + streams.counts(other).refused),
                 {{"limit", limit}});
  };
  refused("log_streams", log_streams, cluster_log_streams);
  refused("event_streams", event_streams, event_log_streams);
  text.gauge("p2p_log_followers", "Open log streams", static_cast<double>(streams.open(log_streams).size()));
  text.gauge("p2p_event_followers", "Open event streams",
             static_cast<double>(streams.open(event_streams).size()));
  text.counter(
      "p2p_log_missed_total",
      "Log lines that were not sent to a client following the log (logs -f), because it read too slowly",
      static_cast<double>(streams.counts(log_streams).missed));
}

std::string program_path(const Config& config) {
  const auto path = config.variables.find("PATH");
  return path != config.variables.end() ? path->second : "/usr/bin:/bin";
}

class RecordsFeature final : public Feature {
 public:
  RecordsFeature(NodeContext& node, Loop& loop, std::string installation, RetiredMachines retired)
      : node_(node),
        traces_(node.traces),
        witnesses_({.executor = node.loop,
                    .log = node.log,
                    .peers = node.peers,
                    .installation = std::move(installation),
                    .head = [&node] { return node.audit.head(); },
                    .contains = [&audit = node.audit](const AuditLink& link) { return audit.contains(link); },
                    .last_urgent = [&node] { return node.audit.last_urgent(); }}),
        checks_({node.loop, node.state, node.audit, witnesses_, node.peers, node.home + "/witnessed"}),
        copies_(node),
        disk_(node, copies_),
        journal_(loop, node.facts.node_id, program_path(node.config)),
        records_({node.log.ring(), node.audit, node.traces, [&node] { return node.view.own_load(); },
                  node.clock, [&node] { return node.view.own_problems(); },
                  [this] { return checks_.verify(); }, &journal_, &node.log},
                 node.facts.node_id) {
    for (const auto& routes :
         {log_routes(), journal_routes(), event_routes(node), audit_routes(std::move(retired))})
      node.add_routes(routes);
    add_audit_check_routes(node, checks_);
    add_trace_routes(node);
    export_traces();
  }
  ~RecordsFeature() override {
    for (TraceRing& ring : traces_) ring.export_to(nullptr);
  }

  void attach(BaseService& system) override { system_service::set_node_records(system, records_); }
  void tick() override {
    witnesses_.tick();
    copies_.tick();
    disk_.tick();
  }
  [[nodiscard]] std::vector<FeatureProblem> problems() const override {
    std::vector<FeatureProblem> all = copies_.problems();
    disk_.add_problems(all);
    return all;
  }
  void begin_stop() override {
    records_.end_log_readers();
    journal_.end_all();
  }
  void finish(Job done) override {
    witnesses_.flush([last = std::make_shared<Job>(std::move(done))] { (*last)(); });
  }

  void add_metrics(MetricsText& text) const override {
    if (exporter_) add_trace_export(text, exporter_->stats());
    add_audit(text, node_.audit);
    add_refusals(text, node_.audit.refusals());
    add_streams(text, node_.streams());
  }

 private:
  /// Only if the environment names a collector.
  void export_traces() {
    std::vector<std::string> warnings;
    std::optional<OtlpSettings> settings = OtlpSettings::read(node_.config.variables, warnings);
    for (const std::string& warning : warnings) node_.log.warn("Trace", "{}", warning);
    if (!settings) return;
    const NodeFacts& facts = node_.facts;
    std::vector<std::pair<std::string, std::string>> resource{{"service.name", "p2p_admin"},
                                                              {"service.version", facts.version},
                                                              {"service.instance.id", facts.node_id},
                                                              {"host.name", facts.hostname}};
    for (const auto& [key, value] : settings->resource) {
      std::erase_if(resource, [&key](const auto& attribute) { return attribute.first == key; });
      resource.emplace_back(key, value);
    }
    node_.api.trace_sampler = settings->sampler;
    TraceExporter& exporter = exporter_.emplace(*std::move(settings), OtlpDocument(resource, facts.version),
                                                node_.clock, node_.random, node_.log);
    for (TraceRing& ring : traces_) ring.export_to(&exporter.queue());
    node_.log.info("Trace", "traces are exported to {}", exporter.settings().url);
  }

  NodeContext& node_;
  const std::span<TraceRing> traces_;
  std::optional<TraceExporter> exporter_;
  AuditWitnesses witnesses_;
  AuditChecks checks_;
  AuditCopies copies_;
  DiskWatch disk_;
  JournalReaders journal_;
  OwnRecords records_;
};

}  // namespace

Installed install_records(NodeContext& node, Loop& loop, RetiredMachines retired) {
  Result<std::string> installation = installation_of(node);
  if (!installation) return fail(std::move(installation.error()));
  return std::make_unique<RecordsFeature>(node, loop, *std::move(installation), std::move(retired));
}

}  // namespace p2p

#include "records/audit/audit_checks.hpp"

#include <algorithm>
#include <future>
#include <memory>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/documents/fields.hpp"

namespace p2p {
namespace {

Error audit_pool_is_busy() {
  return {Errc::overloaded,
          "cannot read the audit log now: the node is busy with other files; try again in a few seconds",
          Value{{"retry_after", 1}}};
}

/// Why records may be missing at the end of the log without being noticed; empty: the witnesses rule that out.
std::string unchecked_text(const AuditTestimony& testimony) {
  if (!testimony.unreachable.empty())
    return fmt::format(
        "no response from witness {} (a node that keeps the hash of this audit log's latest record), so "
        "records deleted from the end of the log could go unnoticed; verify again when it responds",
        fmt::join(testimony.unreachable, ", "));
  if (!testimony.witnesses.empty()) return {};
  return testimony.has_other_nodes
             ? "the other nodes are off, so none keeps the hash of this log's latest record, and records "
               "deleted from the log's end would go unnoticed; start another node"
             : "there is no other node to keep the hash of this log's latest record, "
               "so records deleted from its end would go unnoticed";
}

AuditCoverage coverage_of(const AuditTestimony& testimony) {
  return {testimony.witnesses, testimony.knows_earlier_installation, unchecked_text(testimony)};
}

}  // namespace

constexpr std::array audit_coverage_fields{
    field<&AuditCoverage::witnesses>("witnesses"),
    field<&AuditCoverage::knows_earlier_installation>("earlier_installation").omit_empty(),
    field<&AuditCoverage::unchecked>("unchecked", "Why the end of the log could not be confirmed")
        .omit_empty()};
constinit const DocumentType AuditCoverage::document = document_type<AuditCoverage>(audit_coverage_fields);

constexpr std::array acknowledged_faults_fields{field<&AcknowledgedFaults::node_id>("node_id"),
                                                field<&AcknowledgedFaults::faults>("acknowledged").required(),
                                                field<&AcknowledgedFaults::has_more>("has_more"),
                                                embedded<&AcknowledgedFaults::coverage>()};
constinit const DocumentType AcknowledgedFaults::document =
    document_type<AcknowledgedFaults>(acknowledged_faults_fields);

Result<Value> AuditChecks::verify() {
  auto asked = std::make_shared<std::promise<AuditTestimony>>();
  std::future<AuditTestimony> response = asked->get_future();
  parts_.executor.post([this, asked] {
    parts_.witnesses.ask([asked](AuditTestimony testimony) { asked->set_value(std::move(testimony)); });
  });
  if (response.wait_for(2 * AuditWitnesses::timeout) != std::future_status::ready)
    return fail(Errc::unavailable,
                "the audit log could not be compared with the hashes that other nodes keep: this node is "
                "stopping, or its main loop is blocked; verify again when p2p_admin nodes shows it as ready");
  const AuditTestimony testimony = response.get();
  Result<AuditVerdict> verdict = parts_.audit.verify(testimony.heads);
  if (!verdict) return fail(std::move(verdict.error()));
  parts_.executor.post([this, settled = verdict->settled] { parts_.witnesses.settle(settled); });
  Value result = verdict->document();
  const Value coverage = to_response(coverage_of(testimony));
  for (const auto& [name, value] : coverage.as_object()) result.set(name, value);
  return result;
}

void AuditChecks::witness(const std::string& node, const Value& report, const Done& done) {
  Result<AuditReport> read = AuditReport::read(report);
  if (!read) return done(fail(std::move(read.error())));
  const auto of_node = std::ranges::count(reports_, node, &WaitingReport::node);
  if (reports_.size() >= max_waiting_reports || of_node >= max_waiting_per_node)
    return done(fail(audit_pool_is_busy()));
  reports_.push_back({node, *std::move(read), done});
  if (reports_.size() == 1) store_next_report();
}

void AuditChecks::store_next_report() {
  const WaitingReport& next = reports_.front();
  const bool is_accepted = parts_.executor.run_blocking(
      [this, node = next.node, report = next.report, fleet = parts_.peers.machines()] {
        auto heads = remember_audit_head(parts_.state, parts_.folder, node, report,
                                         [&](std::string_view id) { return fleet->find(id) != nullptr; });
        parts_.executor.post([this, heads = std::move(heads)] { finish_report(heads); });
      });
  if (!is_accepted) parts_.executor.post([this] { finish_report(fail(audit_pool_is_busy())); });
}

void AuditChecks::finish_report(const Result<AuditHeads>& heads) {
  const Done done = std::move(reports_.front().done);
  reports_.pop_front();
  if (!reports_.empty()) store_next_report();
  if (!heads) return done(fail(heads.error()));
  done(Value{{"heads", audit_heads_document(*heads)}});
}

void AuditChecks::verify_later(Verified done) {
  parts_.witnesses.ask([this, done = std::move(done)](const AuditTestimony& testimony) {
    const auto finish = [done, testimony](const Result<AuditVerdict>& verdict) { done(testimony, verdict); };
    const bool is_accepted = parts_.executor.run_blocking([this, heads = testimony.heads, finish] {
      parts_.executor.post([finish, verdict = parts_.audit.verify(heads)] { finish(verdict); });
    });
    if (!is_accepted) finish(fail(audit_pool_is_busy()));
  });
}

AcknowledgedFaults AuditChecks::faults_of(const AuditTestimony& testimony,
                                          const AuditVerdict& verdict) const {
  std::vector<std::string> faults;
  faults.reserve(verdict.faults.size());
  for (const AuditBreak& fault : verdict.faults) faults.push_back(fault.text());
  return {parts_.peers.self(), std::move(faults), verdict.faults.size() == AuditVerdict::max_faults,
          coverage_of(testimony)};
}

void AuditChecks::find_faults(Acknowledged done) {
  verify_later(
      [this, done = std::move(done)](const AuditTestimony& testimony, const Result<AuditVerdict>& verdict) {
        if (!verdict) return done(fail(verdict.error()));
        done(faults_of(testimony, *verdict));
      });
}

void AuditChecks::acknowledge(AuditEvent event, std::string reason, Acknowledged done) {
  verify_later([this, event = std::move(event), reason = std::move(reason), done = std::move(done)](
                   const AuditTestimony& testimony, const Result<AuditVerdict>& verdict) {
    record_acknowledgement(event, reason, testimony, verdict, done);
  });
}

void AuditChecks::record_acknowledgement(AuditEvent event, const std::string& reason,
                                         const AuditTestimony& testimony, const Result<AuditVerdict>& verdict,
                                         Acknowledged done) {
  event.outcome = verdict ? "ok" : errc_name(verdict.error().code());
  if (verdict) event.params = verdict->acknowledgement(reason);
  parts_.audit.record(event, [this, testimony, verdict, done = std::move(done)](bool written) {
    if (!verdict) return done(fail(verdict.error()));
    if (!written) return done(fail(audit_unavailable(parts_.audit)));
    const AcknowledgedFaults faults = faults_of(testimony, *verdict);
    std::vector<AuditLink> links;
    links.reserve(testimony.heads.size());
    for (const WitnessedHead& head : testimony.heads) links.push_back(head.link);
    parts_.witnesses.settle(faults.has_more ? verdict->settled : links);
    done(faults);
  });
}

}  // namespace p2p
